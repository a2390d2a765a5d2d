package rpc

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/lists"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/functionsvc/internal/mapping"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
)

const (

	// Reading the progress of a trigger calls the leaders of all its shards.
	maxProgressReads = 100
	progressReaders  = 8
	progressTimeout  = 5 * time.Second
)

var starts = map[runnelv1.From_Kind]string{
	runnelv1.From_KIND_UNSPECIFIED:  mapping.Latest,
	runnelv1.From_KIND_LATEST:       mapping.Latest,
	runnelv1.From_KIND_TRIM_HORIZON: mapping.TrimHorizon,
	runnelv1.From_KIND_AT_TIMESTAMP: mapping.AtTimestamp,
}

// CreateTrigger implements runnelv1.FunctionServiceServer.
func (s *Server) CreateTrigger(ctx context.Context, req *runnelv1.CreateTriggerRequest) (*runnelv1.CreateTriggerResponse, error) {
	ref, err := s.ref(ctx, req)
	if err != nil {
		return nil, err
	}
	spec := mapping.Spec{Settings: mapping.Defaults(ref), StreamARN: req.Source, Start: starts[req.From.GetKind()], StartMs: req.From.GetTimestampMs()}
	if spec.StartMs != 0 && spec.Start != mapping.AtTimestamp {
		return nil, invalid("from.timestamp_ms needs KIND_AT_TIMESTAMP")
	}
	if !awsarn.Is(req.Source) {
		spec.StreamARN = awsarn.New("kinesis", ref.Realm, "stream/"+req.Source)
	}
	apply(&spec.Settings, req.Settings)
	caller, _ := s.caller(ctx, req) // ref has checked the region
	m, err := s.Mappings.Create(ctx, &caller, spec)
	if err != nil {
		return nil, err
	}
	return &runnelv1.CreateTriggerResponse{Trigger: triggerOf(m)}, nil
}

// UpdateTrigger implements runnelv1.FunctionServiceServer.
func (s *Server) UpdateTrigger(ctx context.Context, req *runnelv1.UpdateTriggerRequest) (*runnelv1.UpdateTriggerResponse, error) {
	if _, err := s.triggerARN(ctx, req); err != nil {
		return nil, err
	}
	caller, _ := s.caller(ctx, req) // triggerARN has checked the region
	m, err := s.Mappings.Update(ctx, &caller, req.Id, func(settings *mapping.Settings) error {
		apply(settings, req.Settings)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return &runnelv1.UpdateTriggerResponse{Trigger: triggerOf(m)}, nil
}

// DeleteTrigger implements runnelv1.FunctionServiceServer.
func (s *Server) DeleteTrigger(ctx context.Context, req *runnelv1.DeleteTriggerRequest) (*runnelv1.DeleteTriggerResponse, error) {
	arn, err := s.triggerARN(ctx, req)
	if err == nil {
		_, err = s.Mappings.Delete(ctx, arn)
	}
	return &runnelv1.DeleteTriggerResponse{}, err
}

// ListTriggers returns triggers ordered by function and stream.
func (s *Server) ListTriggers(ctx context.Context, req *runnelv1.ListTriggersRequest) (*runnelv1.ListTriggersResponse, error) {
	caller, err := s.caller(ctx, req)
	ref := store.Ref{Realm: caller.Realm}
	if req.Function != "" {
		ref, err = s.ref(ctx, req)
	}
	if err != nil {
		return nil, err
	}
	all, err := s.Mappings.List(ctx, ref)
	if err != nil {
		return nil, err
	}
	all = slices.SortedStableFunc(slices.Values(all), func(a, b *mapping.Mapping) int {
		return cmp.Or(cmp.Compare(a.Function.Name, b.Function.Name), cmp.Compare(a.StreamARN, b.StreamARN))
	})
	resp := &runnelv1.ListTriggersResponse{Triggers: lists.Map(all, triggerOf)}
	if req.WithProgress {
		s.addProgress(ctx, all[:min(len(all), maxProgressReads)], resp.Triggers)
	}
	return resp, nil
}

// addProgress leaves out what it cannot read, so that one stream without a leader does not hide the list.
func (s *Server) addProgress(ctx context.Context, mappings []*mapping.Mapping, triggers []*runnelv1.Trigger) {
	ctx, cancel := context.WithTimeout(ctx, progressTimeout)
	defer cancel()
	var wg sync.WaitGroup
	slots := make(chan struct{}, progressReaders)
	for i, m := range mappings {
		slots <- struct{}{}
		wg.Go(supervise.Func(ctx, func() {
			defer func() { <-slots }()
			if p, err := s.Mappings.Progress(ctx, m); err == nil {
				triggers[i].State = cmp.Or(p.Transition, m.State())
				triggers[i].Progress = &runnelv1.TriggerProgress{
					LagRecords: p.LagRecords, LagMs: p.LagMs, LastResult: strings.ToValidUTF8(p.LastResult, ""), LastResultMs: p.LastResultMs,
				}
			}
		}))
	}
	wg.Wait()
}

func triggerOf(m *mapping.Mapping) *runnelv1.Trigger {
	return &runnelv1.Trigger{
		Id: m.UUID, FunctionArn: m.Function.ARN(), StreamArn: m.StreamARN, State: m.State(),
		Settings: &runnelv1.TriggerSettings{
			Enabled: new(m.Enabled), BatchSize: new(int32(m.BatchSize)), BatchWindowSeconds: new(int32(m.WindowSeconds)),
			Parallelization: new(int32(m.Parallelization)), MaxRetries: new(int32(m.MaxRetries)), MaxRecordAgeSeconds: new(int32(m.MaxAgeSeconds)),
			Bisect: new(m.Bisect), PartialFailures: new(m.ReportFailures), Filters: &runnelv1.TriggerSettings_Filters{Patterns: m.Filters},
			FailureBucket: new(strings.TrimPrefix(m.OnFailure, awsarn.S3)),
		},
	}
}

// apply copies the settings that are present. The registry validates the result.
func apply(to *mapping.Settings, from *runnelv1.TriggerSettings) {
	if from == nil {
		return
	}
	set(&to.Enabled, from.Enabled)
	set(&to.BatchSize, widen(from.BatchSize))
	set(&to.WindowSeconds, widen(from.BatchWindowSeconds))
	set(&to.Parallelization, widen(from.Parallelization))
	set(&to.MaxRetries, widen(from.MaxRetries))
	set(&to.MaxAgeSeconds, widen(from.MaxRecordAgeSeconds))
	set(&to.Bisect, from.Bisect)
	set(&to.ReportFailures, from.PartialFailures)
	set(&to.OnFailure, from.FailureBucket)
	if name := from.GetFailureBucket(); name != "" && !awsarn.Is(name) { // triggerOf shows a queue or a topic as its ARN
		to.OnFailure = awsarn.S3 + *from.FailureBucket
	}
	if from.Filters != nil {
		to.Filters = from.Filters.Patterns
	}
}

func set[T any](field, value *T) {
	if value != nil {
		*field = *value
	}
}
