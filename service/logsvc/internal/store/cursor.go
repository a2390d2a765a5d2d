package store

import (
	"cmp"
	"context"
	"fmt"

	"github.com/google/uuid"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/lib/wake"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/stream"
)

// position is the first event that a filter has not delivered or skipped.
type position struct {
	Source stream.StreamID `json:"source"` // the hidden stream
	Next   stream.Position `json:"next"`
	Index  int             `json:"index,omitempty"`
	Worker string          `json:"worker,omitempty"` // makes the row unique, as jobs.Fence requires
}

// end returns the position after a group's last event.
func (s *Store) end(ctx context.Context, g *Group) (position, error) {
	shard, err := s.hidden(g).Open(ctx)
	shards, _ := s.env.Broker.Route(ctx, g.hiddenName())
	if err != nil || len(shards) == 0 {
		return position{}, cmp.Or(err, errNoGroup)
	}
	extents, err := s.env.Broker.Extents(ctx, broker.ExtentsRequest{Group: shards[0].Group, Stream: shard.Stream})
	return position{Source: shard.Stream, Next: extents.Next}, err
}

// Readers returns the positions of all filters, including paused ones, so that a cap can report overtaking them.
func (s *Store) Readers(ctx context.Context) (all []caps.Reader, err error) {
	names := map[string]string{}
	for _, f := range s.Filters.Cached().All {
		names[string(positionKey(f.Realm, f.Key()))] = fmt.Sprintf("subscription filter %q", s.env.Home.Full(f.Realm, f.Key()))
	}
	if len(names) == 0 {
		return nil, nil
	}
	err = scan(ctx, s.env.KV, []byte("position/"), func(key []byte, at *position) {
		if name := names[string(key)]; name != "" {
			all = append(all, caps.Reader{Name: name, Stream: at.Source, Next: map[uint32]stream.Position{0: at.Next}})
		}
	})
	return all, err
}

// Cursor reads a group for a filter, in the order of arrival. It is not safe for concurrent use.
type Cursor struct {
	store      *Store
	group      *Group
	filter     *Filter
	fence      jobs.Fence
	at, stored position
	readUntil  stream.Position
}

// Cursor returns a cursor at the stored position of a filter.
func (s *Store) Cursor(ctx context.Context, f *Filter) (*Cursor, error) {
	key := positionKey(f.Realm, f.Key())
	row, err := s.env.KV.Get(ctx, Partition, key)
	if err != nil {
		return nil, err
	}
	at, err := kvdoc.Decode[position](row)
	if at == nil {
		return nil, cmp.Or(err, jobs.ErrFenced)
	}
	g, err := s.Groups.Get(ctx, f.Realm, f.Group)
	if err != nil {
		return nil, err
	}
	shard, err := s.hidden(g).Open(ctx)
	if at.Source != shard.Stream { // a backup has the filter, but not yet the hidden stream
		at = &position{Source: shard.Stream, Next: 1}
	}
	at.Worker = uuid.NewString()
	fence := jobs.Fence{KV: s.env.KV, Partition: Partition, Key: key, Revision: row.Revision}
	return &Cursor{store: s, group: g, filter: f, fence: fence, at: *at, stored: *at}, err
}

// Wait returns when there may be something to read.
func (c *Cursor) Wait(ctx context.Context) error {
	ready := wake.New()
	c.store.env.Broker.Watch(ctx, c.group.hiddenName(), stream.ShardName(0), c.at.Next, ready.Notify)
	<-ready
	return ctx.Err()
}

// Read passes the next events to visit, and reports whether more are waiting. It does not move the cursor.
func (c *Cursor) Read(ctx context.Context, visit func(Event) error) (more bool, _ error) {
	records, part, err := c.store.read(ctx, broker.Place{Shard: stream.ShardID{Stream: c.at.Source}, Next: c.at.Next}, chunkBytes)
	if err != nil {
		return false, err
	}
	// Checking after the read keeps a filter from seeing events that were put after it was changed or deleted.
	current, err := c.store.Filters.Get(ctx, c.filter.Realm, c.filter.Key())
	if stream.CodeOf(err) == stream.CodeNotFound || err == nil && current.ID != c.filter.ID {
		return false, jobs.ErrFenced
	}
	for i := 0; i < len(records) && err == nil; i++ {
		err = records[i].events(ctx, c.store.env.Keys, c.group.ID, func(e Event) error {
			if e.Position == c.at.Next && e.Index < c.at.Index {
				return nil
			}
			return visit(e)
		})
	}
	c.readUntil = part.Next
	return part.MillisBehind > 0 && len(records) > 0, err
}

// Pass moves the cursor past an event.
func (c *Cursor) Pass(e Event) { c.at.Next, c.at.Index = e.Position, e.Index+1 }

// PassAll moves the cursor past all events of the last Read.
func (c *Cursor) PassAll() {
	if c.readUntil > c.at.Next {
		c.at.Next, c.at.Index = c.readUntil, 0
	}
}

// Commit stores the position if it has moved. After an error, the cursor must be dropped.
func (c *Cursor) Commit(ctx context.Context) error {
	if c.at == c.stored {
		return nil
	}
	c.stored = c.at
	return c.fence.Commit(ctx, kvdoc.Encode(c.at), kv.Txn{})
}
