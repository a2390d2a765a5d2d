package shardlog

import (
	"maps"
	"math"
	"slices"

	"github.com/runnel-io/runnel/stream"
)

// roster is the shards of the group in order, for streams whose blocks come in packs. Its parts are made
// when they are needed; the zero roster has none.
type roster struct {
	shards  []*shard
	streams map[stream.StreamID]*streamRoster
}

// streamRoster is the shards of one stream by their indexes, and their passes. A pass says that the shard
// takes so many more blocks of a kind into its open run, whatever else they hold. Passes save looking at
// shards and decide nothing: replicas need not have the same.
type streamRoster struct {
	first  uint32   // the index of place 0
	shards []*shard // nil for those of other groups; never changed
	passes []pass
	takes  blockKind
}

// pass is one more than the blocks that it is good for. A shard with none has no blocks in a ledger.
type pass uint8

const (
	noPass    pass = 0
	spentPass pass = 1
)

// blockKind is all that a shard looks at when it takes a block or not, but for the stamp, which never
// goes back.
type blockKind struct {
	keyNumber uint32
	class     uint8
}

// placesPerShard bounds the roster of a stream whose indexes lie far apart. Its oldest shards get no passes then.
const placesPerShard = 256

// all lists the shards in the order of their ids.
func (r *roster) all(of map[stream.ShardID]*shard) []*shard {
	if r.shards == nil {
		r.shards = make([]*shard, 0, len(of))
		for _, id := range slices.SortedFunc(maps.Keys(of), compareShards) {
			r.shards = append(r.shards, of[id])
		}
	}
	return r.shards
}

func (r *roster) stream(of map[stream.ShardID]*shard, id stream.StreamID) *streamRoster {
	if part := r.streams[id]; part != nil {
		return part
	}
	all := r.all(of)
	from, _ := slices.BinarySearchFunc(all, stream.ShardID{Stream: id}, func(s *shard, id stream.ShardID) int { return compareShards(s.ID, id) })
	to := from
	for to < len(all) && all[to].ID.Stream == id {
		to++
	}
	part := newStreamRoster(all[from:to])
	if r.streams == nil {
		r.streams = map[stream.StreamID]*streamRoster{}
	}
	r.streams[id] = part
	return part
}

func newStreamRoster(sorted []*shard) *streamRoster {
	if len(sorted) == 0 {
		return &streamRoster{}
	}
	last := sorted[len(sorted)-1].ID.Index
	for uint64(last-sorted[0].ID.Index) >= uint64(len(sorted))*placesPerShard {
		sorted = sorted[1:]
	}
	r := &streamRoster{first: sorted[0].ID.Index}
	r.shards = make([]*shard, int(last-r.first)+1)
	r.passes = make([]pass, len(r.shards))
	for _, s := range sorted {
		r.shards[s.ID.Index-r.first] = s
	}
	return r
}

// place tells where a shard's pass is, if it may have one.
func (r *streamRoster) place(index uint32) (place uint32, ok bool) {
	place = index - r.first
	return place, uint64(place) < uint64(len(r.passes))
}

// revoke tells whether the shard had a pass. The roster may be nil.
func (r *streamRoster) revoke(index uint32) (had bool) {
	if r == nil {
		return false
	}
	place, ok := r.place(index)
	if had = ok && r.passes[place] != noPass; had {
		r.passes[place] = noPass
	}
	return had
}

// grant gives a pass to a shard that has just taken a block of a kind into its open run.
func (m *Machine) grant(r *streamRoster, s *shard, kind blockKind) {
	place, ok := r.place(s.ID.Index)
	if !ok || s.stale || s.movedBy == m.state.entries { // a row of this entry is still to tell where it stands
		return
	}
	if r.takes != kind {
		m.post()
		clear(r.passes)
		r.takes = kind
	}
	r.passes[place] = pass(min(maxRunBlocks-len(s.packs)+int(spentPass), math.MaxUint8))
}

// outdateRoster is called when a shard comes or goes.
func (m *Machine) outdateRoster() {
	m.post()
	m.roster = roster{}
}
