package client

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/client/internal/putcodec"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/internal/lib/prefetch"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// shardFrameBytes is the average size from which each shard's records are compressed separately, so that
// the node can store them as they are. Smaller frames would shrink too little.
const shardFrameBytes = 16 << 10

const prefetchAhead, prefetchBytes = 3, 1 << 10

// outgoing is a batch on its way into messages.
type outgoing struct {
	stream  string
	once    *stream.Once
	records []Record
	entries []wire.PutEntry // of records
	shards  *shardMap       // by which the entries were hashed and routed; may be nil or empty
}

// enqueue queues some of a batch's records as one message. It may reorder which, but keeps the order of
// each shard. The results follow the new order.
func (l *lane) enqueue(ctx context.Context, o *outgoing, which []int) (*call, error) {
	if s := l.compressingSession(); s != nil {
		if buf := o.compress(&s.codecs, which); buf != nil {
			if c, err := l.begin(ctx, o.stream, o.once, buf, len(which), s); err == nil {
				return c, nil
			}
			buffers.Put(buf)
		}
	}
	size := 0
	for _, i := range which {
		size += wire.EntrySize(&o.entries[i])
	}
	buf := buffers.Get(size)
	for n, i := range which {
		if n+prefetchAhead < len(which) { // records that have waited in a buffer are not in the processor's cache
			data := o.entries[which[n+prefetchAhead]].Data
			prefetch.Slice(data[:min(len(data), prefetchBytes)])
		}
		*buf = wire.AppendEntry(*buf, &o.entries[i])
	}
	return l.begin(ctx, o.stream, o.once, buf, len(which), nil)
}

// compressingSession returns the lane's session, or nil if it has none or the client does not compress.
func (l *lane) compressingSession() *session {
	if !l.client.cfg.compressPuts {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.session
}

// compress encodes records in compressed form. It returns nil if they are to be sent plain.
func (o *outgoing) compress(codecs *putcodec.Codecs, which []int) *[]byte {
	size := 0
	for _, i := range which {
		r := &o.records[i]
		if r.PartitionKey == "" || r.ExplicitHashKey != nil && *r.ExplicitHashKey != stream.HashOf(r.PartitionKey) {
			return nil // compressed records are routed by their keys
		}
		size += o.records[i].Size()
	}
	if size < putcodec.MinBytes || size > putcodec.MaxBytes {
		return nil
	}
	codec := codecs.Next(o.stream)
	if codec == frames.None {
		return nil
	}
	encoder, buf := putcodec.NewEncoder(), buffers.Get(size/2)
	defer encoder.Release()
	sorted := which[:0]
	for _, group := range o.byShard(which, size/shardFrameBytes) {
		for _, i := range group {
			encoder.Add(o.records[i].PartitionKey, o.records[i].Data)
		}
		*buf, sorted = encoder.Flush(*buf, codec), append(sorted, group...)
	}
	if !frames.Worthwhile(len(*buf), size) {
		codecs.Missed(o.stream)
		buffers.Put(buf)
		return nil
	}
	return buf
}

// byShard groups records by their shards. It returns one group if those are unknown or too many.
func (o *outgoing) byShard(which []int, maxGroups int) [][]int {
	if o.shards == nil {
		return [][]int{which}
	}
	var places []int
	var groups [][]int
	for _, i := range which {
		place := o.shards.find(o.entries[i].Hash)
		at := slices.Index(places, place)
		if at < 0 && len(groups) == maxGroups {
			return [][]int{which}
		}
		if at < 0 {
			at, places, groups = len(places), append(places, place), append(groups, nil)
		}
		groups[at] = append(groups[at], i)
	}
	return groups
}
