package rpc

import (
	"cmp"
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service/internal/rolebind"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/preview"
	"github.com/runnel-io/runnel/stream"
)

const (
	applicationsPerPage = 50
	concurrentLookups   = 8
	// activityTimeout keeps a node that does not respond from delaying a list or a description.
	activityTimeout = 2 * time.Second
)

func (s *Server) ListApplications(ctx context.Context, req *runnelv1.ListApplicationsRequest) (*runnelv1.ListApplicationsResponse, error) {
	page, more, err := s.page(ctx, req.GetAfter())
	if err != nil {
		return nil, wire.Status(err)
	}
	resp := &runnelv1.ListApplicationsResponse{Applications: make([]*runnelv1.Application, len(page))}
	var definitions, activities errgroup.Group
	definitions.SetLimit(concurrentLookups) // each can be large, whereas activities mostly wait
	for i, summary := range page {
		resp.Applications[i] = s.summaryMessage(summary)
		if grpcapi.Authorize(ctx, "kinesisanalytics:DescribeApplication", summary.ARN()) != nil {
			continue
		}
		definitions.Go(supervise.ErrFunc(ctx, func() error {
			a, err := s.Manager.Apps.Get(ctx, summary.Key)
			if err != nil {
				if stream.CodeOf(err) == stream.CodeNotFound {
					return nil // deleted since it was listed
				}
				return err
			}
			m, current := s.applicationMessage(a), a.Summary
			abridge(m.Definition)
			resp.Applications[i] = m
			activities.Go(supervise.ErrFunc(ctx, func() error { m.Activity = s.activity(ctx, current); return nil }))
			return nil
		}))
	}
	if err := cmp.Or(definitions.Wait(), activities.Wait()); err != nil {
		return nil, wire.Status(err)
	}
	if more {
		resp.Next = resp.Applications[len(page)-1].GetName()
	}
	return resp, nil
}

func abridge(d *runnelv1.SqlDefinition) {
	d.Code = ""
	if d.Input != nil {
		d.Input.Schema = nil
	}
	if d.Reference != nil {
		d.Reference.Schema = nil
	}
}

func (s *Server) page(ctx context.Context, after string) (page []app.Summary, more bool, err error) {
	var last app.Key
	if after != "" {
		if last, err = s.key(after); err != nil {
			return nil, false, err
		}
	}
	if realm := grpcapi.ListRealm(ctx); realm != (stream.Realm{}) {
		return s.Manager.Apps.List(ctx, realm, last.Name, applicationsPerPage)
	}
	compare := func(a, b app.Key) int {
		return cmp.Or(cmp.Compare(a.Realm.Account, b.Realm.Account), cmp.Compare(a.Realm.Region, b.Realm.Region), cmp.Compare(a.Name, b.Name))
	}
	all, err := s.Manager.Apps.All(ctx)
	all = slices.DeleteFunc(all, func(a app.Summary) bool { return compare(a.Key, last) <= 0 })
	sorting.Sort(all, func(a, b app.Summary) int { return compare(a.Key, b.Key) })
	return all[:min(len(all), applicationsPerPage)], len(all) > applicationsPerPage, err
}

// activity returns nil unless a node runs the application and responds in time.
func (s *Server) activity(ctx context.Context, of app.Summary) *runnelv1.ApplicationActivity {
	if !of.Status.Active() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, activityTimeout)
	defer cancel()
	a, err := s.Runner.Activity(ctx, of)
	if err != nil {
		return nil
	}
	return &runnelv1.ApplicationActivity{
		Node: a.Node, InputRecordsPerSecond: a.Rates.InputRecords, OutputRowsPerSecond: a.Rates.OutputRows, ErrorRowsPerSecond: a.Rates.ErrorRows,
		Progress: withLosses(&runnelv1.SqlProgress{
			InputRecords: uint64(a.InputRecords), InputBytes: uint64(a.InputBytes), OutputRows: uint64(a.OutputRows), ErrorRows: uint64(a.ErrorRows),
			LagMs: a.BehindMs, StateBytes: a.StateBytes,
		}, a.Losses),
		Problems: lists.Map(a.Problems, validText),
	}
}

// with calls handle with the request's application, and converts its error to a status.
func (s *Server) with(req applicationRequest, handle func(app.Key) error) error {
	key, err := s.key(req.GetApplication())
	if err == nil {
		err = handle(key)
	}
	return wire.Status(err)
}

func (s *Server) DescribeApplication(ctx context.Context, req *runnelv1.DescribeApplicationRequest) (*runnelv1.DescribeApplicationResponse, error) {
	resp := &runnelv1.DescribeApplicationResponse{}
	return resp, s.with(req, func(key app.Key) error {
		a, err := s.Manager.Apps.Get(ctx, key)
		if err != nil {
			return err
		}
		resp.Application = s.applicationMessage(a)
		resp.Application.Activity = s.activity(ctx, a.Summary)
		checked, err := s.check(ctx, &a.Definition, preview.CompileApplication)
		resp.Streams, resp.Errors, resp.Warnings = checked.GetStreams(), checked.GetErrors(), checked.GetWarnings()
		return err
	})
}

func (s *Server) CreateApplication(ctx context.Context, req *runnelv1.CreateApplicationRequest) (*runnelv1.CreateApplicationResponse, error) {
	resp := &runnelv1.CreateApplicationResponse{}
	return resp, s.with(req, func(key app.Key) error {
		draft := app.Application{Summary: app.Summary{Status: app.Ready}, Tags: map[string]string{}}
		if err := setRowtime(&draft, req.GetDefinition()); err != nil {
			return err
		}
		d, err := s.definitionToStore(ctx, key.Realm, req.GetDefinition())
		if err != nil {
			return err
		}
		a, err := s.Manager.Create(ctx, rolebind.GRPCCaller(ctx, key.Realm), rights(ctx), key, d, draft.Tags)
		if err == nil {
			resp.Application = s.applicationMessage(a)
		}
		return err
	})
}

func (s *Server) UpdateApplication(ctx context.Context, req *runnelv1.UpdateApplicationRequest) (*runnelv1.UpdateApplicationResponse, error) {
	resp := &runnelv1.UpdateApplicationResponse{}
	return resp, s.with(req, func(key app.Key) error {
		if req.GetVersion() < 1 || req.GetDefinition() == nil {
			return invalid("an update needs the application's current version and its whole new definition")
		}
		resolved, err := s.definitionToStore(ctx, key.Realm, req.GetDefinition())
		if err != nil {
			return err
		}
		a, err := s.Manager.Update(ctx, rolebind.GRPCCaller(ctx, key.Realm), rights(ctx), key, req.GetVersion(), func(a *app.Application) error {
			next := definitionOf(key.Realm, req.GetDefinition()) // a fresh copy for each attempt
			for i, schema := range resolved.Schemas() {
				*next.Schemas()[i] = *schema
			}
			if next.Input == nil && a.Input != nil {
				return invalid("the input of an application cannot be removed")
			}
			keepAWSSettings(&next, a.Definition)
			a.Definition = next
			return setRowtime(a, req.GetDefinition())
		})
		if err == nil {
			resp.Application = s.applicationMessage(a)
		}
		return err
	})
}

// definitionToStore returns a definition with the optional columns that its code names. The code may
// be a draft with errors.
func (s *Server) definitionToStore(ctx context.Context, of stream.Realm, m *runnelv1.SqlDefinition) (app.Definition, error) {
	d := definitionOf(of, m)
	if !slices.ContainsFunc(d.Schemas(), func(s *format.Schema) bool { return len(s.Optional) > 0 || s.IsInferred() }) {
		return d, nil
	}
	if err := s.Manager.Validate(of, &d); err != nil {
		return d, err
	}
	s.Previews.DropUnneededArrays(ctx, &d, preview.CompileAny)
	_, err := s.check(ctx, &d, preview.CompileAny)
	return d, err
}

func setRowtime(a *app.Application, m *runnelv1.SqlDefinition) error {
	switch arrival := m.GetRowtime() == runnelv1.SqlRowtime_SQL_ROWTIME_ARRIVAL; {
	case arrival == (a.Tags[app.RowtimeTag] == app.RowtimeArrival):
	case a.Status != app.Ready:
		return stream.Errorf(stream.CodeInUse, "stop application %s before changing its ROWTIME mode", a.Name)
	case arrival:
		a.Tags[app.RowtimeTag] = app.RowtimeArrival
	default:
		delete(a.Tags, app.RowtimeTag)
	}
	return checkRowtime(m)
}

// keepAWSSettings copies the IDs and settings that messages lack, so that Terraform and other AWS
// clients see only the intended changes.
func keepAWSSettings(next *app.Definition, old app.Definition) {
	next.Role, next.Logging, next.VPC = old.Role, old.Logging, old.VPC
	if in, was := next.Input, old.Input; in != nil && was != nil {
		in.ID, in.Source.Role, in.Schema.Encoding = was.ID, was.Source.Role, was.Schema.Encoding
		if in.Processor != nil && was.Processor != nil {
			in.Processor.Role = was.Processor.Role
		}
	}
	if r, was := next.Reference, old.Reference; r != nil && was != nil {
		r.ID, r.Object.Role, r.Schema.Encoding = was.ID, was.Object.Role, was.Schema.Encoding
	}
	unmatched := slices.Clone(old.Outputs)
	for i := range next.Outputs {
		o := &next.Outputs[i]
		if j := slices.IndexFunc(unmatched, func(was app.Output) bool { return was.Stream == o.Stream && was.Destination.ARN == o.Destination.ARN }); j >= 0 {
			o.ID, o.Destination = unmatched[j].ID, unmatched[j].Destination
			unmatched = slices.Delete(unmatched, j, j+1)
		}
	}
}

func (s *Server) StartApplication(ctx context.Context, req *runnelv1.StartApplicationRequest) (*runnelv1.StartApplicationResponse, error) {
	return &runnelv1.StartApplicationResponse{}, s.with(req, func(key app.Key) error {
		from, err := fromOf(req.GetFrom(), app.LastStoppedPoint)
		if err != nil {
			return err
		}
		return s.Manager.Start(ctx, rights(ctx), key, "", from)
	})
}

func (s *Server) StopApplication(ctx context.Context, req *runnelv1.StopApplicationRequest) (*runnelv1.StopApplicationResponse, error) {
	return &runnelv1.StopApplicationResponse{}, s.with(req, func(key app.Key) error { return s.Manager.Stop(ctx, key) })
}

func (s *Server) DeleteApplication(ctx context.Context, req *runnelv1.DeleteApplicationRequest) (*runnelv1.DeleteApplicationResponse, error) {
	return &runnelv1.DeleteApplicationResponse{}, s.with(req, func(key app.Key) error { return s.Manager.Delete(ctx, key, time.Time{}) })
}
