package repair

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/broker/internal/repair/internal/ledger"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// region is the keys of one group in one key space.
type region struct {
	group uint32
	end   []byte
	// local is set for rows that no other node has: terms, votes and the store's own rows.
	local bool
	log   bool
}

// regionOf returns the region of a key, or of a bound that is only a prefix.
func regionOf(k []byte) region {
	if lo, hi := key.MetaBounds(); (storage.Span{Lo: lo, Hi: hi}).Has(k) {
		return region{group: raftlog.MetadataGroup, end: hi}
	}
	padded := slices.Concat(k, make([]byte, 5))
	group, ok := key.GroupOf(padded)
	stable, _ := key.StableBounds(group)
	log, _ := key.LogBounds(group)
	return region{
		group: group, end: binary.BigEndian.AppendUint32([]byte{padded[0]}, group+1),
		local: !ok || bytes.HasPrefix(padded, stable), log: bytes.HasPrefix(padded, log),
	}
}

// mark is a point in a group's log.
type mark struct {
	Committed uint64 `json:"Committed"`
	Applied   uint64 `json:"Applied"`
}

func (m mark) reachedBy(g *raftlog.Group) bool {
	return g.Committed() >= m.Committed && g.Applied() >= m.Applied
}

var (
	// callSettle asks a group's leader for a mark that follows every entry that any replica has stored so far.
	callSettle = cluster.Call[uint32, mark]{Name: "repair.settle", Idempotent: true}
	callRows   = cluster.Call[rowsCall, page]{Name: "repair.rows", Idempotent: true}
)

func (s *Service) handleSettle(ctx context.Context, group uint32) (mark, error) {
	g := s.cluster.Raft(group)
	if g == nil {
		return mark{}, cluster.ErrNoLeader
	}
	if _, err := g.Agreed(ctx); err != nil { // which commits a barrier
		return mark{}, stream.Wrap(stream.CodeUnavailable, err, "this node is not the group's leader")
	}
	return mark{Committed: g.Committed(), Applied: g.Applied()}, nil
}

// rowsCall asks for the first rows of [Lo, Hi), which must be in one region, from a replica that has
// reached Since. Rows of blocks must be in one segment.
type rowsCall struct {
	Lo    []byte `json:"Lo"`
	Hi    []byte `json:"Hi"`
	Since mark   `json:"Since"`
	Limit int    `json:"Limit"`
}

// page holds every row from the call's Lo up to Next.
type page struct {
	Keys   [][]byte `json:"Keys"`
	Values [][]byte `json:"Values"` // nil for a block that is larger than a page or damaged
	Next   []byte   `json:"Next"`
	// Applied is the index at which the rows were read.
	Applied uint64 `json:"Applied"`
	// Unreadable is the error at Next. It is the same for all keys in one damaged block of a table.
	Unreadable string `json:"Unreadable"`
}

const pageRows, pageBytes = 256, 1 << 20

func (s *Service) handleRows(ctx context.Context, c rowsCall) (p page, err error) {
	r := regionOf(c.Lo)
	if r.local || bytes.Compare(c.Lo, c.Hi) >= 0 || bytes.Compare(c.Hi, r.end) > 0 {
		return p, stream.Errorf(stream.CodeInvalidArgument, "keys %x to %x are not replicated rows of one group", c.Lo, c.Hi)
	}
	ctx, cancel := context.WithTimeout(ctx, commitDelay)
	defer cancel()
	for {
		snapshot, err := s.completeView(r.group, c)
		if err == nil {
			p, err = s.readPage(snapshot, r.group, c)
			return p, errors.Join(err, snapshot.Close())
		}
		if g := s.running(r.group); g == nil || g.Applied() == 0 {
			return page{Next: c.Lo, Unreadable: "no running replica"}, nil
		}
		if !retry.Sleep(ctx, cluster.RetryInterval) {
			return p, err
		}
	}
}

// running returns this node's replica of a group, unless its state cannot be trusted.
func (s *Service) running(group uint32) *raftlog.Group {
	e, damaged := s.ledger.Get(ledger.Subject{Class: ledger.Replica, Number: uint64(group)})
	if g := s.cluster.Raft(group); g != nil && g.Status().Quarantined == nil && (!damaged || e.Erased) {
		return g
	}
	return nil
}

// completeView returns a snapshot that lacks none of the rows that the caller needs. A closed segment
// gains no rows, so even a replica that lags or is quarantined can provide it.
func (s *Service) completeView(group uint32, c rowsCall) (*storage.Snapshot, error) {
	g := s.running(group)
	current := g != nil && (c.Since.reachedBy(g) || planted.On(planted.RepairStalePeer))
	snapshot := s.store.NewSnapshot()
	if current && s.running(group) == g { // it has not been erased meanwhile
		return snapshot, nil
	}
	if k, ok := blockKey(c.Lo); ok {
		if held, err := shardlog.Hold(snapshot, group); err == nil && held.Closed(segmentOf(k)) {
			return snapshot, nil
		}
	}
	_ = snapshot.Close() // it was only read
	return nil, stream.Errorf(stream.CodeUnavailable, "the replica of group %d has not reached entry %d", group, c.Since.Committed)
}

func (s *Service) readPage(snapshot *storage.Snapshot, group uint32, c rowsCall) (p page, err error) {
	var held *shardlog.Held
	if p.Applied, err = raftlog.AppliedIn(snapshot, group); err == nil && key.IsBlock(c.Lo) {
		held, err = shardlog.Hold(snapshot, group)
	}
	if err != nil {
		return p, err
	}
	it, err := snapshot.NewIter(c.Lo, c.Hi)
	if err != nil {
		return p, err
	}
	p.Next = c.Lo
	ok, size := it.First(), 0
	for ; ok && len(p.Keys) < min(c.Limit, pageRows) && size < pageBytes; ok = it.Next() {
		if k, isBlock := blockKey(it.Key()); isBlock && !held.Applied(k.First) {
			continue
		}
		v := make([]byte, it.ValueLen())
		if err := it.ReadValueAt(v, 0); held == nil && err != nil {
			break
		} else if held != nil && (err != nil || len(v) > pageBytes || !s.Intact(it.Key(), v)) {
			v = nil
		}
		p.Keys, p.Values, size = append(p.Keys, bytes.Clone(it.Key())), append(p.Values, v), size+it.ValueLen()
		p.Next = after(it.Key())
	}
	switch err := cmp.Or(it.Error(), it.Close()); {
	case damage.Physical(err):
		p.Unreadable = err.Error()
	case err != nil:
		return page{}, fmt.Errorf("read the rows of group %d: %w", group, err)
	case !ok:
		p.Next = c.Hi
	}
	return p, nil
}

// after returns the least key that is greater than k.
func after(k []byte) []byte { return slices.Concat(k, []byte{0}) }

func least(a, b []byte) []byte    { return slices.MinFunc([][]byte{a, b}, bytes.Compare) }
func greatest(a, b []byte) []byte { return slices.MaxFunc([][]byte{a, b}, bytes.Compare) }

// blockKey returns the least key of a block that is at or after a bound in their key space.
func blockKey(bound []byte) (key.BlockKey, bool) {
	padded := make([]byte, len(key.BlockKey{}.Append(nil)))
	copy(padded, bound)
	k, err := key.ParseBlock(padded)
	if len(bound) > len(padded) {
		k.First++
	}
	return k, err == nil
}

func segmentOf(k key.BlockKey) shardlog.SegmentID {
	return shardlog.SegmentID{Class: k.Class, Segment: k.Segment}
}
