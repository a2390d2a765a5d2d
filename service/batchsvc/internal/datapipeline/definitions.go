package datapipeline

import (
	"cmp"
	"context"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/batchsvc/internal/datapipeline/definition"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
)

// validate evaluates a definition as if its activities ran now.
func (s *Service) validate(p *pipeline, g *progress, v *version, activating bool) (*definition.Graph, definition.Needs) {
	now, graph := s.now(), s.resolve(p, v)
	e, in := execution{Interval: definition.Interval{Start: now, End: now}}, &instance{Status: statusFailed, Reason: "an error", Started: now, Ended: now}
	needs := graph.Validate(definition.Trial{
		FirstActivation: cmp.Or(g.FirstActivation, now), Starting: e.startFields(in), Ended: e.allFields(in), Activating: activating,
	})
	for _, topic := range needs.Topics {
		if err := s.env.Messaging.Check(topic); err != nil {
			graph.Reject(definition.Alarm, err)
		}
	}
	slices.Sort(needs.Scripts)
	needs.Scripts = slices.Compact(needs.Scripts)
	return graph, needs
}

// mayChooseCode returns an error if a definition has shell activities, and the caller may not upload code. Any field or
// parameter can become part of a command, so the permission covers the whole definition.
func (s *Service) mayChooseCode(r *awsapi.Request, p *pipeline, v *version) error {
	if !v.RunsCode() {
		return nil
	}
	return s.launcher.MayUpload(&r.Caller, pipelineARN(p.Realm, p.ID))
}

// review validates the definition in a request, and pins its scripts.
func (s *Service) review(ctx context.Context, r *awsapi.Request, p *pipeline) (*version, *definition.Graph, error) {
	v := new(version)
	g, err := s.progress(ctx, nil, p)
	if err == nil {
		v.Definition, err = readDefinition(r)
	}
	if err = cmp.Or(err, s.mayChooseCode(r, p, v)); err != nil {
		return nil, nil, err
	}
	graph, needs := s.validate(p, g, v, false)
	if len(graph.Errors) == 0 {
		v.Pins, err = s.launcher.Pin(ctx, &r.Caller, needs.Scripts...)
	}
	if isInvalid(err) {
		graph.Reject("scriptUri", err)
		err = nil
	}
	return v, graph, err
}

func (s *Service) validateDefinition(ctx context.Context, r *awsapi.Request, p *pipeline) (shape.Reply, error) {
	_, graph, err := s.review(ctx, r, p)
	return validationReply(graph), err
}

func (s *Service) putDefinition(ctx context.Context, r *awsapi.Request, p *pipeline) (shape.Reply, error) {
	v, graph, err := s.review(ctx, r, p)
	if err == nil && len(graph.Errors) == 0 {
		err = s.change(ctx, p, func(_ *pipeline, _ *progress, txn *kv.Txn) error {
			kvdoc.Put(txn, p.key(rowLatest), v)
			return nil
		})
	}
	return validationReply(graph), err
}

func (s *Service) getDefinition(ctx context.Context, r *awsapi.Request, p *pipeline) (shape.Reply, error) {
	row := cmp.Or(r.Text("version"), rowLatest)
	if row != rowLatest && row != rowActive {
		return nil, invalid("version must be latest or active.")
	}
	v, err := s.version(ctx, nil, p, row)
	return func(o shape.Out) {
		writeObjects(o, v.Objects)
		shapes.WriteList(o, "parameterObjects", v.Parameters, func(o shape.Out, parameter definition.Object) {
			o.Text("id", parameter.ID)
			writeFields(o, "attributes", "key", parameter.Fields)
		})
		writeFields(o, "parameterValues", "id", v.Values)
	}, err
}
