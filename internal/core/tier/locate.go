package tier

import (
	"context"
)

// Place is what an object's index says about a chunk.
type Place struct {
	Before        uint64 // records that the shard ever had before the chunk
	Records       uint32
	LastArrivedMs int64
}

// Locate returns the first chunk that can have blocks that match q, or the zero Place. It reads
// only the object's index, which all shards share.
func (c *Client) Locate(ctx context.Context, ref Ref, q Query) (Place, error) {
	if c == nil {
		return Place{}, errNoStore(ref.Name)
	}
	object, err := c.index(ctx, ref)
	if err != nil {
		return Place{}, err
	}
	from, end := q.matching(object.index)
	if from >= end {
		return Place{}, nil
	}
	first := &object.index.chunks[from]
	return Place{Before: first.before, Records: first.records, LastArrivedMs: first.lastArrivedMs}, nil
}
