package producer

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"sort"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

// shard takes the records of a range of keys.
type shard struct {
	index      uint32
	createdSec int64 // distinguishes it from the shard with its index in a recreated stream
	keys       stream.HashRange
	lanes      []*lane // by the remainder of a key's hash; a lane may have several places
	// known tells that there is such a shard. The first of all is none: it has every
	// key until the shards are known.
	known bool
	// closed tells that it takes nothing more; its children are to be asked for.
	closed bool
	// left tells that it is not in the map any more.
	left bool
}

var everyKey = stream.HashRange{End: stream.HashKey{Hi: math.MaxUint64, Lo: math.MaxUint64}}

// shards lead each record to its lane, so that those of one key keep their order through
// every reshard. A shard that leaves the map keeps its keys, lane by lane, until it is
// known what became of what the lane has under way; then all that the lane still has goes
// to the children at once, before anything that comes later. All is under the producer's
// lock.
type shards struct {
	p       *Producer
	open    []*shard // in order, without gaps
	leaving []*shard // have keys yet; those that left first come first
	newest  age      // of the newest list that was learned: an older one is out of date
}

// age orders the lists of open shards. Both maxima grow with each reshard. The indexes of a recreated
// stream start again, but its creation times are later than all of its predecessor's.
type age struct{ createdSec, index int64 }

func (a age) compare(b age) int {
	return cmp.Or(cmp.Compare(a.createdSec, b.createdSec), cmp.Compare(a.index, b.index))
}

func (s *shards) begin(p *Producer) {
	s.p = p
	s.forget()
}

// forget begins anew, with what is there.
func (s *shards) forget() {
	s.newest = age{}
	s.replace([]*shard{s.newShard(0, everyKey)})
}

func (s *shards) newShard(index uint32, keys stream.HashRange) *shard {
	sh := &shard{index: index, keys: keys, lanes: make([]*lane, s.p.cfg.Lanes)}
	for i := range sh.lanes {
		sh.lanes[i] = newLane(s.p, sh, i)
	}
	return sh
}

// hashOf is the place of a record in the hash space. One that may go anywhere has a place
// by chance.
func hashOf(r *client.Record) stream.HashKey {
	switch {
	case r.ExplicitHashKey != nil:
		return *r.ExplicitHashKey
	case r.PartitionKey == "":
		return stream.HashKey{Hi: rand.Uint64(), Lo: rand.Uint64()}
	}
	return stream.HashOf(r.PartitionKey)
}

func (s *shards) laneOf(k stream.HashKey) *lane {
	for _, sh := range s.leaving {
		if sh.keys.Contains(k) && !sh.laneOf(k).left {
			return sh.laneOf(k)
		}
	}
	after := sort.Search(len(s.open), func(i int) bool { return s.open[i].keys.Start.Compare(k) > 0 })
	return s.open[max(after-1, 0)].laneOf(k)
}

func (sh *shard) laneOf(k stream.HashKey) *lane { return sh.lanes[k.Lo%uint64(len(sh.lanes))] }

// learn takes a list of open shards, and tells whether it says anything new. One with the same
// newest shard may: a long list is told in pieces, and if shards are merged meanwhile it has the
// parents beside their child.
func (s *shards) learn(infos []client.ShardInfo) bool {
	var newest age
	for _, info := range infos {
		newest = age{max(newest.createdSec, info.Start.CreatedSec), max(newest.index, int64(info.Index))}
	}
	known := make(map[uint32]*shard, len(s.open))
	for _, sh := range s.open {
		if sh.known {
			known[sh.index] = sh
		}
	}
	if len(infos) == 0 || newest.compare(s.newest) < 0 || newest == s.newest && sameShards(known, infos) {
		return false
	}
	s.newest = newest
	next := make([]*shard, len(infos))
	for i, info := range infos {
		if next[i] = known[info.Index]; next[i] == nil || next[i].createdSec != info.Start.CreatedSec {
			next[i] = s.newShard(info.Index, info.Range)
			next[i].known, next[i].createdSec = true, info.Start.CreatedSec
		}
	}
	slices.SortFunc(next, func(a, b *shard) int { return a.keys.Start.Compare(b.keys.Start) })
	s.replace(next)
	return true
}

func sameShards(known map[uint32]*shard, infos []client.ShardInfo) bool {
	return len(infos) == len(known) && !slices.ContainsFunc(infos, func(info client.ShardInfo) bool { return known[info.Index] == nil })
}

// replace changes the map. Lanes of shards that leave it and have nothing under way go at
// once, the others when they have their answer.
func (s *shards) replace(next []*shard) {
	old := s.open
	s.open = next
	for _, sh := range old {
		sh.left = true
	}
	for _, sh := range next {
		sh.left = false
	}
	for _, sh := range old {
		if sh.left {
			s.leaving = append(s.leaving, sh)
		}
	}
	for _, sh := range slices.Clone(s.leaving) {
		for _, l := range sh.lanes {
			if l.running {
				l.signal()
			} else {
				s.leave(l)
			}
		}
	}
}

// leave hands over what a lane of a shard that has left still has.
func (s *shards) leave(l *lane) {
	if l.left {
		return
	}
	l.left = true
	if !slices.ContainsFunc(l.shard.lanes, func(l *lane) bool { return !l.left }) {
		s.leaving = slices.DeleteFunc(s.leaving, func(sh *shard) bool { return sh == l.shard })
	}
	l.requeue()
}

func (s *shards) each(do func(*lane)) {
	for _, list := range [][]*shard{s.leaving, s.open} {
		for _, sh := range list {
			for _, l := range sh.lanes {
				do(l)
			}
		}
	}
}
