package letterstore

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

// memoryKV is a KV for one goroutine, whose node can lose its connection.
type memoryKV struct {
	rows     map[string]kv.Item
	revision uint64
	// cutAt is the revision whose response is lost. Later commits fail until it is reset to 0.
	cutAt uint64
}

func within(r kv.Range, key string) bool {
	return key >= string(r.Start) && (len(r.End) == 0 || key < string(r.End))
}

func (m *memoryKV) Commit(_ context.Context, _ kv.Partition, t kv.Txn) (uint64, error) {
	if m.cutAt != 0 && m.revision >= m.cutAt {
		return 0, stream.Errorf(stream.CodeUnavailable, "no leader")
	}
	for i, c := range t.If {
		if m.rows[string(c.Key)].Revision != c.Revision {
			return 0, &kv.ConditionError{Index: i}
		}
	}
	m.revision++
	for _, r := range t.DeleteRanges {
		maps.DeleteFunc(m.rows, func(key string, _ kv.Item) bool { return within(r, key) })
	}
	for _, key := range t.Delete {
		delete(m.rows, string(key))
	}
	for _, a := range t.Add {
		t.Put = append(t.Put, kv.Put{Key: a.Key, Value: binary.BigEndian.AppendUint64(nil, uint64(m.rows[string(a.Key)].Counter()+a.Delta))})
	}
	for _, p := range t.Put {
		m.rows[string(p.Key)] = kv.Item{Key: p.Key, Value: p.Value, Revision: m.revision}
	}
	if m.revision == m.cutAt {
		return 0, stream.Errorf(stream.CodeUnknownOutcome, "the response was lost")
	}
	return m.revision, nil
}

func (m *memoryKV) Lookup(_ context.Context, _ kv.Partition, keys [][]byte, _ ...kv.Condition) (items []kv.Item, _ error) {
	for _, key := range keys {
		items = append(items, m.rows[string(key)])
	}
	return items, nil
}

func (m *memoryKV) Scan(_ context.Context, _ kv.Partition, q kv.Query) (page kv.Page, _ error) {
	for _, key := range slices.Sorted(maps.Keys(m.rows)) {
		if within(q.Range, key) {
			page.Items = append(page.Items, m.rows[key])
		}
	}
	return page, nil
}

type fixture struct {
	*Archive
	t       *testing.T
	kv      *memoryKV
	backups int // calls of AwaitBackup
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{t: t, kv: &memoryKV{rows: map[string]kv.Item{}}}
	store := New(Config{KV: f.kv, StreamCap: 1, AccountCap: 1 << 30, AwaitBackup: func(context.Context) error {
		f.backups++
		return nil
	}})
	f.Archive = store.Archive(Owner{ID: 1, CreatedMs: 2, Account: "a"}, "d", func(context.Context) (*envelope.Ref, error) { return nil, nil })
	return f
}

const lines = 250_000

var threeParts = bytes.Repeat([]byte("line\n"), lines)

// putLines stores threeParts, and calls midway when the first part is stored.
func (f *fixture) putLines(name string, midway func()) error {
	return f.Put(f.t.Context(), destination.Object{Name: name, Write: func(w io.Writer) error {
		_, err := w.Write(threeParts[:partBytes+1])
		if err == nil {
			midway()
			_, err = w.Write(threeParts[partBytes+1:])
		}
		return err
	}})
}

func (f *fixture) must(err error) {
	if f.t.Helper(); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) sweep(live bool) {
	census, err := f.store.Census(f.t.Context())
	f.must(err)
	f.must(census.Sweep(f.t.Context(), map[string]bool{f.owner.Key(): live}))
}

// expect checks that the store has so many copies of threeParts, and no other data.
func (f *fixture) expect(objects int) {
	f.t.Helper()
	rows := map[string]int{}
	for key := range f.kv.rows {
		kind, _, _ := strings.Cut(key, "/")
		rows[kind+"/"]++
	}
	u, err := f.store.Usage(f.t.Context(), f.owner)
	f.must(err)
	if rows[headRows] != objects || rows[partRows] != 3*objects || rows[uploadRows] != 0 || u.Records != int64(objects*lines) ||
		(u.Bytes == 0) != (objects == 0) || f.kv.rows[accountRows+"a"].Counter() != u.Bytes {
		f.t.Fatalf("want %d objects, but the rows are %v and the usage is %+v", objects, rows, u)
	}
	for name, err := range f.List(f.t.Context(), "", "") {
		f.must(err)
		r, err := f.Open(f.t.Context(), name)
		f.must(err)
		if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, threeParts) {
			f.t.Fatalf("%s has %d bytes: %v", name, len(got), err)
		}
	}
}

func TestPutIsRepeatedAfterEachLostResponse(t *testing.T) {
	for cutAt := range uint64(3) {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			f.kv.cutAt = cutAt + 1
			if err := f.putLines("o", func() {}); !stream.CodeOf(err).Retryable() {
				t.Fatalf("commit %d was cut off, and Put returned %v", f.kv.cutAt, err)
			}
			f.kv.cutAt = 0
			if f.must(f.putLines("o", func() {})); f.backups != 1 {
				t.Errorf("Put waited for a backup %d times", f.backups)
			}
			time.Sleep(uploadLifetime)
			f.sweep(true)
			f.expect(1)
		})
	}
}

func TestTwoWritersStoreOneObject(t *testing.T) {
	f := newFixture(t)
	f.must(f.putLines("o", func() { f.must(f.putLines("o", func() { f.sweep(true) })) }))
	f.expect(1)
}

func TestASweptUploadFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		err := f.putLines("o", func() {
			time.Sleep(uploadLifetime)
			f.sweep(true)
		})
		if !errors.Is(err, errSwept) {
			t.Errorf("got %v", err)
		}
		f.expect(0)
	})
}

func TestCapRemovalAndDeletion(t *testing.T) {
	f := newFixture(t)
	f.must(f.putLines("a", func() {}))
	if err := f.putLines("b", func() {}); stream.CodeOf(err) != stream.CodeLimitExceeded {
		t.Errorf("at the cap, Put returned %v", err)
	}
	f.Archive = f.ForRetry()
	f.must(f.putLines("b", func() {}))
	f.expect(2)

	r, err := f.Open(t.Context(), "a")
	f.must(err)
	f.must(errors.Join(f.Remove(t.Context(), "a"), f.Remove(t.Context(), "a")))
	if _, err := io.ReadAll(r); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("reading a removed object: %v", err)
	}
	f.expect(1)
	f.sweep(false)
	f.expect(0)
}
