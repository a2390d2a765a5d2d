package metadata

import (
	"math/bits"
	"slices"
	"sort"

	"github.com/runnel-io/runnel/broker/metadata/internal/shardmap"
	"github.com/runnel-io/runnel/internal/lib/prefetch"
	"github.com/runnel-io/runnel/stream"
)

// Stream is a stream at one metadata index. It is immutable: a change makes a
// new one and closes the channel of Superseded.
type Stream struct {
	ID             stream.StreamID
	Name           string
	Status         Status
	CreatedMs      int64
	CreatedSec     int64 // of its first shards
	RetentionHours uint32
	FloorMs        int64 // what is older had expired before the retention was raised
	NextShard      uint32
	Op             *Operation // nil if nothing is to be done
	ScaledMs       []int64    // times of UpdateShardCount calls within the last day

	settings   *Settings
	consumers  []*Consumer // by name
	shards     []*Shard    // by index; forgotten ones are absent
	open       []*Shard    // those in the map, by hash range
	signposts  []Signpost  // to those
	superseded chan struct{}
}

// Superseded is closed when a newer state of the stream is published.
func (s *Stream) Superseded() <-chan struct{} { return s.superseded }

// Settings are what is set about the stream. The caller must not modify it.
func (s *Stream) Settings() *Settings { return s.settings }

// Shards are all shards of the stream by index, planned ones too. The caller
// must not modify it.
func (s *Stream) Shards() []*Shard { return s.shards }

// OpenShards are the shards in the map by hash range. The caller must not modify it.
func (s *Stream) OpenShards() []*Shard { return s.open }

// Signposts are those of OpenShards. The caller must not modify it.
func (s *Stream) Signposts() []Signpost { return s.signposts }

// Shard finds a shard by index.
func (s *Stream) Shard(index uint32) (*Shard, bool) {
	i, ok := s.find(index)
	if !ok {
		return nil, false
	}
	return s.shards[i], true
}

func (s *Stream) find(index uint32) (int, bool) {
	// Until shards are forgotten, the index is the place.
	if int(index) < len(s.shards) && s.shards[index].ID.Index == index {
		return int(index), true
	}
	return slices.BinarySearchFunc(s.shards, index, func(sh *Shard, i uint32) int {
		return int(int64(sh.ID.Index) - int64(i))
	})
}

// Route is the place in OpenShards of the shard that holds k, -1 if no shard is open.
func (s *Stream) Route(k stream.HashKey) int {
	// Ranges are mostly even: then this is the one, and no other has to be fetched from memory.
	if even := s.evenPlace(k); len(s.open) > 0 && shardmap.Inside(&s.signposts[even], k) {
		return even
	}
	lo, hi := 0, len(s.open)
	for lo < hi {
		mid := int(uint(lo+hi) >> 1)
		if s.open[mid].Range.End.Compare(k) < 0 {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	if lo == len(s.open) {
		return -1
	}
	return lo
}

func (s *Stream) evenPlace(k stream.HashKey) int {
	place, _ := bits.Mul64(k.Hi, uint64(len(s.open)))
	return int(place)
}

// Expect has the signposts for the keys fetched from memory together, before Route waits for each.
func (s *Stream) Expect(keys []stream.HashKey) {
	const cached = 64 // so few are there anyway
	if len(s.open) <= cached {
		return
	}
	for _, k := range keys {
		prefetch.Value(&s.signposts[s.evenPlace(k)])
	}
}

// Children are the shards in the map, now or before, that succeeded a closed one.
func (s *Stream) Children(index uint32) []*Shard {
	var out []*Shard
	for _, sh := range s.shards {
		if sh.Phase != Planned && (sh.Parent == int64(index) || sh.Adjacent == int64(index)) {
			out = append(out, sh)
		}
	}
	return out
}

// Round are the children of the operation's round.
func (s *Stream) Round() []*Shard {
	if s.Op == nil {
		return nil
	}
	if s.copying() {
		return s.copiedRound()
	}
	i, _ := s.find(s.Op.First)
	return s.shards[i:min(i+int(s.Op.Count), len(s.shards))]
}

// HorizonMs is the arrival before which records are expired at time nowMs. It
// is never before the stream's creation.
func (s *Stream) HorizonMs(nowMs int64) int64 {
	return max(nowMs-int64(s.RetentionHours)*msPerHour, s.FloorMs, s.CreatedMs)
}

const (
	msPerHour = 3_600_000
	msPerDay  = 24 * msPerHour
)

// clone copies a stream so that the copy can be changed. Shards are shared; a
// shard is changed by replacing it.
func (s *Stream) clone() *Stream {
	c := *s
	c.shards = slices.Clone(s.shards)
	c.superseded = make(chan struct{})
	if s.Op != nil {
		op := *s.Op
		c.Op = &op
	}
	return &c
}

// remap rebuilds the map after shards have changed phase.
func (s *Stream) remap() {
	open := make([]*Shard, 0, len(s.open)+1)
	for _, sh := range s.shards {
		if sh.Phase == Open {
			open = append(open, sh)
		}
	}
	sort.Slice(open, func(i, j int) bool { return open[i].Range.Start.Compare(open[j].Range.Start) < 0 })
	s.open, s.signposts = open, make([]Signpost, len(open))
	for i, sh := range open {
		s.signposts[i] = sh.Signpost()
	}
}

// charged is how many shards of the account's limit the stream takes: those it
// has or, if more, those it is about to have.
func (s *Stream) charged() int {
	n := len(s.open)
	if s.Op == nil {
		return n
	}
	switch s.Op.Kind {
	case OpCreate:
		return len(s.shards)
	case OpReshard:
		if s.Op.Target == 0 && s.Op.Step == StepClose && s.Op.Count == 2 {
			return n + 1 // a split on its way
		}
		return max(n, int(s.Op.Target))
	case OpRescale:
		if s.Op.Step == StepClose {
			return max(n, n+int(s.Op.Count)-len(s.RoundParents()))
		}
	}
	return n
}

// lastSec is the greatest creation second among the stream's shards.
func (s *Stream) lastSec() int64 {
	sec := s.CreatedSec
	for _, sh := range s.shards {
		sec = max(sec, sh.CreatedSec)
	}
	return sec
}

// tiles tells whether the open shards cover the hash space exactly once.
func (s *Stream) tiles() bool { return shardmap.Tiles(unwrap(s.open)) }
