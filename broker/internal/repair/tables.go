package repair

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/broker/internal/repair/internal/ledger"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// errLocalRows means that a table's unreadable rows exist on no other node.
var errLocalRows = errors.New("the table holds terms, votes or the store's own rows")

// repairTable rewrites all keys of a damaged table, a few megabytes at a time, so that Pebble drops its
// file. Only the unreadable rows are fetched. Their parts come first, because readers and compactions wait
// for them.
func (s *Service) repairTable(ctx context.Context, file uint64, out *outcome) error {
	spans, err := s.spansOf(file)
	if out.groups = s.groupsOf(spans); err == nil {
		err = s.refillAll(ctx, spans, out, true)
	}
	if err == nil && out.lost.Empty() {
		var rest []storage.Span
		if rest, err = s.spansOf(file); err == nil {
			err = s.refillAll(ctx, rest, out, false)
		}
	}
	if errors.Is(err, errLocalRows) {
		out.groups = nil // all of them depend on these rows
		// A restart waits for peers to verify their tables, so it must not hold up this node's tables.
		s.ledger.Note(ledger.Subject{Class: ledger.Node, Number: file, Name: ownRowsName}, fmt.Errorf("table %06d.sst is corrupt: %w", file, err))
	}
	if err == nil && len(spans) > 0 && out.lost.Empty() {
		s.repairs.Add(1)
	}
	return err
}

func (s *Service) refillAll(ctx context.Context, spans []storage.Span, out *outcome, onlyUnreadable bool) (err error) {
	for _, span := range spans {
		for at := s.gapStart(span.Lo); err == nil && bytes.Compare(at, span.Hi) < 0; {
			r := &refill{s: s, out: out, lo: at, hi: span.Hi, rows: s.disk.Rewrite(at, span.Hi), marks: map[uint32]mark{}, needed: !onlyUnreadable}
			at, err = r.run(ctx, at)
			r.rows.Close()
		}
	}
	return err
}

// spansOf returns the keys of a table's file, which are none once it is out of use. They include those
// of overlapping tables that are damaged too, because Pebble may be unable to cut them.
func (s *Service) spansOf(file uint64) (spans []storage.Span, err error) {
	tables, err := s.disk.Tables()
	tables = slices.DeleteFunc(tables, func(t damage.Table) bool {
		_, damaged := s.ledger.Get(ledger.Subject{Class: ledger.Table, Number: t.File})
		return !damaged
	})
	sorting.Sort(tables, func(a, b damage.Table) int { return bytes.Compare(a.Lo, b.Lo) })
	for len(tables) > 0 {
		span, wanted := storage.Span{Lo: tables[0].Lo, Hi: tables[0].Hi}, false
		for ; len(tables) > 0 && span.Has(tables[0].Lo); tables = tables[1:] {
			span.Hi, wanted = greatest(span.Hi, tables[0].Hi), wanted || tables[0].File == file
		}
		if wanted {
			spans = append(spans, span)
		}
	}
	return spans, err
}

// groupsOf returns the groups that may have rows in some spans, each of which is within a key space.
func (s *Service) groupsOf(spans []storage.Span) (groups []uint32) {
	for _, span := range spans {
		for group := regionOf(span.Lo).group; group <= min(regionOf(span.Hi).group, s.cluster.Metadata().Founded()); group++ {
			groups = append(groups, group)
		}
	}
	return slices.Compact(groups)
}

// refill replaces one part of a table.
//
// A replica's state is the same on all nodes at the same log index. Each fetched page is from an index
// after the start of the damage.Rewrite, and the refill commits only after this replica has passed that
// index. The Rewrite has then recorded every change that a page may or may not contain.
type refill struct {
	s      *Service
	out    *outcome
	lo, hi []byte
	rows   damage.Rewrite
	// marks holds, for each group, how far its replica must come before the commit.
	marks     map[uint32]mark
	lastKept  []byte // the last readable key before damage
	lastKey   []byte // the last fetched row
	lastValue []byte
	fetched   int  // rows
	needed    bool // otherwise nothing is committed
	// filled ends the refill after one damaged place, so that a loss does not hold up the repair of others.
	filled     bool
	incomplete bool // records are lost, and the table must stay until an operator accepts that
}

// run returns the key up to which it has come.
func (r *refill) run(ctx context.Context, at []byte) (end []byte, err error) {
	for unreadable := true; unreadable && bytes.Compare(at, r.hi) < 0; {
		from := at
		if at, unreadable, err = r.rows.Keep(at, r.filled); unreadable && bytes.Compare(at, r.hi) < 0 {
			if !bytes.Equal(at, from) {
				r.lastKept = at[:len(at)-1]
			}
			from = at
			at, err = r.fill(ctx, at)
			r.needed, r.filled = true, key.IsBlock(r.lo) && (r.lastKey != nil || r.incomplete)
		}
		// A rebuild needs a whole peer. Without one, it would only hold up the repair of other tables.
		if group := regionOf(from).group; errors.Is(err, damage.ErrTooLarge) && !r.s.alone(group) && !r.incomplete && r.out.accept == nil {
			r.s.ReplicaDamaged(group, err)
		}
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
	}
	if at = least(at, r.hi); r.incomplete || !r.needed {
		r.out.postpone()
		return at, nil
	}
	for group, m := range r.marks {
		if err := r.s.reach(ctx, group, m); err != nil {
			return nil, err
		}
	}
	if err = r.rows.Commit(at); err == nil {
		r.out.stored()
	}
	return at, err
}

// reach waits until this node's replica has come to a mark.
func (s *Service) reach(ctx context.Context, group uint32, m mark) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if g := s.running(group); g == nil || poll(ctx, func() bool { return m.reachedBy(g) }) != nil {
		return fmt.Errorf("this node's replica of group %d has not caught up with its leader", group)
	}
	return nil
}

// fill adds rows from an unreadable key on, and returns a greater key at which to continue.
func (r *refill) fill(ctx context.Context, at []byte) (next []byte, err error) {
	in := regionOf(at)
	if in.local {
		return nil, errLocalRows
	}
	if r.s.running(in.group) == nil {
		return r.s.abandon(ctx, at, in)
	}
	if in.group == raftlog.MetadataGroup && len(in.end) > 1 && !in.log {
		return in.end, nil // the metadata has no rows in the key spaces of data groups
	}
	if _, settled := r.marks[in.group]; !settled {
		// Afterwards, other replicas have applied every row that this one has stored but not recorded.
		m, err := cluster.AtLeader(ctx, r.s.cluster, in.group, callSettle, in.group)
		if err == nil {
			err = r.s.reach(ctx, in.group, m)
		}
		if err != nil {
			return nil, err
		}
		r.marks[in.group] = m
	}
	switch end := least(in.end, r.hi); {
	case in.log:
		return r.fillLog(ctx, in.group, at, end)
	case key.IsBlock(at):
		return r.fillBlocks(ctx, in.group, at, end)
	default:
		return r.fillState(ctx, in.group, at, end)
	}
}

var errNoSource = errors.New("no other replica can read the rows")

// fetch returns a page that has rows from at on or shows that there are none, and that usable accepts.
// If there is none, it returns all answers.
func (r *refill) fetch(ctx context.Context, group uint32, c rowsCall, usable func(page) bool) (*page, []answer[page]) {
	c.Since = r.marks[group]
	answers, found := ask(ctx, r.s.sources(group), func(ctx context.Context, node string) (page, error) {
		return cluster.AtNode(ctx, r.s.cluster, node, callRows, c)
	}, func(p page) bool {
		return bytes.Compare(p.Next, c.Lo) > 0 && len(p.Keys) == len(p.Values) && (usable == nil || usable(p))
	})
	if found != nil {
		r.marks[group] = mark{Committed: c.Since.Committed, Applied: max(c.Since.Applied, found.Applied)}
		for _, v := range found.Values {
			r.s.fetchedBytes.Add(int64(len(v)))
		}
	}
	return found, answers
}

// pageLimit grows with the damage, whose end is unknown, so that little is fetched beyond it.
func (r *refill) pageLimit() int { return 2 + r.fetched/2 }

func (r *refill) set(k, v []byte) error {
	r.fetched++
	if r.lastKey, r.lastValue = k, v; r.incomplete {
		return nil // nothing will be committed
	}
	return r.rows.Set(k, v)
}

func (r *refill) setAll(p *page) (next []byte, err error) {
	for i := 0; i < len(p.Keys) && err == nil; i++ {
		err = r.set(p.Keys[i], p.Values[i])
	}
	return p.Next, err
}

func (r *refill) fillState(ctx context.Context, group uint32, at, end []byte) ([]byte, error) {
	p, answers := r.fetch(ctx, group, rowsCall{Lo: at, Hi: end, Limit: r.pageLimit()}, nil)
	if p == nil {
		_, silent := unanswered(ctx, r.s, answers)
		return nil, cmp.Or(silent, errNoSource)
	}
	return r.setAll(p)
}

// fillLog fetches the headers of committed entries. Later ones were appended during the refill.
func (r *refill) fillLog(ctx context.Context, group uint32, at, end []byte) ([]byte, error) {
	g := r.s.running(group)
	if g == nil {
		return nil, errNoSource
	}
	first := g.Status().First
	lo, hi := greatest(at, key.Log(group, first)), least(end, key.Log(group, r.marks[group].Committed+1))
	if _, index, err := key.ParseLog(lo[:len(lo)-1]); err == nil {
		lo = key.Log(group, index+1) // lo was the bound after a key
	}
	if first == 0 || bytes.Compare(lo, hi) >= 0 {
		return end, nil
	}
	// Each replica truncates its log at its own time.
	p, _ := r.fetch(ctx, group, rowsCall{Lo: lo, Hi: hi, Limit: r.pageLimit()}, func(p page) bool { return len(p.Keys) > 0 && bytes.Equal(p.Keys[0], lo) })
	if p != nil {
		return r.setAll(p)
	}
	_, unreadable, _ := key.ParseLog(lo) // 0 if lo is only a bound, which releases no entries
	if err := g.CompactUnreadable(unreadable); err != nil || g.Status().First == first {
		return nil, cmp.Or(err, errNoSource)
	}
	return r.fillLog(ctx, group, at, end)
}
