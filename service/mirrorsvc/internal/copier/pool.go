// Package copier copies the records of the open shards of mirrors. Each shard has one copier, on the node
// that leads its data group. A second copier would be harmless, because the shard accepts only the records
// that follow its last one.
package copier

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/wake"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/connect"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/status"
	"github.com/runnel-io/runnel/stream"
)

// assignInterval is how soon a node notices a new shard or a change of leader.
const assignInterval = 250 * time.Millisecond

// Deps is what copiers work with.
type Deps struct {
	Env     *service.Env
	Store   *definition.Store
	Sources *connect.Pool
	Board   *status.Board
	// Ended tells the planner that a shard has been copied to its end.
	Ended func(context.Context, *definition.Mirror, stream.ShardID) error
}

// Pool runs the copiers of one node.
type Pool struct {
	Deps
	memory               *memory.Share
	wake                 wake.Signal
	records, bytes, late *prometheus.CounterVec
}

// copyIsForeign reports whether an open shard of a mirror's copy has foreign numbers.
func (d Deps) copyIsForeign(m *definition.Mirror, name string) bool {
	local, ok := d.Env.Broker.Cluster().Metadata().StreamByID(d.Env.Broker.Incarnation(d.Store.LocalName(m, name)))
	if !ok || local.Settings().Mirror.Mirror != m.ID {
		return false
	}
	for _, sh := range local.OpenShards() {
		if sh.OriginStart != "" {
			return true
		}
	}
	return false
}

// copiedShard returns how a shard of a mirror's copy is numbered.
func (d Deps) copiedShard(m *definition.Mirror, name string, index uint32) (mirror.Shard, bool) {
	local, ok := d.Env.Broker.Cluster().Metadata().StreamByID(d.Env.Broker.Incarnation(d.Store.LocalName(m, name)))
	if !ok || local.Settings().Mirror.Mirror != m.ID {
		return mirror.Shard{}, false
	}
	sh, ok := local.Shard(index)
	if !ok {
		return mirror.Shard{}, false
	}
	return mirror.Shard{Index: index, CreatedSec: sh.CreatedSec, StartNumber: sh.OriginStart}, true
}

// NewPool returns a pool that does nothing until Run. It lets deps.Sources see the shards of the copies.
func NewPool(deps Deps) *Pool {
	deps.Sources.Copied, deps.Sources.CopyIsForeign = deps.copiedShard, deps.copyIsForeign
	counter := func(name, help string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, []string{"mirror", "stream"})
	}
	return &Pool{
		Deps: deps, memory: deps.Env.Memory.Share(memory.Mirrors), wake: wake.New(),
		records: counter("runnel_mirror_copied_records_total", "Records that this node has copied."),
		bytes:   counter("runnel_mirror_copied_bytes_total", "Bytes of keys and data that this node has copied."),
		late:    counter("runnel_mirror_late_records_total", "Copied records that the source showed too late for their time window."),
	}
}

// Metrics returns the pool's counters.
func (p *Pool) Metrics() []prometheus.Collector {
	return []prometheus.Collector{p.records, p.bytes, p.late}
}

// Changed tells the pool that the stored mirrors have changed.
func (p *Pool) Changed() { p.wake.Notify() }

// assignment is a shard that this node should copy.
type assignment struct {
	mirror *definition.Mirror
	stream *definition.Stream
	shard  definition.Shard
}

type worker struct {
	assignment
	stop  context.CancelFunc
	done  chan struct{}
	round int // in which it was last assigned
}

// Run keeps a copier for each of this node's shards until ctx ends.
func (p *Pool) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	workers, labels := map[stream.ShardID]*worker{}, map[stream.StreamID][]string{}
	for round := 0; ctx.Err() == nil; round++ {
		active := p.assign(func(a assignment) {
			switch w := workers[a.shard.ID]; {
			case w == nil:
				labels[a.stream.Copy] = []string{a.mirror.Name, p.Store.LocalName(a.mirror, a.stream.Name)}
				workers[a.shard.ID] = p.start(ctx, &running, &worker{assignment: a, round: round}, labels[a.stream.Copy])
			case w.mirror.SpecVersion == a.mirror.SpecVersion:
				w.round = round
			}
		})
		for id, w := range workers {
			if w.round != round {
				w.stop()
			}
			select {
			case <-w.done:
				w.stop()
				delete(workers, id)
			default:
			}
		}
		var tick <-chan time.Time
		if active || len(workers) > 0 {
			tick = time.After(assignInterval)
		}
		if tick == nil || round%40 == 0 {
			p.forget(labels)
		}
		select {
		case <-tick:
		case <-p.wake:
		case <-ctx.Done():
		}
	}
}

// assign yields this node's shards, and reports whether any mirror is copying.
func (p *Pool) assign(yield func(assignment)) (active bool) {
	owner, owned := jobs.Owner{KV: p.Env.KV, Service: supervise.Mirrors}, map[uint32]bool{}
	for _, m := range p.Store.Cached() {
		if !p.Store.Copying(m) {
			continue
		}
		active = true
		for i, st := range m.Streams {
			local := p.copy(st.Copy)
			if st.Stop != nil || local == nil {
				continue
			}
			for sh := range local.OpenShards {
				if _, asked := owned[sh.Group]; !asked {
					owned[sh.Group] = owner.OwnsGroup(sh.Group)
				}
				if owned[sh.Group] {
					yield(assignment{m, &m.Streams[i], sh})
				}
			}
		}
	}
	return active
}

// copy returns a stream if it takes copied records, or nil.
func (p *Pool) copy(id stream.StreamID) *definition.Copy {
	s := p.Store.CopyByID(id)
	if s == nil || s.Role.State != mirror.Copying {
		return nil
	}
	return s
}

func (p *Pool) start(ctx context.Context, running *sync.WaitGroup, w *worker, labels []string) *worker {
	ctx, w.stop = context.WithCancel(ctx)
	w.done = make(chan struct{})
	c := &copier{Pool: p, assignment: w.assignment, labels: labels}
	running.Go(supervise.Func(ctx, func() {
		defer close(w.done)
		supervise.Loop(ctx, c.run)
	}))
	return w
}

// forget drops the reports and counters of what no node will copy again.
func (p *Pool) forget(labels map[stream.StreamID][]string) {
	p.Board.KeepShards(func(id stream.ShardID) bool {
		s := p.copy(id.Stream)
		if s == nil {
			return false
		}
		sh, ok := s.Shard(id.Index)
		return ok && !sh.Closed
	})
	for id, values := range labels {
		if p.copy(id) == nil {
			p.records.DeleteLabelValues(values...)
			p.bytes.DeleteLabelValues(values...)
			p.late.DeleteLabelValues(values...)
			delete(labels, id)
		}
	}
}
