package runs

import (
	"context"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/resource"
)

const (
	lease              = 30 * time.Second
	leaseCheckInterval = 2 * time.Second
)

// sighting is when this node first saw a revision of a lease. Expiry compares no clocks of different nodes.
type sighting struct {
	revision uint64
	at       time.Time
}

// expireLeases fails the attempts whose nodes are gone. What fails with an error is repeated in the next round.
func (s *Scheduler) expireLeases(ctx context.Context) {
	var seen map[string]sighting // by claim
	for retry.Sleep(ctx, leaseCheckInterval) {
		before := seen
		seen = map[string]sighting{}
		for _, t := range s.tickets.Cached().All {
			restarted := t.Node == s.env.NodeID && !strings.HasPrefix(t.Claim, s.process)
			if t.Claim == "" || !restarted && !s.owner.Owns(Partition) {
				continue
			}
			row, err := s.env.KV.Get(ctx, Partition, t.leaseKey())
			if err != nil {
				continue
			}
			first, ok := before[t.Claim]
			if !ok || first.revision != row.Revision {
				first = sighting{row.Revision, time.Now()}
			}
			seen[t.Claim] = first
			if restarted || time.Since(first.at) >= lease {
				_ = s.expire(ctx, t, row.Revision)
			}
		}
	}
}

// expire fails an attempt, unless its lease has been renewed since a revision.
func (s *Scheduler) expire(ctx context.Context, lost *ticket, revision uint64) error {
	_, err := s.update(ctx, lost.Group, lost.ID, func(t *ticket, r *Run, txn *kv.Txn) error {
		row, err := s.env.KV.Get(ctx, Partition, lost.leaseKey())
		if err != nil {
			return err
		}
		if t.Claim != lost.Claim || row.Revision != revision {
			return resource.ErrUnchanged
		}
		txn.If = append(txn.If, kv.Condition{Key: lost.leaseKey(), Revision: revision})
		r.Last().State, r.Last().Error = Failed, interruption(t.Node, "the node stopped or lost contact with the cluster")
		return nil
	})
	return err
}

func interruption(node, reason string) string {
	return "The run was interrupted on node " + node + ": " + reason + "."
}
