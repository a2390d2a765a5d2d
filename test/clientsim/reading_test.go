package clientsim

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

// reading is what a follower or a consumer group has got from one incarnation of a stream. world.mu guards it.
type reading struct {
	ledger      *ledger
	reader      string
	incarnation int
	turns       map[*record]int // the order in which records were first processed
	expired     []span
}

// span is the positions of a shard from first up to, but not including, end.
type span struct {
	shard      uint32
	first, end stream.Position
}

func (s span) contains(r *record) bool {
	return r.at.index == s.shard && s.first <= r.at.position && r.at.position < s.end
}

func (l *ledger) newReading(reader string, incarnation int) *reading {
	g := &reading{ledger: l, reader: reader, incarnation: incarnation, turns: map[*record]int{}}
	l.readings = append(l.readings, g)
	return g
}

// add notes that a record was processed, and reports whether that was the first time.
func (g *reading) add(r *record) bool {
	_, again := g.turns[r]
	if !again {
		g.turns[r] = len(g.turns)
	}
	return !again
}

func (g *reading) addExpired(e client.Expired) {
	index, err := stream.ParseShardName(e.Shard)
	if err != nil || e.Stream != g.ledger.name || e.From >= e.Next {
		g.ledger.w.violate("%s has got an invalid report of expired records: %+v", g.reader, e)
	}
	g.expired = append(g.expired, span{index, e.From, e.Next})
}

// stored returns the records that are known to be in the reading's incarnation, by shard and in order.
func (g *reading) stored() map[shard][]*record {
	shards := map[shard][]*record{}
	for s := range g.ledger.parents {
		if s.incarnation == g.incarnation {
			shards[s] = nil
		}
	}
	for _, r := range g.ledger.records {
		if r.at != nil && r.at.incarnation == g.incarnation {
			shards[r.at.shard] = append(shards[r.at.shard], r)
		}
	}
	for _, records := range shards {
		slices.SortFunc(records, func(a, b *record) int { return a.at.compare(*b.at) })
	}
	return shards
}

// trail summarizes how a reader has processed a shard and its ancestors.
type trail struct {
	latest  *record // the last to be processed
	missing *record // one that was neither processed nor reported as expired
}

// check verifies that the reader has processed records in order, parents before children, and has skipped
// only those that it reported as expired. With complete, it must also have reached the end of every shard.
func (g *reading) check(complete bool) error {
	stored, trails := g.stored(), map[shard]trail{}
	parentsFirst := func(a, b shard) int { return cmp.Compare(a.index, b.index) }
	for _, s := range slices.SortedFunc(maps.Keys(stored), parentsFirst) {
		var t trail
		for _, parent := range g.ledger.parents[s] {
			p := trails[parent]
			if t.missing = cmp.Or(t.missing, p.missing); t.latest == nil || p.latest != nil && g.turns[p.latest] > g.turns[t.latest] {
				t.latest = p.latest
			}
		}
		for _, r := range stored[s] {
			if err := g.extend(&t, r); err != nil {
				return err
			}
		}
		if complete && t.missing != nil {
			return fmt.Errorf("%s has neither processed %v nor reported it as expired", g.reader, t.missing)
		}
		trails[s] = t
	}
	return nil
}

// extend adds the next record of a shard to its trail.
func (g *reading) extend(t *trail, r *record) error {
	turn, processed := g.turns[r]
	reported := slices.ContainsFunc(g.expired, func(s span) bool { return s.contains(r) })
	switch {
	case reported && !g.ledger.mayHaveExpired(r):
		return fmt.Errorf("%s has reported %v as expired, but it is retained", g.reader, r)
	case reported:
	case !processed && g.ledger.mayHaveExpired(r) && g.reportedByLineage(r.at.shard):
	case !processed && t.latest == nil && g.ledger.mayHaveExpired(r):
		// The reader began at the oldest retained record, which may have been a later one.
	case !processed:
		t.missing = cmp.Or(t.missing, r)
	case t.missing != nil:
		return fmt.Errorf("%s has processed %v, but has silently skipped %v", g.reader, r, t.missing)
	case t.latest != nil && turn < g.turns[t.latest]:
		return fmt.Errorf("%s has processed %v before %v", g.reader, r, t.latest)
	default:
		t.latest = r
	}
	return nil
}

// reportedByLineage reports whether an ancestor or a descendant of s was reported as having expired as a
// whole. When several generations expire, the cluster forgets them, so a reader cannot name them all.
func (g *reading) reportedByLineage(s shard) bool {
	return slices.ContainsFunc(g.expired, func(e span) bool {
		other := shard{s.incarnation, e.shard}
		return e.end == stream.MaxPosition && (g.ledger.descends(s, other) || g.ledger.descends(other, s))
	})
}
