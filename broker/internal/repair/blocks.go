package repair

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"sort"
	"strings"

	"github.com/runnel-io/runnel/broker/internal/repair/internal/ledger"
	"github.com/runnel-io/runnel/broker/internal/salvage"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// fillBlocks is fill for a table of blocks or of references to them. It looks only where the replica's
// directory expects rows.
func (r *refill) fillBlocks(ctx context.Context, group uint32, at, end []byte) ([]byte, error) {
	g := r.s.cfg.Groups.Get(group)
	if g == nil {
		return end, nil
	}
	index := salvage.Index{Machine: g.Machine, Store: r.s.store}
	lo, hi, err := nextHolder(index, at)
	if err != nil || lo == nil || bytes.Compare(lo, end) >= 0 {
		return end, err
	}
	if bytes.Compare(at, lo) < 0 {
		return lo, nil // this node may be able to read from there
	}
	hi = least(hi, end)
	p, answers := r.fetch(ctx, group, rowsCall{Lo: at, Hi: hi, Limit: r.pageLimit()}, nil)
	if p == nil {
		_, silent := unanswered(ctx, r.s, answers)
		return r.bridge(ctx, index, at, hi, silent)
	}
	if err := r.completePage(ctx, group, p); err != nil {
		return nil, err
	}
	return r.setAll(p)
}

// nextHolder returns the keys of the first shard or stream that has rows in a segment at or after a key.
func nextHolder(index salvage.Index, at []byte) (lo, hi []byte, err error) {
	segments := slices.SortedFunc(slices.Values(index.Machine.Segments()), func(a, b shardlog.SegmentInfo) int {
		return cmp.Or(cmp.Compare(a.Class, b.Class), cmp.Compare(a.Segment, b.Segment))
	})
	for _, s := range segments {
		k := key.BlockKey{Group: index.Machine.Group(), Class: s.Class, Segment: s.Segment}
		if _, end := key.SegmentBounds(k.Group, k.Class, k.Segment); bytes.Compare(end, at) <= 0 {
			continue
		}
		holders, err := index.Holders(k)
		if err != nil {
			return nil, nil, err
		}
		for _, id := range holders {
			if lo, hi = key.BlockBounds(k.Group, k.Class, k.Segment, id); bytes.Compare(at, hi) < 0 {
				return lo, hi, nil
			}
		}
	}
	return nil, nil, nil
}

// completePage finds the values that a page's sender has left out.
func (r *refill) completePage(ctx context.Context, group uint32, p *page) (err error) {
	for i, k := range p.Keys {
		if r.s.Intact(k, p.Values[i]) {
			continue
		}
		if err := r.s.reach(ctx, group, r.marks[group]); err != nil {
			return err
		}
		if p.Values[i], err = r.s.find(ctx, k, nil, &outcome{}); isLost(err) && len(damage.Salvaged(err)) > 0 {
			p.Values[i] = damage.Salvaged(err) // the store keeps it as a damaged value
		} else if err != nil {
			return err
		}
	}
	return nil
}

// bridge handles rows of one shard or stream that no replica can read. It reconstructs those that the
// index lists, up to where some replica's damage ends.
func (r *refill) bridge(ctx context.Context, index salvage.Index, at, hi []byte, silent error) ([]byte, error) {
	from, _ := blockKey(at)
	previous, err := r.previous(at, from)
	if err != nil {
		return nil, err
	}
	if !from.IsPack() {
		from.First = max(from.First, previous.First+stream.Position(previous.Count))
	}
	rows, err := index.Rows(from, stream.MaxPosition)
	if err != nil || len(rows) == 0 {
		return hi, err
	}
	here := r.damageAt(ctx, at, hi)
	beyond := func(k key.BlockKey) bool {
		return bytes.Compare(k.Append(nil), hi) >= 0 || r.damageAt(ctx, k.Append(nil), hi) != here
	}
	n := sort.Search(len(rows), func(i int) bool { return beyond(rows[i].Key) })
	if n == 0 {
		return least(rows[0].Key.Append(nil), hi), nil
	}
	if !from.IsPack() {
		return r.bridgeRun(ctx, rows[0], previous.ArrivedMs, silent, beyond)
	}
	for _, row := range rows[:n] {
		hidden, unsure := r.s.hiddenValue(ctx, row.Key)
		if row.TakeFrom([][]byte{hidden}); len(row.Missing()) == 0 {
			err = r.set(row.Key.Append(nil), hidden)
		} else {
			err = r.reconstruct(ctx, row, previous.ArrivedMs, cmp.Or(silent, unsure))
		}
		if err != nil {
			return nil, err
		}
		previous = lastBlock(r.lastKey, r.lastValue)
	}
	return after(rows[n-1].Key.Append(nil)), nil
}

// bridgeRun is bridge for the layout in which each block is a row, whose keys no index lists.
func (r *refill) bridgeRun(ctx context.Context, run salvage.Row, previousMs int64, silent error, beyond func(key.BlockKey) bool) ([]byte, error) {
	b, end := &run.Blocks[0], run.Key
	none, err := run.TakeFromTier(ctx, r.s.store, r.s.cfg.Tier)
	if err != nil {
		return nil, err
	}
	if end.First = b.Last + 1; none {
		return end.Append(nil), nil
	}
	if found, err := stream.ParseStoredBlock(b.Found); err == nil {
		run.Key.First = found.Header().First
		k := run.Key.Append(nil)
		return after(k), r.set(k, b.Found)
	}
	hidden, unsure := r.s.hiddenValue(ctx, run.Key)
	if k := run.Key.Append(nil); hidden != nil {
		return after(k), r.set(k, hidden)
	}
	// No index shows whether the shard has records before its next hidden row, so they count as lost.
	next, err := r.s.nextHidden(ctx, run.Key, end)
	b.Last, unsure = next-1, cmp.Or(unsure, err)
	end.First = b.First + 1 + stream.Position(sort.Search(int(b.Last-b.First), func(i int) bool {
		k := run.Key
		k.First += 1 + stream.Position(i)
		return beyond(k)
	}))
	b.Last = min(b.Last, r.s.nextRow(end, end.First)-1)
	return end.Append(nil), r.reconstruct(ctx, run, previousMs, cmp.Or(silent, unsure))
}

func (r *refill) reconstruct(ctx context.Context, row salvage.Row, previousMs int64, silent error) error {
	value, err := r.s.reconstruct(ctx, row, silent, r.out, func() (int64, error) { return previousMs, nil })
	if errors.Is(err, ledger.ErrLost) {
		r.incomplete = true
		return nil
	}
	if err != nil {
		return err
	}
	return r.set(row.Key.Append(nil), value)
}

// previous returns the header of the last block before a key that has the same shard or stream and
// segment as from, or the zero header.
func (r *refill) previous(at []byte, from key.BlockKey) (h stream.BlockHeader, err error) {
	lo, _ := key.BlockBounds(from.Group, from.Class, from.Segment, from.Shard)
	if bytes.Compare(lo, r.lastKey) <= 0 {
		h = lastBlock(r.lastKey, r.lastValue)
	}
	// A search backwards from the damaged block would fail, so the last readable key is looked up by itself.
	k := r.lastKept
	if k == nil && bytes.Compare(lo, at) < 0 {
		k = r.s.keyBefore(lo, r.lo)
	}
	if bytes.Compare(k, lo) < 0 || bytes.Compare(k, r.lastKey) <= 0 {
		return h, nil
	}
	v, closer, err := r.s.store.Get(k)
	if err != nil {
		return h, err
	}
	return lastBlock(k, v), closer.Close()
}

// gapStart moves a table's first key back to just after the shard's previous row, where each block is a row.
// All replicas then put a placeholder at the same key, although their tables begin at different ones.
func (s *Service) gapStart(first []byte) []byte {
	if k, ok := blockKey(first); ok && !k.IsPack() {
		lo, _ := key.BlockBounds(k.Group, k.Class, k.Segment, k.Shard)
		if previous := s.keyBefore(lo, first); previous != nil {
			return after(previous)
		}
	}
	return first
}

// keyBefore returns the last key of [lo, hi), or nil if there is none or it is unreadable.
func (s *Service) keyBefore(lo, hi []byte) []byte {
	it, err := s.store.NewIter(lo, greatest(lo, hi))
	if err != nil {
		return nil
	}
	defer func() { _ = it.Close() }()
	if !it.Last() {
		return nil
	}
	return bytes.Clone(it.Key())
}

// damageAt describes why each replica cannot read from a key on. Two keys with the same description are
// in the same damaged blocks everywhere, and so are all keys between them.
func (r *refill) damageAt(ctx context.Context, at, hi []byte) string {
	group := regionOf(at).group
	call := rowsCall{Lo: at, Hi: hi, Limit: 1}
	found, answers := r.fetch(ctx, group, call, nil)
	own, err := r.s.handleRows(ctx, call)
	if found != nil || err != nil || !bytes.Equal(own.Next, at) {
		return "readable at " + string(at)
	}
	reasons := []string{own.Unreadable}
	for _, a := range answers {
		reasons = append(reasons, a.node+": "+a.value.Unreadable)
	}
	slices.Sort(reasons)
	return strings.Join(reasons, "\n")
}
