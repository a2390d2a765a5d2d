// Package throttle enforces each shard's read and write quotas on the node that leads it, paces
// subscriptions on the node that serves them, and counts throttled requests. Its state is in memory only.
package throttle

import (
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// Service holds the quotas of the shards that this node serves. It is safe for concurrent use.
type Service struct {
	cluster *cluster.Cluster
	account metadata.Account
	enabled bool
	startMs int64
	shards  shardTable
}

// New returns a Service, which only counts if enabled is false.
func New(groups *shardgroup.Service, enabled bool) *Service {
	c := groups.Cluster()
	return &Service{cluster: c, account: groups.Account(), enabled: enabled, startMs: c.NowMs()}
}

// Enabled reports whether quotas are enforced.
func (svc *Service) Enabled() bool { return svc.enabled }

// ChargeWrite charges the records with the indexes in which, in order, and returns how many the
// quota admits. If whole is set it admits all or none. The caller checks Enabled first.
func (svc *Service) ChargeWrite(now time.Time, sh *metadata.Shard, g *shardgroup.Group, records []stream.PutRecord, which []int32, whole bool) int {
	return svc.shards.get(sh.ID).chargeWrite(now, svc.startsFull(sh, g), records, which, whole)
}

// startsFull reports whether a shard's buckets on this node start full. They do if it was opened since the
// node became its group's leader. Otherwise the node does not know what was granted before, and starts
// with half. Shards that have moved are exempt, because a move must not throttle a client within its quota.
func (svc *Service) startsFull(sh *metadata.Shard, g *shardgroup.Group) bool {
	return sh.History != nil || sh.MovingTo != 0 || sh.OpenedMs >= max(svc.startMs, g.Coalescer.SinceMs())
}

// ChargeIterator charges the creation of an iterator, or returns a throttling error.
func (svc *Service) ChargeIterator(r shardgroup.ShardRef, g *shardgroup.Group) error {
	if !svc.enabled || r.Shard.Phase == metadata.Closed {
		return nil // the limit applies to open shards only
	}
	if svc.shards.get(r.Shard.ID).takeIterator(svc.cluster.Now(), svc.startsFull(r.Shard, g)) {
		return nil
	}
	return svc.account.ShardRateExceeded(r.Shard.ID.Index, r.Stream.Name)
}

// ChargeRead charges one read call, or returns a throttling error.
func (svc *Service) ChargeRead(r shardgroup.ShardRef, g *shardgroup.Group) error {
	if !svc.enabled {
		return nil
	}
	rt := svc.shards.get(r.Shard.ID)
	if rt.takeRead(svc.cluster.Now(), svc.startsFull(r.Shard, g)) {
		return nil
	}
	rt.readThrottles.Add(1)
	return svc.account.ReadRateExceeded(r.Shard.ID.Index, r.Stream.Name)
}

// PayRead charges the bytes that a read returned.
func (svc *Service) PayRead(r shardgroup.ShardRef, bytes int) {
	if svc.enabled {
		svc.shards.get(r.Shard.ID).payRead(svc.cluster.Now(), bytes)
	}
}

// RecordRead counts a read that this node has served, and records how far behind it was. The counts
// cover all groups of the shard, and do not fall when the node gives up one of them.
func (svc *Service) RecordRead(id stream.ShardID, records, bytes int, behindMs int64) {
	rt := svc.shards.get(id)
	rt.outRecords.Add(uint64(records))
	rt.outBytes.Add(uint64(bytes))
	rt.readBehind(behindMs, svc.cluster.Elapsed())
}

// AddStats fills in the read and throttle counts and the iterator age of the shard that stats names.
func (svc *Service) AddStats(stats *stream.ShardStats) {
	if v, ok := svc.shards.m.Load(stats.ID); ok {
		rt := v.(*shardState)
		stats.WriteThrottles, stats.ReadThrottles = rt.writeThrottles.Load(), rt.readThrottles.Load()
		stats.OutRecords, stats.OutBytes = rt.outRecords.Load(), rt.outBytes.Load()
		stats.ReadDelayMs = time.Duration(rt.readDelay.Load()).Milliseconds()
		stats.IteratorAgeMs = rt.behindMs(svc.cluster.Elapsed())
	}
}

// Sweep forgets the shards that no longer exist.
func (svc *Service) Sweep() { svc.shards.sweep(svc.cluster.Metadata()) }
