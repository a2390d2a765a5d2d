package restore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/internal/core/floordoc"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/inspect"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
)

// dataGroup is a data group of the backup.
type dataGroup struct {
	listed  backup.Group
	id      uint32
	kind    *kind.Kind
	machine kind.Machine
	bulk    storage.Span   // empty if the kind has no bulk rows
	skipped []backup.Piece // state pieces with bulk rows that a dry run has not stored
}

// restoreMetadata restores group 0, and learns the data groups and their kinds from it.
func (b *building) restoreMetadata(ctx context.Context) error {
	meta := metadata.New(metadata.Config{Logger: b.Logger})
	listed := b.Manifest.Groups[0]
	err := b.seed(listed, func(t *storage.Tables) error {
		rows := rowOrder{spans: meta.Spans()}
		return b.pieces(ctx, listed.State, func(k, v []byte) error {
			if err := rows.check(k); err != nil {
				return err
			}
			v, err := metadata.Restored(k, v, b.cluster, b.tokens)
			if err != nil {
				return err
			}
			return t.Set(k, v)
		})
	})
	if err != nil {
		return err
	}
	if err := meta.Restore(b.store); err != nil {
		return errBadState(err)
	}
	if b.dryRun {
		b.keys.addStreams(meta)
		b.logs = logStreams(meta)
	}
	// From here on, records are stored as the cluster's format version stores them.
	b.version = meta.Topology().Version
	if err := b.store.RaiseFormat(b.version); err != nil {
		return err
	}
	if have := len(b.Manifest.Groups) - 1; have != int(meta.Founded()) {
		return fmt.Errorf("%w: manifest %s lists %d data groups, but the metadata has %d", backup.ErrDamaged, b.Manifest.ID, have, meta.Founded())
	}
	for _, listed := range b.share[1:] {
		if err := b.addGroup(listed, meta.GroupKind(listed.Group)); err != nil {
			return err
		}
	}
	return nil
}

func (b *building) addGroup(listed backup.Group, kindID uint8) error {
	id := listed.Group
	k, err := node.Kinds().ByID(id, kindID)
	switch {
	case err != nil:
		return err
	case listed.Kind != "" && listed.Kind != k.Name:
		return fmt.Errorf("%w: manifest %s lists group %d as %q, but the metadata has it as %q", backup.ErrDamaged, b.Manifest.ID, id, listed.Kind, k.Name)
	case len(listed.Segments) > 0 && k.Segments == nil:
		return fmt.Errorf("%w: manifest %s lists segments for group %d, but kind %q has none", backup.ErrDamaged, b.Manifest.ID, id, k.Name)
	}
	g := &dataGroup{listed: listed, id: id, kind: k, machine: k.NewMachine(id, b.store, b.Logger)}
	if k.Bulk != nil {
		g.bulk = k.Bulk(id)
	}
	b.groups = append(b.groups, g)
	return nil
}

// restoreGroup stores a data group: first its state, then its segments.
func (b *building) restoreGroup(ctx context.Context, g *dataGroup) error {
	if err := b.seed(g.listed, func(t *storage.Tables) error { return b.stateRows(ctx, g, t.Set) }); err != nil {
		return err
	}
	if err := g.machine.Restore(b.store); err != nil {
		return errBadState(err)
	}
	if err := b.matchObjects(g); err != nil || b.dryRun {
		return err
	}
	for i, segments := range passes(g.listed.Segments) {
		err := b.ingest(fmt.Sprintf("restore-%d-segments-%d", g.id, i), func(t *storage.Tables) error {
			rows := rowOrder{spans: []storage.Span{g.bulk}}
			for _, s := range segments {
				if err := b.segmentRows(ctx, b.store, g, s, &rows, t.Set); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// passes splits segments into lists whose keys ascend: list n has increment n of each segment.
func passes(segments []backup.Segment) (lists [][]backup.Segment) {
	for _, s := range segments {
		for n, pieces := range s.Increments() {
			if n == len(lists) {
				lists = append(lists, nil)
			}
			s.Pieces = pieces
			lists[n] = append(lists[n], s)
		}
	}
	return lists
}

// stateRows passes on the rows of a group that are outside segments. A dry run
// leaves the bulk rows among them for allBulkRows.
func (b *building) stateRows(ctx context.Context, g *dataGroup, each func(k, v []byte) error) error {
	rows := rowOrder{spans: g.kind.StateSpans(g.id, g.machine)}
	for _, p := range g.listed.State {
		skipped := false
		err := b.pieces(ctx, []backup.Piece{p}, func(k, v []byte) error {
			if err := rows.check(k); err != nil {
				return err
			}
			if b.dryRun && g.bulk.Has(k) {
				skipped = true
				return nil
			}
			if objects := g.kind.Objects; objects != nil {
				var err error
				if v, err = objects.Rehome(g.id, k, v, b.cluster); err != nil {
					return errBadState(err)
				}
			}
			return each(k, v)
		})
		if err != nil {
			return err
		}
		if skipped {
			g.skipped = append(g.skipped, p)
			b.total += p.Bytes // it is read twice
		}
	}
	return nil
}

// segmentRows checks the rows of one increment of a segment and passes on those that a restore keeps.
// rows belongs to the increment's pass, and state must hold the group's other rows.
func (b *building) segmentRows(ctx context.Context, state storage.Reader, g *dataGroup, s backup.Segment, rows *rowOrder, each func(k, v []byte) error) error {
	filter := g.kind.Segments.Filter(state, g.id, kind.SegmentID{Class: s.Class, Segment: s.Segment})
	err := b.pieces(ctx, s.Pieces, func(k, v []byte) error {
		keep, err := filter(k, v)
		if errors.Is(err, kind.ErrBadRow) {
			return fmt.Errorf("%w: %w", backup.ErrDamaged, err)
		}
		if err != nil || !keep {
			return err
		}
		if err := rows.check(k); err != nil {
			return err
		}
		return each(k, v)
	})
	if err != nil {
		return fmt.Errorf("segment %d of class %d: %w", s.Segment, s.Class, err)
	}
	return nil
}

// raise makes all data groups continue from one floor. It is the same for all,
// because the old cluster may have created a shard after the backup in a group
// that was ahead of the one in which the new cluster puts that shard.
func (b *building) raise() error {
	var highest uint64
	for _, g := range b.groups {
		next, _ := g.machine.Progress()
		highest = max(highest, next)
	}
	floor, err := kind.Floor(highest, b.Now())
	if err != nil {
		return err
	}
	for _, g := range b.groups {
		if err := b.raiseGroup(g, floor); err != nil {
			return fmt.Errorf("restore group %d: continue from %d: %w", g.id, floor, err)
		}
	}
	return b.setDocument(floordoc.Encode(floor))
}

// raiseGroup applies the kind's Raise command as if it were part of the last entry
// in the backup. It needs no log: other replicas start from a snapshot of this one.
func (b *building) raiseGroup(g *dataGroup, floor uint64) error {
	const term = 1
	batch := b.store.NewBatch()
	defer batch.Close()
	results, err := g.machine.ApplyBatch(batch, []raftlog.Committed{{Index: g.listed.Index, Term: term, Command: g.kind.Raise(term, floor)}})
	if err == nil {
		err = batch.Commit(true)
	}
	if err != nil {
		return err
	}
	g.machine.Published(g.listed.Index)
	if next, _ := g.machine.Progress(); next < floor {
		return fmt.Errorf("the state machine stayed at %d, with result %v", next, results[0])
	}
	return nil
}

// seed creates a group with this node as its only voter, and with the rows that fill writes.
func (b *building) seed(g backup.Group, fill func(*storage.Tables) error) error {
	err := b.ingest(fmt.Sprintf("restore-%d", g.Group), func(t *storage.Tables) error {
		if err := raftlog.Seed(t, g.Group, b.node, g.Index); err != nil {
			return err
		}
		return fill(t)
	})
	if err != nil {
		return err
	}
	return raftlog.SeedLog(raftlog.Config{Store: b.store, FS: b.fs, MetaLogDir: b.metaDir, Logger: b.Logger}, g.Group, g.Index)
}

// ingest adds the rows that fill writes to the store, all or none.
func (b *building) ingest(name string, fill func(*storage.Tables) error) error {
	t, err := b.store.NewTables(name)
	if err != nil {
		return err
	}
	defer func() { _ = t.Discard() }() // removes the files that a failure leaves
	if err := fill(t); err != nil {
		return err
	}
	if err := t.Finish(); err != nil {
		return err
	}
	return b.store.Ingest(t, storage.Span{})
}

func (b *building) pieces(ctx context.Context, pieces []backup.Piece, each func(k, v []byte) error) error {
	if next := each; b.dryRun {
		each = func(k, v []byte) error {
			b.keys.addRow(v)
			return next(k, v)
		}
	}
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

// rowOrder checks that keys lie within spans and ascend.
type rowOrder struct {
	spans []storage.Span
	last  []byte
}

func (o *rowOrder) check(k []byte) error {
	if !slices.ContainsFunc(o.spans, func(s storage.Span) bool { return s.Has(k) }) {
		return fmt.Errorf("%w: row %.64x does not belong to the group", backup.ErrDamaged, k)
	}
	if bytes.Compare(k, o.last) <= 0 {
		return fmt.Errorf("%w: row %.64x is repeated or out of order", backup.ErrDamaged, k)
	}
	o.last = append(o.last[:0], k...)
	return nil
}

func errBadState(err error) error {
	return fmt.Errorf("%w: %s: %w", backup.ErrDamaged, inspect.BadState, err)
}
