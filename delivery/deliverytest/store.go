package deliverytest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"

	"github.com/runnel-io/runnel/delivery/destination"
)

// Place is a place for a Store that tests can look into.
type Place interface {
	// Objects are all objects that can be seen.
	Objects(t *testing.T) map[string][]byte
	// Leftovers are what is kept beside them.
	Leftovers(t *testing.T) int
}

// ObjectsOf reads all objects of an archive.
func ObjectsOf(t *testing.T, a destination.Archive) map[string][]byte {
	t.Helper()
	all := map[string][]byte{}
	for name, err := range a.List(t.Context(), "", "") {
		if err != nil {
			t.Fatal(err)
		}
		in, err := a.Open(t.Context(), name)
		if err != nil {
			t.Fatal(err)
		}
		if all[name], err = io.ReadAll(in); err != nil || in.Close() != nil {
			t.Fatal(err)
		}
	}
	return all
}

// large is more than any Store sends at once.
const large = 20 << 20

// Store tries a Store. open makes one of an empty place.
func Store(t *testing.T, open func(t *testing.T) (destination.Store, Place)) {
	t.Helper()
	for name, try := range map[string]func(*testing.T, destination.Store, Place){
		"sizes": sizes, "again": again, "at once": atOnce, "cut short": cutShort, "given up": givenUp, "hostile names": hostileNames,
	} {
		t.Run(name, func(t *testing.T) {
			s, p := open(t)
			try(t, s, p)
			if n := p.Leftovers(t); n != 0 {
				t.Errorf("%d things are left over", n)
			}
		})
	}
}

// Content is an object whose content can be told by its size and first letter.
func Content(name string, size int) (o destination.Object, content []byte) {
	content = bytes.Repeat([]byte("abcdefghijklmnopqrstuvwxyz012345"), size/32+1)[:size]
	return destination.Object{Name: name, Write: func(w io.Writer) error {
		for rest := content; len(rest) > 0; {
			n, err := w.Write(rest[:min(len(rest), 100_000)])
			if err != nil {
				return err
			}
			rest = rest[n:]
		}
		return nil
	}}, content
}

func holds(t *testing.T, p Place, want map[string][]byte) {
	t.Helper()
	got := p.Objects(t)
	for name, content := range want {
		if b, ok := got[name]; !ok || !bytes.Equal(b, content) {
			t.Errorf("object %q: there %v, %d of %d bytes", name, ok, len(b), len(content))
		}
	}
	if len(got) != len(want) {
		t.Errorf("there are %d objects, want %d", len(got), len(want))
	}
}

func sizes(t *testing.T, s destination.Store, p Place) {
	want := map[string][]byte{}
	for i, size := range []int{0, 1, 70_000, large} {
		o, content := Content(fmt.Sprintf("year=2026/month=08/%d é+ &.gz", i), size)
		want[o.Name] = content
		if err := s.Put(t.Context(), o); err != nil {
			t.Fatalf("%d bytes: %v", size, err)
		}
	}
	holds(t, p, want)
}

func again(t *testing.T, s destination.Store, p Place) {
	want := map[string][]byte{}
	for _, size := range []int{1000, large} {
		o, content := Content(fmt.Sprint("twice/", size), size)
		want[o.Name] = content
		if err := errors.Join(s.Put(t.Context(), o), s.Put(t.Context(), o)); err != nil {
			t.Fatal(err)
		}
	}
	holds(t, p, want)
}

func atOnce(t *testing.T, s destination.Store, p Place) {
	o, content := Content("the/same", 300_000)
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			err := s.Put(t.Context(), o)
			// A real server of S3 may fail in itself and ask for another try, which the engine makes.
			for tries := 1; err != nil && tries < 4 && strings.Contains(err.Error(), "StatusCode: 500"); tries++ {
				err = s.Put(t.Context(), o)
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	holds(t, p, map[string][]byte{o.Name: content})
}

var errCut = errors.New("the content ends")

func cutShort(t *testing.T, s destination.Store, p Place) {
	for _, size := range []int{10, large} {
		o, _ := Content(fmt.Sprint("never/", size), size)
		whole := o.Write
		o.Write = func(w io.Writer) error { return errors.Join(whole(w), errCut) }
		if err := s.Put(t.Context(), o); !errors.Is(err, errCut) {
			t.Errorf("an object whose content fails: %v", err)
		}
	}
	holds(t, p, nil)
}

func givenUp(t *testing.T, s destination.Store, p Place) {
	ctx, cancel := context.WithCancel(t.Context())
	o, _ := Content("never", large)
	whole := o.Write
	o.Write = func(w io.Writer) error {
		cancel()
		return whole(w)
	}
	if err := s.Put(ctx, o); !errors.Is(err, context.Canceled) {
		t.Errorf("a put that was given up: %v", err)
	}
	holds(t, p, nil)
}

func hostileNames(t *testing.T, s destination.Store, p Place) {
	for _, name := range []string{
		"", "/etc/passwd", "..", "../up", "a/../../up", "a/./b", "a//b", "a/", "a\x00b", "a\nb", "a\x7fb", "\xff", strings.Repeat("x", 2000),
		strings.Repeat("x", 300), "a\u0085b",
	} {
		o, _ := Content(name, 10)
		if err := s.Put(t.Context(), o); err == nil {
			t.Errorf("the name %.50q is taken", name)
		}
	}
	holds(t, p, nil)
}

// Readable is a Store that gives objects back.
type Readable interface {
	destination.Store
	Get(ctx context.Context, name string, most int64) ([]byte, error)
}

// Get tries that of an empty store.
func Get(t *testing.T, s Readable) {
	t.Helper()
	o, content := Content("a/b", 1000)
	if err := s.Put(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	if got, err := s.Get(t.Context(), "a/b", 1000); err != nil || !bytes.Equal(got, content) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	for name, most := range map[string]int64{"a/b": 999, "a/c": 1000} {
		if _, err := s.Get(t.Context(), name, most); err == nil {
			t.Errorf("%s is read, up to %d bytes", name, most)
		}
	}
}
