// Package setaside lets a member of a cluster start although its store does not open. It moves the store's
// tables and journal into a directory of their own, and opens an empty store with the same identity in which
// every replica is marked as incomplete. The node then rebuilds each from the other nodes.
//
// The watermarks stay, so that a rebuilt replica knows how far its log once went and votes accordingly.
package setaside

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/raftlog/logstore"
	"github.com/runnel-io/runnel/raftlog/snapshot"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

const (
	// Dir, in the store's directory, has a numbered directory for each store that was set aside.
	Dir = "corrupt"
	// requestDir exists from the decision to set a store aside until its replacement is marked.
	requestDir = "set-aside"
)

// Open opens a store, after setting it aside if it is corrupt and other nodes can rebuild it. cfg.FS and
// cfg.Logger must be set. The bool reports whether other nodes can.
func Open(cfg storage.Config) (_ *storage.Store, replicated bool, err error) {
	cfg.Replicated = exists(cfg.FS, cfg.FS.PathJoin(cfg.Dir, damage.RosterFile))
	var corrupt error
	if !exists(cfg.FS, cfg.FS.PathJoin(cfg.Dir, requestDir)) {
		store, err := storage.Open(cfg)
		if err == nil && cfg.Replicated {
			if err = readOwnRows(store); err != nil {
				err = errors.Join(err, store.Close())
			}
		}
		if err == nil {
			return store, cfg.Replicated, nil
		}
		if !cfg.Replicated || !errors.Is(err, storage.ErrCorrupt) {
			return nil, false, err
		}
		corrupt = err
		cfg.Logger.Error("the store is corrupt and cannot be opened", "error", err)
		if err := Request(cfg.FS, cfg.Dir); err != nil {
			return nil, false, err
		}
	}
	store, err := replace(cfg)
	if corrupt != nil && errors.Is(err, storage.ErrLocked) {
		return nil, false, corrupt // a store that has failed keeps its lock, so the next start sets it aside
	}
	if err != nil {
		return nil, false, fmt.Errorf("set aside the corrupt store in %s: %w", cfg.Dir, err)
	}
	return store, true, nil
}

// Request makes the next Open set the store aside.
func Request(files storage.FS, dir string) error {
	return storage.MakeDir(files, files.PathJoin(dir, requestDir))
}

// Remove deletes the stores that were set aside, and reports whether there were any.
func Remove(files storage.FS, dir string) (bool, error) {
	if path := files.PathJoin(dir, Dir); exists(files, path) {
		return true, files.RemoveAll(path)
	}
	return false, nil
}

func exists(files storage.FS, path string) bool {
	_, err := files.Stat(path)
	return err == nil
}

// readOwnRows reads the rows that a node needs for its start and that no other node has.
func readOwnRows(store *storage.Store) error {
	stable, _ := key.StableBounds(0)
	for _, span := range []storage.Span{{Lo: key.Node(""), Hi: key.Node("values/")}, {Lo: stable, Hi: []byte{stable[0] + 1}}} {
		it, err := store.NewIter(span.Lo, span.Hi)
		if err != nil {
			return err
		}
		for ok := it.First(); ok; {
			ok = it.Next()
		}
		if err := it.Close(); err != nil {
			return err
		}
	}
	return nil
}

// replace may be repeated after a crash at any point.
func replace(cfg storage.Config) (*storage.Store, error) {
	groups, err := moveFiles(cfg)
	if err != nil {
		return nil, err
	}
	store, err := storage.Open(cfg)
	if err != nil {
		return nil, err
	}
	for _, group := range append(groups, 0) {
		err = errors.Join(err, snapshot.MarkIncomplete(store, group))
	}
	if err == nil {
		err = errors.Join(cfg.FS.RemoveAll(cfg.FS.PathJoin(cfg.Dir, requestDir)), syncDir(cfg.FS, cfg.Dir))
	}
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	return store, nil
}

// moveFiles returns the groups that have had a replica here.
func moveFiles(cfg storage.Config) (groups []uint32, err error) {
	files := cfg.FS
	lock, err := files.Lock(files.PathJoin(cfg.Dir, "LOCK"))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", storage.ErrLocked, err)
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	earlier, err := files.List(files.PathJoin(cfg.Dir, Dir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	target := files.PathJoin(cfg.Dir, Dir, fmt.Sprint(len(earlier)+1))
	names, err := files.List(cfg.Dir)
	if err := errors.Join(err, storage.MakeDir(files, target)); err != nil {
		return nil, err
	}
	cfg.Logger.Error("setting the store aside; this node's replicas will be rebuilt from the other nodes", "to", target)
	slices.Sort(names)
	for _, name := range names {
		var group uint32
		if _, err := fmt.Sscanf(name, "group-%d.", &group); err == nil && name == logstore.MarkName(group) {
			groups = append(groups, group)
		}
		if !holdsRows(name) {
			continue
		}
		if err := files.Rename(files.PathJoin(cfg.Dir, name), files.PathJoin(target, name)); err != nil {
			return nil, err
		}
	}
	return groups, errors.Join(syncDir(files, target), syncDir(files, cfg.Dir))
}

// holdsRows reports whether a file belongs to Pebble or the journal, or describes their files.
func holdsRows(name string) bool {
	return name == "journal" || name == "manifest.seal" || name == damage.LedgerFile ||
		strings.HasSuffix(name, ".sst") || strings.HasSuffix(name, ".log") ||
		strings.HasPrefix(name, "MANIFEST-") || strings.HasPrefix(name, "OPTIONS-") || strings.HasPrefix(name, "marker.")
}

func syncDir(files storage.FS, dir string) error {
	d, err := files.OpenDir(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
