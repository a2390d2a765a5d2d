package objects

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/pack"
)

func compress(t testing.TB, content []byte, format pack.Format) []byte {
	t.Helper()
	var stored bytes.Buffer
	w, err := pack.NewWriter(&stored, format, "object")
	if err == nil {
		_, err = w.Write(content)
	}
	if err != nil || w.Close() != nil {
		t.Fatal(format, err)
	}
	return stored.Bytes()
}

func TestDecompress(t *testing.T) {
	var content []byte
	for i := range 60_000 { // several blocks in every format
		content = fmt.Appendf(content, "line %d\n", i)
	}
	for _, written := range append(pack.Formats(), pack.SnappyJava) {
		stored, named := compress(t, content, written), written
		if written == pack.SnappyJava {
			named = pack.Snappy
		}
		if got, err := decompress(stored, named); err != nil || !bytes.Equal(got, content) {
			t.Errorf("%s: %d bytes of %d: %v", written, len(got), len(content), err)
		}
		if _, err := decompress(stored[:len(stored)-5], named); err == nil && written != pack.None {
			t.Errorf("%s: a truncated object was accepted", written)
		}
	}
}

func FuzzSnappyBlocks(f *testing.F) {
	f.Add(compress(f, []byte("a line\n"), pack.HadoopSnappy))
	f.Add([]byte("\x00\x00\x00\x00\x00\x00\x00\x05\xff\xff\xff\xff\x0f"))
	f.Fuzz(func(t *testing.T, stored []byte) {
		if content, _ := decompress(stored, pack.HadoopSnappy); len(content) > maxObjectBytes {
			t.Errorf("%d bytes", len(content))
		}
	})
}

// memoryBucket is a bucket whose objects hold their own names.
type memoryBucket struct {
	destination.Store

	mu    sync.Mutex
	names []string
	down  bool
}

func (b *memoryBucket) change(do func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	do()
}

func (b *memoryBucket) List(_ context.Context, prefix, after string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.down {
			yield("", io.ErrClosedPipe)
			return
		}
		for _, name := range b.names {
			if strings.HasPrefix(name, prefix) && name > after && !yield(name, nil) {
				return
			}
		}
	}
}

func (b *memoryBucket) Open(_ context.Context, name string) (io.ReadCloser, error) {
	time.Sleep(2 * listEvery)
	return io.NopCloser(strings.NewReader(name)), nil
}

func (b *memoryBucket) Remove(_ context.Context, name string) error {
	time.Sleep(time.Second)
	b.change(func() { b.names = slices.DeleteFunc(b.names, func(n string) bool { return n == name }) })
	return nil
}

// Slow reads, slower removals and an outage must neither lose an object, nor delay the time at which
// the next is seen. Removals must not delay the reads either.
func TestWatcher(t *testing.T) {
	for _, tidy := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			const count = tidyAbove + 100
			folder := "p/" + time.Now().UTC().Format("2006/01/02/15/")
			b := &memoryBucket{names: []string{folder + "d-old"}}
			existing := slices.Clone(b.names)
			w, err := NewWatcher(t.Context(), b, client.Delivery{Name: "000000000000/eu-west-1/d", Bucket: client.Bucket{Prefix: "p/"}}, tidy)
			if err != nil {
				t.Fatal(err)
			}
			ctx, stop := context.WithTimeout(t.Context(), failureTimeout/2+15*time.Second)
			defer stop()
			written := map[string]time.Time{}
			go func() {
				b.change(func() { b.down = true })
				time.Sleep(failureTimeout / 2)
				b.change(func() { b.down, b.names = false, append(b.names, folder+"another-stream-1") })
				time.Sleep(retryEvery)
				for i := range count {
					name := fmt.Sprint(folder, "d-", i)
					b.change(func() { b.names, written[name] = append(b.names, name), time.Now() })
					time.Sleep(listEvery / 10)
				}
			}()
			err = w.Run(ctx, func(_ context.Context, o Object) error {
				b.change(func() {
					if at, ok := written[string(o.Content)]; !ok || o.Seen.Before(at) || o.Seen.Sub(at) > listEvery || time.Since(at) > 5*time.Second {
						t.Errorf("%s was written at %v, seen at %v and read at %v", o.Content, at, o.Seen, time.Now())
					}
					delete(written, string(o.Content))
				})
				return nil
			})
			left := len(b.names) - len(existing) - 1
			if err != nil || len(written) > 0 || !slices.Equal(b.names[:len(existing)], existing) || left == 0 || (left < count) != tidy {
				t.Errorf("tidy %v: %d objects were missed, and %d are left: %v", tidy, len(written), left, err)
			}
		})
	}
}

func TestWatcherAmongManyObjects(t *testing.T) {
	b := &memoryBucket{}
	for i := range maxExisting + 1 {
		b.names = append(b.names, fmt.Sprint("p/1999/01/01/00/d-", i))
	}
	if _, err := NewWatcher(t.Context(), b, client.Delivery{Bucket: client.Bucket{Prefix: "p/"}}, false); err != nil {
		t.Errorf("objects of earlier hours were listed: %v", err)
	}
	if _, err := NewWatcher(t.Context(), b, client.Delivery{Bucket: client.Bucket{Prefix: "p/!{timestamp:yyyy}/"}}, false); err == nil {
		t.Error("a prefix with too many objects was accepted")
	}
}
