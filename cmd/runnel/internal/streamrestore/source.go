// Package streamrestore reads one stream from a backup and writes it into a running cluster. Find locates
// the stream and indexes its records, and Source.Restore copies them.
//
// A resumed restore skips as many records as each shard has. Which records are copied must therefore
// depend only on the backup and the restore's identity, and never on the time or the cluster.
package streamrestore

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// Source is a stream in a backup.
type Source struct {
	Manifest *backup.Manifest
	Stream   *metadata.Stream
	// LostObjects is the number of tiered objects whose loss had been accepted.
	LostObjects int

	from   backup.Place
	timeMs int64    // records that had expired by this time are left out
	shards []*shard // by index
	groups []string // the consumer groups, sorted

	groupFilters map[string]string // patterns by group

	sinceMs int64                      // see Since
	keys    map[uint32]*stream.DataKey // by number; nil until Unlock
}

// Find returns a stream of the backup with the given ID or, for "", of the newest backup that has it.
// If there is none, the error matches backup.ErrNotFound.
func Find(ctx context.Context, from backup.Place, id, name string) (*Source, error) {
	ids, err := candidates(ctx, from, id)
	if err != nil {
		return nil, err
	}
	var namesakes []string
	for _, id := range slices.Backward(ids) {
		m, err := backup.Load(ctx, from, id)
		if err != nil {
			return nil, err
		}
		meta, err := readMetadata(ctx, from, m)
		if err != nil {
			return nil, fmt.Errorf("backup %s: %w", m.ID, err)
		}
		if s, ok := meta.Stream(name); ok && restorable(s) {
			src := &Source{Manifest: m, Stream: s, from: from}
			return src, src.index(ctx, meta)
		}
		meta.All(func(s *metadata.Stream) bool {
			if restorable(s) && plain(s.Name) == plain(name) && !slices.Contains(namesakes, s.Name) {
				namesakes = append(namesakes, s.Name)
			}
			return true
		})
	}
	err = fmt.Errorf("%w: no backup has a stream %s", backup.ErrNotFound, name)
	if id != "" {
		err = fmt.Errorf("%w: backup %s has no stream %s", backup.ErrNotFound, id, name)
	}
	if slices.Sort(namesakes); len(namesakes) > 0 {
		err = fmt.Errorf("%w; other regions or accounts have %s", err, strings.Join(namesakes, ", "))
	}
	return nil, err
}

// candidates returns the IDs of the backups to search, oldest first.
func candidates(ctx context.Context, from backup.Place, id string) ([]string, error) {
	if id != "" {
		return []string{id}, nil
	}
	ids, err := backup.IDs(ctx, from)
	if err == nil && len(ids) == 0 {
		err = fmt.Errorf("%w: the location contains no backups", backup.ErrNotFound)
	}
	return ids, err
}

// restorable excludes a stream that was itself being restored when the backup was taken.
func restorable(s *metadata.Stream) bool {
	return (s.Status == metadata.Active || s.Status == metadata.Updating) && !stream.Hidden(s.Name)
}

func plain(full string) string { return full[strings.LastIndexByte(full, '/')+1:] }

func readMetadata(ctx context.Context, from backup.Place, m *backup.Manifest) (*metadata.Machine, error) {
	if len(m.Groups) == 0 {
		return nil, damaged("the manifest lists no groups")
	}
	meta := metadata.New(metadata.Config{})
	err := withRows(ctx, from, m.Groups[0].State, func(_, _ []byte) bool { return true }, meta.Restore)
	if err == nil && len(m.Groups)-1 != int(meta.Founded()) {
		err = damaged("the manifest lists %d data groups, but the metadata has %d", len(m.Groups)-1, meta.Founded())
	}
	return meta, errors.Join(err, meta.Topology().Readable())
}

// withRows calls use with a store in memory that has the rows which keep selects.
func withRows(ctx context.Context, from backup.Place, pieces []backup.Piece, keep func(k, v []byte) bool, use func(storage.Reader) error) (err error) {
	store, err := storage.Open(storage.Config{
		Dir: "rows", FS: storage.NewCrashableMem(), MemtableBytes: 1 << 20, BlockCacheBytes: 1 << 20, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	for _, p := range pieces {
		batch := store.NewBatch()
		err := backup.ReadPiece(ctx, from, p, func(k, v []byte) error {
			if keep(k, v) {
				batch.Set(k, v)
			}
			return ctx.Err()
		})
		if err == nil {
			err = batch.Commit(false)
		}
		batch.Close()
		if err != nil {
			return err
		}
	}
	return use(store)
}

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: %w", backup.ErrDamaged, fmt.Errorf(format, args...))
}

// consumerFilters returns the patterns of the registered consumers that have one. The definition cannot carry them.
func (src *Source) consumerFilters() map[string]string {
	patterns := map[string]string{}
	for _, r := range src.Stream.Consumers(src.timeMs) {
		if r.GoneMs == 0 && r.Filter != "" {
			patterns[r.Name] = r.Filter
		}
	}
	return patterns
}

// definition returns the command that creates the stream under a name, and the number of resource
// policies that it omits because they refer to the old name.
func (src *Source) definition(name string) (c *metadata.BeginRestore, omittedPolicies int) {
	s := src.Stream
	c = &metadata.BeginRestore{Name: name, RetentionHours: s.RetentionHours, Settings: *s.Settings()}
	sum := sha256.Sum256(src.identity())
	c.Settings.RestoredFrom = max(binary.BigEndian.Uint32(sum[:]), 1)
	for _, sh := range src.shards {
		c.Shards = append(c.Shards, *sh.Shard)
		c.MinCreatedSec = max(c.MinCreatedSec, sh.CreatedSec+1)
	}
	policy := func(text string) string {
		if text == "" || name == s.Name {
			return text
		}
		omittedPolicies++
		return ""
	}
	c.Settings.Policy = policy(c.Settings.Policy)
	for _, r := range s.Consumers(src.timeMs) {
		if r.GoneMs == 0 {
			c.Consumers = append(c.Consumers, metadata.Consumer{Name: r.Name, CreatedSec: r.CreatedSec, Tags: r.Tags, Policy: policy(r.Policy)})
		}
	}
	return c, omittedPolicies
}
