package shardview

import (
	"slices"
	"sync"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/stream"
)

// hint says that every record which is stored before one position precedes another in the source. It stays
// true for the life of the shard.
type hint struct{ stored, next stream.Position }

// These limits keep the hints of a node under 10 MiB.
const (
	hintsPerShard   = 24
	maxHintedShards = 20_000
)

// hints is what a node has learned about copied shards. Forgetting any of it costs only time.
type hints struct {
	mu     sync.Mutex
	shards map[stream.ShardID]*shardHints
}

type shardHints struct {
	recent     [hintsPerShard]hint
	oldest     int
	completeMs int64
}

// of must be called under the lock.
func (h *hints) of(id stream.ShardID) *shardHints {
	if h.shards[id] == nil {
		if h.shards == nil || len(h.shards) == maxHintedShards {
			h.shards = map[stream.ShardID]*shardHints{}
		}
		h.shards[id] = &shardHints{}
	}
	return h.shards[id]
}

func (h *hints) add(id stream.ShardID, x hint) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if s := h.of(id); !slices.Contains(s.recent[:], x) {
		s.recent[s.oldest], s.oldest = x, (s.oldest+1)%hintsPerShard
	}
}

// before returns the last hint at which a search for a source's position can begin.
func (h *hints) before(id stream.ShardID, p stream.Position) hint {
	h.mu.Lock()
	defer h.mu.Unlock()
	best := hint{stored: 1}
	for _, x := range &h.of(id).recent {
		if x.next <= p && x.stored >= best.stored {
			best = x
		}
	}
	return best
}

// SetComplete notes that this node has applied all records of a copied shard that arrived before ms.
func (svc *Service) SetComplete(id stream.ShardID, ms int64) {
	svc.hints.mu.Lock()
	defer svc.hints.mu.Unlock()
	s := svc.hints.of(id)
	s.completeMs = max(s.completeMs, ms)
}

// CompleteMs returns a time before which no record of a shard remains to be copied. ok is false unless a
// mirror is filling the shard. The time holds only for states of the shard that are read after the call.
func (svc *Service) CompleteMs(m *shardlog.Machine, id stream.ShardID) (ms int64, ok bool) {
	st, _ := m.Shard(id)
	if !st.Mirror.Copying() || st.Phase == shardlog.Closed {
		return 0, false
	}
	svc.hints.mu.Lock()
	defer svc.hints.mu.Unlock()
	return max(svc.hints.of(id).completeMs, st.Mirror.Last.ArrivedMs, st.ArrivalFloorMs), true
}
