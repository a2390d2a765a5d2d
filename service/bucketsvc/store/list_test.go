package store

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// all returns the keys and common prefixes of all pages.
func (f *fixture) all(q Query) (all []string) {
	for q.Limit = cmp.Or(q.Limit, 1000); ; {
		page := must(f.List(ctx, q))
		names := page.Prefixes
		for _, o := range page.Objects {
			names = append(names, o.Key)
		}
		if q.Delimiter != "" {
			slices.Sort(names)
		}
		if len(names) > q.Limit || page.Next != "" && len(names) < q.Limit {
			f.t.Errorf("a page of %+v has %d entries", q, len(names))
		}
		if all, q.After, q.Epoch = append(all, names...), page.Next, page.Epoch; page.Next == "" {
			return all
		}
	}
}

// expectListing compares a listing with one that is computed from the sorted keys.
func (f *fixture) expectListing(keys []string, q Query) {
	f.t.Helper()
	var want []string
	for _, key := range keys {
		rest, matches := strings.CutPrefix(key, q.Prefix)
		if head, _, found := strings.Cut(rest, q.Delimiter); found && q.Delimiter != "" {
			key = q.Prefix + head + q.Delimiter
		}
		if matches && key > q.After {
			want = append(want, key)
		}
	}
	if got, want := f.all(q), slices.Compact(want); !slices.Equal(got, want) {
		f.t.Fatalf("%+v of %q:\n got %q\nwant %q", q, keys, got, want)
	}
}

func TestAgainstASortedSet(t *testing.T) {
	eachLayout(t, func(t *testing.T, f *fixture) {
		random, model := rand.New(rand.NewPCG(1, 2)), map[string]bool{}
		word := func(most int) (s string) {
			for range random.IntN(most + 1) {
				s += []string{"-", "/", "0", "é", "0/"}[random.IntN(5)] // "-" sorts before "/", and "0" after
			}
			return s
		}
		for range testenv.Size(500, 20000) {
			keys := slices.Sorted(maps.Keys(model))
			f.expectListing(keys, Query{Prefix: word(2), Delimiter: word(2), After: word(3), Limit: 1 + random.IntN(9)})
			switch key, choice := word(5), random.IntN(10); {
			case CheckKey(key) != nil:
				f.expect(f.write(key, ""), ErrInvalidKey)
			case choice == 0:
				_ = os.MkdirAll(f.path(key), 0o755) // an empty folder is nothing
			case choice < 4 && len(keys) > 0:
				key = keys[random.IntN(len(keys))]
				f.expect(f.Delete(ctx, Deletion{Key: key})[0], nil)
				delete(model, key)
			case slices.ContainsFunc(keys, func(k string) bool { return strings.HasPrefix(k, key+"/") || strings.HasPrefix(key, k+"/") }):
				f.expect(f.write(key, ""), ErrClash)
			default:
				f.expect(f.write(key, ""), nil)
				model[key] = true
			}
		}
		for key := range model {
			f.expect(f.Remove(ctx, nil), ErrNotEmpty)
			f.expect(f.Delete(ctx, Deletion{Key: key})[0], nil)
		}
		f.expectFiles(sidecarDir, 0)
		f.expect(f.Remove(ctx, func() error { return nil }), nil)
	})
}

func TestLargeFolder(t *testing.T) {
	f, keys := openFixture(t, t.TempDir()), []string{"d/1500/x"}
	ok(f.write(keys[0], ""))
	for i := range 2200 {
		keys = append(keys, fmt.Sprintf("d/%d-%d", i/1100*1500, i))
		ok(os.Link(f.path(keys[0]), f.path(keys[i+1])))
	}
	slices.Sort(keys)
	for _, q := range []Query{{}, {Delimiter: "-"}, {Prefix: "d/1500-21"}, {Prefix: "d/", Delimiter: "/", After: "d/1500-2"}} {
		f.expectListing(keys, q)
		ok(os.Remove(f.path(keys[0])))
		keys = append(keys[1:], keys[len(keys)-1]+"y")
		ok(f.write(keys[len(keys)-1], ""))
	}
	if f.store.IndexBuilds() == 0 {
		t.Error("the folder is too small to test the index")
	}
}

// Deleting the last object removes the folders that delivery is about to write to.
func TestDeliveryWhileFoldersAreRemoved(t *testing.T) {
	f := openFixture(t, t.TempDir())
	delivery := must(directory.Open(f.top))
	defer delivery.Close()
	written := make(chan string)
	var wg sync.WaitGroup
	wg.Go(func() {
		for key := range written {
			f.expect(f.Delete(ctx, Deletion{Key: key, ETag: "*"})[0], nil)
		}
	})
	for i := range 20 {
		key := fmt.Sprint("2026/12/", i)
		f.expect(delivery.Put(ctx, destination.Object{Name: "b/" + key, Write: func(io.Writer) error { return nil }}), nil)
		written <- key
	}
	close(written)
	wg.Wait()
	f.expectFiles("b", 0)
}
