package client

import (
	"maps"
	"slices"

	"github.com/runnel-io/runnel/stream"
)

// shardStart is where a child shard is read from. Unlike Horizon, it counts expired records as unread.
var shardStart = AtPosition(1)

// skipExpired handles a shard that was not found at position from. If it has expired, the follower
// reports that and continues with the oldest descendants that are left. Otherwise it fails with notFound.
func (f *Follower) skipExpired(id string, from stream.Position, notFound error) error {
	f.mu.Lock()
	gone, known := f.listed[id]
	f.mu.Unlock()
	if !known || f.cfg.streamID == 0 { // without the ID, a recreated stream looks the same
		return notFound
	}
	shards, err := f.shards(id)
	if err != nil {
		return err
	}
	remaining := lineage(shards)
	if _, remains := remaining[id]; remains {
		return notFound
	}
	f.cfg.onExpired(Expired{Stream: f.name, Shard: id, From: from, Next: stream.MaxPosition})

	f.mu.Lock()
	defer f.mu.Unlock()
	f.finished[id] = true
	// A child that was waiting for this shard may have expired too. It is started all the same, so that it
	// is reported, and leads to the descendants of its other parent.
	for _, child := range slices.Sorted(maps.Keys(f.parents)) {
		if _, remains := remaining[child]; !remains && slices.Contains(f.parents[child], id) && !slices.ContainsFunc(f.parents[child], f.unread) {
			f.start(child, shardStart)
		}
	}
	// Whole generations may have expired unseen, so the remaining descendants are found by their key ranges.
	for _, s := range shards {
		if overlap(s.Range, gone.Range) {
			f.orphans[s.ID] = true
		}
	}
	f.remaining = shards
	f.startOrphans()
	return nil
}

// startOrphans starts the descendants of expired shards that have nothing to wait for. f.mu is held.
func (f *Follower) startOrphans() {
	for _, id := range slices.Sorted(maps.Keys(f.orphans)) {
		if !slices.ContainsFunc(f.parents[id], f.unread) && !f.awaitsOlder(f.listed[id]) {
			delete(f.orphans, id)
			f.start(id, shardStart)
		}
	}
}

// awaitsOlder reports whether an older shard with some of the keys of s is still to be read.
// f.mu is held.
func (f *Follower) awaitsOlder(s ShardInfo) bool {
	older := func(id string) bool { return id < s.ID && !f.finished[id] && overlap(f.listed[id].Range, s.Range) }
	for id := range f.started {
		if older(id) {
			return true
		}
	}
	return slices.ContainsFunc(f.remaining, func(o ShardInfo) bool {
		return (len(f.cfg.shards) == 0 || f.orphans[o.ID]) && older(o.ID)
	})
}

func overlap(a, b stream.HashRange) bool { return a.Contains(b.Start) || b.Contains(a.Start) }
