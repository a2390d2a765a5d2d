package planner

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/connect"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/leases"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/status"
)

const leaseInterval = 10 * time.Second

func (p *planner) followLeases(ctx context.Context) {
	for pause := retryInterval; retry.Sleep(ctx, pause); pause = leaseInterval {
		_, _ = p.CopyLeases(ctx, p.current(), p.source) // the status shows its errors
	}
}

// CopyLeases copies each of a mirror's lease tables, and returns the results in their order. The error
// is the first that leaves an application without its checkpoints.
func (ps *Planners) CopyLeases(ctx context.Context, m *definition.Mirror, source *connect.Source) (all []status.LeaseTable, failure error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	for _, table := range m.Spec.LeaseTables {
		_, t, err := ps.copyTable(ctx, m, source, table)
		all = append(all, t)
		if failure == nil && err != nil && !errors.Is(err, leases.ErrMoved) {
			failure = err
		}
	}
	return all, failure
}

// copyTable copies one table, and shows the outcome in the mirror's status.
func (ps *Planners) copyTable(ctx context.Context, m *definition.Mirror, source *connect.Source, table string) (result leases.Result, _ status.LeaseTable, _ error) {
	cfg, err := ps.LeaseCopy(ctx, m, source, table)
	if err == nil {
		result, err = leases.Copy(ctx, cfg)
	}
	t := status.LeaseTable{Leases: result.Leases, HeldBack: result.HeldBack, CopiedMs: ps.env.Now().UnixMilli()}
	if err != nil {
		t = status.LeaseTable{Problem: definition.Text(err)}
	}
	ps.board.EditPlan(m, func(p *status.Plan) {
		shown := t
		if last := p.Leases[table]; err != nil {
			shown.Leases, shown.HeldBack, shown.CopiedMs = last.Leases, last.HeldBack, last.CopiedMs
		}
		p.Leases[table] = shown
	})
	return result, t, err
}

// LeaseTable says where both sides of one of a mirror's lease tables are.
func (ps *Planners) LeaseTable(m *definition.Mirror, source *connect.Source, table string) leases.Config {
	return leases.Config{
		Mirror: m.ID, Table: table, Endpoint: cmp.Or(m.Spec.LeaseEndpoint, leases.EndpointFor(m.Spec.From)), Region: m.Spec.SourceRegion,
		HTTP: source.HTTP, Credentials: source.Credentials, Local: ps.env.AWS.As(supervise.Mirrors, m.Owner.Caller(m.Spec.Realm())), Now: ps.env.Now,
	}
}

// LeaseCopy is LeaseTable with the current state of the mirror's copies.
func (ps *Planners) LeaseCopy(ctx context.Context, m *definition.Mirror, source *connect.Source, table string) (cfg leases.Config, err error) {
	if cfg = ps.LeaseTable(m, source, table); ps.store.Copying(m) {
		cfg.Refresh = func(ctx context.Context) ([]leases.Stream, error) { return ps.leasedStreams(ctx, m, source) }
	}
	cfg.Streams, err = ps.leasedStreams(ctx, m, source)
	return cfg, err
}

func (ps *Planners) leasedStreams(ctx context.Context, m *definition.Mirror, source *connect.Source) (all []leases.Stream, _ error) {
	for _, st := range m.Streams {
		if st.Stop != nil && ps.store.Copy(m, st.Name) == nil {
			if st.Left() || st.Retired() { // its leases must not block the copying of other streams' leases
				all = append(all, leases.Stream{Name: st.Name, Expired: func(uint32) bool { return true }})
			}
			continue
		}
		local, err := ps.env.Broker.Mirrors().Describe(ctx, ps.store.LocalName(m, st.Name))
		if err != nil {
			return nil, err
		}
		if local.Role.Mirror != m.ID { // a stream that "mirror reverse" has kept shows no progress until it has rejoined
			return nil, wait("stream " + st.Name + " to become this mirror's copy")
		}
		progress, err := ps.env.Broker.Mirrors().Progress(ctx, local.ID)
		if err != nil {
			return nil, err
		}
		all = append(all, leases.Stream{Name: st.Name, Shards: local.Shards, Progress: progress, NumberPrefix: local.NumberPrefix, Expired: func(shard uint32) bool {
			remote, err := source.Recent(ctx, st.Name, time.Now().Add(-time.Minute))
			return err == nil && leases.Dropped(remote.Shards, shard)
		}})
	}
	return all, nil
}
