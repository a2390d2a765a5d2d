package dirindex

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func tinyCache(t *testing.T, watch bool) *Cache {
	scratch := t.TempDir()
	c := New(func() (*os.File, error) { return os.CreateTemp(scratch, "") })
	c.limits = limits{small: 4, run: 2000, page: 7, changes: 30, indexes: 2}
	if !watch {
		c.watcher.close()
	}
	t.Cleanup(c.Close)
	return c
}

func list(t *testing.T, c *Cache, path, from string, since Epoch) (all []string) {
	dir := must(os.Open(path))
	defer dir.Close()
	for since = c.Resume(since); ; {
		names, next, err := c.Page(t.Context(), dir, from, since)
		if err != nil {
			t.Error(err)
		}
		if all, from = append(all, names...), next; next == "" {
			return all
		}
	}
}

func check(t *testing.T, c *Cache, path, from string) {
	t.Helper()
	var want []string
	for _, e := range must(os.ReadDir(path)) {
		if name := e.Name() + map[bool]string{true: "/"}[e.IsDir()]; name >= from {
			want = append(want, name)
		}
	}
	slices.Sort(want)
	if got := list(t, c, path, from, 0); !slices.Equal(got, want) {
		t.Errorf("from %.9q:\n got %.9q\nwant %.9q", from, got, want)
	}
}

func fill(path string, from, to int) {
	for i := from; i < to; i++ {
		must(os.Create(filepath.Join(path, fmt.Sprint(i)))).Close()
	}
}

// More directories than the cache holds are changed and listed at the same time.
func TestPagesFollowChanges(t *testing.T) {
	for _, watch := range []bool{true, false} {
		c := tinyCache(t, watch)
		var wg sync.WaitGroup
		for seed := range uint64(3) {
			path, random := t.TempDir(), rand.New(rand.NewPCG(seed, 0))
			name := func() string { n := random.IntN(120); return fmt.Sprint(n) + strings.Repeat("-", 2*n) }
			wg.Go(func() {
				for range 40 {
					for range random.IntN(20) { // a change that fails is no change
						switch at := filepath.Join(path, name()); random.IntN(5) {
						case 0:
							_ = os.Remove(at)
						case 1:
							_ = os.Mkdir(at, 0o755)
						case 2:
							_ = os.Rename(at, filepath.Join(path, name()))
						default:
							_ = os.WriteFile(at, nil, 0o644)
						}
					}
					check(t, c, path, name())
				}
			})
		}
		wg.Wait()
	}
}

func TestWatchedDirectory(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("directories are watched only on Linux")
	}
	c, path := tinyCache(t, true), t.TempDir()
	fill(path, 0, 20)
	if check(t, c, path, ""); len(c.watched) == 0 {
		t.Fatal("the directory is not watched; TMPDIR must be on a local file system with inotify")
	}
	for _, step := range []struct {
		name   string
		change func()
		builds uint64
	}{
		{"a few changes", func() { fill(path, 20, 30); os.Remove(path + "/3") }, 1},
		{"too many changes", func() { fill(path, 30, 70) }, 2},
		{"lost events", func() { c.apply(event{watch: -1}) }, 3},
		{"a new directory", func() { os.RemoveAll(path); _ = os.Mkdir(path, 0o755); fill(path, 100, 110) }, 4},
	} {
		step.change()
		if check(t, c, path, ""); c.Builds() != step.builds {
			t.Errorf("after %s: %d builds, want %d", step.name, c.Builds(), step.builds)
		}
	}
}

func TestListingKeepsItsIndexWithoutAWatch(t *testing.T) {
	c, path := tinyCache(t, false), t.TempDir()
	fill(path, 0, 20)
	since := c.Resume(0)
	list(t, c, path, "", since)
	fill(path, 20, 21)
	if got := list(t, c, path, "", since); len(got) != 20 || c.Builds() != 1 {
		t.Errorf("the same listing: %d names after %d builds", len(got), c.Builds())
	}
	if got := list(t, c, path, "", tinyCache(t, false).Resume(0)); len(got) != 21 {
		t.Errorf("a listing from another node: %d names", len(got))
	}
}
