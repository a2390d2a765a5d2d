package ledger

import (
	"container/heap"
	"container/list"
	"slices"
	"sort"

	"github.com/runnel-io/runnel/stream"
)

const (
	pageBits = 8
	pageSize = 1 << pageBits
)

func pageOf(p stream.Position) uint64 { return uint64(p) >> pageBits }

// State is the delivery state of an unfinished record.
type State struct {
	Delivery        uint64 // only a receipt with this number is current
	DeadlineMs      int64  // on the queue's clock; 0 if the record is visible
	FirstReceivedMs int64
	Receives        uint32
}

// span is the records at the positions [first, end) of one page, which share a state.
type span struct {
	first, end stream.Position
	State
}

func (s *span) count() int { return int(s.end - s.first) }

// Page holds the spans of one lane within pageSize positions of a shard.
type Page struct {
	shard  *shard
	number uint64
	spans  []span // ordered and disjoint

	visible int           // spans
	ready   *list.Element // set while visible > 0
	dueMs   int64         // no deadline is earlier; 0 if the page is not among the timers
	timer   int           // index among the timers

	lane   Lane
	dirty  bool
	stored bool
}

// search returns the index of the first span that ends after a position.
func (p *Page) search(at stream.Position) int {
	return sort.Search(len(p.spans), func(i int) bool { return p.spans[i].end > at })
}

func (l *Ledger) page(in Lane, s *shard, number uint64) *Page {
	p := s.pages[in][number]
	if p == nil {
		if s.pages[in] == nil {
			s.pages[in] = map[uint64]*Page{}
		}
		p = &Page{shard: s, lane: in, number: number}
		s.pages[in][number] = p
	}
	return p
}

// find returns the page and state of a record, or a nil page if it is not in memory.
func (l *Ledger) find(index uint32, at stream.Position) (*Page, State) {
	if s := l.shards[index]; s != nil {
		for _, in := range Lanes {
			if p := s.pages[in][pageOf(at)]; p != nil {
				if i := p.search(at); i < len(p.spans) && p.spans[i].first <= at {
					return p, p.spans[i].State
				}
			}
		}
	}
	return nil, State{}
}

// insert adds a span that overlaps no other, and merges it with equal neighbours.
func (l *Ledger) insert(p *Page, s span) {
	i, before := p.search(s.first), len(p.spans)
	left := i > 0 && p.spans[i-1].end == s.first && p.spans[i-1].State == s.State
	right := i < len(p.spans) && p.spans[i].first == s.end && p.spans[i].State == s.State
	switch {
	case left && right:
		p.spans[i-1].end = p.spans[i].end
		p.spans = slices.Delete(p.spans, i, i+1)
	case left:
		p.spans[i-1].end = s.end
	case right:
		p.spans[i].first = s.first
	default:
		p.spans = slices.Insert(p.spans, i, s)
	}
	l.account(p, s.State, s.count(), len(p.spans)-before)
	l.schedule(p, s.DeadlineMs)
}

// cut removes the records [first, end), which must lie within one span.
func (l *Ledger) cut(p *Page, first, end stream.Position) {
	i, before := p.search(first), len(p.spans)
	s := p.spans[i]
	switch {
	case s.first == first && s.end == end:
		p.spans = slices.Delete(p.spans, i, i+1)
	case s.first == first:
		p.spans[i].first = end
	case s.end == end:
		p.spans[i].end = first
	default:
		p.spans[i].end = first
		p.spans = slices.Insert(p.spans, i+1, span{end, s.end, s.State})
	}
	l.account(p, s.State, -int(end-first), len(p.spans)-before)
}

// move gives the records of s a new state and lane. A visible record that has used up its receives
// goes to the dead lane instead.
func (l *Ledger) move(p *Page, to Lane, s span) {
	if to == Live && l.exhausted(s.State) {
		to = Dead
		l.DeadLettered += uint64(s.count())
	}
	l.cut(p, s.first, s.end)
	l.insert(l.page(to, p.shard, p.number), s)
}

func (l *Ledger) exhausted(s State) bool {
	return s.DeadlineMs == 0 && l.MaxReceives > 0 && s.Receives >= l.MaxReceives
}

// account updates the counts and lists after a page has gained or lost records in one state.
func (l *Ledger) account(p *Page, s State, records, spans int) {
	if !p.dirty {
		p.dirty, l.dirtyPages = true, append(l.dirtyPages, p)
	}
	in := &l.lanes[p.lane]
	l.spans += spans
	p.shard.resident += records
	if s.DeadlineMs != 0 {
		in.inFlight += records
		return
	}
	in.visible += records
	in.visibleSpans += spans
	switch p.visible += spans; {
	case p.visible == 0:
		in.ready.Remove(p.ready)
		p.ready = nil
	case p.ready == nil:
		p.ready = in.ready.PushBack(p)
	}
}

// schedule makes Advance examine a page no later than at a deadline.
func (l *Ledger) schedule(p *Page, deadlineMs int64) {
	switch {
	case deadlineMs == 0:
	case p.dueMs == 0:
		p.dueMs = deadlineMs
		heap.Push(&l.timers, p)
	case deadlineMs < p.dueMs:
		p.dueMs = deadlineMs
		heap.Fix(&l.timers, p.timer)
	}
}

func (l *Ledger) unschedule(p *Page) {
	if p.dueMs != 0 {
		heap.Remove(&l.timers, p.timer)
		p.dueMs = 0
	}
}

// timers is a heap of pages by dueMs.
type timers []*Page

func (t timers) Len() int           { return len(t) }
func (t timers) Less(i, j int) bool { return t[i].dueMs < t[j].dueMs }

func (t timers) Swap(i, j int) {
	t[i], t[j] = t[j], t[i]
	t[i].timer, t[j].timer = i, j
}

func (t *timers) Push(x any) {
	p := x.(*Page)
	p.timer, *t = len(*t), append(*t, p)
}

func (t *timers) Pop() any {
	last := len(*t) - 1
	p := (*t)[last]
	*t = slices.Delete(*t, last, last+1)
	return p
}
