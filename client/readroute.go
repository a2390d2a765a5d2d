package client

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// place is a shard of a stream. The zero value is no place.
type place struct {
	stream string
	shard  uint32
}

func placeOf(name, shard string) place {
	index, err := stream.ParseShardName(shard)
	if err != nil {
		return place{} // whoever is asked says so
	}
	return place{name, index}
}

// leads is who leads a shard, nil if that is not known.
func (m *shardMap) leads(shard uint32) *endpoint {
	if i := int64(shard); i < int64(min(len(m.shards), len(m.leaders))) && m.shards[i] == shard { // never resharded
		return m.leaders[i]
	}
	if i := slices.Index(m.shards, shard); i >= 0 && i < len(m.leaders) {
		return m.leaders[i]
	}
	return nil
}

// closed tells that a shard has children, whose numbers are higher. Nobody tells who leads it.
func (m *shardMap) closed(shard uint32) bool {
	return len(m.shards) > 0 && !slices.Contains(m.shards, shard) && slices.Max(m.shards) > shard
}

// avoided is for how long readers leave a leader alone that has failed one of them: others
// read for it, and whatever is wrong with it costs a reader at most one attempt in that time.
const avoided = time.Second

// reader is where a shard is best read: at its leader, if that is known and can be called,
// and else at any node. It does not wait to learn who leads.
func (r *routing) reader(at place) *lane {
	if at.stream == "" {
		return r.next()
	}
	if m := r.mapOf(at.stream); m != nil {
		if leader := m.leads(at.shard); leader != nil && !leader.avoided() {
			return r.to(leader)
		}
	}
	return r.next()
}

// better tells whether a reader that is with e should go to the leader.
func (r *routing) better(at place, e *endpoint) bool {
	m := (*r.maps.Load())[at.stream]
	if m == nil {
		return false
	}
	leader := m.leads(at.shard)
	return leader != nil && leader != e && !leader.avoided() && leader.connected() != nil
}

// forwarded hears that a node had to ask another one for what a shard has.
func (r *routing) forwarded(at place) {
	if m := (*r.maps.Load())[at.stream]; at.stream != "" && (m == nil || !m.closed(at.shard)) {
		r.ask(at.stream)
	}
}

// unread hears that a node did not serve a reader.
func (r *routing) unread(at place, e *endpoint) {
	if m := (*r.maps.Load())[at.stream]; m != nil && m.leads(at.shard) == e { // others can not help it
		e.failedRead.Store(time.Now().UnixNano())
	}
	r.failed(e)
	if at.stream != "" {
		r.ask(at.stream)
	}
}

func (e *endpoint) avoided() bool { return time.Now().UnixNano()-e.failedRead.Load() < int64(avoided) }

// silent hears that a node says nothing to a reader, and tells whether others say that it
// does not lead the shard: one that is frozen or cut off has no successor tell.
func (r *routing) silent(at place, e *endpoint) (deposed bool) {
	if r.better(at, e) {
		return true
	}
	r.failed(e)
	r.ask(at.stream)
	return false
}

// errMoved is the cause with which the client cancels an attempt in order to repeat it at the leader.
var errMoved = errors.New("the node did not answer in time, and another node leads the shard")

// explainMove replaces the error of an attempt that was canceled with errMoved. gRPC reports
// context.Canceled, which callers would take for the end of their own context.
func explainMove(attempt context.Context, err error) error {
	if errors.Is(err, context.Canceled) && errors.Is(context.Cause(attempt), errMoved) {
		return stream.Errorf(stream.CodeUnavailable, "%w", errMoved)
	}
	return err
}

// lookAt is look for a call about a shard, which its leader answers itself.
func (c *Client) lookAt(ctx context.Context, of cursor, attempt func(context.Context, runnelv1.RecordServiceClient) error) error {
	at, queued := of.place, of.behind
	if queued {
		if err := c.enterReplayQueue(ctx); err != nil {
			return err
		}
	}
	return c.do(ctx, 0, func(asked context.Context) error {
		l, ctx := c.routing.reader(at), asked
		if at.stream != "" && c.routing.learns {
			var cancel context.CancelCauseFunc
			ctx, cancel = context.WithCancelCause(ctx)
			defer cancel(nil)
			defer time.AfterFunc(slowAnswer, func() {
				for !c.routing.silent(at, l.node) {
					if !sleep(ctx, slowAnswer) {
						return
					}
				}
				cancel(errMoved)
			}).Stop()
		}
		err := c.open(ctx, func(ctx context.Context) error {
			return attempt(ctx, runnelv1.NewRecordServiceClient(l.conn))
		}, func(err error) error { return explainMove(ctx, wire.FromStatus(err)) })
		if queued { // a throttled shard must not hold its slot while it backs off
			queued = false
			c.replays.leave(err)
		}
		if unserved(err) && !errors.Is(asked.Err(), context.Canceled) { // who hangs up has nobody to blame
			c.routing.unread(at, l.node)
		}
		return err
	})
}

// cursor is what the client knows about an iterator.
type cursor struct {
	place
	behind bool // its reader is not known to have caught up
}

// iterators remembers which shards the latest iterators read: they say it to servers only.
// One that is forgotten is read through any node.
type iterators struct {
	mu       sync.Mutex
	new, old map[string]cursor
}

// fewIterators is how many are remembered at least, and half of the most. It covers a reader of each
// shard of the largest streams.
const fewIterators = 16 << 10

func (s *iterators) remember(iterator string, at cursor) {
	if iterator == "" || at.stream == "" {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.new == nil || len(s.new) >= fewIterators {
		s.old, s.new = s.new, make(map[string]cursor)
	}
	s.new[iterator] = at
}

// forget drops an iterator that has a successor, so that a client remembers about one per reader.
func (s *iterators) forget(iterator string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.new, iterator)
	delete(s.old, iterator)
}

// of is the place of an iterator, and none if it is not known.
func (s *iterators) of(iterator string) cursor {
	s.mu.Lock()
	defer s.mu.Unlock()
	if at, known := s.new[iterator]; known {
		return at
	}
	return s.old[iterator]
}
