package cluster

import (
	"context"
	"slices"
	"sync"
	"time"
)

// remotePollInterval is how often replicas elsewhere are asked who leads a group, while
// something waits for the answer of its leader.
const remotePollInterval = time.Second

// remoteTenures are the reigns of groups that this node has no replica of. Nobody tells
// it when they end: it asks, as long as something that was forwarded is not answered.
type remoteTenures struct {
	mu     sync.Mutex
	groups map[uint32]*remoteGroup
}

// remoteGroup is a group to whose leader something was forwarded.
type remoteGroup struct {
	tenure     *tenure
	waiting    int
	challenger string // whom the replicas have named last instead
}

// while is reigns.while for such a group.
func (d *remoteTenures) while(ctx context.Context, c *Cluster, group uint32, node string) (context.Context, context.CancelFunc) {
	d.mu.Lock()
	g := d.groups[group]
	if g == nil {
		g = &remoteGroup{tenure: newTenure(c.ctx, node)}
		if d.groups == nil {
			d.groups = make(map[uint32]*remoteGroup)
		}
		d.groups[group] = g
		c.Go(func() { d.watch(c, group, g) })
	}
	if g.tenure.node != node {
		d.succeed(c, g, node, deposedTimeout)
	}
	g.waiting++
	now := g.tenure
	d.mu.Unlock()

	ctx, end := context.WithCancel(ctx)
	stop := context.AfterFunc(now.ctx, end)
	return ctx, sync.OnceFunc(func() {
		stop()
		end()
		d.mu.Lock()
		g.waiting--
		d.mu.Unlock()
	})
}

// succeed begins another reign; what waits for the one before has so long yet. d.mu
// is held.
func (d *remoteTenures) succeed(c *Cluster, g *remoteGroup, node string, patience time.Duration) {
	time.AfterFunc(patience, g.tenure.end)
	g.tenure, g.challenger = newTenure(c.ctx, node), ""
}

// watch asks as long as something waits.
func (d *remoteTenures) watch(c *Cluster, group uint32, g *remoteGroup) {
	tick := time.NewTicker(remotePollInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-c.ctx.Done():
			return
		}
		d.mu.Lock()
		if g.waiting == 0 {
			g.tenure.end()
			delete(d.groups, group)
			d.mu.Unlock()
			return
		}
		leader := g.tenure.node
		d.mu.Unlock()
		others := slices.DeleteFunc(slices.Clone(c.meta.Topology().Replicas(group)), func(n string) bool { return n == leader })
		if next := d.observe(c, g, leader, c.askReplicas(c.ctx, group, others)); next != "" {
			c.RememberLeader(group, next)
		}
	}
}

// observe takes what the other replicas say. They may lag behind: only who is named
// twice has taken the leader's place, and is returned.
func (d *remoteTenures) observe(c *Cluster, g *remoteGroup, leader, named string) (next string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case g.tenure.node != leader: // it is known already
	case named == "" || named == leader:
		g.challenger = ""
	case named != g.challenger:
		g.challenger = named
	default:
		d.succeed(c, g, named, 0)
		return named
	}
	return ""
}
