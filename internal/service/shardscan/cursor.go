package shardscan

import (
	"encoding/json"
	"maps"

	"github.com/runnel-io/runnel/stream"
)

// AllShards is the Shard of a cursor that covers a whole stream.
const AllShards = -1

// Cursor divides the records of a stream into earlier and later ones. Positions number the records
// of a Raft group across its shards, so its size does not depend on the number of shards.
type Cursor struct {
	Stream   stream.StreamID `json:"stream"`
	Shard    int64           `json:"shard"`
	Backward bool            `json:"backward,omitempty"`
	SinceMs  int64           `json:"sinceMs,omitempty"` // excludes records that arrived earlier
	// Groups lacks the groups in which all records are later ones.
	Groups map[uint32]Cut `json:"groups,omitempty"`
}

// Cut is a cursor's place in one group.
type Cut struct {
	At stream.Position `json:"at"` // the first position of the later records
	// Done is how many parts of the next record, an aggregate, have been consumed.
	Done uint32 `json:"done,omitempty"`
	// Records is about how many records precede At. Only Snapshot.End sets it.
	Records uint64 `json:"records,omitempty"`
}

func (c Cursor) clone() Cursor {
	groups := make(map[uint32]Cut, len(c.Groups))
	maps.Copy(groups, c.Groups)
	c.Groups = groups
	return c
}

// Reversed returns a cursor at the same place that goes the other way. c must not be within an aggregate.
func (c Cursor) Reversed() Cursor {
	c.Backward = !c.Backward
	return c
}

const (
	tokenVersion  = 1
	maxTokenBytes = 64 << 10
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
