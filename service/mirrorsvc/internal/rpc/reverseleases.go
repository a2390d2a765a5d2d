package rpc

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/connect"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/leases"
	"github.com/runnel-io/runnel/stream"
)

// takeOverLeases hands a former primary's lease tables to a mirror that has not been stored yet.
func (s *Server) takeOverLeases(ctx context.Context, m *definition.Mirror, source *connect.Source) error {
	if len(m.Spec.LeaseTables) == 0 {
		return nil
	}
	var streams []leases.Stream
	for _, st := range m.Streams {
		remote, err := source.Describe(ctx, st.Name)
		if err != nil {
			return sourceError(m, err)
		}
		streams = append(streams, leases.Stream{Name: st.Name, Shards: remote.Shards, NumberPrefix: remote.NumberPrefix})
	}
	tables, ctx := errgroup.WithContext(ctx) // each is watched for some seconds
	for _, table := range m.Spec.LeaseTables {
		tables.Go(supervise.ErrFunc(ctx, func() error {
			return leases.TakeOver(ctx, leases.Config{
				Mirror: m.ID, Table: table, Streams: streams, Local: s.Env.AWS.As(supervise.Mirrors, m.Owner.Caller(m.Spec.Realm())),
				Endpoint: cmp.Or(m.Spec.LeaseEndpoint, leases.EndpointFor(m.Spec.From)), Region: m.Spec.SourceRegion,
				HTTP: source.HTTP, Credentials: source.Credentials,
			})
		}))
	}
	return tables.Wait()
}

// checkTablesFree keeps a mirror from taking a table that another still copies.
func (s *Server) checkTablesFree(ctx context.Context, m *definition.Mirror) error {
	all, err := s.Store.All(ctx)
	for _, other := range all {
		if other.Ended() || other.Spec.Realm() != m.Spec.Realm() {
			continue
		}
		for _, table := range other.Spec.LeaseTables {
			name, _, _ := strings.Cut(table, "=")
			if slices.ContainsFunc(m.Spec.LeaseTables, func(ours string) bool { return ours == name || strings.HasPrefix(ours, name+"=") }) {
				return stream.Errorf(stream.CodeInUse, "lease table %s is being copied by mirror %s; promote or delete that mirror first", name, other.Name)
			}
		}
	}
	return err
}
