package restore

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// highest is the greatest position that any group would give next. All groups go
// on from the same one: in the old cluster a shard may have come into being later
// in a group that was ahead of the one in which the new cluster puts it.
func (b *building) highest(ctx context.Context) (most stream.Position, err error) {
	for i, g := range b.Manifest.Groups {
		if int(g.Group) != i {
			return 0, fmt.Errorf("%w: manifest %s lists group %d where group %d is expected", backup.ErrDamaged, b.Manifest.ID, g.Group, i)
		}
		if g.Group == raftlog.MetadataGroup || len(g.State) == 0 {
			continue
		}
		// The row is among the first of the first piece.
		err := backup.ReadPiece(ctx, b.From, g.State[0], func(k, v []byte) error {
			next, ok, err := shardlog.NextPosition(g.Group, k, v)
			if ok {
				most = max(most, next)
			}
			return err
		})
		if err != nil {
			return 0, err
		}
	}
	return most, nil
}

// group brings a group into the store: first its small rows, then its blocks.
func (b *building) group(ctx context.Context, g backup.Group) error {
	t, err := b.store.NewTables(fmt.Sprintf("restore-%d", g.Group))
	if err != nil {
		return err
	}
	defer func() { _ = t.Discard() }() // the files that are left, if it failed
	if err := raftlog.Seed(t, g.Group, b.node, g.Index); err != nil {
		return err
	}
	if err := b.rows(ctx, t, g); err != nil {
		return err
	}
	if err := b.ingest(t); err != nil {
		return err
	}
	logs := raftlog.Config{Store: b.store, FS: b.fs, MetaLogDir: b.metaDir, Logger: b.Logger}
	if err := raftlog.SeedLog(logs, g.Group, g.Index); err != nil || len(g.Segments) == 0 || b.dryRun {
		return err
	}
	blocks, err := b.store.NewTables(fmt.Sprintf("restore-%d-blocks", g.Group))
	if err != nil {
		return err
	}
	defer func() { _ = blocks.Discard() }()
	if err := b.blocks(ctx, b.store, g, blocks.Set); err != nil {
		return err
	}
	return b.ingest(blocks)
}

// blocks checks the block rows of a group and passes on those that a restore
// keeps. store must hold the group's small rows.
func (b *building) blocks(ctx context.Context, store storage.Reader, g backup.Group, each func(k, v []byte) error) error {
	var last []byte
	for _, s := range g.Segments {
		filter := blockFilter{store: store, group: g.Group, segment: shardlog.SegmentID{Class: s.Class, Segment: s.Segment}}
		err := b.pieces(ctx, s.Pieces, func(k, v []byte) error {
			taken, err := filter.takes(k, v)
			if err != nil || !taken {
				return err
			}
			if bytes.Compare(k, last) <= 0 {
				return fmt.Errorf("%w: block row %x is repeated or out of order", backup.ErrDamaged, k)
			}
			last = append(last[:0], k...)
			return each(k, v)
		})
		if err != nil {
			return fmt.Errorf("segment %d of class %d: %w", s.Segment, s.Class, err)
		}
	}
	return nil
}

// rows brings the small rows, and that of the group's next position even if there was none.
func (b *building) rows(ctx context.Context, t *storage.Tables, g backup.Group) error {
	first, unused := shardlog.Unused(g.Group)
	begun := g.Group == raftlog.MetadataGroup
	begin := func() error {
		begun = true
		return b.small(t, g.Group, first, unused)
	}
	err := b.pieces(ctx, g.State, func(k, v []byte) error {
		if order := bytes.Compare(k, first); !begun && order > 0 {
			if err := begin(); err != nil {
				return err
			}
		} else if order == 0 {
			begun = true
		}
		return b.small(t, g.Group, k, v)
	})
	if err != nil || begun {
		return err
	}
	return begin()
}

func (b *building) ingest(t *storage.Tables) error {
	if err := t.Finish(); err != nil {
		return err
	}
	return b.store.Ingest(t, storage.Span{})
}

func (b *building) pieces(ctx context.Context, pieces []backup.Piece, each func(k, v []byte) error) error {
	for _, p := range pieces {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := backup.ReadPiece(ctx, b.From, p, each); err != nil {
			return err
		}
		b.done += p.Bytes
		tell(b.Config, "restoring", b.done, b.total)
	}
	return nil
}

// small writes a row that is no block.
func (b *building) small(t *storage.Tables, group uint32, k, v []byte) (err error) {
	if group == raftlog.MetadataGroup {
		if lo, hi := key.MetaBounds(); string(k) < string(lo) || string(k) >= string(hi) {
			return errForeign(k)
		}
		v, err = metadata.Restored(k, v, b.cluster, b.tokens)
	} else {
		of, ok := key.GroupOf(k)
		if !ok || of != group {
			return errForeign(k)
		}
		v, err = shardlog.Restored(group, k, v, b.next)
	}
	if err != nil {
		return err
	}
	return t.Set(k, v)
}

func errForeign(k []byte) error {
	return fmt.Errorf("%w: row %.64x does not belong to the group", backup.ErrDamaged, k)
}

// blockFilter leaves out blocks of shards that were deleted after their segment
// was written, and checks the others.
type blockFilter struct {
	store   storage.Reader
	group   uint32
	segment shardlog.SegmentID

	shard stream.ShardID // of the last block
	known bool           // shard was looked for
	taken bool
}

func (f *blockFilter) takes(k, v []byte) (bool, error) {
	b, err := key.ParseBlock(k)
	if err != nil || b.Group != f.group || b.Class != f.segment.Class || b.Segment != f.segment.Segment {
		return false, errors.Join(errForeign(k), err)
	}
	if !f.known || b.Shard != f.shard {
		f.shard, f.known = b.Shard, true
		if f.taken, err = shardlog.HasShard(f.store, f.group, f.segment, b.Shard); err != nil {
			return false, err
		}
	}
	if !f.taken {
		return false, nil
	}
	if err := shardlog.EachBlock(b, v, func(key.BlockKey, stream.Block) {}); err != nil {
		return false, fmt.Errorf("%w: block at position %d: %w", backup.ErrDamaged, b.First, err)
	}
	return true, nil
}
