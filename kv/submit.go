package kv

import (
	"context"
	"sync"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/kv/internal/schedule"
	"github.com/runnel-io/runnel/stream"
)

// callsInFlight is how many batches of transactions a node sends to a group's leader at once.
const callsInFlight = 4

// submitter sends this node's transactions for one group to its leader.
type submitter struct {
	store *Store
	group uint32
	queue chan *submission // unbuffered: a transaction that was not received has had no effect
	start sync.Once
}

func (s *Store) submitter(group uint32) *submitter {
	to, ok := s.submitters.Load(group)
	if !ok {
		to, _ = s.submitters.LoadOrStore(group, &submitter{store: s, group: group, queue: make(chan *submission)})
	}
	return to.(*submitter)
}

type submission struct {
	txn     []byte
	outcome outcome
	err     error
	done    chan struct{}
}

func (s *submission) Size() int { return len(s.txn) }

// commit submits an encoded transaction and waits for its outcome.
func (s *submitter) commit(ctx context.Context, txn []byte) (revision uint64, err error) {
	c := s.store.cluster
	s.start.Do(func() {
		for range callsInFlight {
			c.Go(func() { schedule.ServeBatches(c.Context(), s.queue, s.call) })
		}
	})
	sub := &submission{txn: txn, done: make(chan struct{})}
	select {
	case s.queue <- sub:
	case <-ctx.Done():
		return 0, schedule.Canceled(ctx)
	case <-c.Context().Done():
		return 0, cluster.ErrStopping
	}
	select {
	case <-sub.done:
	case <-ctx.Done():
		return 0, errAbandoned(ctx)
	}
	switch o := sub.outcome; {
	case sub.err != nil:
		return 0, sub.err
	case o.Failed != nil:
		return 0, o.Failed
	case o.Rejected != nil:
		return 0, stream.Errorf(o.Rejected.Code, "%s", o.Rejected.Message)
	}
	return sub.outcome.Revision, nil
}

func (s *submitter) call(batch []*submission) {
	req := commitRequest{Group: s.group, Txns: make([][]byte, len(batch)), admitted: true}
	for i, sub := range batch {
		req.Txns[i] = sub.txn
	}
	ctx, cancel := context.WithTimeout(s.store.cluster.Context(), cluster.OperationTimeout)
	defer cancel()
	resp, err := atLeader(ctx, s.store, s.group, callCommit, req)
	if err == nil && len(resp.Outcomes) != len(batch) || err != nil && stream.CodeOf(err) == stream.CodeInternal {
		err = stream.Wrap(stream.CodeUnknownOutcome, err, "the leader's response is unreadable; the transaction may have been applied")
	}
	for i, sub := range batch {
		if sub.err = err; err == nil {
			sub.outcome = resp.Outcomes[i]
		}
		close(sub.done)
	}
}
