package tier

import (
	"context"
	"fmt"
	"io"

	"github.com/runnel-io/runnel/stream"
)

// Upload stores the blocks that fill adds as one object, reads the object back and verifies it. Blocks
// are streamed, so memory holds only the index, one page and the store's upload buffer.
//
// The name must never have been used for other contents. After an error the object may exist, and
// the caller must eventually remove it. An error of fill's own is returned unchanged.
func Upload(ctx context.Context, store Store, name string, fill func(*Writer) error) (Ref, error) {
	var (
		ref     Ref
		fillErr error
	)
	err := store.Put(ctx, name, func(out io.Writer) (err error) {
		w := NewWriter(out)
		if err = fill(w); err == nil {
			ref, err = w.Finish(name)
		}
		if w.outErr == nil {
			fillErr = err
		}
		return err
	})
	switch {
	case fillErr != nil:
		return Ref{}, fillErr
	case err != nil:
		return Ref{}, stream.Wrap(stream.CodeUnavailable, err, "cannot upload tiered object "+name)
	}
	if err := Verify(ctx, store, ref); err != nil {
		return Ref{}, err
	}
	return ref, nil
}

// Writer encodes one object. Its bytes depend on the codec and on the codec's library, so a second
// upload of the same blocks needs a name and a Ref of its own.
type Writer struct {
	compressor

	out     io.Writer
	outErr  error
	written int64
	index   index
	flushed int // the chunks before this one have nothing pending
	length  [lengthBytes]byte
}

// NewWriter returns a Writer that writes to out, which should be buffered.
func NewWriter(out io.Writer) *Writer { return &Writer{out: out} }

// Add appends a block as it is stored, and does not retain it. All blocks must belong to one stream,
// and come in the order of their shards and then of their positions. before is the number of records
// that the shard ever had before this block, from which readers compute their lag.
func (w *Writer) Add(id stream.ShardID, b stream.Block, before uint64) error {
	h, size, n := b.Header(), lengthBytes+len(b.Encoded()), len(w.index.chunks)
	var last chunk
	if n > 0 {
		last = w.index.chunks[n-1]
	}
	switch {
	case h.Count == 0 || size > maxChunkBytes:
		return fmt.Errorf("tier: cannot store a block of %d bytes", len(b.Encoded()))
	case b.Encrypted() && !b.Sealed():
		return fmt.Errorf("tier: the block at position %d has been decrypted", h.First)
	case n > 0 && id.Stream != w.index.stream:
		return fmt.Errorf("tier: a block of stream %d cannot join an object of stream %d", id.Stream, w.index.stream)
	case !last.precedes(id.Index, h.First, h.ArrivedMs):
		return fmt.Errorf("tier: the block of shard %d at position %d is out of order", id.Index, h.First)
	}
	if n == 0 || last.shard != id.Index || int(last.bytes)+size > chunkBytes || before != last.before+uint64(last.records) {
		if n == maxChunks {
			return fmt.Errorf("tier: an object cannot have more than %d chunks", maxChunks)
		}
		w.index.stream = id.Stream
		w.index.chunks = append(w.index.chunks, chunk{shard: id.Index, before: before, offset: last.end()})
	}
	w.index.chunks[len(w.index.chunks)-1].add(b)
	w.store(b)
	return w.outErr
}

// Finish writes the index, and returns the Ref of the object if it is stored under name.
func (w *Writer) Finish(name string) (Ref, error) {
	w.flush(len(w.index.chunks))
	b := w.index.encode()
	w.write(b)
	return Ref{Name: name, Bytes: w.written, IndexBytes: uint32(len(b)), Sum: le.Uint32(b[len(b)-sumBytes:])}, w.outErr
}

func (w *Writer) write(b []byte) {
	if w.outErr == nil {
		_, w.outErr = w.out.Write(b)
		w.written += int64(len(b))
	}
}
