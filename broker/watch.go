package broker

import (
	"context"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/stream"
)

const (
	// watchPause is the least time between two questions of a node about a group, and between two
	// looks of its leader: each costs by the shards that are watched.
	watchPause = 20 * time.Millisecond
	// watchGrace is how long a question stands before it gives way to one with more places: else
	// watches that come one after the other would leave no time for an answer.
	watchGrace = 100 * time.Millisecond
	// watchPatience is how long a leader keeps a question to which there is no answer.
	watchPatience = 10 * time.Second
)

// place is where somebody would go on in a shard.
type place struct {
	Shard stream.ShardID
	Next  stream.Position
}

// watch is one call of Watch.
type watch struct {
	place
	wake context.CancelFunc
}

// watches are those of this node. A group is there while a goroutine asks its leader.
type watches struct {
	mu     sync.Mutex
	groups map[uint32]*watchedGroup
}

type watchedGroup struct {
	all  map[*watch]struct{}
	more func() // tells the question that is under way that it lacks one
}

// Watch calls f once, in a goroutine of its own, when it is worth reading a shard from a position
// on: it has a record there or behind that has not expired, is closed or gone, or nobody will tell.
// It does so too when ctx ends or the broker closes. Until then it costs no goroutine: a node asks
// the leader of a group about all its watches at once.
//
// Every question says all places and is answered by the state of the shards, not by events: what
// happens between two questions, or while leaders change, is not missed.
func (b *Broker) Watch(ctx context.Context, name, shard string, next stream.Position, f func()) {
	r, ok := b.watchable(name, shard)
	if !ok {
		go f()
		return
	}
	ctx, wake := context.WithCancel(ctx)
	w, group := &watch{place{r.shard.ID, next}, wake}, r.shard.Group
	b.addWatch(group, w)
	context.AfterFunc(ctx, func() {
		b.watches.remove(group, w)
		f()
	})
}

// watchable finds a shard by what this node knows.
func (b *Broker) watchable(name, shard string) (reader, bool) {
	index, err := stream.ParseShardName(shard)
	s, ok := b.meta.Stream(name)
	if err != nil || !ok || b.ctx.Err() != nil {
		return reader{}, false
	}
	r, err := b.reader(s, index)
	return r, err == nil
}

func (b *Broker) addWatch(group uint32, w *watch) {
	b.watches.mu.Lock()
	defer b.watches.mu.Unlock()
	g := b.watches.groups[group]
	if g == nil {
		g = &watchedGroup{all: map[*watch]struct{}{}, more: func() {}}
		b.watches.groups[group] = g
		b.tasks.Go(func() { b.keepWatch(group) })
	}
	g.all[w] = struct{}{}
	g.more()
}

func (ws *watches) remove(group uint32, w *watch) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if g := ws.groups[group]; g != nil {
		delete(g.all, w)
	}
}

// asking returns the watches of a group; more is called when there is another. If there are none
// the caller must end.
func (ws *watches) asking(group uint32, more func()) (all []*watch) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	g := ws.groups[group]
	g.more = more
	for w := range g.all {
		all = append(all, w)
	}
	if len(all) == 0 {
		delete(ws.groups, group)
	}
	return all
}

// keepWatch asks about a group as long as it has watches.
func (b *Broker) keepWatch(group uint32) {
	for b.askOnce(group) {
		rest(b.ctx, watchPause)
	}
}

// askOnce wakes the watches that the leader names. It is false if the group had none.
func (b *Broker) askOnce(group uint32) bool {
	ctx, cancel := context.WithCancel(b.ctx)
	defer cancel()
	hangUp := time.AfterFunc(2*watchPatience, cancel)
	defer hangUp.Stop()
	soonest := time.Now().Add(watchGrace)
	all := b.watches.asking(group, func() { hangUp.Reset(time.Until(soonest)) })
	if len(all) == 0 {
		return false
	}
	for _, w := range b.worthReading(ctx, group, all) {
		b.watches.remove(group, w)
		w.wake()
	}
	return true
}

// worthReading waits for the leader to name some of the watches. None: it is to be asked again.
func (b *Broker) worthReading(ctx context.Context, group uint32, all []*watch) (some []*watch) {
	c := watchCall{Group: group, Places: make([]place, len(all))}
	for i, w := range all {
		c.Places[i] = w.place
	}
	var named []int
	err := b.atLeader(ctx, group, func(asking context.Context, node string) (err error) {
		if named, err = atNode(asking, b, node, callWatch, c, b.Local().watchHere); ctx.Err() != nil {
			return nil // who hangs up has no reason to doubt who leads
		}
		return err
	})
	switch {
	case b.ctx.Err() != nil:
		return all
	case err != nil && !stream.CodeOf(err).Retryable():
		return all // readers hear why, or do without: the leader may run an older program
	}
	for _, i := range named {
		if i >= 0 && i < len(all) {
			some = append(some, all[i])
		}
	}
	return some
}

// watchCall asks the leader of a group at which places it is worth reading.
type watchCall struct {
	Group  uint32
	Places []place
}

// watchHere answers with indexes of places as soon as there are some, and with none after a while.
func (b Local) watchHere(ctx context.Context, c watchCall) ([]int, error) {
	ctx, cancel := context.WithTimeout(ctx, watchPatience)
	defer cancel()
	defer context.AfterFunc(b.ctx, cancel)()
	for ctx.Err() == nil {
		g := b.group(c.Group)
		if g == nil || !b.may(g, ReadRequest{}) {
			return nil, errNoLeader
		}
		changed := g.machine.Changed() // before the look
		if named := g.worthReading(c.Places); len(named) > 0 {
			return named, nil
		}
		rest(ctx, watchPause)
		select {
		case <-changed:
		case <-time.After(lookEvery):
		case <-ctx.Done():
		}
	}
	return nil, nil
}

func (g *dataGroup) worthReading(places []place) (named []int) {
	damaged := !g.coalescer.Serving() && g.raft.Status().Quarantined != nil
	nowMs := g.coalescer.ExpiryMs()
	for i, p := range places {
		st, ok := g.machine.Shard(p.Shard)
		over := !ok || st.Phase == shardlog.Closed || st.Phase == shardlog.Deleting
		if damaged || over || st.LastPosition >= max(p.Next, 1) && st.LastArrivalMs >= st.HorizonMs(nowMs) {
			named = append(named, i)
		}
	}
	return named
}

// rest waits so long, unless ctx ends.
func rest(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
