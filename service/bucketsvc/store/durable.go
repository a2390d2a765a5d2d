package store

import (
	"cmp"
	"sync"
)

// maxDurableFolders bounds the files that durableFolders keeps open.
const maxDurableFolders = 256

// folderEntry identifies a folder's entry in its parent.
type folderEntry struct {
	parent, inode uint64
	name          string
}

// durableFolders remembers entries that this process has synced. It keeps their folders open, because a
// folder that is removed and made again could otherwise get the same inode number.
type durableFolders struct {
	mu   sync.Mutex
	open map[folderEntry]folder
}

// syncEntry makes the entry of dir in parent durable. That it exists does not prove this: delivery syncs
// parents only after it has written an object, and any process can die between mkdir and sync.
func (s *Store) syncEntry(parent folder, name string, dir folder) error {
	outer, err1 := fstat(parent.File)
	inner, err2 := fstat(dir.File)
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	entry := folderEntry{outer.Ino, inner.Ino, name}
	if s.durable.has(entry) {
		return nil
	}
	if err := s.sync(parent.File); err != nil {
		return err
	}
	if kept, err := dir.child("."); err == nil { // otherwise the next write syncs again
		s.durable.add(entry, kept)
	}
	return nil
}

func (d *durableFolders) has(entry folderEntry) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, ok := d.open[entry]
	return ok
}

// add takes ownership of dir.
func (d *durableFolders) add(entry folderEntry, dir folder) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, ok := d.open[entry]; ok {
		dir.Close()
		return
	}
	d.shrink(maxDurableFolders - 1)
	d.open[entry] = dir
}

func (d *durableFolders) clear() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.shrink(0)
}

// shrink forgets arbitrary entries until at most n are left. The caller holds mu.
func (d *durableFolders) shrink(n int) {
	for entry, dir := range d.open {
		if len(d.open) <= n {
			return
		}
		delete(d.open, entry)
		dir.Close()
	}
}
