package cluster

import (
	"context"
	"slices"
	"sync"
	"time"
)

// remotePollInterval is how often other replicas are asked who leads a group while a forwarded call is
// outstanding.
const remotePollInterval = time.Second

// remoteTenures tracks the leaders of groups that have no replica on this node. Nothing notifies the
// node of a change, so it polls while forwarded calls are outstanding.
type remoteTenures struct {
	mu     sync.Mutex
	groups map[uint32]*remoteGroup
}

// remoteGroup is a group with calls forwarded to its leader.
type remoteGroup struct {
	tenure     *tenure
	waiting    int
	challenger string // the other leader that the replicas named last
}

// while is tenureTracker.while for a group without a local replica.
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

// succeed starts a new tenure and ends the previous one after a grace period. d.mu must be held.
func (d *remoteTenures) succeed(c *Cluster, g *remoteGroup, node string, grace time.Duration) {
	time.AfterFunc(grace, g.tenure.end)
	g.tenure, g.challenger = newTenure(c.ctx, node), ""
}

// watch polls the group's replicas while calls are outstanding.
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

// observe processes the leader that other replicas named. They may lag, so a new leader is accepted
// and returned only when it is named twice in a row.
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
