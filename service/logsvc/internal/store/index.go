package store

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/stream"
)

const (
	chunkBytes = 256 << 10
	// readerBytes covers a read, its decrypted events, and a page of results.
	readerBytes = 8 << 20
	// maxIndexEntries limits the chunks and log streams of a node's indexes, which take about 100 bytes each.
	maxIndexEntries = 40_000
)

// Reserve waits for the memory of one reader.
func (s *Store) Reserve(ctx context.Context) (release func(), _ error) {
	if err := s.reads.Acquire(ctx, readerBytes); err != nil {
		return nil, stream.Wrap(stream.CodeOverloaded, err, "Too many log groups are being read. Try again.")
	}
	return func() { s.reads.Release(readerBytes) }, nil
}

// read returns the first unexpired records from a place on, and the broker's account of the read.
func (s *Store) read(ctx context.Context, at broker.Place, maxBytes int) ([]record, broker.Part, error) {
	part, err := s.env.Broker.ReadShard(ctx, at, 0, maxBytes)
	if err != nil {
		return nil, part, ofGroup(err)
	}
	var all []record
	for stamp, r := range (stream.ReadResult{Shard: part.Shard, Blocks: part.Blocks}).Records() {
		rec, err := parseRecord(r.Data, stamp.Sequence.Position)
		if err != nil {
			return nil, part, err
		}
		rec.source, rec.arrivedMs = at.Shard.Stream, stamp.ArrivedMs
		all = append(all, rec)
	}
	return all, part, nil
}

// chunk is consecutive records, with the range of their events.
type chunk struct {
	from, through stream.Position
	least, most   Order
	bytes         int
}

// Activity describes the events of a log stream. It is zero if there are none.
type Activity struct {
	FirstMs, LastMs, IngestedMs int64
	from, through               stream.Position
}

// index summarizes a group's records before next. Timestamps are the writers' choice and can precede the
// arrival by two weeks, so the shard's own index by arrival time cannot find them.
type index struct {
	lock    chan struct{} // guards the next three fields; a waiter can give up
	next    broker.Place
	chunks  []chunk
	streams map[uint64]Activity

	entries atomic.Int64
}

func (x *index) add(rec record) {
	at := rec.first.Position
	if n := len(x.chunks); n == 0 || x.chunks[n-1].bytes >= chunkBytes {
		x.chunks = append(x.chunks, chunk{from: at, least: rec.first})
	}
	c := &x.chunks[len(x.chunks)-1]
	c.through, c.bytes = at, c.bytes+len(rec.header)+len(rec.body)
	c.least, c.most = Earlier(c.least, rec.first), Later(c.most, rec.last)

	a := cmp.Or(x.streams[rec.streamID], Activity{FirstMs: rec.first.TimeMs, from: at})
	x.streams[rec.streamID] = Activity{min(a.FirstMs, rec.first.TimeMs), max(a.LastMs, rec.last.TimeMs), rec.arrivedMs, a.from, at}
}

// withIndex brings a group's index up to date and passes it to use, unless the group has never stored an
// event. A call that times out keeps its progress for the next.
func (s *Store) withIndex(ctx context.Context, g *Group, use func(*index)) error {
	shard, ok, err := s.hidden(g).Lookup(ctx)
	if !ok {
		return err
	}
	x := s.indexes.get(shard)
	select {
	case x.lock <- struct{}{}:
		defer func() { <-x.lock }()
	case <-ctx.Done():
		return ctx.Err()
	}
	chunks := len(x.chunks)
	for behind := true; behind; {
		records, part, err := s.read(ctx, x.next, 4*chunkBytes)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		for _, rec := range records {
			x.add(rec)
		}
		behind, x.next.Next = part.MillisBehind > 0 && part.Next > x.next.Next, max(x.next.Next, part.Next)
		x.entries.Store(int64(len(x.chunks) + len(x.streams)))
	}
	if chunks > 0 && len(x.chunks) > chunks { // forget what has expired, but only when the index grows
		if oldest, _, _ := s.read(ctx, broker.Place{Shard: shard}, 1); len(oldest) > 0 {
			x.chunks = slices.DeleteFunc(x.chunks, func(c chunk) bool { return c.through < oldest[0].first.Position })
			maps.DeleteFunc(x.streams, func(_ uint64, a Activity) bool { return a.through < oldest[0].first.Position })
		}
	}
	use(x)
	return nil
}

// indexCache keeps the indexes of recently read groups.
type indexCache struct {
	mu     sync.Mutex
	recent []*index // the latest first
}

func (c *indexCache) get(shard stream.ShardID) *index {
	const emptyEntries = 100 // also keeps the list short
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.IndexFunc(c.recent, func(x *index) bool { return x.next.Shard == shard })
	if i < 0 {
		i = len(c.recent)
		c.recent = append(c.recent, &index{lock: make(chan struct{}, 1), next: broker.Place{Shard: shard}, streams: map[uint64]Activity{}})
	}
	wanted := c.recent[i]
	total := wanted.entries.Load()
	others := slices.DeleteFunc(slices.Delete(c.recent, i, i+1), func(x *index) bool {
		total += emptyEntries + x.entries.Load()
		return total > maxIndexEntries
	})
	c.recent = slices.Insert(others, 0, wanted)
	return wanted
}
