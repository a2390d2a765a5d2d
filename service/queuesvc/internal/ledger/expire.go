package ledger

import (
	"maps"
	"slices"

	"github.com/runnel-io/runnel/stream"
)

// MayHaveExpired reports whether a shard may have unfinished records that arrived before a time.
func (l *Ledger) MayHaveExpired(index uint32, horizonMs int64) bool {
	s := l.shards[index]
	return s.unfinished() && s.oldestMs < horizonMs
}

// Expire finishes a record that the stream no longer has.
func (l *Ledger) Expire(p *Page, at stream.Position) {
	l.cut(p, at, at+1)
	l.Expired++
}

// ExpireBefore finishes a shard's records in memory that precede a position. It reports false if it
// stopped early because the ledger is Full.
func (l *Ledger) ExpireBefore(index uint32, before stream.Position) bool {
	for _, pages := range l.shards[index].pages {
		for _, number := range slices.Sorted(maps.Keys(pages)) {
			for p := pages[number]; len(p.spans) > 0 && p.spans[0].first < before; {
				if !p.dirty && l.Full() {
					return false
				}
				first, end := p.spans[0].first, min(p.spans[0].end, before)
				l.cut(p, first, end)
				l.Expired += uint64(end - first)
			}
		}
	}
	return true
}

// SetOldest notes that no unfinished record of a shard arrived before a time. That is only a hint
// for MayHaveExpired, so it causes no write of its own.
func (l *Ledger) SetOldest(index uint32, arrivedMs int64) {
	s := l.shards[index]
	s.oldestMs = max(s.oldestMs, arrivedMs)
}

// Drop makes the next Flush forget a shard that the stream no longer has, if its records are finished.
func (l *Ledger) Drop(index uint32) {
	s := l.shards[index]
	s.dropped = true
	l.touchShard(s)
}
