package feed

import (
	"context"
	"io"

	"github.com/runnel-io/runnel/stream"
)

// maxBatchBytes ends a batch. The record that reaches it is still part of the batch.
const maxBatchBytes = 1 << 20

// Batch holds the records that could be read without waiting, so that a slow pipe is passed on
// record by record and a file in bulk.
type Batch struct {
	Records   []Record // at most stream.MaxPutRecords
	ReadBytes int64    // of the input so far, before decoding
	Err       error    // why no batch follows; io.EOF at the end of the input
}

// Batches reads input in a new goroutine, leaving out the first skip records, until the input or
// ctx ends. A read of a terminal or pipe cannot be interrupted, so the goroutine may outlive ctx;
// receivers must watch ctx as well as the channel.
func Batches(ctx context.Context, input io.Reader, format Format, limit int, skip int64) <-chan Batch {
	out := make(chan Batch, 2)
	b := &batcher{ctx: ctx, input: input, out: out}
	go func() {
		s := NewScanner(b, format, limit)
		for b.next.Err == nil && ctx.Err() == nil {
			var r Record
			if r, b.next.Err = s.Next(); b.next.Err == nil {
				if skip--; skip >= 0 {
					continue
				}
				b.next.Records, b.size = append(b.next.Records, r), b.size+len(r.Text)
			}
			if b.next.Err != nil || len(b.next.Records) == stream.MaxPutRecords || b.size >= maxBatchBytes {
				b.send()
			}
		}
	}()
	return out
}

type batcher struct {
	ctx   context.Context
	input io.Reader
	out   chan<- Batch
	next  Batch
	size  int
}

// Read sends the records that are complete before it reads, because reading may block.
func (b *batcher) Read(p []byte) (int, error) {
	if len(b.next.Records) > 0 {
		b.send()
	}
	if err := b.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := b.input.Read(p)
	b.next.ReadBytes += int64(n)
	return n, err
}

func (b *batcher) send() {
	select {
	case b.out <- b.next:
	case <-b.ctx.Done():
	}
	b.next.Records, b.size = nil, 0
}
