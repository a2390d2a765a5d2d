package datapipeline

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/batchsvc/internal/datapipeline/definition"
	"github.com/runnel-io/runnel/service/internal/formatgate"
	"github.com/runnel-io/runnel/service/internal/resource"
)

const maxDescribedPipelines = 25

func (s *Service) create(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	p := &pipeline{
		Realm: r.Caller.Realm, ID: "df-" + rand.Text()[:20], Name: r.Text("name"), UniqueID: r.Text("uniqueId"), Description: r.Text("description"), Created: s.now(),
	}
	err := formatgate.Require(ctx, s.env.Broker.Cluster(), "a pipeline")
	if err == nil {
		p.Tags, err = pipelineDefinition.TagRules.Apply(nil, readTags(r), nil)
	}
	if err == nil && len(p.Tags) > 0 {
		err = r.Authorize("datapipeline:AddTags", pipelineARN(p.Realm, p.ID))
	}
	if err != nil {
		return nil, err
	}
	id := p.ID
	_, err = s.pipelines.Change(ctx, p.Realm, p.ID, func(_ *pipeline, txn *kv.Txn) (*pipeline, error) {
		snapshot, err := s.pipelines.In(txn).Snapshot(ctx)
		if err != nil {
			return nil, err
		}
		for _, other := range snapshot.All {
			if other.Realm == p.Realm && other.Name == p.Name && other.UniqueID == p.UniqueID {
				id = other.ID
				return nil, resource.ErrUnchanged
			}
		}
		return p, nil
	})
	return func(o shape.Out) { o.Text("pipelineId", id) }, err
}

func (s *Service) delete(ctx context.Context, _ *awsapi.Request, p *pipeline) (shape.Reply, error) {
	_, err := s.pipelines.Change(ctx, p.Realm, p.ID, func(_ *pipeline, txn *kv.Txn) (*pipeline, error) {
		txn.Delete = append(txn.Delete, p.key(rowLatest), p.key(rowActive), p.key(rowProgress))
		return nil, s.scheduler.Forget(ctx, txn, p.group())
	})
	return shapes.Empty(err)
}

func (s *Service) list(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	page, next, err := s.pipelines.List(ctx, r.Caller.Realm, resource.Page{After: r.Text("marker")})
	return func(o shape.Out) {
		shapes.WriteList(o, "pipelineIdList", page, func(o shape.Out, p *pipeline) {
			o.Text("id", p.ID)
			o.Text("name", p.Name)
		})
		writeMarker(o, next)
	}, err
}

func (s *Service) describe(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	if r.Len("pipelineIds") > maxDescribedPipelines {
		return nil, invalid("pipelineIds can have at most %d entries.", maxDescribedPipelines)
	}
	var descriptions []shape.Reply
	for _, id := range shapes.Texts(r.Get("pipelineIds")) {
		if err := r.Authorize("datapipeline:DescribePipelines", pipelineARN(r.Caller.Realm, id)); err != nil {
			return nil, err
		}
		p, err := s.pipelines.Get(ctx, r.Caller.Realm, id)
		if err != nil {
			return nil, err
		}
		g, err := s.progress(ctx, nil, p)
		if err != nil {
			return nil, err
		}
		descriptions = append(descriptions, p.description(g))
	}
	return func(o shape.Out) {
		shapes.WriteList(o, "pipelineDescriptionList", descriptions, func(o shape.Out, write shape.Reply) { write(o) })
	}, nil
}

func (p *pipeline) description(g *progress) shape.Reply {
	var fields definition.Fields
	fields.Add("@id", p.ID)
	fields.Add("name", p.Name)
	fields.Add("uniqueId", p.UniqueID)
	fields.Add("description", p.Description)
	fields.Add("@sphere", "PIPELINE")
	fields.Add("@accountId", p.Realm.Account)
	fields.Add("@creationTime", timeText(p.Created))
	fields.Add("@firstActivationTime", timeText(g.FirstActivation))
	fields.Add("@nextRunTime", timeText(g.Due))
	fields.Add("@pipelineState", g.state())
	fields.Add("@healthStatus", g.health())
	return func(o shape.Out) {
		o.Text("pipelineId", p.ID)
		o.Text("name", p.Name)
		shapes.WriteText(o, "description", p.Description)
		writeFields(o, "fields", "key", fields)
		shapes.WriteList(o, "tags", slices.Sorted(maps.Keys(p.Tags)), func(o shape.Out, key string) {
			o.Text("key", key)
			o.Text("value", p.Tags[key])
		})
	}
}

func (s *Service) addTags(ctx context.Context, r *awsapi.Request, p *pipeline) (shape.Reply, error) {
	return shapes.Empty(s.pipelines.Tag(ctx, p.Realm, p.ID, readTags(r), nil))
}

func (s *Service) removeTags(ctx context.Context, r *awsapi.Request, p *pipeline) (shape.Reply, error) {
	return shapes.Empty(s.pipelines.Tag(ctx, p.Realm, p.ID, nil, shapes.Texts(r.Get("tagKeys"))))
}
