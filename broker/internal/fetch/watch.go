package fetch

import (
	"context"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

const (
	// watchPause is the least time between two questions of a node about a group, and between two
	// looks of its leader: each costs by the shards that are watched.
	watchPause = 20 * time.Millisecond
	// watchGrace is how long a question stands before it gives way to one with more places: else
	// watches that come one after the other would leave no time for an answer.
	watchGrace = 100 * time.Millisecond
	// watchTimeout is how long a leader keeps a question to which there is no answer.
	watchTimeout = 10 * time.Second
)

// place is where somebody would go on in a shard.
type place struct {
	Shard stream.ShardID  `json:"Shard"`
	Next  stream.Position `json:"Next"`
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

// Watch implements broker.Broker.Watch, which documents it.
func (svc *Service) Watch(ctx context.Context, name, shard string, next stream.Position, f func()) {
	r, ok := svc.watchable(name, shard)
	if !ok {
		go f()
		return
	}
	ctx, wake := context.WithCancel(ctx)
	w, group := &watch{place{r.Shard.ID, next}, wake}, r.Shard.Group
	svc.addWatch(group, w)
	context.AfterFunc(ctx, func() {
		svc.watches.remove(group, w)
		f()
	})
}

// watchable finds a shard by what this node knows.
func (svc *Service) watchable(name, shard string) (shardgroup.ShardRef, bool) {
	index, err := stream.ParseShardName(shard)
	s, ok := svc.meta.Stream(name)
	if err != nil || !ok || svc.cluster.Context().Err() != nil {
		return shardgroup.ShardRef{}, false
	}
	r, err := svc.groups.ShardOf(s, index)
	return r, err == nil
}

func (svc *Service) addWatch(group uint32, w *watch) {
	svc.watches.mu.Lock()
	defer svc.watches.mu.Unlock()
	g := svc.watches.groups[group]
	if g == nil {
		g = &watchedGroup{all: map[*watch]struct{}{}, more: func() {}}
		svc.watches.groups[group] = g
		svc.cluster.Go(func() { svc.watchLoop(group) })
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

// watchLoop asks about a group as long as it has watches.
func (svc *Service) watchLoop(group uint32) {
	for svc.askOnce(group) {
		sleep(svc.cluster.Context(), watchPause)
	}
}

// askOnce wakes the watches that the leader names. It is false if the group had none.
func (svc *Service) askOnce(group uint32) bool {
	ctx, cancel := context.WithCancel(svc.cluster.Context())
	defer cancel()
	hangUp := time.AfterFunc(2*watchTimeout, cancel)
	defer hangUp.Stop()
	soonest := time.Now().Add(watchGrace)
	all := svc.watches.asking(group, func() { hangUp.Reset(time.Until(soonest)) })
	if len(all) == 0 {
		return false
	}
	for _, w := range svc.waitReadable(ctx, group, all) {
		svc.watches.remove(group, w)
		w.wake()
	}
	return true
}

// waitReadable waits for the leader to name some of the watches. None: it is to be asked again.
func (svc *Service) waitReadable(ctx context.Context, group uint32, all []*watch) (some []*watch) {
	c := watchCall{Group: group, Places: make([]place, len(all))}
	for i, w := range all {
		c.Places[i] = w.place
	}
	var named []int
	err := svc.cluster.WithLeader(ctx, group, func(asking context.Context, node string) (err error) {
		if named, err = cluster.AtNode(asking, svc.cluster, node, callWatch, c); ctx.Err() != nil {
			return nil // who hangs up has no reason to doubt who leads
		}
		return err
	})
	switch {
	case svc.cluster.Context().Err() != nil:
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
	Group  uint32  `json:"Group"`
	Places []place `json:"Places"`
}

// handleWatch answers with indexes of places as soon as there are some, and with none after a while.
func (svc *Service) handleWatch(ctx context.Context, c watchCall) ([]int, error) {
	ctx, cancel := context.WithTimeout(ctx, watchTimeout)
	defer cancel()
	defer context.AfterFunc(svc.cluster.Context(), cancel)()
	for ctx.Err() == nil {
		g := svc.groups.Get(c.Group)
		if g == nil || !svc.canServe(g, ReadRequest{}) {
			return nil, cluster.ErrNoLeader
		}
		changed := g.Machine.Changed() // before the look
		if named := readablePlaces(g, c.Places); len(named) > 0 {
			return named, nil
		}
		sleep(ctx, watchPause)
		select {
		case <-changed:
		case <-time.After(leadershipPollInterval):
		case <-ctx.Done():
		}
	}
	return nil, nil
}

func readablePlaces(g *shardgroup.Group, places []place) (named []int) {
	damaged := !g.Coalescer.Serving() && g.Raft.Status().Quarantined != nil
	nowMs := g.Coalescer.ExpiryMs()
	for i, p := range places {
		st, ok := g.Machine.Shard(p.Shard)
		over := !ok || st.Phase == shardlog.Closed || st.Phase == shardlog.Deleting
		if damaged || over || st.LastPosition >= max(p.Next, 1) && st.LastArrivalMs >= st.HorizonMs(nowMs) {
			named = append(named, i)
		}
	}
	return named
}

// sleep waits so long, unless ctx ends.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
