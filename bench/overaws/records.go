package overaws

import (
	"context"
	"slices"
	"time"

	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/client"
)

// Putter puts into a stream: by PutRecord batches of one, by PutRecords others.
func (s *Service) Putter(name string) load.Putter { return putter{s, name} }

type putter struct {
	*Service
	stream string
}

// Prepare encodes and signs a batch.
func (p putter) Prepare(b *load.Batch) {
	r := p.encode(b)
	_ = p.sign(context.Background(), r) // the put will tell
	b.Encoded = r
}

func (p putter) encode(b *load.Batch) *request {
	var room []byte
	if used, ok := p.bodies.Get().(*request); ok {
		room = used.body
	}
	r := p.request(p.codec.putBody(room, p.stream, b.Records, b.Bytes))
	r.isPut = true
	return r
}

func (p putter) Put(ctx context.Context, b *load.Batch) ([]client.PutResult, error) {
	r, prepared := b.Encoded.(*request)
	if !prepared {
		r = p.encode(b)
	}
	body, err := p.call(ctx, r)
	if err != nil {
		return nil, err
	}
	if !prepared || b.Stamped { // after an error it may still be read
		p.bodies.Put(r)
	}
	return p.codec.putResults(body, len(b.Records))
}

// Poller reads a stream by GetRecords, and rests for idle when there is nothing new.
func (s *Service) Poller(name string, idle time.Duration) load.Reader {
	return load.Poll(pages{s, name}, idle)
}

type pages struct {
	*Service
	stream string
}

func (p pages) Iterator(ctx context.Context, shard string, from load.From) (iterator string, err error) {
	err = p.ask(ctx, "GetShardIterator", func(w writer) {
		field(w, "StreamName", p.stream)
		field(w, "ShardId", shard)
		place(w, "ShardIteratorType", "StartingSequenceNumber", from)
	}, func(r reader) {
		only(r, "ShardIterator", func() { iterator = r.text() })
	})
	return iterator, err
}

func place(w writer, kind, number string, from load.From) {
	switch {
	case from.After != nil:
		field(w, kind, "AFTER_SEQUENCE_NUMBER")
		field(w, number, from.After.String())
	case from.Newest:
		field(w, kind, "LATEST")
	default:
		field(w, kind, "TRIM_HORIZON")
	}
}

func (p pages) Page(ctx context.Context, iterator string) (*load.Chunk, string, error) {
	w := p.codec.writer(make([]byte, 0, 512))
	w.begin()
	field(w, "ShardIterator", iterator)
	w.end()
	begun := time.Now()
	body, err := p.call(ctx, p.request("GetRecords", w.bytes()))
	if err != nil {
		return nil, "", err
	}
	took := time.Since(begun)
	got, err := p.codec.page(body)
	if err != nil {
		return nil, "", err
	}
	c := got.chunk()
	c.Took, c.Ended = took, got.next == ""
	return c, got.next, nil
}

func (p *page) chunk() *load.Chunk {
	return &load.Chunk{Records: slices.Values(p.records), CaughtUp: p.behind == 0, Ended: p.ended}
}
