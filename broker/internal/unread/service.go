// Package unread raises the alarm expired_unread when records expire before a reader has finished them.
//
// It compares stored checkpoints with stored records, so it needs no running reader and adds nothing to puts
// or reads. Positions have gaps, and once a reader has moved on, nothing shows whether it has skipped any
// records. The comparison therefore runs:
//
//   - once a minute, for readers that stand still while retention overtakes them;
//   - when a member of a consumer group gets a lease, for readers that resume before that;
//   - before a shorter retention, a cap or a nearly full disk removes records early.
//
// The leader of each data group compares its own shards, and adds what it finds to a metadata document, from
// which every node reports the alarms. See docs/internals/formats/caps.md.
package unread

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/internal/coordinator"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/shardview"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/stream"
)

const (
	tickInterval  = 5 * time.Second
	roundInterval = time.Minute
	// listInterval is how often the readers are listed although nothing expires yet. The table service learns
	// which stream an application reads from records that must not have expired.
	listInterval = 10 * time.Minute
	// stepTimeout bounds each half of a round: listing the readers, and checking them.
	stepTimeout = 20 * time.Second
	// urgentTimeout bounds each step that delays an early removal, which protects the disks.
	urgentTimeout = time.Second
	// lookAheadMs is how long before its expiry a reader's next record is watched. It spans several rounds.
	lookAheadMs = 5 * 60_000
	// maxLeases bounds the leases that wait for a check.
	maxLeases = 100_000
	warnEvery = time.Hour
)

// Service is safe for concurrent use.
type Service struct {
	// CapHolds reports whether a cap still expires records at its size, or at a smaller one. It must be set
	// before the cluster opens.
	CapHolds func(Cap) bool

	cluster *cluster.Cluster
	meta    *metadata.Machine
	groups  *shardgroup.Service
	control *control.Service
	views   *shardview.Service

	mu      sync.Mutex
	lists   []func(context.Context) ([]caps.Reader, error)
	leases  []lease
	watched map[uint32]map[readerShard]nextRecord // by data group; an inner map is never modified
	unsaved map[readerID]loss
	stored  storedLosses
}

// New registers the service's peer calls and its conditions. The cluster must not be open yet.
func New(groups *shardgroup.Service, ctl *control.Service, views *shardview.Service) *Service {
	c := groups.Cluster()
	svc := &Service{
		cluster: c, meta: c.Metadata(), groups: groups, control: ctl, views: views,
		watched: map[uint32]map[readerShard]nextRecord{}, unsaved: map[readerID]loss{},
	}
	cluster.Handle(c, callCheckpoints, svc.handleCheckpoints)
	cluster.Handle(c, callGroups, svc.handleGroups)
	cluster.Handle(c, callCheck, svc.handleCheck)
	cluster.Handle(c, callCut, svc.handleCut)
	c.Health().Add(svc.conditions)
	return svc
}

// lease is where a member of a consumer group began to read at a time.
type lease struct {
	Name  string          `json:"Name"`
	Shard stream.ShardID  `json:"Shard"`
	Next  stream.Position `json:"Next"`
	AtMs  int64           `json:"AtMs"`
}

// Leased notes the new leases in the response to a heartbeat, so that their positions are checked although
// the member is about to replace them. It does not block.
func (svc *Service) Leased(group string, held []coordinator.HeldLease, granted coordinator.GroupLeases) {
	s, ok := svc.meta.StreamByID(granted.StreamID)
	nowMs := svc.cluster.NowMs()
	if !ok || len(granted.Leases) == 0 || !expires(s, nowMs) {
		return
	}
	known := make(map[coordinator.HeldLease]bool, len(held))
	for _, h := range held {
		known[h] = true
	}
	for _, l := range granted.Leases {
		// A group that starts at the trim horizon has asked only for the records that are left.
		if known[coordinator.HeldLease{Shard: stream.ShardName(l.Shard), Epoch: l.Epoch}] || l.Next == 0 && !l.Unread {
			continue
		}
		svc.mu.Lock()
		if len(svc.leases) < maxLeases {
			svc.leases = append(svc.leases, lease{group, stream.ShardID{Stream: s.ID, Index: l.Shard}, l.Next, nowMs})
		}
		svc.mu.Unlock()
	}
}

// expires reports whether a stream is old enough for retention to remove records now or soon.
func expires(s *metadata.Stream, nowMs int64) bool {
	return s.HorizonMs(nowMs+lookAheadMs) > s.CreatedMs
}

// Run checks the readers and stores the alarms until ctx ends.
func (svc *Service) Run(ctx context.Context) {
	var checked, saved, warned time.Time
	listed := time.Now()
	tick := time.NewTicker(tickInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		svc.mu.Lock()
		leases := svc.leases
		svc.leases = nil
		svc.mu.Unlock()
		periodic := svc.cluster.LeadsMetadata() && time.Since(checked) >= roundInterval
		if periodic {
			checked = time.Now()
		}
		err := svc.round(ctx, periodic, leases)
		if err != nil {
			svc.checkAgain(leases)
		}
		if periodic && time.Since(listed) >= listInterval {
			listed = time.Now()
			_, listErr := svc.ListServices(ctx)
			err = errors.Join(err, listErr)
		}
		if time.Since(saved) >= roundInterval || svc.hasUnsavedAlarm() {
			saved = time.Now()
			err = errors.Join(err, svc.save(ctx))
		}
		if err != nil && ctx.Err() == nil && time.Since(warned) > warnEvery {
			warned = time.Now()
			svc.cluster.Logger().Warn("cannot check every reader for records that have expired unread; will retry", "error", err)
		}
	}
}

// checkAgain keeps leases for the next round. Leases move during outages, when checks fail too, and their
// members soon replace the positions that show a loss. Checking a lease twice reports nothing twice.
func (svc *Service) checkAgain(leases []lease) {
	oldestMs := svc.cluster.NowMs() - lookAheadMs
	leases = slices.DeleteFunc(leases, func(l lease) bool { return l.AtMs < oldestMs })
	svc.mu.Lock()
	defer svc.mu.Unlock()
	svc.leases = append(svc.leases, leases[:min(len(leases), maxLeases-len(svc.leases))]...)
}

// round has the leaders of the data groups check some leases and, if periodic is set, all readers.
func (svc *Service) round(ctx context.Context, periodic bool, leases []lease) error {
	calls, nowMs := map[uint32]*checkCall{}, svc.cluster.NowMs()
	callFor := func(group uint32) *checkCall {
		if calls[group] == nil {
			calls[group] = &checkCall{Group: group, AtMs: nowMs}
		}
		return calls[group]
	}
	for _, l := range leases {
		if sh, ok := svc.shard(l.Shard); ok {
			for _, group := range sh.Groups() {
				c := callFor(group)
				c.Leases = append(c.Leases, l)
			}
		}
	}
	if periodic {
		for s := range svc.meta.All {
			if !expires(s, nowMs) {
				continue
			}
			for group := range dataGroupsOf(s) {
				c := callFor(group)
				c.Streams = append(c.Streams, s.ID)
			}
		}
	}
	if len(calls) == 0 {
		return nil
	}
	readers, listErr := svc.list(ctx, stepTimeout, periodic)
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	return errors.Join(listErr, inParallel(slices.Collect(maps.Values(calls)), func(c *checkCall) error {
		streams := slices.Clone(c.Streams)
		for _, l := range c.Leases {
			streams = append(streams, l.Shard.Stream)
		}
		if c.Of = readers.Of(streams); c.Of.empty() {
			return nil
		}
		_, err := cluster.AtLeader(ctx, svc.cluster, c.Group, callCheck, *c)
		return err
	}))
}

func dataGroupsOf(s *metadata.Stream) map[uint32]bool {
	groups := map[uint32]bool{}
	for _, sh := range s.Shards() {
		for _, group := range sh.Groups() {
			groups[group] = true
		}
	}
	return groups
}

func (svc *Service) shard(id stream.ShardID) (*metadata.Shard, bool) {
	if s, ok := svc.meta.StreamByID(id.Stream); ok {
		return s.Shard(id.Index)
	}
	return nil, false
}

// inParallel calls f for each item at once, so that a slow one does not use up the time of the others.
func inParallel[T any](items []T, f func(T) error) error {
	errs := make([]error, len(items))
	var calls sync.WaitGroup
	for i, item := range items {
		calls.Go(func() { errs[i] = f(item) })
	}
	calls.Wait()
	return errors.Join(errs...)
}
