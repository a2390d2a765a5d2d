package cluster

import (
	"context"
	"errors"
	"sync"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
)

// NodeStatus is a node's report about itself.
type NodeStatus struct {
	Node      string        `json:"Node"`
	Supports  uint32        `json:"Supports"` // version of formats
	NowMs     int64         `json:"NowMs"`    // its wall clock
	StartedMs int64         `json:"StartedMs"`
	Ready     string        `json:"Ready"` // why it does not serve, or ""
	Full      bool          `json:"Full"`  // its disk is too full for records
	Groups    []GroupReport `json:"Groups"`

	// Older releases omit and ignore these. A node with tiered storage does not report its disk.
	GroupsPerNode  int   `json:"GroupsPerNode,omitempty"`
	DiskUsedBytes  int64 `json:"DiskUsedBytes,omitempty"`
	DiskTotalBytes int64 `json:"DiskTotalBytes,omitempty"`
}

// GroupReport is the state of one replica.
type GroupReport struct {
	ID          uint32           `json:"ID"`
	State       string           `json:"State"` // as in raftlog.GroupStatus
	Leader      string           `json:"Leader"`
	Term        uint64           `json:"Term"`
	First       uint64           `json:"First"`
	Last        uint64           `json:"Last"`
	Applied     uint64           `json:"Applied"`
	Since       uint64           `json:"Since"` // log index of the current membership
	Members     []raftlog.Member `json:"Members"`
	Receiving   bool             `json:"Receiving"`   // a snapshot is arriving
	Quarantined string           `json:"Quarantined"` // why, "" if it is not
	Mark        Mark             `json:"Mark"`
	StoredBytes int64            `json:"StoredBytes,omitempty"` // of a group of shards, from its leader
}

// Group returns the report of one group.
func (s NodeStatus) Group(id uint32) (GroupReport, bool) {
	for _, g := range s.Groups {
		if g.ID == id {
			return g, true
		}
	}
	return GroupReport{}, false
}

func (c *Cluster) handleStatus(context.Context, Empty) (NodeStatus, error) {
	s := NodeStatus{Node: c.NodeID(), Supports: c.cfg.Self.Supports, NowMs: c.NowMs(), StartedMs: c.startMs}
	if err := c.notReady(); err != nil {
		s.Ready = err.Error()
	}
	s.Full = c.health.Disks().Full() || errors.Is(c.deps.Store.CheckWritable(0), storage.ErrDiskFull)
	s.GroupsPerNode = c.cfg.GroupsPerNode
	if free, total, _, err := c.deps.Store.Space(); err == nil && !c.cfg.Tiered {
		s.DiskUsedBytes, s.DiskTotalBytes = int64(total-min(free, total)), int64(total)
	}
	s.Groups = append(s.Groups, report(c.metaGroup()))
	for _, g := range c.Replicas() {
		r := report(g.Raft)
		if m, ok := g.Machine.(interface{ Mark() Mark }); ok {
			r.Mark = m.Mark()
		}
		if state, ok := g.State.(interface{ StoredBytes() int64 }); ok && r.State == "leader" {
			r.StoredBytes = state.StoredBytes()
		}
		s.Groups = append(s.Groups, r)
	}
	return s, nil
}

func report(g *raftlog.Group) GroupReport {
	st := g.Status()
	r := GroupReport{
		ID: st.ID, State: st.State, Leader: st.Leader, Term: st.Term, First: st.First, Last: max(st.Last, st.Applied),
		Applied: st.Applied, Since: st.Membership.Index, Members: st.Membership.Members, Receiving: st.Receiving,
	}
	if st.Quarantined != nil {
		r.Quarantined = st.Quarantined.Error()
	}
	return r
}

// Survey asks every member for its status. Members that do not respond within QueryTimeout are
// omitted.
func (c *Cluster) Survey(ctx context.Context, t *metadata.Topology) map[string]NodeStatus {
	ctx, cancel := context.WithTimeout(ctx, QueryTimeout)
	defer cancel()
	var mu sync.Mutex
	var all sync.WaitGroup
	found := make(map[string]NodeStatus, len(t.Nodes))
	for _, n := range t.Nodes {
		if n.State == metadata.NodeRemoved {
			continue
		}
		all.Go(func() {
			s, err := AtNode(ctx, c, n.ID, callStatus, Empty{})
			if err != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			found[n.ID] = s
		})
	}
	all.Wait()
	return found
}
