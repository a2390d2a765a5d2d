package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/host/links"
	"github.com/runnel-io/runnel/raftlog"
)

const (
	linkCheckInterval = 250 * time.Millisecond
	// unreadyAfter is how long another node must have served more before this one turns unready. The
	// reports of a change take a second to spread.
	unreadyAfter = 2 * time.Second
)

// reachability is what this node concludes from the table of links.
type reachability struct {
	table   links.Table
	unready atomic.Pointer[error]
}

// Links returns the table of who can call whom. The owner of the peer connections keeps it current.
func (c *Cluster) Links() *links.Table { return &c.reach.table }

// LinkMembers returns the nodes that have not been removed, in order, and the metadata group's voters.
func (c *Cluster) LinkMembers() (ids, voters []string) {
	for _, n := range c.meta.Topology().Nodes {
		if n.State != metadata.NodeRemoved {
			ids = append(ids, n.ID)
		}
	}
	slices.Sort(ids)
	return ids, voterIDs(c.metaGroup().Members())
}

func voterIDs(members []raftlog.Member) (ids []string) {
	for _, m := range members {
		if m.Voter {
			ids = append(ids, m.Node)
		}
	}
	return ids
}

// everyLinkCheck calls f regularly until ctx ends.
func everyLinkCheck(ctx context.Context, f func()) {
	ticker := time.NewTicker(linkCheckInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			f()
		case <-ctx.Done():
			return
		}
	}
}

// compareService makes this node unready while a broken link lets another node serve strictly more groups.
func (c *Cluster) compareService(ctx context.Context) {
	var since time.Time
	everyLinkCheck(ctx, func() {
		var unserved []uint32
		if view := c.Links().View(); view.Partial() {
			unserved = c.unservedGroups(ctx, view)
		}
		c.Links().Update(func(r *links.Report) { r.Unserved = unserved })
		view := c.Links().View()
		switch better := view.ServesMore(c.NodeID()); {
		case better == "":
			since = time.Time{}
			c.reach.unready.Store(nil)
		case since.IsZero():
			since = time.Now()
		case time.Since(since) >= unreadyAfter:
			err := fmt.Errorf("%s, so node %s serves groups that this node cannot", view.MissingRoutes(c.NodeID()), better)
			c.reach.unready.Store(&err)
		}
	})
}

// unservedGroups returns the groups whose leader this node does not know or cannot call, in order.
func (c *Cluster) unservedGroups(ctx context.Context, view *links.View) []uint32 {
	reaches := func(node string) bool { return node != "" && view.Reaches(c.NodeID(), node) }
	serves := make([]bool, c.meta.Founded()+1)
	var asking sync.WaitGroup
	for i := range serves {
		group := uint32(i)
		replicas := c.meta.Topology().Replicas(group)
		switch leader := c.KnownLeader(group); {
		case reaches(leader):
			serves[i] = true
		case group == raftlog.MetadataGroup || c.isMember(group) || !slices.ContainsFunc(replicas, reaches):
		default: // nothing tells this node of a new leader
			c.ForgetLeader(group, leader)
			asking.Go(func() { serves[i] = reaches(c.Leader(ctx, group)) })
		}
	}
	asking.Wait()
	var unserved []uint32
	for group, served := range serves {
		if !served {
			unserved = append(unserved, uint32(group))
		}
	}
	return unserved
}

// withMissingRoutes adds the missing routes to an error that they may explain.
func (c *Cluster) withMissingRoutes(err error) error {
	if routes := c.Links().View().MissingRoutes(c.NodeID()); routes != "" {
		return fmt.Errorf("%w; %s", err, routes)
	}
	return err
}
