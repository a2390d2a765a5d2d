package store

import (
	"cmp"
	"context"
	"io"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

const (
	recordBytes  = 64 << 10
	batchRecords = 16 // of one put, and so of a block
	// ReadBytes is about the most that the reader of a fragment holds. Its caller accounts for that.
	ReadBytes = batchRecords * recordBytes
)

var errStale = stream.Errorf(stream.CodeUnavailable, "The fragment cannot be read until its shard has a leader.")

// recordHeader says where a record's bytes belong. Between a fragment's records, the log can have those
// of a fenced upload, and copies from a put that was repeated.
type recordHeader struct{ upload, number, offset uint64 }

func (h recordHeader) append(b []byte) []byte {
	return varint.Append(append(b, formatVersion), h.upload, h.number, h.offset)
}

// reader reads the payload of a fragment.
type reader struct {
	ctx      context.Context
	store    *Store
	stream   *Stream
	fragment Fragment
	at       broker.Place
	want     recordHeader
	pieces   [][]byte // fetched, but not yet returned
}

// Open returns a reader of a fragment's payload, which is also an io.WriterTo. It fetches the first
// bytes, so a fragment that has just expired fails with ErrGone here. A slow reader can still get it later.
func (s *Store) Open(ctx context.Context, v *Stream, f Fragment) (io.Reader, error) {
	shard, ok, err := s.hidden(v).Lookup(ctx)
	if !ok {
		return nil, cmp.Or(err, ErrDeleted)
	}
	r := &reader{ctx: ctx, store: s, stream: v, fragment: f, at: broker.Place{Shard: shard, Next: f.first}, want: recordHeader{number: f.Number}}
	unread := *r
	if err := r.fill(); err != nil && err != io.EOF {
		return nil, err
	}
	if int64(r.want.offset) == f.Size || !r.lossWasReported(ctx) {
		return r, nil
	}
	// The report alone must not hide the fragment, because a restore may have brought the record back.
	if _, err := r.WriteTo(io.Discard); err != nil {
		return nil, err
	}
	return &unread, nil
}

// fill returns nil if there is a piece.
func (r *reader) fill() (err error) {
	for len(r.pieces) == 0 && err == nil {
		if r.pieces = nil; int64(r.want.offset) == r.fragment.Size { // nil lets go of the last block
			return io.EOF
		}
		err = withRetries(r.ctx, r.fetch)
	}
	return err
}

func (r *reader) fetch(ctx context.Context) error {
	part, err := r.store.env.Broker.ReadShard(ctx, r.at, 0, int(min(r.fragment.Size-int64(r.want.offset)+1024, ReadBytes/2)))
	switch {
	case err != nil:
		return orDeleted(err)
	case len(part.Blocks) == 0 && part.Stale:
		return errStale
	case len(part.Blocks) == 0 && part.Next <= r.at.Next, r.at.Next > r.fragment.last:
		r.reportLoss(ctx)
		return ErrGone
	}
	for stamp, record := range (stream.ReadResult{Shard: part.Shard, Blocks: part.Blocks}).Records() {
		data := varint.NewReader(record.Data)
		version, header := data.Byte(), recordHeader{data.Uint64(), data.Uint64(), data.Uint64()}
		if version != formatVersion || data.Failed() {
			return errCorrupt
		}
		if stamp.Sequence.Position == r.fragment.first {
			r.want.upload = header.upload
		}
		if header == r.want && data.Len() > 0 {
			r.want.offset += uint64(data.Len())
			r.pieces = append(r.pieces, data.Rest())
		}
	}
	r.at.Next = part.Next
	return nil
}

// reportLoss handles a record that is missing although it has not expired, as after an accepted loss.
// Later readers on any node get ErrGone before the first byte, so one that resumes gets past the fragment.
func (r *reader) reportLoss(ctx context.Context) {
	env, number := r.store.env, r.fragment.Number
	if _, err := r.store.Find(ctx, r.stream, number); err != nil || r.lossWasReported(ctx) {
		return
	}
	env.Logger.Warn("a video fragment has lost a record; readers skip it", "stream", r.stream.ARN(), "fragment", number)
	if err := r.recordLoss(ctx); err != nil {
		r.store.unrecorded.Store(lostFragment{r.stream.ID, number}, true)
		env.Logger.Warn("cannot record the loss of a video fragment; a read through each other node will fail at it once", "error", err)
	}
}

// lostFragment identifies a fragment by its stream's ID and its number.
type lostFragment struct {
	stream string
	number uint64
}

// recordLoss writes only while the fence exists, because nothing would remove a row from a deleted index.
func (r *reader) recordLoss(ctx context.Context) error {
	rows, partition := r.store.env.KV, indexOf(r.stream.ID)
	fence, err := rows.Get(ctx, partition, fenceKey)
	if err != nil || fence.Revision == 0 {
		return cmp.Or(err, ErrDeleted)
	}
	_, err = rows.Commit(ctx, partition, kv.Txn{
		If: []kv.Condition{{Key: fenceKey, Revision: fence.Revision}}, Put: []kv.Put{{Key: lossKey(r.fragment.Number)}},
	})
	return err
}

// lossWasReported returns false if the index cannot be read. A reader then finds a loss itself.
func (r *reader) lossWasReported(ctx context.Context) bool {
	if _, ok := r.store.unrecorded.Load(lostFragment{r.stream.ID, r.fragment.Number}); ok {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	item, err := r.store.env.KV.Get(ctx, indexOf(r.stream.ID), lossKey(r.fragment.Number))
	return err == nil && item.Revision != 0
}

func (r *reader) Read(p []byte) (int, error) {
	if err := r.fill(); err != nil {
		return 0, err
	}
	return r.consume(copy(p, r.pieces[0])), nil
}

func (r *reader) WriteTo(w io.Writer) (total int64, err error) {
	for err = r.fill(); err == nil; err = r.fill() {
		n, err := w.Write(r.pieces[0])
		if total += int64(r.consume(n)); err != nil {
			return total, err
		}
	}
	if err == io.EOF {
		err = nil
	}
	return total, err
}

func (r *reader) consume(n int) int {
	if r.pieces[0] = r.pieces[0][n:]; len(r.pieces[0]) == 0 {
		r.pieces = r.pieces[1:]
	}
	return n
}
