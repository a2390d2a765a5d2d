package storage

import (
	"errors"
	"fmt"
	"os"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/runnel-io/runnel/storage/key"
)

func options(s *Store) *pebble.Options {
	o := &pebble.Options{
		FS:                          s.cfg.FS,
		Lock:                        s.lock,
		ReadOnly:                    s.cfg.ReadOnly,
		DisableConsistencyCheck:     s.lacksTables,
		FormatMajorVersion:          s.format,
		MemTableSize:                uint64(s.cfg.MemtableBytes),
		MemTableStopWritesThreshold: s.cfg.MemtableCount,
		// Pebble takes what memtables occupy off the cache.
		CacheSize:                  s.cfg.BlockCacheBytes + int64(s.cfg.MemtableCount)*s.cfg.MemtableBytes,
		FlushDelayDeleteRange:      reclaimAfter,
		L0CompactionThreshold:      4,
		L0StopWritesThreshold:      32,
		LBaseMaxBytes:              s.cfg.MemtableBytes / 4,
		BytesPerSync:               1 << 20,
		MaxManifestFileSize:        16 << 20,
		CompactionConcurrencyRange: func() (int, int) { return 1, 2 },
		Logger:                     s.events,
	}
	// Tables end with their group or segment (key.TableLimit), so that new rows overlap few old
	// ones (docs/internals/design/storage.md#compactions).
	o.TargetFileSizes[0] = 64 << 20
	for i := 1; i < len(o.TargetFileSizes); i++ {
		o.TargetFileSizes[i] = 4 << 20
	}
	for i := range o.Levels {
		o.Levels[i].BlockSize = 16 << 10 // as much as a pack: who reads one reads no more
		o.Levels[i].IndexBlockSize = 32 << 10
		o.Levels[i].Compression = func() *sstable.CompressionProfile { return sstable.NoCompression }
	}
	o.Experimental.SpanPolicyFunc = func(start []byte) (pebble.SpanPolicy, []byte, error) {
		return pebble.SpanPolicy{}, key.TableLimit(start), nil
	}
	// Small rows are in no order of time. They stay in the upper levels, where there are few to merge with,
	// while tables of blocks pass them. Each level costs those a move, so there are few levels.
	o.Experimental.LevelMultiplier = 100
	o.Experimental.MultiLevelCompactionHeuristic = pebble.NoMultiLevel{} // it would write what can move
	o.Experimental.DisableIngestAsFlushable = func() bool { return true }
	if s.cfg.ReadOnly {
		o.DisableAutomaticCompactions = true
	}
	return o
}

// MakeDir makes dir and what is missing above it. The entry of a new directory
// is durable only with its parent, so each parent of a new one is synced.
func MakeDir(fs FS, dir string) error {
	made := []string{dir} // even if it is there: whoever made it may have died before the sync
	_, err := fs.Stat(dir)
	existed := err == nil
	for d := fs.PathDir(dir); d != fs.PathDir(d); d = fs.PathDir(d) {
		if _, err := fs.Stat(d); !isNotExist(err) {
			break
		}
		made = append(made, d)
	}
	if err := fs.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("create %s: %w", dir, err)
	}
	for _, d := range made {
		err := syncDir(fs, fs.PathDir(d))
		if existed && errors.Is(err, os.ErrPermission) {
			err = nil // it was made for us by somebody with more rights, and is that one's to keep
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func syncDir(fs FS, dir string) error {
	if noSync {
		return nil
	}
	d, err := fs.OpenDir(dir)
	if err != nil {
		return fmt.Errorf("sync %s: %w", dir, err)
	}
	return errors.Join(d.Sync(), d.Close())
}
