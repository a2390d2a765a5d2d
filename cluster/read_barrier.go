package cluster

import (
	"context"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/host/leaderwait"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// ErrStaleMetadata means that this node could not confirm that its metadata is up to date, so it
// cannot say that something does not exist.
var ErrStaleMetadata = stream.Errorf(stream.CodeUnavailable, "this node cannot check right now whether the stream or shard exists")

// ReadBarrier waits until this node has applied all metadata that was committed before the call. If it
// fails, something missing from the local metadata may still exist. It waits through an election, so a
// caller that can do without it, or that holds up others, should set a deadline or use leaderwait.Brief.
func (c *Cluster) ReadBarrier(ctx context.Context) error {
	if c.Standalone() {
		return nil
	}
	limit := c.cfg.LeaderTimeout
	if leaderwait.IsBrief(ctx) {
		limit = min(limit, QueryTimeout)
	} else if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, max(QueryTimeout, time.Until(deadline)-deadlineMargin))
	}
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	asked := c.cfg.Elapsed()
	retry := c.newRetry(ctx, QueryTimeout)
	defer retry.Stop()
	for {
		round := c.indexRounds.join(c.Go, c.askIndex)
		select {
		case <-round.done:
		case <-limited.Done():
			return ErrStaleMetadata
		}
		if round.err == nil {
			err := c.WaitApplied(limited, round.index)
			if err == nil {
				c.metaAge.Confirm(asked)
			}
			return err
		}
		if !retry.WaitIf(func() bool { return !c.Outage(raftlog.MetadataGroup) }) {
			return ErrStaleMetadata
		}
	}
}

// indexRoundTimeout ends a round whose request or response was lost, because all barriers wait behind it.
const indexRoundTimeout = 2 * time.Second

// askIndex asks the metadata leader for its read index, once.
func (c *Cluster) askIndex() (uint64, error) {
	leader := c.MetadataLeader()
	if leader == "" {
		return 0, errNoMetadataLeader
	}
	ctx, cancel := context.WithTimeout(c.ctx, indexRoundTimeout)
	defer cancel()
	ctx, release := c.WhileLeader(ctx, raftlog.MetadataGroup, leader)
	defer release()
	return AtNode(ctx, c, leader, callIndex, Empty{})
}

// indexRounds lets concurrent read barriers share a request for the read index. One round runs at a
// time. A caller never joins that one, whose index may predate a change that the caller knows of.
type indexRounds struct {
	mu      sync.Mutex
	next    *indexRound // has not begun; nil if nobody waits for it
	running bool
}

type indexRound struct {
	done  chan struct{} // closed when index and err are set
	index uint64
	err   error
}

// join returns a round that begins after the call. If none is running, it starts a goroutine with spawn.
func (r *indexRounds) join(spawn func(func()), ask func() (uint64, error)) *indexRound {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.next == nil {
		r.next = &indexRound{done: make(chan struct{})}
	}
	if !r.running {
		r.running = true
		spawn(func() {
			for round := r.take(); round != nil; round = r.take() {
				round.index, round.err = ask()
				close(round.done)
			}
		})
	}
	return r.next
}

// take closes the next round to further callers and returns it, or nil if there is none.
func (r *indexRounds) take() *indexRound {
	r.mu.Lock()
	defer r.mu.Unlock()
	round := r.next
	r.next, r.running = nil, round != nil
	return round
}

// appliedPollInterval is how often a wait for the metadata checks the applied index.
const appliedPollInterval = 5 * time.Millisecond

// ReadIndex verifies that this node leads the metadata group and returns the index of the last committed
// change. Pass it to WaitApplied before reading, on this node too.
func (c *Cluster) ReadIndex(ctx context.Context) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, OperationTimeout)
	defer cancel()
	index, err := c.metaGroup().ReadIndex(ctx)
	if err != nil {
		return 0, unconfirmed(c.metaGroup(), err)
	}
	return index, nil
}

// WaitApplied waits for this node to apply the metadata up to index. That can take an election, if the
// leader failed before this node learned of the commit.
func (c *Cluster) WaitApplied(ctx context.Context, index uint64) error {
	if c.metaGroup().Applied() >= index {
		return nil
	}
	retry := c.newRetry(ctx, QueryTimeout)
	defer retry.Stop()
	retry.state.interval = appliedPollInterval
	for c.metaGroup().Applied() < index {
		if !retry.Wait() {
			return ErrStaleMetadata
		}
	}
	return nil
}

// MetadataAge returns an upper bound on how stale this node's metadata is.
func (c *Cluster) MetadataAge() time.Duration {
	if c.Standalone() {
		return 0
	}
	return c.metaAge.Age(c.cfg.Elapsed())
}
