// Package dirindex reads directories in name order, a page at a time, in bounded memory.
//
// A file system returns names in no order, so a page would cost a scan of the whole directory. A small
// directory is indeed scanned each time. A large one is sorted once into a temporary file, its index,
// in which a page is a binary search. Any program may change the directory, so an index is validated
// before each use:
//
//   - On a local Linux file system, inotify reports each change before the call that made it returns.
//     The changes are kept in memory and merged into each page.
//   - Elsewhere an index is valid while the directory's change time stays the same. A listing that is
//     in progress keeps using the index that it began with; see Epoch.
//
// Nothing runs in the background, and nothing survives the process.
package dirindex

import (
	"context"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// limits bound memory and open files. Tests lower them.
type limits struct {
	small   int // a directory with at most this many entries gets no index
	run     int // bytes of memory for the names that are sorted at once
	page    int // names that are read from an index at once
	changes int // that are kept in memory for all indexes together
	indexes int
}

// Epoch is a moment on a Cache's logical clock. A page has every name that existed at the epoch it was
// asked for and still exists. An epoch of another Cache, or zero, means now.
type Epoch uint64

// Cache holds the indexes of recently listed directories. It is safe for concurrent use.
type Cache struct {
	limits   limits
	scratch  func() (*os.File, error)
	building chan struct{} // held while an index is built, which bounds the memory for sorting

	mu         sync.Mutex
	first, now Epoch
	indexes    map[identity]*index
	watcher    watcher
	watched    map[int]*index // by watch descriptor
	changes    int
	builds     uint64
}

type identity struct{ device, inode uint64 }

type index struct {
	id      identity
	names   *sortedFile // nil while it is built
	users   int         // the cache is one of them until the index is dropped
	used    Epoch
	validAt Epoch

	watch   int             // 0 if the directory is not watched
	changes map[string]bool // whether a name exists, for those that changed since the scan began
	movedIn string          // the name that the latest event moved into the directory, if it did
	changed unix.Timespec   // the directory's change time before the scan; zero if too recent to trust
}

// New returns a Cache. scratch returns an empty file that disappears when it is closed.
func New(scratch func() (*os.File, error)) *Cache {
	first := Epoch(rand.Uint64()>>1 + 1)
	return &Cache{
		limits:  limits{small: 2048, run: 4 << 20, page: 1024, changes: 32 << 10, indexes: 64},
		scratch: scratch, building: make(chan struct{}, 1),
		first: first, now: first, indexes: map[identity]*index{}, watched: map[int]*index{},
	}
}

// Close drops the indexes and stops watching directories. Calls in progress, and later ones, still work.
func (c *Cache) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, x := range c.indexes {
		c.drop(x)
	}
	c.watcher.close()
}

// Builds returns how many indexes have been built.
func (c *Cache) Builds() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.builds
}

// Resume returns e if this cache has issued it, and otherwise a new epoch.
func (c *Cache) Resume(e Epoch) Epoch {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.now++; e < c.first || e > c.now {
		return c.now
	}
	return e
}

// Page returns, in order, the first names in dir that are not less than from. A subdirectory's name
// ends with a slash. next is where the following page begins, or "" if there is none; a page can be
// empty without being the last. A name may no longer exist.
func (c *Cache) Page(ctx context.Context, dir *os.File, from string, since Epoch) (names []string, next string, err error) {
	since = c.Resume(since)
	x, err := c.find(dir, since)
	if x == nil && err == nil {
		var whole bool
		if names, whole, err = c.readSmall(dir, from); whole || err != nil {
			return names, "", err
		}
		x, err = c.build(ctx, dir, since)
	}
	if err != nil {
		return nil, "", err
	}
	names, next, err = x.names.page(from, c.limits.page)

	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.release(x)
	names = slices.DeleteFunc(names, func(name string) bool { _, changed := x.changes[name]; return changed })
	for name, exists := range x.changes {
		if exists && name >= from && (next == "" || name < next) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, next, err
}

func (c *Cache) readSmall(dir *os.File, from string) (names []string, whole bool, err error) {
	count := 0
	for name, err := range Scan(dir) {
		if count++; err != nil || count > c.limits.small {
			return nil, false, err
		}
		if name >= from {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, true, nil
}

// Scan yields the names in dir, from its beginning and in no order. A subdirectory's name ends with a slash.
func Scan(dir *os.File) func(yield func(string, error) bool) {
	return func(yield func(string, error) bool) {
		_, err := dir.Seek(0, io.SeekStart)
		for err == nil {
			var entries []os.DirEntry
			entries, err = dir.ReadDir(64)
			for _, e := range entries {
				name := e.Name()
				if e.IsDir() {
					name += "/"
				}
				if !yield(name, nil) {
					return
				}
			}
		}
		if err != io.EOF && !os.IsNotExist(err) { // a directory that has been removed is empty
			yield("", err)
		}
	}
}

func stat(dir *os.File) (identity, unix.Timespec, error) {
	var st unix.Stat_t
	err := unix.Fstat(int(dir.Fd()), &st)
	return identity{uint64(st.Dev), st.Ino}, st.Ctim, err
}

// find returns a valid index of dir, which the caller must release, or nil.
func (c *Cache) find(dir *os.File, since Epoch) (*index, error) {
	id, changed, err := stat(dir)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil || c.indexes[id] == nil {
		return nil, err
	}
	c.watcher.drain(c.apply)
	x := c.indexes[id]
	switch {
	case x == nil || x.names == nil:
		return nil, nil
	case x.watch == 0 && x.changed != changed && x.validAt < since:
		c.drop(x)
		return nil, nil
	}
	x.validAt, x.used = max(x.validAt, since), c.now
	x.users++
	return x, nil
}

// event is a change of a watched directory.
type event struct {
	watch  int    // negative if events of any directory were lost
	name   string // "" if the watch has ended
	exists bool
	moved  bool // by a rename
}

func (c *Cache) apply(e event) {
	switch x := c.watched[e.watch]; {
	case e.watch < 0:
		for _, x := range c.watched {
			c.drop(x)
		}
	case x == nil:
	case e.name == "":
		c.drop(x)
	case e.moved && !e.exists && e.name == x.movedIn:
		// Two renames through this name look like an atomic exchange, after which the name still exists.
		c.drop(x)
	default:
		x.movedIn = ""
		if e.moved && e.exists {
			x.movedIn = e.name
		}
		c.changes -= len(x.changes)
		x.changes[e.name] = e.exists
		if c.changes += len(x.changes); c.changes > c.limits.changes {
			c.dropFirst(func(a, b *index) bool { return len(a.changes) > len(b.changes) })
		}
	}
}

// timestampTick is how long a directory must have been unchanged for the next change to be sure to
// give it another change time. It allows for file systems that count whole seconds.
const timestampTick = 2 * time.Second

// build is find for a directory that needs an index.
func (c *Cache) build(ctx context.Context, dir *os.File, since Epoch) (*index, error) {
	select {
	case c.building <- struct{}{}:
		defer func() { <-c.building }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if x, err := c.find(dir, since); x != nil || err != nil {
		return x, err // another request has built it in the meantime
	}
	id, changed, err := stat(dir)
	if err != nil {
		return nil, err
	}
	x := &index{id: id, users: 2, changes: map[string]bool{}}
	if time.Since(time.Unix(changed.Unix())) > timestampTick {
		x.changed = changed
	}
	c.add(x, dir)
	// The scan ignores ctx: if it takes longer than the client waits, the retry must find the index.
	names, err := sortDirectory(dir, c.limits.run, c.scratch)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		c.drop(x)
		return nil, err
	}
	x.names = names
	c.builds++
	return x, nil
}

// add starts to track the changes of dir. It precedes the scan, so that no change is missed.
func (c *Cache) add(x *index, dir *os.File) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.watcher.drain(c.apply)
	if len(c.indexes) >= c.limits.indexes {
		c.dropFirst(func(a, b *index) bool { return a.used < b.used })
	}
	c.indexes[x.id], x.validAt, x.used = x, c.now, c.now
	if x.watch = c.watcher.add(dir); x.watch != 0 {
		c.watched[x.watch] = x
	}
}

func (c *Cache) dropFirst(before func(a, b *index) bool) {
	var first *index
	for _, x := range c.indexes {
		if first == nil || before(x, first) {
			first = x
		}
	}
	c.drop(first)
}

// drop removes x from the cache. Calls that are using x can finish.
func (c *Cache) drop(x *index) {
	if c.indexes[x.id] != x {
		return
	}
	delete(c.indexes, x.id)
	if x.watch != 0 {
		delete(c.watched, x.watch)
		c.watcher.remove(x.watch)
	}
	c.changes -= len(x.changes)
	c.release(x)
}

func (c *Cache) release(x *index) {
	if x.users--; x.users == 0 && x.names != nil {
		x.names.file.Close()
	}
}
