package letterstore

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"strings"
	"sync/atomic"

	"github.com/klauspost/compress/s2"

	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/kv"
)

// KeyFunc returns the data key with which a new object is encrypted, or nil for none. It fails with
// stream.CodeNotFound if the stream that decides this no longer exists.
type KeyFunc func(context.Context) (*envelope.Ref, error)

// Archive is the objects of one delivery stream, as a destination.Archive. It is safe for concurrent use.
type Archive struct {
	store *Store
	owner Owner
	name  string // the delivery stream's full name, for errors
	key   KeyFunc

	retrying bool
	opened   atomic.Pointer[envelope.Ref] // the key of the last object that was opened
}

// Archive returns the objects of the delivery stream with that full name.
func (s *Store) Archive(o Owner, name string, key KeyFunc) *Archive {
	return &Archive{store: s, owner: o, name: name, key: key}
}

// ForRetry returns an Archive for one retry. What a retry puts is the undelivered rest of the object that it
// has opened and is about to remove. The rest therefore gets that object's key, if it has one, and ignores
// the caps, which could otherwise keep the retry from freeing any space.
func (a *Archive) ForRetry() *Archive {
	return &Archive{store: a.store, owner: a.owner, name: a.name, key: a.key, retrying: true}
}

func (a *Archive) headKey(name string) []byte { return rowKey(headRows, a.owner.Key(), name) }

// Object describes a stored object.
type Object struct {
	Name           string
	Records, Bytes int64
}

// Objects yields the objects whose names begin with prefix and sort after the given name.
func (a *Archive) Objects(ctx context.Context, prefix, after string, pageRows int) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		r := kv.Prefix(a.headKey(prefix))
		if after >= prefix {
			if r.Start = a.headKey(after + "\x00"); !strings.HasPrefix(after, prefix) {
				return
			}
		}
		for item, err := range a.store.scan(ctx, r, pageRows) {
			var h head
			if err == nil {
				h, err = decodeHead(item)
			}
			name := strings.TrimPrefix(string(item.Key), string(a.headKey("")))
			if !yield(Object{name, h.Records, h.Bytes}, err) || err != nil {
				return
			}
		}
	}
}

// List implements destination.Archive.
func (a *Archive) List(ctx context.Context, prefix, after string) iter.Seq2[string, error] {
	const pageRows = 32 // callers usually want one name
	return func(yield func(string, error) bool) {
		a.Objects(ctx, prefix, after, pageRows)(func(o Object, err error) bool { return yield(o.Name, err) })
	}
}

// head returns the head of an object and its revision, which is 0 if there is no such object.
func (a *Archive) head(ctx context.Context, name string) (h head, revision uint64, err error) {
	item, err := a.store.get(ctx, a.headKey(name))
	if err == nil && item.Revision != 0 {
		h, err = decodeHead(item)
	}
	return h, item.Revision, err
}

// Open implements destination.Archive. Opening or reading an object that has been removed fails with fs.ErrNotExist.
func (a *Archive) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	h, revision, err := a.head(ctx, name)
	if err != nil {
		return nil, err
	}
	if revision == 0 {
		return nil, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
	}
	a.opened.Store(h.Key)
	return io.NopCloser(&reader{ctx: ctx, archive: a, head: h}), nil
}

// reader holds one part of an object at a time.
type reader struct {
	ctx     context.Context
	archive *Archive
	head    head
	next    int // part
	rest    []byte
}

func (r *reader) Read(p []byte) (n int, err error) {
	for len(r.rest) == 0 {
		if r.next == r.head.Parts {
			return 0, io.EOF
		}
		if r.rest, err = r.readPart(); err != nil {
			return 0, err
		}
		r.next++
	}
	n = copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

func (r *reader) readPart() ([]byte, error) {
	s, key := r.archive.store, partKey(r.archive.owner.Key(), r.head.Upload, r.next)
	item, err := s.get(r.ctx, key)
	if err != nil {
		return nil, err
	}
	if item.Revision == 0 {
		return nil, fmt.Errorf("the object was removed while it was read: %w", fs.ErrNotExist)
	}
	value := item.Value
	if r.head.Key != nil {
		if value, err = s.cfg.Keys.Open(r.ctx, value, key); err != nil {
			return nil, fmt.Errorf("decrypt the object: %w", err)
		}
	}
	if n, err := s2.DecodedLen(value); err != nil || n > partBytes {
		return nil, fmt.Errorf("the row %q is not a valid part", key)
	}
	return s2.Decode(nil, value)
}

// Remove implements destination.Archive.
func (a *Archive) Remove(ctx context.Context, name string) error {
	_, err := a.Discard(ctx, name)
	return err
}

// Discard removes an object, and returns the number of its records, or 0 if there is no such object. It
// adds no rows, so it works on a full disk.
func (a *Archive) Discard(ctx context.Context, name string) (records int64, err error) {
	const fewParts = 64 // a range deletion slows down reads until it is compacted
	for {
		h, revision, err := a.head(ctx, name)
		if err != nil || revision == 0 {
			return 0, err
		}
		t := kv.Txn{If: []kv.Condition{{Key: a.headKey(name), Revision: revision}}, Delete: [][]byte{a.headKey(name)}, Add: h.count(a.owner, -1)}
		if h.Parts > fewParts {
			t.DeleteRanges = []kv.Range{partRange(a.owner.Key(), h.Upload)}
		} else {
			for n := range h.Parts {
				t.Delete = append(t.Delete, partKey(a.owner.Key(), h.Upload, n))
			}
		}
		if _, held, err := a.store.commit(ctx, t); err != nil {
			return 0, err
		} else if held {
			return h.Records, nil
		}
	}
}
