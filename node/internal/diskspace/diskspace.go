// Package diskspace ends the deadlock of a follower whose disk is full. Such a replica takes no entries,
// so it never sees those that delete a stream or trim expired records. Its node therefore compares sizes
// with the leader, and has the replica erased and copied again once the leader's data would fit in its place.
//
// docs/internals/design/storage.md#full-disks gives the reasons.
package diskspace

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

const (
	// checkInterval is the shortest pause between comparisons. After a slow one, the pause is pauseFactor
	// times its duration, up to maxPause.
	checkInterval = 2 * time.Second
	pauseFactor   = 20
	maxPause      = time.Minute

	pollInterval = 200 * time.Millisecond
	warnInterval = time.Minute
)

// callSize returns the bytes that a node's replica of a group takes on its disk.
const callSize broker.ServiceCall[uint32, int64] = "doctor.replicaSize"

// Register lets other nodes ask for the sizes of this node's replicas.
func Register(b *broker.Broker) {
	callSize.Handle(b, func(ctx context.Context, group uint32) (int64, error) {
		r := b.Cluster().Replica(group)
		if r == nil {
			return 0, cluster.ErrNoLeader
		}
		return b.Cluster().Store().EstimateBytes(ctx, r.Machine.Spans()...)
	})
}

// Waiting returns this node's replicas that wait for disk space.
func Waiting(c *cluster.Cluster) []*cluster.Replica {
	return slices.DeleteFunc(c.Replicas(), func(r *cluster.Replica) bool {
		_, waits := r.Raft.WaitsForSpace()
		return !waits
	})
}

// Run rebuilds waiting replicas whenever that leaves at least minSpareBytes above the store's reserve,
// until ctx ends.
func Run(ctx context.Context, b *broker.Broker, minSpareBytes int64) {
	var warned time.Time
	for pause := checkInterval; retry.Sleep(ctx, pause); {
		began := time.Now()
		groups, err := choose(ctx, b, minSpareBytes)
		measured := time.Now()
		pause = min(max(checkInterval, pauseFactor*measured.Sub(began)), maxPause)
		for _, group := range groups {
			err = errors.Join(err, rebuild(ctx, b, group, measured))
		}
		if err != nil && ctx.Err() == nil && time.Since(warned) >= warnInterval {
			warned = time.Now()
			b.Cluster().Logger().Warn("cannot free the disk space of outdated replicas; will retry", "error", err)
		}
	}
}

// choose returns the groups to rebuild. A replica that cannot be measured is left out, and named in the error.
func choose(ctx context.Context, b *broker.Broker, minSpareBytes int64) (groups []uint32, unmeasured error) {
	c := b.Cluster()
	waiting := Waiting(c)
	// A snapshot that is arriving takes space that may be free again in a moment.
	if len(waiting) == 0 || slices.ContainsFunc(waiting, func(r *cluster.Replica) bool { return r.Raft.Status().Receiving }) {
		return nil, nil
	}
	_, _, spare, err := c.Store().Space()
	if err != nil {
		return nil, err
	}
	var all []sizes
	for _, r := range waiting {
		local, localErr := c.Store().EstimateBytes(ctx, r.Machine.Spans()...)
		leader, leaderErr := callSize.AtLeader(ctx, b, r.ID, r.ID)
		if err := errors.Join(localErr, leaderErr); err != nil {
			unmeasured = fmt.Errorf("measure group %d: %w", r.ID, err)
			continue
		}
		all = append(all, sizes{r.ID, local, leader})
	}
	return plan(all, spare-minSpareBytes), unmeasured
}

func rebuild(ctx context.Context, b *broker.Broker, group uint32, measured time.Time) error {
	erased, err := b.Repair().RebuildOutdated(ctx, group, func() bool { return refusesAgain(ctx, b.Cluster(), group, measured) })
	if err != nil {
		return fmt.Errorf("rebuild the replica of group %d: %w", group, err)
	}
	if erased {
		b.Cluster().Logger().Info("erased an outdated replica to free disk space; it will be copied again from its leader", "group", group)
	}
	return nil
}

// refusesAgain waits for the outcome of the leader's first attempt after a given time. Space may have
// returned just before the measurement, and then the replica catches up without being erased.
func refusesAgain(ctx context.Context, c *cluster.Cluster, group uint32, after time.Time) bool {
	for {
		r := c.Replica(group)
		if r == nil {
			return false
		}
		refusedAt, waits := r.Raft.WaitsForSpace()
		if !waits || refusedAt.After(after) {
			return waits
		}
		if !retry.Sleep(ctx, pollInterval) {
			return false
		}
	}
}
