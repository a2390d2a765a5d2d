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
	// A child may have expired too. It is started all the same, so that it is reported, and leads to the
	// descendants of its other parent. Whole generations may have expired unseen, so the remaining
	// descendants are found by their key ranges.
	for other, parents := range f.parents {
		_, remains := remaining[other]
		if !f.started[other] && (slices.Contains(parents, id) || remains && overlap(f.listed[other].Range, gone.Range)) {
			f.waiting[other] = true
		}
	}
	f.startWaiting()
	return nil
}

// startWaiting starts the waiting shards whose ancestors are read or have expired. f.mu is held.
func (f *Follower) startWaiting() {
	for _, id := range slices.Sorted(maps.Keys(f.waiting)) {
		if !slices.ContainsFunc(f.parents[id], f.unread) && !f.awaitsOlder(f.listed[id]) {
			f.start(id, shardStart)
		}
	}
}

// awaitsOlder reports whether an older shard with some of the keys of s is still to be read.
// f.mu is held.
func (f *Follower) awaitsOlder(s ShardInfo) bool {
	older := func(id string) bool { return id < s.ID && !f.finished[id] && overlap(f.listed[id].Range, s.Range) }
	for _, shards := range []map[string]bool{f.started, f.waiting} {
		for id := range shards {
			if older(id) {
				return true
			}
		}
	}
	return false
}

func overlap(a, b stream.HashRange) bool { return a.Contains(b.Start) || b.Contains(a.Start) }
