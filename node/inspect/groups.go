package inspect

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// group is a data group under inspection.
type group struct {
	kind    *kind.Kind
	machine kind.Machine
	spans   []storage.Span
	checker kind.Checker
	log     raftlog.LogState
	rows    uint64
}

// open reads the log of a data group and loads its state machine.
func (in *inspection) open(id uint32, k *kind.Kind) *group {
	g := &group{kind: k, log: in.log(id), machine: k.NewMachine(id, in.store, in.cfg.Logger)}
	err := g.machine.Restore(in.store)
	if err != nil {
		in.report.find(BadState, groupName(id), "%v", err)
	}
	g.spans = g.machine.Spans()
	g.checker = k.NewChecker(kind.Inspection{
		Group: id, Machine: g.machine, Loaded: err == nil, Pending: g.log.Pending, StreamName: in.streamName, Report: in.report.find,
	})
	if k.Segments != nil {
		// The sizes only estimate progress. The scan reports what cannot be read.
		segments, _ := k.Segments.List(in.store, id, kind.SegmentID{}, math.MaxInt)
		for _, s := range segments {
			in.total += int64(s.Bytes) //nolint:gosec // bytes on one disk
		}
	}
	in.groups[id] = g
	return g
}

// row passes a row to the checker of its group. The rows of logs and of the
// metadata were checked when they were loaded.
func (in *inspection) row(k, v []byte) {
	id, grouped := key.GroupOf(k)
	g := in.groups[id]
	if grouped && g != nil && contains(g.spans, k) {
		g.check(k, v)
		return
	}
	switch name := key.KindOf(k); {
	case name == "":
		in.report.find(BadRow, fmt.Sprintf("row %x", k), "unrecognized key type")
	case !grouped || name == "Log" || name == "Stable":
	case g != nil:
		in.report.find(BadRow, fmt.Sprintf("%s, row %x", groupName(id), k), "a %s row does not belong in a group of kind %q", name, g.kind.Name)
	default:
		// The metadata is corrupt, or a crash lost the applied entry that added the group.
		if owner := in.ownerOf(id, k); owner != nil {
			in.open(id, owner).check(k, v)
		}
	}
}

func (g *group) check(k, v []byte) {
	g.rows++
	g.checker.Row(k, v)
}

// ownerOf returns the only kind whose groups can have key k, or nil.
func (in *inspection) ownerOf(id uint32, k []byte) (owner *kind.Kind) {
	for _, candidate := range in.kinds {
		if !contains(candidate.NewMachine(id, in.store, in.cfg.Logger).Spans(), k) {
			continue
		}
		if owner != nil {
			return nil
		}
		owner = candidate
	}
	return owner
}

func contains(spans []storage.Span, k []byte) bool {
	return slices.ContainsFunc(spans, func(s storage.Span) bool { return s.Has(k) })
}

// finishGroups completes the checks of each group and adds it to the report.
func (in *inspection) finishGroups() {
	for _, id := range slices.Sorted(maps.Keys(in.groups)) {
		g := in.groups[id]
		found := g.checker.Finish()
		next, timeMs := g.machine.Progress()
		in.report.Groups = append(in.report.Groups, Group{
			Group: id, Kind: g.kind.Name, NextPosition: next, TimeMs: timeMs, Rows: g.rows, Log: logOf(g.log),
			EvictedObjects: found.EvictedObjects, EvictedBytes: found.EvictedBytes,
			// An empty list is printed as [] and not as null.
			Shards: append([]Shard{}, found.Shards...), Segments: append([]Segment{}, found.Segments...),
		})
		in.report.Verified.Blocks += found.Blocks
		in.report.Verified.Records += found.Records
		in.report.Verified.Unapplied += found.Unapplied
	}
}
