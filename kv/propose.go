package kv

import (
	"context"
	"errors"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// Transactions that arrive while entriesInFlight entries await their commit share the next entry.
// So batches grow with the load, and an idle group adds no delay.
const (
	entriesInFlight = 2
	entryBytes      = 512 << 10 // an entry takes no further transaction once it has this size
)

// proposal is a transaction on its way into the log.
type proposal struct {
	txn     []byte
	outcome outcome
	done    chan struct{}
}

// commit proposes an encoded transaction, which must be valid, and waits for its outcome. grows is
// false if the transaction only removes data: that must be possible on a full disk.
func (r *replica) commit(ctx context.Context, txn []byte, grows bool) outcome {
	if grows {
		if err := r.disk.CheckWritable(int64(len(txn))); errors.Is(err, storage.ErrDiskFull) {
			return outcome{rejected: stream.Wrap(stream.CodeDiskFull, err, "the leader's disk is full; nothing was applied")}
		} else if err != nil {
			return outcome{rejected: stream.Wrap(stream.CodeUnavailable, err, "the leader cannot write to its disk; nothing was applied")}
		}
	}
	p := &proposal{txn: txn, done: make(chan struct{})}
	if err := send(ctx, r, r.proposals, p); err != nil {
		return outcome{rejected: err}
	}
	select {
	case <-p.done:
		return p.outcome
	case <-ctx.Done():
		return outcome{rejected: stream.Wrap(stream.CodeUnknownOutcome, ctx.Err(), "the request ended while the transaction was being replicated; it may be applied")}
	}
}

// proposeTxns proposes one entry at a time until the replica closes.
func (r *replica) proposeTxns() {
	for {
		select {
		case first := <-r.proposals:
			r.propose(r.gather(first))
		case <-r.ctx.Done():
			return
		}
	}
}

// gather returns first and as many waiting proposals as fit into an entry.
func (r *replica) gather(first *proposal) []*proposal {
	batch := []*proposal{first}
	for size := len(first.txn); size < entryBytes; {
		select {
		case p := <-r.proposals:
			batch, size = append(batch, p), size+len(p.txn)
		default:
			return batch
		}
	}
	return batch
}

func (r *replica) propose(batch []*proposal) {
	c := txnsCommand{limits: r.store.limits, txns: make([][]byte, len(batch))}
	for i, p := range batch {
		c.txns[i] = p.txn
	}
	result, err := r.group.Propose(r.ctx, c.encode())
	outcomes, _ := result.([]outcome)
	if err == nil && len(outcomes) != len(batch) {
		err = stream.Errorf(stream.CodeUnknownOutcome, "the log entry was committed, but its result is missing")
	}
	for i, p := range batch {
		if err == nil {
			p.outcome = outcomes[i]
		} else {
			p.outcome.rejected = err
		}
		close(p.done)
	}
}
