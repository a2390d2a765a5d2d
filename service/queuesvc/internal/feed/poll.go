package feed

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/stream"
)

// A poll waits at a group's leader for new records. If they are few it also returns them, which saves
// a consumer that keeps up a round trip, and a call for each shard.
const callPoll broker.RawServiceCall = "queue.poll"

const (
	pollVersion = 1

	pollShardBytes = 64 << 10
	pollBytes      = 256 << 10 // a response of this size takes no more records
	maxPolledChunk = 1 << 20
	// pollReadTimeout leaves slow shards to reads of their own, so that they delay no others.
	pollReadTimeout = 20 * time.Millisecond
)

type pollRequest struct {
	broker.ProgressRequest
	maxBytes int64 // 0 asks for no records
}

// polled is a place that has become readable.
type polled struct {
	place int    // index in the request
	chunk *Chunk // nil if the caller must read it
}

// Serve makes this node answer the calls of other nodes' feeds.
func Serve(b *broker.Broker) {
	serveBacklog(b)
	callPoll.Handle(b, func(ctx context.Context, encoded []byte) ([]byte, error) {
		s, req, err := decodePoll(encoded)
		if err != nil {
			return nil, err
		}
		s.Broker = b
		results, err := s.pollHere(ctx, req)
		return encodePolled(results), err
	})
}

func (s Source) poll(ctx context.Context, req pollRequest) (results []polled, err error) {
	err = s.Broker.Cluster().WithLeader(ctx, req.Group, func(call context.Context, node string) (err error) {
		if results, err = s.pollAt(call, node, req); ctx.Err() != nil {
			return nil // our own cancellation must not evict the cached leader
		}
		return err
	})
	return results, err
}

func (s Source) pollAt(ctx context.Context, node string, req pollRequest) ([]polled, error) {
	if node == "" {
		return s.pollHere(ctx, req)
	}
	encoded, err := callPoll.At(ctx, s.Broker, node, s.encodePoll(req))
	if err != nil {
		return nil, err
	}
	return decodePolled(req, encoded, s.nowMs())
}

func (s Source) pollHere(ctx context.Context, req pollRequest) ([]polled, error) {
	progress, err := s.Broker.Progress(ctx, req.ProgressRequest)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, pollReadTimeout)
	defer cancel()
	results := make([]polled, len(progress.Readable))
	for i, place := range progress.Readable {
		if results[i].place = place; req.maxBytes <= 0 || ctx.Err() != nil {
			continue
		}
		c, err := s.read(ctx, req.Places[place].Shard.Index, req.Places[place].Next, pollShardBytes)
		if err != nil || len(c.records) == 0 {
			continue
		}
		if req.maxBytes -= c.bytes; c.bytes <= maxPolledChunk {
			results[i].chunk = c
		}
	}
	return results, nil
}

var errPoll = stream.Errorf(stream.CodeInternal, "cannot decode a queue's poll from another node, which may run a newer version")

func (s Source) encodePoll(req pollRequest) []byte {
	b := varint.Append(nil, pollVersion, uint64(s.Stream), uint64(s.StartMs), uint64(req.Group), uint64(req.WaitMs), uint64(req.maxBytes))
	for _, p := range req.Places {
		b = varint.Append(b, uint64(p.Shard.Index), uint64(p.Next))
	}
	return b
}

func decodePoll(b []byte) (s Source, req pollRequest, _ error) {
	in := varint.NewReader(b)
	in.Require(in.Byte() == pollVersion)
	s.Stream, s.StartMs = stream.StreamID(in.Uint64()), int64(in.Uint64())
	req.Group, req.WaitMs, req.maxBytes = in.Uint32(), in.Int64(), min(in.Int64(), pollBytes)
	for in.Len() > 0 {
		req.Places = append(req.Places, broker.Place{Shard: s.shardID(in.Uint32()), Next: stream.Position(in.Int64())})
	}
	if in.Failed() {
		return s, req, errPoll
	}
	return s, req, nil
}

func encodePolled(results []polled) []byte {
	size := int64(0)
	for _, r := range results {
		if r.chunk != nil {
			size += r.chunk.bytes
		}
	}
	b := make([]byte, 0, size)
	for _, r := range results {
		c, more := r.chunk, uint64(0)
		if c == nil {
			b = varint.Append(b, uint64(r.place), 0)
			continue
		}
		if c.more {
			more = 1
		}
		b = varint.Append(b, uint64(r.place), uint64(len(c.records)), uint64(c.next), more, uint64(c.records[0].Sequence.CreatedSec))
		for _, rec := range c.records {
			b = varint.Append(b, uint64(rec.Sequence.Position), uint64(rec.ArrivedMs))
			b = varint.AppendSized(varint.AppendSized(b, rec.PartitionKey), rec.Data)
		}
	}
	return b
}

func decodePolled(req pollRequest, b []byte, nowMs int64) (results []polled, _ error) {
	for in := varint.NewReader(b); in.Len() > 0; {
		place, count := in.Uint64(), in.Count(4)
		r := polled{place: int(place)}
		if in.Require(place < uint64(len(req.Places))) && count > 0 {
			r.chunk = decodeChunk(&in, req.Places[place], count)
			r.chunk.readMs = nowMs
		}
		if in.Failed() {
			return nil, errPoll
		}
		results = append(results, r)
	}
	return results, nil
}

// decodeChunk copies the records, so that one chunk does not keep the whole response in memory.
func decodeChunk(in *varint.Reader, at broker.Place, count int) *Chunk {
	c := &Chunk{shard: at.Shard.Index, from: at.Next, next: stream.Position(in.Int64()), more: in.AtMost(1) == 1, records: make([]Record, count)}
	createdSec := in.Int64()
	for i := range c.records {
		r, position, arrivedMs := &c.records[i], stream.Position(in.Int64()), in.Int64()
		in.Require(at.Next <= position && position < c.next)
		at.Next = position + 1
		r.Sequence = stream.Sequence{CreatedSec: createdSec, Position: position, ArrivedSec: arrivedMs / 1000, Shard: c.shard}
		r.ArrivedMs, r.PartitionKey, r.Data = arrivedMs, in.Text(), in.Bytes()
		c.bytes += recordBytes + int64(r.Size())
	}
	return c
}
