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
	// unreadyAfter is how long another node must serve more groups than this node before this node reports
	// that it is not ready. It must exceed the second that link reports take to reach all nodes.
	unreadyAfter = 2 * time.Second
)

// reachability holds the link table and the readiness error that this node derives from it.
type reachability struct {
	table   links.Table
	unready atomic.Pointer[error]
}

// Links returns the table that records which nodes can call each other. The owner of the peer connections
// must keep the table up to date.
func (c *Cluster) Links() *links.Table { return &c.reach.table }

// LinkMembers returns the sorted IDs of the nodes that have not been removed, and the IDs of the metadata
// group's voters.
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

// everyLinkCheck calls f every linkCheckInterval until ctx is done.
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

// updateReadiness publishes the groups that this node cannot serve, until ctx is done. It marks this node as
// not ready while a broken link lets another node serve a strict superset of this node's groups, so that
// load balancers prefer the other node.
func (c *Cluster) updateReadiness(ctx context.Context) {
	var since time.Time
	everyLinkCheck(ctx, func() {
		var unserved []uint32
		if view := c.Links().View(); view.Partial() {
			unserved = c.unservedGroups(ctx, view)
		}
		c.Links().Update(func(r *links.Report) { r.Unserved = unserved })
		view := c.Links().View()
		switch betterNode := view.ServesMore(c.NodeID()); {
		case betterNode == "":
			since = time.Time{}
			c.reach.unready.Store(nil)
		case since.IsZero():
			since = time.Now()
		case time.Since(since) >= unreadyAfter:
			err := fmt.Errorf("%s, so node %s serves groups that this node cannot", view.MissingRoutes(c.NodeID()), betterNode)
			c.reach.unready.Store(&err)
		}
	})
}

// unservedGroups returns the sorted IDs of the groups whose leader this node does not know or cannot call.
func (c *Cluster) unservedGroups(ctx context.Context, view *links.View) []uint32 {
	reaches := func(node string) bool { return node != "" && view.Reaches(c.NodeID(), node) }
	serves := make([]bool, c.meta.Founded()+1)
	var lookups sync.WaitGroup
	for i := range serves {
		group := uint32(i)
		replicas := c.meta.Topology().Replicas(group)
		switch leader := c.KnownLeader(group); {
		case reaches(leader):
			serves[i] = true
		case group == raftlog.MetadataGroup || c.isMember(group) || !slices.ContainsFunc(replicas, reaches):
		default: // non-members are not notified of leader changes, so query the replicas
			c.ForgetLeader(group, leader)
			lookups.Go(func() { serves[i] = reaches(c.Leader(ctx, group)) })
		}
	}
	lookups.Wait()
	var unserved []uint32
	for group, served := range serves {
		if !served {
			unserved = append(unserved, uint32(group))
		}
	}
	return unserved
}

// withMissingRoutes appends any missing routes to or from this node to err, because they may be its cause.
func (c *Cluster) withMissingRoutes(err error) error {
	if routes := c.Links().View().MissingRoutes(c.NodeID()); routes != "" {
		return fmt.Errorf("%w; %s", err, routes)
	}
	return err
}
