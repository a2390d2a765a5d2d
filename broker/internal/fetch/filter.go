package fetch

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/borrow"
	"github.com/runnel-io/runnel/internal/core/filter"
	"github.com/runnel-io/runnel/stream"
)

// One scan ends early at either bound, because it may run in a loop that other subscriptions share. A read
// of plain records reaches neither, but records can expand, and each run of matches needs a block.
const maxScanCost, maxScanBlocks = 4 << 20, 4096

// runCost is the cost of building a block for consecutive matches, in addition to the cost of its records.
const runCost = 64

// filtering is the state of a subscription that has a filter, or has had one.
type filtering struct {
	own, attached *filter.Pattern // the subscriber's and the registered consumer's; either may be nil

	// arena holds the blocks of a read until the scan has copied its matches. With the caller's arena, each
	// small message to a slow subscriber would keep a whole read in memory.
	arena borrow.Arena

	turn      scanTurn
	countFrom stream.Position // records before it have been counted, and may be read again after Rewind
	counts    filterCounts    // of the subscription
	counters  *filterCounters // of the node
}

func (f *filtering) active() bool { return f != nil && (f.own != nil || f.attached != nil) }

// checkFilterVersion keeps subscribers from depending on filters while a node may still be rolled back.
func (svc *Service) checkFilterVersion(ctx context.Context, pattern string) error {
	if pattern == "" {
		return nil
	}
	if _, err := filter.Parse(pattern); err != nil {
		return err
	}
	return svc.groups.CheckFilters(ctx)
}

// learnFilters waits briefly for the current metadata, so that a subscription which follows a change of its
// consumer's filter starts with the new one on any node. Without a metadata leader, the known one applies.
func (svc *Service) learnFilters(ctx context.Context) {
	if svc.meta.Topology().Version >= metadata.VersionStrictAuth {
		ctx, cancel := context.WithTimeout(ctx, ClaimEvery)
		defer cancel()
		_ = svc.cluster.ReadBarrier(ctx)
	}
}

// setOwnFilter applies the subscriber's pattern, if there is one.
func (s *Subscription) setOwnFilter(pattern string) (err error) {
	if pattern != "" {
		s.startFiltering().own, err = s.svc.patterns.acquire(pattern)
	}
	return err
}

// followAttachedFilter applies the pattern that the subscription's registered consumer had at the last
// renewal of its claim.
func (s *Subscription) followAttachedFilter() (err error) {
	var old, next *filter.Pattern
	if s.filter != nil {
		old = s.filter.attached
	}
	if old == nil && s.claim.filter == "" || old != nil && old.String() == s.claim.filter {
		return nil
	}
	if s.claim.filter != "" {
		if next, err = s.svc.patterns.acquire(s.claim.filter); err != nil {
			return err
		}
	}
	s.svc.patterns.release(old)
	s.startFiltering().attached = next
	return nil
}

func (s *Subscription) startFiltering() *filtering {
	if s.filter == nil {
		of := filterReader{Stream: s.r.Stream.ID}
		if s.claim != nil {
			of.Consumer, of.CreatedSec = s.claim.of.Consumer, s.claim.of.CreatedSec
		}
		s.filter = &filtering{counters: s.svc.countersOf(of)}
	}
	return s.filter
}

func (s *Subscription) stopFiltering() {
	if f := s.filter; f != nil {
		s.svc.patterns.release(f.own)
		s.svc.patterns.release(f.attached)
		s.svc.scans.settle(&f.turn, s.svc.cluster.Elapsed(), 0, false)
		f.own, f.attached = nil, nil
	}
}

// scanWait returns how long the node's limit on scans delays the next read, at least. Once it is 0, it stays
// so until that read: a caller that has found Rest to be 0 would take a wait for the end of the shard.
func (s *Subscription) scanWait() time.Duration {
	if !s.filter.active() || !s.filter.turn.waiting {
		return 0
	}
	return s.askForTurn()
}

func (s *Subscription) askForTurn() (wait time.Duration) {
	f, now := s.filter, s.svc.cluster.Elapsed()
	waited := f.turn.waiting
	if wait = s.svc.scans.ask(&f.turn, now); wait == 0 && waited {
		f.counters.add(filterCounts{}, 0, now-f.turn.since)
	}
	return wait
}

// arena returns the memory for the next read, given the caller's.
func (s *Subscription) arena(callers *borrow.Arena) *borrow.Arena {
	if s.filter.active() {
		return &s.filter.arena
	}
	return callers
}

// releaseArena must follow each read into the result of arena, after the scan.
func (s *Subscription) releaseArena() {
	if s.filter != nil {
		s.filter.arena.Release()
	}
}

// filtered reduces a part, past which the subscription has just advanced, to the selected records.
// If the scan ends early or must wait for its turn, the subscription moves back to the first record that it
// has not examined.
func (s *Subscription) filtered(p Part) (Part, error) {
	f := s.filter
	if !f.active() || len(p.Blocks) == 0 {
		return p, nil
	}
	scan := scan{countFrom: f.countFrom}
	for _, pattern := range [...]*filter.Pattern{f.own, f.attached} {
		if pattern != nil {
			scan.patterns = append(scan.patterns, pattern)
		}
	}
	if s.askForTurn() > 0 {
		scan.rest, scan.restArrivedMs = p.Blocks[0].First, p.Blocks[0].Block.Header().ArrivedMs
	} else {
		defer func() { s.svc.scans.settle(&f.turn, s.svc.cluster.Elapsed(), scan.cost, s.behind) }()
	}
	for i := 0; i < len(p.Blocks) && scan.rest == 0; i++ {
		if err := scan.block(&p.Blocks[i]); err != nil {
			s.Rewind(p.Blocks[0].First)
			return Part{}, err
		}
	}
	if p.Blocks = scan.selected; scan.rest != 0 {
		s.Rewind(scan.rest)
		p.MillisBehind, p.Ended, p.Children = max(1, p.MillisBehind, s.svc.cluster.NowMs()-scan.restArrivedMs), false, nil
	}
	f.countFrom = max(f.countFrom, s.next)
	f.counts.add(scan.counts)
	f.counters.add(scan.counts, scan.cost, 0)
	return p, nil
}

// scan is the examination of one part.
type scan struct {
	patterns  []*filter.Pattern
	countFrom stream.Position

	selected      []stream.ReadBlock
	run           []stream.Record // consecutive selected records that are in no block yet
	counts        filterCounts
	cost          int
	rest          stream.Position // the first record that was not examined, or 0
	restArrivedMs int64
}

func (s *scan) block(in *stream.ReadBlock) error {
	next := in.First
	for at, r := range in.Block.From(in.First) {
		if at > in.Last {
			break
		}
		if s.cost >= maxScanCost || len(s.selected) >= maxScanBlocks {
			s.rest, s.restArrivedMs = at, in.Block.Header().ArrivedMs
			break
		}
		verdict, cost := filter.Examine(r, s.patterns...)
		if s.cost, next = s.cost+cost, at+1; at >= s.countFrom {
			s.counts[verdict]++
		}
		if verdict.Selected() {
			s.run = append(s.run, r)
		} else if err := s.endRun(in, at); err != nil {
			return err
		}
	}
	return s.endRun(in, next)
}

// endRun copies the run, which ends before next, into a block of its own. A block's records have
// consecutive positions, so every reader understands the result, even a released client.
func (s *scan) endRun(in *stream.ReadBlock, next stream.Position) (err error) {
	if len(s.run) == 0 {
		return nil
	}
	h := in.Block.Header()
	out := stream.ReadBlock{First: next - stream.Position(len(s.run)), Last: next - 1}
	if len(in.Origins) > 0 {
		out.Origins = in.Origins[out.First-h.First : next-h.First]
	}
	h.First = out.First
	_, out.Block, err = in.Block.AppendDerived(nil, h, s.run)
	s.selected, s.run, s.cost = append(s.selected, out), s.run[:0], s.cost+runCost
	return err
}
