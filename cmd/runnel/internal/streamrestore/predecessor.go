package streamrestore

import (
	"context"
	"slices"
	"sort"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/broker/metadata"
)

// predecessorBackups is how many backups from before a stream's first are searched for its predecessor.
// Each takes a read of its metadata, and a location can have thousands.
const predecessorBackups = 24

// Predecessor is an earlier stream of the same name.
type Predecessor struct {
	Backup    string // the newest that has it
	CreatedMs int64
}

// Predecessor looks in older backups for another stream that had the source's name. After an application has
// created a deleted stream again, that is the one which the operator wants. Unreadable backups are passed over,
// because they must not prevent a restore from an intact one.
func (src *Source) Predecessor(ctx context.Context) (_ Predecessor, found bool) {
	ids, _ := backup.IDs(ctx, src.from)
	ids = ids[:max(slices.Index(ids, src.Manifest.ID), 0)]
	same := func(s *metadata.Stream) bool {
		return s != nil && s.ID == src.Stream.ID && s.CreatedMs == src.Stream.CreatedMs
	}
	// The backups that have a stream are consecutive, unless several clusters share the location.
	first := sort.Search(len(ids), func(i int) bool { return same(src.namesakeIn(ctx, ids[i])) })
	for _, id := range slices.Backward(ids[max(first-predecessorBackups, 0):first]) {
		if s := src.namesakeIn(ctx, id); s != nil && !same(s) {
			return Predecessor{Backup: id, CreatedMs: s.CreatedMs}, true
		}
	}
	return Predecessor{}, false
}

// namesakeIn returns the stream that has the source's name in a backup, or nil.
func (src *Source) namesakeIn(ctx context.Context, id string) *metadata.Stream {
	m, err := backup.Load(ctx, src.from, id)
	if err != nil {
		return nil
	}
	if meta, err := readMetadata(ctx, src.from, m); err == nil {
		if s, ok := meta.Stream(src.Stream.Name); ok && restorable(s) {
			return s
		}
	}
	return nil
}
