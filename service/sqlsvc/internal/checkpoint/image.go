package checkpoint

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

// MaxImageBytes limits the stored size of an Image. Its queues may take MaxRecordBytes of that.
const MaxImageBytes = 8 << 20

// Errors of ReadImage.
var (
	ErrTooLarge = errors.New("the checkpoint is too large")
	ErrChanged  = errors.New("the checkpoint was replaced while it was being read")
	ErrNoKey    = errors.New("the checkpoint is encrypted, and its key cannot be used")
)

// Image is a checkpoint in clear text, which another cluster can store. It lacks the records that wait for
// streams, so it may replace the original only once those are Delivered.
type Image struct {
	Progress   Progress
	Setup, Log [][]byte            // the entries; both are empty before the first commit
	Queued     map[string][][]byte // the records that wait for functions, by output ID

	head head // set by ReadImage
}

// Key returns the key that encrypts the stored checkpoint, or nil.
func (m *Image) Key() *envelope.Ref { return m.head.Key }

// Streams returns the full names of the streams that the stored checkpoint has written to.
func (m *Image) Streams() (names []string) {
	for _, t := range m.head.Targets {
		if t.Stream != "" {
			names = append(names, t.Stream)
		}
	}
	return names
}

// imageReader reads the rows of one image.
type imageReader struct {
	store     *kv.Store
	keys      *envelope.Keys
	partition kv.Partition
	bytes     int
}

// ReadImage returns an application's checkpoint as of one commit, without taking its lease.
func ReadImage(ctx context.Context, store *kv.Store, keys *envelope.Keys, id string) (*Image, error) {
	r := &imageReader{store: store, keys: keys, partition: Partition(id)}
	// The log follows the head. A small one, which every commit may replace, therefore comes in the same page.
	rows, err := r.scan(ctx, kv.Range{Start: []byte(headKey), End: kv.Prefix([]byte(logPrefix)).End})
	m := &Image{Queued: map[string][][]byte{}}
	if err != nil || len(rows) == 0 {
		return m, err
	}
	if m.head, err = decodeHead(rows[0]); err != nil {
		return nil, err
	}
	m.Progress = m.head.Progress
	if m.Log, err = r.entries(ctx, logPrefix, m.head.Log, rows[1:]); err != nil {
		return nil, err
	}
	if rows, err = r.scan(ctx, kv.Prefix([]byte(setupPrefix))); err != nil {
		return nil, err
	}
	if m.Setup, err = r.entries(ctx, setupPrefix, m.head.Setup, rows); err != nil {
		return nil, err
	}
	return m, r.readQueues(ctx, m)
}

func (r *imageReader) scan(ctx context.Context, keys kv.Range) (rows []kv.Item, _ error) {
	for q := (&kv.Query{Range: keys, MaxBytes: kv.MaxPageBytes}); q != nil; {
		page, err := r.store.Scan(ctx, r.partition, *q)
		if err != nil {
			return nil, err
		}
		for _, row := range page.Items {
			r.bytes += len(row.Value)
		}
		if r.bytes > MaxImageBytes {
			return nil, ErrTooLarge
		}
		rows, q = append(rows, page.Items...), page.Next
	}
	return rows, nil
}

// entries decodes the chunks of a span among rows. A committed chunk never changes, so the chunks belong to the
// head if all exist.
func (r *imageReader) entries(ctx context.Context, prefix string, s span, rows []kv.Item) (_ [][]byte, err error) {
	var data Entries
	n := s.First
	for _, row := range rows {
		if n == s.Next || !bytes.Equal(row.Key, numberedKey(prefix, n)) {
			continue
		}
		if s.Next-n <= s.Sealed {
			if row.Value, err = r.open(ctx, row); err != nil {
				return nil, err
			}
		}
		data, n = append(data, row.Value...), n+1
	}
	if n != s.Next {
		return nil, ErrChanged
	}
	return data.split()
}

func (r *imageReader) open(ctx context.Context, row kv.Item) ([]byte, error) {
	value, err := r.keys.Open(ctx, row.Value, place(r.partition, row.Key))
	if err != nil {
		return nil, errors.Join(ErrNoKey, err)
	}
	return value, nil
}

// readQueues leaves out what later commits have added. What has been removed since was delivered.
func (r *imageReader) readQueues(ctx context.Context, m *Image) error {
	before := r.bytes
	for _, t := range m.head.Targets {
		if t.Queue == "" {
			continue
		}
		rows, err := r.scan(ctx, kv.Prefix([]byte(t.queuePrefix())))
		if err != nil {
			return err
		}
		if r.bytes-before > MaxRecordBytes {
			return ErrTooLarge
		}
		for _, row := range rows {
			if binary.BigEndian.Uint64(row.Key[len(row.Key)-8:]) >= m.head.NextQueued {
				break
			}
			if isSealed(row) {
				if row.Value, err = r.open(ctx, row); err != nil {
					return err
				}
			}
			records, err := Entries(row.Value).split()
			if err != nil {
				return err
			}
			m.Queued[t.Queue] = append(m.Queued[t.Queue], records...)
		}
	}
	return nil
}

// Delivered reports whether a stream has all records that were committed with or before an image of the
// application. If not, problem is the error of the last attempt, if any.
func (m *Image) Delivered(ctx context.Context, store *kv.Store, id, streamName string) (_ bool, problem string, _ error) {
	item, err := store.Get(ctx, Partition(id), []byte(headKey))
	if err != nil {
		return false, "", err
	}
	now, err := decodeHead(item)
	if err != nil {
		return false, "", err
	}
	// The outbox of a busy application is never empty, but it delivers its oldest events first.
	later := max(now.Events[streamName]-m.head.Events[streamName], 0)
	backlog, err := store.Backlog(ctx, Partition(id), streamName)
	return err == nil && backlog.Events <= uint64(later), backlog.Problem, err
}

// Replace stores an image, encrypted with key unless that is nil, and then drops the undelivered output of the
// previous checkpoint. A crash in between can only cause repeats. No session may be delivering that output.
func (l *Lease) Replace(ctx context.Context, m *Image, key *envelope.Ref) error {
	old := l.head
	var drop kv.Txn
	for _, t := range old.Targets {
		if t.Queue == "" {
			drop.DiscardEvents = append(drop.DiscardEvents, t.Stream)
			continue
		}
		size, err := l.KV.Get(ctx, l.Partition, t.sizeKey())
		if err != nil {
			return err
		}
		if size.Counter() > 0 {
			drop.DeleteRanges = append(drop.DeleteRanges, span{Next: old.NextQueued}.keys(t.queuePrefix()))
			drop.Add = append(drop.Add, kv.Add{Key: t.sizeKey(), Delta: -size.Counter()})
		}
	}
	change := Change{Setup: join(m.Setup), Log: join(m.Log), Snapshot: true, Progress: m.Progress, Key: key}
	for _, id := range slices.Sorted(maps.Keys(m.Queued)) {
		o := Output{Target: Target{Queue: id}}
		for _, data := range m.Queued[id] {
			o.Records = append(o.Records, stream.Record{Data: data})
		}
		change.Output = append(change.Output, o)
	}
	if err := l.change(ctx, change, true); err != nil || len(drop.DiscardEvents)+len(drop.Add) == 0 {
		return err
	}
	next := l.head
	next.Targets, next.Events = slices.DeleteFunc(slices.Clone(next.Targets), func(t Target) bool { return t.Queue == "" }), nil
	return l.commit(ctx, next, drop)
}

func join(entries [][]byte) (all Entries) {
	for _, e := range entries {
		all = all.Add(e)
	}
	return all
}
