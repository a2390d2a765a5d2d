package kv

import (
	"context"
	"errors"

	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// Transactions are batched twice: a node's submitter sends many in one call to the leader, and the
// leader puts many calls into one log entry. Neither waits for a batch to fill. A batch is what
// arrived while the others were in flight, so it grows with the load and adds no delay when idle.
const entriesInFlight = 2

// proposal is the transactions of one call on their way into the log.
type proposal struct {
	txns     [][]byte
	outcomes []outcome
	err      error
	done     chan struct{}
}

func (p *proposal) Size() int { return totalSize(p.txns) }

func totalSize(txns [][]byte) (n int) {
	for _, t := range txns {
		n += len(t)
	}
	return n
}

// checkSpace returns an error if the disks have no room for a transaction. One that only removes data
// must be possible on a full disk.
func (r *replica) checkSpace(t *Txn) *stream.Error {
	if len(t.Put)+len(t.Emit) == 0 {
		return nil
	}
	return r.checkRoom(t.Size())
}

func (r *replica) checkRoom(size int) *stream.Error {
	describe := func(m raftlog.Member) (string, bool) { return m.Node, m.Voter }
	if err := health.CheckSpace(r.store.cluster.Health().Disks(), r.group.Raft.Members, describe, r.group.Raft.Unresponsive); err != nil {
		return stream.Errorf(stream.CodeDiskFull, "%v; nothing was applied", err)
	}
	switch err := r.disk.CheckWritable(int64(size)); {
	case errors.Is(err, storage.ErrDiskFull):
		return stream.Wrap(stream.CodeDiskFull, err, "the leader's disk is full; nothing was applied")
	case err != nil:
		return stream.Wrap(stream.CodeUnavailable, err, "the leader cannot write to its disk; nothing was applied")
	}
	return nil
}

// commit proposes encoded transactions, which must be valid, and waits for their outcomes.
func (r *replica) commit(ctx context.Context, txns [][]byte) ([]outcome, error) {
	if len(txns) == 0 {
		return nil, nil
	}
	p := &proposal{txns: txns, done: make(chan struct{})}
	if err := send(ctx, r, r.proposals, p); err != nil {
		return nil, err
	}
	select {
	case <-p.done:
		return p.outcomes, p.err
	case <-ctx.Done():
		return nil, errAbandoned(ctx)
	}
}

func errAbandoned(ctx context.Context) error {
	return stream.Wrap(stream.CodeUnknownOutcome, ctx.Err(), "the request ended while the transaction was in progress; it may be applied")
}

// propose appends one entry to the log and distributes its results.
func (r *replica) propose(batch []*proposal) {
	c := txnsCommand{limits: r.store.limits}
	for _, p := range batch {
		c.txns = append(c.txns, p.txns...)
	}
	var result any
	err := r.initRevisions()
	if err == nil {
		result, err = r.group.Propose(r.ctx, c.encode())
	}
	outcomes, _ := result.([]outcome)
	if err == nil && len(outcomes) != len(c.txns) {
		err = stream.Errorf(stream.CodeUnknownOutcome, "the log entry was committed, but its result is missing")
	}
	for _, p := range batch {
		if p.err = err; err == nil {
			p.outcomes, outcomes = outcomes[:len(p.txns)], outcomes[len(p.txns):]
		}
		close(p.done)
	}
}

// initRevisions makes a new group's revisions start from the clock, as those of a restored group
// do. The cluster may have been restored from a backup that is older than the group, and its
// predecessor may have issued revisions since.
func (r *replica) initRevisions() error {
	if r.machine.revision.Load() > 0 {
		return nil
	}
	floor, err := kind.Floor(0, r.store.cluster.Now())
	if err == nil {
		_, err = r.group.Propose(r.ctx, raiseCommand{floor}.encode())
	}
	if err != nil {
		return stream.Wrap(stream.CodeUnavailable, err, "cannot initialize the key-value group; nothing was applied")
	}
	return nil
}
