// Package planner does everything for a mirror except copying records. On one node, it creates the copies,
// follows the source's reshards, settings and consumers, and carries out the promotion.
//
// A planner serves one version of the mirror and keeps nothing that it cannot find out again, so another
// node can take over at any point.
package planner

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/lib/wake"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/connect"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/standby"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/status"
	"github.com/runnel-io/runnel/stream"
)

const (
	callEnded broker.ServiceCall[stream.ShardID, cluster.Empty] = "mirrors.ended"

	// listInterval is how soon a mirror notices a new stream that matches a pattern.
	listInterval = 10 * time.Second
	// promotionInterval paces a promotion, during which producers may be waiting.
	promotionInterval = 250 * time.Millisecond
	retryInterval     = time.Second
	// stepTimeout leaves time for a running function to finish at a source that is being stopped.
	stepTimeout = 3 * time.Minute
	// maxParallel limits the streams that a mirror works on at once.
	maxParallel = 8
)

// Planners creates the planners of one node. It is safe for concurrent use.
type Planners struct {
	env       *service.Env
	store     *definition.Store
	sources   *connect.Pool
	board     *status.Board
	standby   *standby.Standby
	followers sync.Map // of *follower, by the stream.StreamID of its copy
	checked   sync.Map // of cluster IDs, by the stream.StreamID of a copy; see checkClosed
}

// New registers the planners' peer call.
func New(env *service.Env, store *definition.Store, sources *connect.Pool, board *status.Board, standby *standby.Standby) *Planners {
	ps := &Planners{env: env, store: store, sources: sources, board: board, standby: standby}
	callEnded.Handle(env.Broker, func(_ context.Context, id stream.ShardID) (cluster.Empty, error) {
		if f, ok := ps.followers.Load(id.Stream); ok {
			f.(*follower).shardEnded(id.Index)
		}
		return cluster.Empty{}, nil
	})
	return ps
}

// Ended tells a mirror's planner that a shard has been copied to its end. The planner keeps that only in
// memory, so the caller must repeat it until the shard is closed.
func (ps *Planners) Ended(ctx context.Context, m *definition.Mirror, id stream.ShardID) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.QueryTimeout)
	defer cancel()
	return jobs.Owner{KV: ps.env.KV, Service: supervise.Mirrors}.WithNode(ctx, m.JobPartition(), func(ctx context.Context, node string) error {
		_, err := callEnded.At(ctx, ps.env.Broker, node, id)
		return err
	})
}

// Job returns the work for a version of a mirror.
func (ps *Planners) Job(m *definition.Mirror) *jobs.Job {
	if m.Phase == definition.Promoted {
		return nil
	}
	version := m.Version
	if ps.store.Restored(m) {
		version = -version // "runnel cluster resume" does not raise it
	}
	return &jobs.Job{ID: m.ID, Version: version, Partition: m.JobPartition(), Run: func(ctx context.Context) error {
		defer ps.board.BeginPlan(m)()
		p := &planner{Planners: ps, m: m, turns: semaphore.NewWeighted(maxParallel), wake: wake.New()}
		jobs.Run(ctx, p.run, func(ctx context.Context) { ps.board.Monitor(ctx, m.ID) })
		return nil
	}}
}

// planner serves one version of a mirror.
type planner struct {
	*Planners
	m      *definition.Mirror // its Streams may be out of date
	source *connect.Source
	turns  *semaphore.Weighted
	wake   wake.Signal // a follower is ready
}

// current returns the mirror with its latest streams.
func (p *planner) current() *definition.Mirror {
	if m := p.store.Known(p.m.ID); m != nil && m.Version == p.m.Version {
		return m
	}
	return p.m
}

func (p *planner) setProblem(err error) {
	p.board.EditPlan(p.m, func(plan *status.Plan) { plan.Problem = definition.Text(err) })
}

func (p *planner) setWaiting(what string) {
	p.board.EditPlan(p.m, func(plan *status.Plan) { plan.Waiting = what })
}

func (p *planner) run(ctx context.Context) {
	for ; ctx.Err() == nil && !p.store.Paused(p.m); retry.Sleep(ctx, retryInterval) {
		err := p.attempt(ctx)
		if p.setProblem(err); err == nil {
			return
		}
	}
}

// attempt returns nil once it has stored the next phase.
func (p *planner) attempt(ctx context.Context) error {
	if p.m.Phase == definition.Committing { // which must work without the source and its secret
		return p.commit(ctx)
	}
	return p.sources.With(p.m, func(source *connect.Source) error {
		if p.source = source; p.m.Phase == definition.Aborting {
			return p.abort(ctx)
		}
		p.follow(ctx)
		return ctx.Err()
	})
}

// follow keeps a follower for each stream, until ctx ends or a promotion has reached its next phase.
func (p *planner) follow(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, warning := range p.m.Warnings() { // before a follower fetches a snapshot
		p.env.Logger.Warn("a mirror is not secure", "mirror", p.m.Name, "reason", warning)
	}
	if p.m.Phase != definition.Draining || p.m.Promotion.Partial() {
		running.Go(supervise.Func(ctx, func() {
			for pause := time.Duration(0); retry.Sleep(ctx, pause); {
				err := p.discover(ctx)
				if pause = listInterval; definition.HasCode(err, stream.CodeUnavailable) {
					pause = retryInterval
				}
				p.setProblem(err)
			}
		}))
	}
	if len(p.m.Spec.LeaseTables) > 0 {
		running.Go(supervise.Func(ctx, func() { p.followLeases(ctx) }))
	}
	running.Go(supervise.Func(ctx, func() { p.checkClosed(ctx) }))
	followers := map[string]*follower{}
	for ctx.Err() == nil {
		m, pause := p.current(), listInterval
		for _, st := range m.Streams {
			if st.Stop == nil && followers[st.Name] == nil {
				f := &follower{planner: p, name: st.Name, phase: m.PhaseOf(&st), poke: wake.New()}
				followers[st.Name] = f
				running.Go(supervise.Func(ctx, func() { f.run(ctx) }))
			}
		}
		if m.Phase != definition.Following {
			err := p.advance(ctx, m.Promoting(), followers)
			if err == nil {
				return
			}
			p.setWaiting(definition.Text(err))
			if pause = promotionInterval; !isWait(err) {
				pause = retryInterval
			}
		}
		select {
		case <-time.After(pause):
		case <-p.wake:
		case <-ctx.Done():
		}
	}
}

// discover stores the source's new streams and nodes.
func (p *planner) discover(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	known := p.current()
	names, err := p.source.Selected(ctx)
	if err != nil {
		return err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return known.Stream(name) != nil })
	target := known.Runnel
	if p.source.Runnel != nil {
		info, err := p.source.Runnel.Identify(ctx)
		if err != nil {
			return err
		}
		if info.Cluster != target.Cluster || !slices.Equal(info.Nodes, target.Nodes) {
			target = new(*target)
			target.Cluster, target.Nodes = info.Cluster, info.Nodes
		}
	}
	var full error
	if room := definition.MaxStreams - len(known.Streams); len(names) > room {
		names, full = names[:room], definition.ErrTooManyStreams
	}
	if len(names) > 0 || target != known.Runnel {
		defer p.wake.Notify()
		err = p.store.Advance(ctx, p.m, func(m *definition.Mirror) error {
			m.Runnel = target
			return m.Add(names)
		})
	}
	return cmp.Or(err, full)
}
