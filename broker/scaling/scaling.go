package scaling

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/runnel-io/runnel/stream"
)

const (
	// Initial is how many shards a new stream has, and the fewest that merges leave.
	Initial = 4

	// full is the load above which a shard is split: 500 KB/s.
	full = 0.5e6 / bytesPerShard
	// spare is how much more than is needed merges leave.
	spare = 1.25
	// cold is the most that two shards together have taken if they are merged.
	cold = full / spare
	// narrow is how much narrower than an even share a shard is that holds a hot key.
	narrow = 16

	// watched is for how long both shards of a merge must have been seen to be cold, and
	// calm how long the last change must lie back.
	watched = 7 * 24 * time.Hour
	calm    = 24 * time.Hour

	// atOnce bounds the changes of a step.
	atOnce = 64
)

const (
	bytesPerShard   = 1 << 20 // a second
	recordsPerShard = 1000
)

// Load is what a rate takes of one shard's capacity: 1 is all of it.
func Load(bytesPerSecond, recordsPerSecond float64) float64 {
	return max(bytesPerSecond/bytesPerShard, recordsPerSecond/recordsPerShard)
}

// Shard is an open shard of a stream.
type Shard struct {
	Index   uint32
	Range   stream.HashRange
	Load    float64       // that lasts
	Peak    float64       // the greatest load of a week
	Watched time.Duration // for how long its load is known
	Fixed   bool          // its load is not known at the moment, or it can not be changed
}

// Stream is what a decision needs to know.
type Stream struct {
	Shards []Shard       // those that are open, by hash range
	Peak   float64       // the greatest load of all of them together in thirty days
	Warm   int           // how many shards' worth is kept ready whatever the load
	Calm   time.Duration // since the shards last changed
	Room   int           // how many more shards there may be
}

// Split cuts a shard in halves.
type Split struct {
	Shard uint32
	At    stream.HashKey
}

// Merge joins a shard and the one right after it.
type Merge struct{ Lower, Upper uint32 }

// Next is the next step: splits, or merges, or neither. A shard is in one change at most.
func Next(s Stream) ([]Split, []Merge) {
	if splits := splits(s); len(splits) > 0 {
		return splits, nil
	}
	return nil, merges(s)
}

// needed is how many shards make the capacity for so many times the peak.
func (s Stream) needed(times float64) int {
	return max(s.Warm, int(math.Ceil(times*s.Peak)))
}

// splits cuts the shards that are full, and then the widest until there are enough.
func splits(s Stream) []Split {
	most := min(s.Room, atOnce)
	if most <= 0 {
		return nil
	}
	least := math.Exp2(128) / float64(len(s.Shards)) / narrow
	// heat puts full shards before all others, the fullest first.
	heat := func(sh Shard) float64 {
		if sh.Load > full && width(sh) > least {
			return sh.Load
		}
		return 0
	}
	order := slices.DeleteFunc(slices.Clone(s.Shards), func(sh Shard) bool { return sh.Fixed })
	slices.SortStableFunc(order, func(a, b Shard) int {
		return cmp.Or(cmp.Compare(heat(b), heat(a)), cmp.Compare(width(b), width(a)))
	})
	missing := s.needed(2) - len(s.Shards)
	var out []Split
	for _, sh := range order {
		if len(out) == most || heat(sh) == 0 && len(out) >= missing {
			break
		}
		at := sh.Range.Middle()
		if _, _, err := sh.Range.Split(at); err == nil {
			out = append(out, Split{sh.Index, at})
		}
	}
	return out
}

// width is how much of the hash space a shard has, about.
func width(sh Shard) float64 {
	r := sh.Range
	return (float64(r.End.Hi)-float64(r.Start.Hi))*(1<<64) + float64(r.End.Lo) - float64(r.Start.Lo)
}

// merges joins cold neighbours, the narrowest first, a quarter of the shards at most.
func merges(s Stream) []Merge {
	spareShards := len(s.Shards) - max(Initial, s.needed(2*spare))
	if s.Calm < calm || spareShards <= 0 || slices.ContainsFunc(s.Shards, func(sh Shard) bool { return sh.Fixed }) {
		return nil // what is needed is not known either if one shard's load is not
	}
	var pairs []int // places of lower neighbours
	for i := range len(s.Shards) - 1 {
		a, b := s.Shards[i], s.Shards[i+1]
		if a.Peak+b.Peak < cold && min(a.Watched, b.Watched) >= watched {
			pairs = append(pairs, i)
		}
	}
	slices.SortStableFunc(pairs, func(i, j int) int {
		return cmp.Compare(width(s.Shards[i])+width(s.Shards[i+1]), width(s.Shards[j])+width(s.Shards[j+1]))
	})
	most := min(spareShards, max(1, len(s.Shards)/4), atOnce)
	taken := make([]bool, len(s.Shards)+1)
	var out []Merge
	for _, i := range pairs {
		if len(out) == most {
			break
		}
		if taken[i] || taken[i+1] {
			continue
		}
		taken[i], taken[i+1] = true, true
		out = append(out, Merge{s.Shards[i].Index, s.Shards[i+1].Index})
	}
	return out
}
