package kv

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/kv/internal/schedule"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

const (
	// concurrentReads bounds the reads that a replica runs at once, and so their memory.
	concurrentReads = 8
	barrierTimeout  = 5 * time.Second
)

var errReplicaClosed = stream.Errorf(stream.CodeUnavailable, "the key-value replica is closing; nothing was applied")

// replica is this node's running copy of a key-value group.
type replica struct {
	store   *Store
	group   *cluster.Replica
	machine *machine
	disk    *storage.Store
	ctx     context.Context // ends when the replica closes
	tasks   sync.WaitGroup
	stopped chan struct{}

	// Both channels are unbuffered: a request that was not received has had no effect.
	proposals chan *proposal
	barriers  chan chan error

	confirmedTerm atomic.Uint64 // see awaitBarrier

	reads chan struct{} // holds a token for each read in progress
	relay *relay

	compactTo chan uint64
	logMark   uint64 // the log is compacted up to here when logBytes reaches the limit
	logBytes  int    // applied since logMark
}

// start implements cluster.Kind.Start.
func (s *Store) start(ctx context.Context, group *cluster.Replica) (stop func(context.Context) error, err error) {
	m, ok := group.Machine.(*machine)
	if !ok {
		return nil, fmt.Errorf("group %d has no key-value state machine", group.ID)
	}
	r := &replica{
		store: s, group: group, machine: m, disk: s.cluster.Store(), ctx: ctx, stopped: make(chan struct{}),
		proposals: make(chan *proposal), barriers: make(chan chan error),
		reads: make(chan struct{}, concurrentReads), compactTo: make(chan uint64, 1),
	}
	r.relay = newRelay(r)
	group.State = r
	observe := r.applied
	m.observer.Store(&observe)
	for range entriesInFlight {
		r.tasks.Go(func() { schedule.ServeBatches(ctx, r.proposals, r.propose) })
	}
	r.tasks.Go(r.serveBarriers)
	r.tasks.Go(r.compactLog)
	r.tasks.Go(r.relay.run)
	context.AfterFunc(ctx, func() {
		r.tasks.Wait()
		for range concurrentReads { // waits for the reads in progress, and admits no more
			r.reads <- struct{}{}
		}
		close(r.stopped)
	})
	return r.stop, nil
}

// stop returns when nothing reads the replica's rows any more, so that they can be erased.
func (r *replica) stop(ctx context.Context) error {
	select {
	case <-r.stopped:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("stop key-value group %d: %w", r.group.ID, ctx.Err())
	}
}

// Pause implements kind.Pauser.
func (r *replica) Pause(ctx context.Context) (resume func(), err error) { return r.relay.pause(ctx) }

// applied is called by the state machine after each batch of entries.
func (r *replica) applied(p progress) {
	r.relay.wake(p.outboxes)
	if r.logMark == 0 {
		r.logMark = p.index
	}
	if r.logBytes += p.bytes; r.logBytes < r.store.cfg.logBytes {
		return
	}
	select {
	case r.compactTo <- r.logMark:
		r.logMark, r.logBytes = p.index, 0
	default: // the previous compaction has not started yet
	}
}

// compactLog keeps the applied part of the log between one and two times Config.logBytes.
func (r *replica) compactLog() {
	for {
		select {
		case index := <-r.compactTo:
			if err := r.group.Raft.Compact(index); err != nil && r.ctx.Err() == nil {
				r.store.log.Warn("cannot compact the log of a key-value group; will retry", "group", r.group.ID, "error", err)
			}
		case <-r.ctx.Done():
			return
		}
	}
}

// serveBarriers confirms leadership once for all reads that are waiting. A read that arrives during
// a confirmation waits for the next, because the current one may have begun too early for it.
func (r *replica) serveBarriers() {
	var waiting []chan error
	for {
		select {
		case first := <-r.barriers:
			waiting = append(waiting[:0], first)
		case <-r.ctx.Done():
			return
		}
		for more := true; more; {
			select {
			case next := <-r.barriers:
				waiting = append(waiting, next)
			default:
				more = false
			}
		}
		ctx, cancel := context.WithTimeout(r.ctx, barrierTimeout)
		var err error
		if !planted.On(planted.KVStaleRead) {
			err = r.group.ReadBarrier(ctx)
		}
		cancel()
		if err != nil {
			err = stream.Wrap(stream.CodeUnavailable, err, "this node cannot confirm that it leads the key-value group")
		}
		for _, reply := range waiting {
			reply <- err
		}
	}
}

// awaitBarrier returns once this replica is known to have led, and been up to date, during the call.
func (r *replica) awaitBarrier(ctx context.Context) error {
	// A node without peers cannot be deposed unawares, so one confirmation holds for its whole term.
	leads, term := r.group.Raft.Leadership()
	alone := leads && r.store.cluster.Standalone()
	if alone && r.confirmedTerm.Load() == term {
		return nil
	}
	confirmed := make(chan error, 1)
	if err := send(ctx, r, r.barriers, confirmed); err != nil {
		return err
	}
	select {
	case err := <-confirmed:
		if err == nil && alone {
			r.confirmedTerm.Store(term)
		}
		return err
	case <-ctx.Done():
		return schedule.Canceled(ctx)
	}
}

// read calls f once the store contains every transaction that was acknowledged before the call.
func (r *replica) read(ctx context.Context, f func(from storage.Reader) error) error {
	if err := r.awaitBarrier(ctx); err != nil {
		return err
	}
	if err := send(ctx, r, r.reads, struct{}{}); err != nil {
		return err
	}
	defer func() { <-r.reads }()
	return r.readError(f(r.disk))
}

// readError converts an error from reading the replica's rows. A damaged table is repaired while the
// caller retries. Other corruption quarantines the replica, so that an intact one takes over.
func (r *replica) readError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, storage.ErrReplaced), r.store.cluster.Store().Integrity().Repairs(err) && len(r.group.Raft.Members()) > 1:
		return stream.Wrap(stream.CodeUnavailable, err, fmt.Sprintf("a table of key-value group %d is being repaired", r.group.ID))
	case errors.Is(err, storage.ErrCorrupt):
		if report := r.store.cfg.OnCorrupt; report != nil {
			report(r.group.ID, err)
		}
		r.store.cluster.Quarantine(r.group.ID, err)
		return stream.Wrap(stream.CodeCorrupt, err, fmt.Sprintf("key-value group %d is corrupt on its leader", r.group.ID))
	}
	return stream.Wrap(stream.CodeInternal, err, fmt.Sprintf("read key-value group %d", r.group.ID))
}

// send sends v unless the caller gives up or the replica closes first.
func send[T any](ctx context.Context, r *replica, to chan<- T, v T) error {
	if ctx.Err() == nil && r.ctx.Err() == nil {
		select { // much cheaper than the select below
		case to <- v:
			return nil
		default:
		}
	}
	select {
	case to <- v:
		return nil
	case <-ctx.Done():
		return schedule.Canceled(ctx)
	case <-r.ctx.Done():
		return errReplicaClosed
	}
}
