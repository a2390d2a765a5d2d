package store

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/stream"
)

// A search that has read this much or for this long returns a short page, as soon as it has made progress.
const (
	searchBytes = 32 << 20
	searchTime  = 2 * time.Second
)

// Earlier returns the lesser of two places.
func Earlier(a, b Order) Order { return slices.MinFunc([]Order{a, b}, Order.Compare) }

// Later returns the greater of two places.
func Later(a, b Order) Order { return slices.MaxFunc([]Order{a, b}, Order.Compare) }

// Range is the events from From up to but not including Before.
type Range struct{ From, Before Order }

func (r Range) overlaps(least, most Order) bool {
	return most.Compare(r.From) >= 0 && least.Compare(r.Before) < 0
}

// Query selects a page of events.
type Query struct {
	Range
	Backward bool // return the last events of the range, the latest first
	Limit    int

	// Each of these restricts the search unless it is nil.
	Stream      *Stream
	StreamNames func(string) bool
	Messages    func(string) bool
}

// Page is all selected events in a part of a query's range. That part begins where the query does, in its direction.
type Page struct {
	Range
	Events []Event
	More   bool // the rest of the query's range has not been searched
}

// search narrows the page's range whenever the page overflows, which lets it skip most chunks.
type search struct {
	Page
	store     *Store
	group     *Group
	query     Query
	shard     stream.ShardID
	streamIDs map[string]uint64 // 0 for a deleted log stream
}

// Search returns a page of a group's events in the order of their timestamps.
func (s *Store) Search(ctx context.Context, g *Group, q Query) (Page, error) {
	release, err := s.Reserve(ctx)
	if err != nil {
		return Page{}, err
	}
	defer release()
	q.From = Later(q.From, Order{TimeMs: g.HorizonMs(s.env.Now().UnixMilli())})
	f := &search{Page: Page{Range: q.Range}, store: s, group: g, query: q, streamIDs: map[string]uint64{}}
	var chunks []chunk
	if err := s.withIndex(ctx, g, func(x *index) { f.shard, chunks = x.next.Shard, f.candidates(x) }); err != nil {
		return Page{}, err
	}
	read, began := 0, time.Now()
	for _, c := range chunks {
		start := f.start(c)
		if (read >= searchBytes || time.Since(began) >= searchTime) && f.overlaps(start, start) {
			f.stopAt(start) // no unread chunk has an event before it
		}
		if !f.overlaps(c.least, c.most) {
			break
		}
		if err := f.scan(ctx, c); err != nil {
			return Page{}, err
		}
		read += c.bytes
	}
	return f.Page, nil
}

// candidates returns the chunks that may have selected events, in the order of their starts.
func (f *search) candidates(x *index) (chunks []chunk) {
	active := Activity{through: math.MaxUint64}
	if f.query.Stream != nil {
		active = x.streams[f.query.Stream.ID]
	}
	for _, c := range x.chunks {
		if f.overlaps(c.least, c.most) && c.through >= active.from && c.from <= active.through {
			chunks = append(chunks, c)
		}
	}
	sorting.Sort(chunks, func(a, b chunk) int { return f.compare(f.start(a), f.start(b)) })
	return chunks
}

func (f *search) compare(a, b Order) int {
	if f.query.Backward {
		return b.Compare(a)
	}
	return a.Compare(b)
}

func (f *search) start(c chunk) Order {
	if f.query.Backward {
		return c.most
	}
	return c.least
}

// stopAt leaves the events from a place on to the next page, unless that would be the same as this one.
func (f *search) stopAt(o Order) {
	r := Range{f.From, o}
	if f.query.Backward {
		r = Range{o.Next(), f.Before}
	}
	if r.From != r.Before {
		f.Range, f.More = r, true
		f.Events = slices.DeleteFunc(f.Events, func(e Event) bool { return !r.overlaps(e.Order, e.Order) })
	}
}

func (f *search) scan(ctx context.Context, c chunk) error {
	for at := c.from; at <= c.through; {
		records, part, err := f.store.read(ctx, broker.Place{Shard: f.shard, Next: at}, c.bytes+c.bytes/8)
		if err != nil || part.Next <= at {
			return err
		}
		for _, rec := range records {
			if rec.first.Position > c.through {
				break
			}
			if err := f.collect(ctx, rec); err != nil {
				return err
			}
		}
		f.trim()
		at = part.Next
	}
	return nil
}

func (f *search) collect(ctx context.Context, rec record) error {
	q := f.query
	if !f.overlaps(rec.first, rec.last) || q.Stream != nil && q.Stream.ID != rec.streamID || q.StreamNames != nil && !q.StreamNames(rec.streamName) {
		return nil
	}
	if _, known := f.streamIDs[rec.streamName]; !known {
		st, err := f.store.Stream(ctx, f.group, rec.streamName)
		if err != nil && stream.CodeOf(err) != stream.CodeNotFound {
			return err
		}
		f.streamIDs[rec.streamName] = cmp.Or(st, &Stream{}).ID
	}
	if f.streamIDs[rec.streamName] != rec.streamID {
		return nil
	}
	if len(f.Events) > 2*MaxBatchEvents { // a chunk of tiny events takes many times its size
		f.trim()
	}
	return rec.events(ctx, f.store.env.Keys, f.group.ID, func(e Event) error {
		if f.overlaps(e.Order, e.Order) && (q.Messages == nil || q.Messages(e.Message)) {
			f.Events = append(f.Events, e)
		}
		return nil
	})
}

// trim sorts the page, and ends it at its limits. A response repeats the log stream's name for each event.
func (f *search) trim() {
	sorting.Sort(f.Events, func(a, b Event) int { return f.compare(a.Order, b.Order) })
	size := 0
	for i, e := range f.Events {
		if size += e.Size() + len(e.Stream); i == f.query.Limit || i > 0 && size > MaxBatchBytes {
			f.stopAt(e.Order)
			return
		}
	}
}
