package shardscan

import (
	"encoding/json"
	"maps"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/stream"
)

// AllShards is the Shard of a cursor that covers a whole stream.
const AllShards = -1

// Cursor divides the records of a stream into earlier and later ones. Positions number the records
// of a Raft group across its shards, so its size does not depend on the number of shards, unless a
// mirror has copied or stopped the stream.
type Cursor struct {
	Stream   stream.StreamID `json:"stream"`
	Shard    int64           `json:"shard"`
	Backward bool            `json:"backward,omitempty"`
	SinceMs  int64           `json:"sinceMs,omitempty"` // excludes records that arrived earlier
	// Groups lacks the groups in which all records are later ones.
	Groups map[uint32]Cut `json:"groups,omitempty"`
	// Shards has the places in a copied stream, by group and shard. Copied positions are ordered only
	// within a shard, so a scan of such a stream uses a place in Groups only if it is Shared.
	Shards map[uint32]map[uint32]Cut `json:"shards,omitempty"`
}

// At returns a forward cursor at a position of one shard.
func At(s *metadata.Stream, sh *metadata.Shard, p stream.Position) Cursor {
	c := Cursor{Stream: s.ID, Shard: int64(sh.ID.Index)}.clone()
	// A shard's positions rise across its groups, so the same position divides its records in each.
	for _, group := range sh.Groups() {
		c.set(piece{group, sh.ID.Index, hasCopies(s)}, Cut{At: p})
	}
	return c
}

// hasCopies reports whether a stream has copied records, or may get some because a mirror has stopped it. That
// never ends, and it begins before the other cluster issues a position. The stream's copies therefore follow
// every place in a group that an earlier cursor has.
func hasCopies(s *metadata.Stream) bool {
	role := s.Settings().Mirror
	return role.Copied() || role.Epoch != 0
}

// piece identifies the records that a shard has in one group.
type piece struct {
	group, index uint32
	copied       bool // see hasCopies
}

func (c Cursor) cut(p piece) Cut {
	shared := c.Groups[p.group]
	if own, ok := c.Shards[p.group][p.index]; p.copied && (ok || !shared.Shared) {
		return own
	}
	return shared
}

// set changes a cursor that clone has returned.
func (c Cursor) set(p piece, cut Cut) {
	switch {
	case !p.copied:
		cut.Shared = true
		c.Groups[p.group] = cut
	case c.Shards[p.group] == nil:
		c.Shards[p.group] = map[uint32]Cut{p.index: cut}
	default:
		c.Shards[p.group][p.index] = cut
	}
}

// Cut is a cursor's place in one group, or in one of its shards.
type Cut struct {
	At stream.Position `json:"at"` // the first position of the later records
	// Done is how many parts of the next record, an aggregate, have been consumed.
	Done uint32 `json:"done,omitempty"`
	// Records is about how many records precede At. Only Snapshot.End sets it.
	Records uint64 `json:"records,omitempty"`
	// Shared marks a group's place from a time when the stream had no copies. It holds for all shards of the group.
	Shared bool `json:"shared,omitempty"`
}

func (c Cursor) clone() Cursor {
	groups := make(map[uint32]Cut, len(c.Groups))
	maps.Copy(groups, c.Groups)
	shards := make(map[uint32]map[uint32]Cut, len(c.Shards))
	for group, cuts := range c.Shards {
		shards[group] = maps.Clone(cuts)
	}
	c.Groups, c.Shards = groups, shards
	return c
}

// Reversed returns a cursor at the same place that goes the other way. c must not be within an aggregate.
func (c Cursor) Reversed() Cursor {
	c.Backward = !c.Backward
	return c
}

const (
	tokenVersion  = 1
	maxTokenBytes = 1 << 20 // a copied stream takes up to 35 bytes for each shard
)

// Token encodes the cursor. Tokens grant no access, so they are not signed.
func (c Cursor) Token() []byte {
	text, _ := json.Marshal(c) // a Cursor always encodes
	return append([]byte{tokenVersion}, text...)
}

// ParseToken reverses Token.
func ParseToken(token []byte) (c Cursor, err error) {
	if len(token) == 0 || len(token) > maxTokenBytes || token[0] != tokenVersion || json.Unmarshal(token[1:], &c) != nil {
		return Cursor{}, stream.Errorf(stream.CodeInvalidArgument, "the token is invalid; pass one from an earlier response unchanged")
	}
	return c, nil
}
