package rpc

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/retry"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/connect"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/leases"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/standby"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/verify"
	"github.com/runnel-io/runnel/stream"
)

// checkpointProof is the part of VerifyMirror that resolves checkpoints.
type checkpointProof struct {
	*Server
	m       *definition.Mirror
	source  *connect.Source
	streams []string
	asked   bool // the client wants a response about each consumer
	send    func(*runnelv1.VerifyMirrorResponse) error
}

func (p *checkpointProof) run(ctx context.Context) error {
	for _, table := range p.m.Spec.LeaseTables {
		if _, of, named := strings.Cut(table, "="); named && !slices.Contains(p.streams, of) {
			continue
		}
		if err := p.leaseTable(ctx, table); err != nil {
			return err
		}
	}
	if p.source.Runnel == nil {
		return nil
	}
	return p.eachCopy(func(name string, local *definition.Copy) error {
		results, err := p.consumers(ctx, name, local)
		if err != nil {
			return p.report(ctx, name, verify.Checkpoints{Consumer: "consumers"}, err)
		}
		for _, r := range results {
			if err := p.report(ctx, name, r, nil); err != nil {
				return err
			}
		}
		return nil
	})
}

func (p *checkpointProof) eachCopy(do func(name string, local *definition.Copy) error) error {
	for _, name := range p.streams {
		if local := p.Store.Copy(p.m, name); local != nil {
			if err := do(name, local); err != nil {
				return err
			}
		}
	}
	return nil
}

// report sends a result, or the error that has prevented one. A client that has not asked for checkpoints
// gets only their problems, in the forms that it knows: a shard that differs, or a stream that was not compared.
func (p *checkpointProof) report(ctx context.Context, name string, r verify.Checkpoints, failure error) error {
	response := &runnelv1.VerifyMirrorResponse{Stream: name, Consumer: r.Consumer, Checkpoints: r.Resolved, PendingCheckpoints: r.Pending}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case failure != nil:
		response.Problem = definition.Text(failure)
	case r.Problem != "":
		response.ShardId, response.Problem = stream.ShardName(r.Shard), r.Consumer+": "+r.Problem
	case r.Resolved+r.Pending == 0 || !p.asked:
		return nil
	}
	return p.send(response)
}

func (p *checkpointProof) leaseTable(ctx context.Context, table string) error {
	name, _, _ := strings.Cut(table, "=")
	consumer := "lease table " + name
	cfg, err := p.Planners.LeaseCopy(ctx, p.m, p.source, table)
	if err != nil {
		return p.report(ctx, "", verify.Checkpoints{Consumer: consumer}, err)
	}
	resolve := func(consumer string, found leases.Result, err error) error {
		if err != nil {
			return p.report(ctx, "", verify.Checkpoints{Consumer: consumer}, err)
		}
		return p.eachCopy(func(name string, local *definition.Copy) error {
			r, err := verify.NewResolver(p.Env.Broker, local).Leases(ctx, p.m, name, consumer, found.Checkpoints)
			return p.report(ctx, name, r, err)
		})
	}
	local, localErr := leases.ReadLocal(ctx, cfg)
	original, err := leases.ReadSource(ctx, cfg)
	// Once an application has moved, its old table may be deleted.
	if !definition.HasCode(err, stream.CodeNotFound) || localErr != nil && !p.m.Ended() {
		if err := resolve(consumer, original, err); err != nil {
			return err
		}
	}
	if definition.HasCode(localErr, stream.CodeNotFound) {
		return nil
	}
	return resolve(consumer+" in this cluster", local, localErr)
}

// consumers looks again if it finds a problem, because a standby follows a reset at the source a moment later.
func (p *checkpointProof) consumers(ctx context.Context, name string, local *definition.Copy) ([]verify.Checkpoints, error) {
	const maxAttempts = 3
	for attempt := 1; ; attempt++ {
		s, err := p.standby(ctx, name, local)
		if err != nil {
			return nil, err
		}
		results, err := verify.NewResolver(p.Env.Broker, local).Consumers(ctx, s)
		if !slices.ContainsFunc(results, func(r verify.Checkpoints) bool { return r.Problem != "" }) || attempt == maxAttempts || !retry.Sleep(ctx, 2*time.Second) {
			return results, err
		}
	}
}

// standby reads this cluster first, so that its checkpoints cannot be later than the source's.
func (p *checkpointProof) standby(ctx context.Context, name string, local *definition.Copy) (s verify.Standby, err error) {
	if s.Local, err = p.Standby.Consumers(ctx, local.Name); err != nil || local.Role.State != mirror.Copying {
		return s, err
	}
	remote := mirror.Stream{Name: name, Identity: local.Role.Source}
	snapshot, err := p.source.Runnel.Snapshot(ctx, remote)
	if definition.HasCode(err, stream.CodeAccessDenied, stream.CodeNotFound) { // the status says so
		return s, nil
	} else if err != nil {
		return s, err
	}
	if s.Source, err = standby.ConsumersIn(snapshot); err != nil || len(s.Source) == 0 {
		return s, err
	}
	if s.Ends, err = p.source.Runnel.Progress(ctx, remote); err != nil {
		return s, err
	}
	inventories, err := p.Store.Inventories(ctx, p.m)
	s.Mirrored = inventories[name].Mirrored
	return s, err
}
