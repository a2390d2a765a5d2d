// Package poller runs event source mappings: it reads their streams and invokes their functions.
//
//	Poller   one on each node; follows the definitions
//	member   one for each enabled mapping that the roster gives this node; holds leases in its consumer group
//	shard    one for each lease; collects the progress of its lanes into a checkpoint
//	lane     ParallelizationFactor for each shard; invokes the function with its share of the keys
//
// The consumer group divides shards among nodes and withholds children until their parents are
// finished. The stream is the only buffer: a lane that waits for a batching window or a retry holds no
// records, and reads them again later. A failing function therefore costs others no memory.
package poller

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/functionsvc/internal/invoker"
	"github.com/runnel-io/runnel/service/functionsvc/internal/mapping"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/service/internal/roster"
	"github.com/runnel-io/runnel/stream"
)

// Invoker is implemented by *invoker.Invoker.
type Invoker interface {
	mapping.Functions
	Log(function store.Ref, requestID, text string)
	Invoke(context.Context, store.Ref, invoker.Request) (invoker.Result, error)
}

// Poller runs one node's share of all mappings.
type Poller struct {
	env      *service.Env
	mappings *mapping.Registry
	invoker  Invoker
	budget   *budget
	roster   *roster.Roster

	idleCheckpoint time.Duration // idleCheckpointInterval, except in tests

	mu    sync.Mutex
	defs  []*mapping.Mapping
	tasks map[string]*task // by UUID
}

// task serves one version of a mapping. It starts when the previous task of that mapping is done.
type task struct {
	def      *mapping.Mapping
	chosen   bool      // if not, the task ends at once
	counters *counters // shared by all versions
	retire   context.CancelFunc
	done     chan struct{}
}

// New returns a Poller. It starts nothing.
func New(env *service.Env, mappings *mapping.Registry, functions Invoker) *Poller {
	ctx := env.Broker.Cluster().Supervisor().Service(supervise.Functions).Context(context.Background())
	return &Poller{
		env: env, mappings: mappings, invoker: functions, tasks: map[string]*task{},
		budget: newBudget(ctx, env.Memory), idleCheckpoint: idleCheckpointInterval,
		roster: roster.New(env.Broker, supervise.Functions, nil),
	}
}

// Chosen reports whether this node is among those that run a mapping.
func (p *Poller) Chosen(def *mapping.Mapping) bool { return p.roster.Chosen(def.Stream, def.Group()) }

// Run runs mappings until ctx ends, and then stores their checkpoints and hands over their shards.
func (p *Poller) Run(ctx context.Context) { supervise.Loop(ctx, p.follow) }

func (p *Poller) follow(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	reconcile := func() { p.reconcile(ctx, &running) }
	define := func(all []*mapping.Mapping) {
		p.mu.Lock()
		p.defs = all
		p.mu.Unlock()
		reconcile()
	}
	define(nil) // forgets the tasks of a run that has failed
	running.Go(supervise.Func(ctx, func() { p.roster.Run(ctx, reconcile) }))
	p.mappings.Watch(ctx, define)
}

func (p *Poller) reconcile(node context.Context, running *sync.WaitGroup) {
	p.mu.Lock()
	defer p.mu.Unlock()
	outdated := p.tasks
	p.tasks = make(map[string]*task, len(p.defs))
	for _, def := range p.defs {
		old, chosen := outdated[def.UUID], p.Chosen(def)
		// A mirror can create a deleted mapping again, with its UUID and a version that it has had.
		if old != nil && old.def.Version == def.Version && old.def.ModifiedMs == def.ModifiedMs && old.def.Deleted == def.Deleted && old.chosen == chosen {
			p.tasks[def.UUID] = old
			delete(outdated, def.UUID)
			continue
		}
		current, retire := context.WithCancel(node)
		t := &task{def: def, chosen: chosen, counters: new(counters), retire: retire, done: make(chan struct{})}
		if p.tasks[def.UUID] = t; old != nil {
			t.counters = old.counters
		}
		running.Go(supervise.Func(node, func() {
			defer close(t.done)
			if old != nil {
				<-old.done
			}
			if !chosen {
				return
			}
			defer p.roster.SetDeclined(def.Group(), false)
			supervise.Loop(node, func(attempt context.Context) { // a panic restarts only this mapping
				defer p.roster.SetDeclined(def.Group(), true) // until it has restarted
				serving, cancel := context.WithCancel(attempt)
				defer cancel()
				defer context.AfterFunc(current, cancel)()
				if current.Err() == nil {
					p.serve(attempt, serving, t)
				}
			})
		}))
	}
	for _, t := range outdated {
		t.retire()
	}
}

func (p *Poller) serve(node, current context.Context, t *task) {
	switch {
	case t.def.Deleted:
		for failures := 1; current.Err() == nil && p.mappings.Purge(current, t.def) != nil; failures++ {
			retry.Sleep(current, backoff(failures))
		}
	case t.def.Enabled:
		if m, err := newMember(p, t); err != nil {
			p.env.Logger.Error("cannot run an event source mapping", "mapping", t.def.UUID, "error", err)
		} else {
			m.run(node, current)
		}
	}
}

// transient reports whether err is the kind that an election or a burst of load causes.
func transient(err error) bool {
	return stream.CodeOf(err).Retryable() || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
}

// backoff returns the pause after a number of consecutive failures: from 100 ms to 10 s, with jitter.
func backoff(failures int) time.Duration {
	d := retry.Backoff(50*time.Millisecond, 10*time.Second, failures+1)
	return d - rand.N(d/4)
}
