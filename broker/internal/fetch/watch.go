package fetch

import (
	"context"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

const (
	// watchPause is the minimum interval between a node's watch calls for a group, and between the
	// leader's scans. The cost of each grows with the number of watched shards.
	watchPause = 20 * time.Millisecond
	// watchGrace is how long a watch call runs before it may be replaced by one with more positions.
	// Otherwise a steady arrival of watches would leave no time for a response.
	watchGrace = 100 * time.Millisecond
	// watchTimeout is how long a leader holds a watch call before it responds with nothing.
	watchTimeout = 10 * time.Second
)

// Place is a reader's next position in a shard.
type Place struct {
	Shard stream.ShardID  `json:"Shard"`
	Next  stream.Position `json:"Next"`
}

// watch is one call of Watch.
type watch struct {
	Place
	wake context.CancelFunc
}

// watches holds this node's watches. A group has an entry while its watchLoop runs.
type watches struct {
	mu     sync.Mutex
	groups map[uint32]*watchedGroup
}

type watchedGroup struct {
	all  map[*watch]struct{}
	more func() // tells the call in flight that a watch was added
}

// Watch implements broker.Broker.Watch, which documents it.
func (svc *Service) Watch(ctx context.Context, name, shard string, next stream.Position, f func()) {
	r, ok := svc.watchable(name, shard)
	if !ok {
		go f()
		return
	}
	ctx, wake := context.WithCancel(ctx)
	w, group := &watch{Place{r.Shard.ID, next}, wake}, r.Shard.Group
	svc.addWatch(group, w)
	context.AfterFunc(ctx, func() {
		svc.watches.remove(group, w)
		f()
	})
}

// watchable finds a shard in this node's metadata.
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

// asking returns a group's watches, and arranges for more to be called when one is added. If there are
// none, the caller must exit.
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

// watchLoop polls a group's leader while the group has watches.
func (svc *Service) watchLoop(group uint32) {
	for svc.askOnce(group) {
		retry.Sleep(svc.cluster.Context(), watchPause)
	}
}

// askOnce makes one watch call and wakes the watches that it names. It returns false if the group had
// none.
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

// waitReadable waits for the leader to name some of the watches. If it returns none, the caller must
// ask again.
func (svc *Service) waitReadable(ctx context.Context, group uint32, all []*watch) (some []*watch) {
	c := watchCall{Group: group, Places: make([]Place, len(all))}
	for i, w := range all {
		c.Places[i] = w.Place
	}
	var named []int
	err := svc.cluster.WithLeader(ctx, group, func(asking context.Context, node string) (err error) {
		if named, err = cluster.AtNode(asking, svc.cluster, node, callWatch, c); ctx.Err() != nil {
			return nil // our own cancellation must not evict the cached leader
		}
		return err
	})
	switch {
	case svc.cluster.Context().Err() != nil:
		return all
	case err != nil && !stream.CodeOf(err).Retryable():
		return all // the readers will get the error, or poll if the leader is an older version
	}
	for _, i := range named {
		if i >= 0 && i < len(all) {
			some = append(some, all[i])
		}
	}
	return some
}

// watchCall asks a group's leader which positions are readable.
type watchCall struct {
	Group  uint32  `json:"Group"`
	Places []Place `json:"Places"`
}

// handleWatch returns the indexes of readable positions as soon as there are any, or none after
// watchTimeout.
func (svc *Service) handleWatch(ctx context.Context, c watchCall) ([]int, error) {
	ctx, cancel := context.WithTimeout(ctx, watchTimeout)
	defer cancel()
	defer context.AfterFunc(svc.cluster.Context(), cancel)()
	for ctx.Err() == nil {
		g := svc.groups.Get(c.Group)
		if g == nil || !svc.canServe(g, ReadRequest{}) {
			return nil, cluster.ErrNoLeader
		}
		changed := g.Machine.Changed() // before the scan
		if named := readablePlaces(g, c.Places); len(named) > 0 {
			return named, nil
		}
		retry.Sleep(ctx, watchPause)
		select {
		case <-changed:
		case <-time.After(leadershipPollInterval):
		case <-ctx.Done():
		}
	}
	return nil, nil
}

func readablePlaces(g *shardgroup.Group, places []Place) (named []int) {
	damaged := !g.Coalescer.Serving() && g.Raft.Status().Quarantined != nil
	nowMs := g.Coalescer.ExpiryMs()
	for i, p := range places {
		st, ok := visibleState(g, p.Shard)
		over := !ok || st.Phase != shardlog.Open // even a prepared shard may have records in another group
		total := st.Total()
		if damaged || over || total.LastPosition >= max(p.Next, 1) && total.LastArrivalMs >= st.HorizonMs(nowMs) {
			named = append(named, i)
		}
	}
	return named
}
