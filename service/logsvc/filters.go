package logsvc

import (
	"cmp"
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/logsvc/internal/store"
)

func (s *Service) putFilter(ctx context.Context, r *awsapi.Request, g *store.Group) (shape.Reply, error) {
	if r.Bool("applyOnTransformedLogs") || r.Text("fieldSelectionCriteria") != "" || r.Len("emitSystemFields") > 0 || r.Has("otlpDestination") {
		return nil, invalid("applyOnTransformedLogs, fieldSelectionCriteria, emitSystemFields and otlpDestination are not supported.")
	}
	return nil, s.subscriptions.Put(ctx, &r.Caller, g, store.Filter{
		Realm: g.Realm, Group: g.Name, Name: r.Text("filterName"), Pattern: r.Text("filterPattern"),
		Destination: r.Text("destinationArn"), RoleARN: r.Text("roleArn"), Distribution: cmp.Or(r.Text("distribution"), "ByLogStream"),
	})
}

func (s *Service) deleteFilter(ctx context.Context, r *awsapi.Request, g *store.Group) (shape.Reply, error) {
	return nil, s.store.DeleteFilter(ctx, g, r.Text("filterName"))
}

func (s *Service) describeFilters(ctx context.Context, r *awsapi.Request, g *store.Group) (shape.Reply, error) {
	all, err := s.store.ListFilters(ctx, g.Realm, g.Name, r.Text("filterNamePrefix"))
	if err != nil {
		return nil, err
	}
	page, next, err := pageOf(r, all, false, func(f *store.Filter) string { return f.Name })
	return func(o shape.Out) {
		shapes.WriteList(o, "subscriptionFilters", page, func(o shape.Out, f *store.Filter) {
			o.Text("filterName", f.Name)
			o.Text("logGroupName", f.Group)
			o.Text("filterPattern", f.Pattern)
			o.Text("destinationArn", f.Destination)
			shapes.WriteText(o, "roleArn", f.RoleARN)
			o.Text("distribution", f.Distribution)
			o.Bool("applyOnTransformedLogs", false)
			o.Int("creationTime", f.CreatedMs)
		})
		shapes.WriteText(o, "nextToken", next)
	}, err
}
