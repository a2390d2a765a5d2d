package broker

import (
	"context"
	"encoding/hex"
	"errors"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// NodeStatus is what a node tells of itself.
type NodeStatus struct {
	Node      string
	Supports  uint32 // version of formats
	NowMs     int64  // its wall clock
	StartedMs int64
	Ready     string // why it does not serve; "" if it does
	Full      bool   // its disk takes no records
	Groups    []GroupReport
}

// GroupReport is how one replica does.
type GroupReport struct {
	ID          uint32
	State       string // as in raftlog.GroupStatus
	Leader      string
	Term        uint64
	First, Last uint64
	Applied     uint64
	Since       uint64 // index of the entry that made the members so
	Members     []raftlog.Member
	Receiving   bool   // the whole state, from another node
	Quarantined string // why, "" if it is not
	Mark        shardlog.Mark
}

// Group finds the report of one group.
func (s NodeStatus) Group(id uint32) (GroupReport, bool) {
	for _, g := range s.Groups {
		if g.ID == id {
			return g, true
		}
	}
	return GroupReport{}, false
}

func (b Local) status(context.Context, nothing) (NodeStatus, error) {
	s := NodeStatus{Node: b.self(), Supports: b.cfg.Supports, NowMs: b.nowMs(), StartedMs: b.startMs}
	if err := b.unready(); err != nil {
		s.Ready = err.Error()
	}
	s.Full = errors.Is(b.deps.Store.CheckWritable(0), storage.ErrDiskFull)
	s.Groups = append(s.Groups, report(b.metaGroup()))
	for _, g := range b.groupList() {
		r := report(g.raft)
		r.Mark = g.machine.Mark()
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

// survey asks every member how it does. Those that do not answer are absent.
func (b *Broker) survey(ctx context.Context, t *metadata.Topology) map[string]NodeStatus {
	ctx, cancel := context.WithTimeout(ctx, askPatience)
	defer cancel()
	var mu sync.Mutex
	var all sync.WaitGroup
	found := make(map[string]NodeStatus, len(t.Nodes))
	for _, n := range t.Nodes {
		if n.State == metadata.NodeRemoved {
			continue
		}
		all.Go(func() {
			var s NodeStatus
			var err error
			if n.ID == b.self() {
				s, err = b.Local().status(ctx, nothing{})
			} else {
				s, err = callPeer[NodeStatus](ctx, b, n.ID, callStatus, nothing{})
			}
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

// leadOf is the report of the replica that leads a group.
func leadOf(found map[string]NodeStatus, id uint32) (node string, lead GroupReport, ok bool) {
	for n, s := range found {
		if g, here := s.Group(id); here && g.State == "leader" && (!ok || g.Term > lead.Term) {
			node, lead, ok = n, g, true
		}
	}
	return node, lead, ok
}

// ClusterStatus is the cluster as one node sees it.
type ClusterStatus struct {
	Cluster string // its identity
	By      string // the node that tells
	Leader  string // of the metadata, "" if there is none
	Stale   bool   // there is no leader: the desired state may be old
	Formed  bool
	Version uint32
	Expect  uint32
	Nodes   []MemberStatus
	Groups  []PlacementStatus
	// Todo is what the leader is about to do, or can not do and why.
	Todo []string

	// The broker leaves these settings zero, for the node that serves the request to fill in.
	Replication uint32
	StrictAuth  bool
	PeerTLS     bool
}

// MemberStatus is a member and what it told of itself.
type MemberStatus struct {
	metadata.Node

	Reached bool
	LostFor time.Duration // 0 if it is reached
	SkewMs  int64         // of its clock against that of who tells
	Status  NodeStatus
}

// PlacementStatus is a group: where it is to be, and where it is.
type PlacementStatus struct {
	ID      uint32
	Want    []string // of the metadata group: all members
	Leader  string
	Members []raftlog.Member
	Last    uint64
	Shards  int
}

// ClusterStatus tells how the cluster does: as the leader of the metadata sees it,
// or, without one, as this node does.
func (b *Broker) ClusterStatus(ctx context.Context) (ClusterStatus, error) {
	s, err := atMeta(ctx, b, callCluster, nothing{}, b.Local().clusterStatus)
	if stream.CodeOf(err) == stream.CodeUnavailable {
		s, err = b.Local().clusterStatus(ctx, nothing{})
		s.Stale = true
	}
	return s, err
}

func (b Local) clusterStatus(ctx context.Context, _ nothing) (ClusterStatus, error) {
	t := b.meta.Topology()
	cluster := b.meta.Cluster()
	s := ClusterStatus{
		Cluster: hex.EncodeToString(cluster[:]), By: b.self(), Leader: b.metaGroup().LeaderID(),
		Formed: t.Formed, Version: t.Version, Expect: t.Expect, Todo: b.placer.todo(),
	}
	found := b.survey(ctx, t)
	now := b.nowMs()
	for _, n := range t.Nodes {
		m := MemberStatus{Node: n}
		m.Status, m.Reached = found[n.ID]
		if m.Reached {
			m.SkewMs = m.Status.NowMs - now
		} else if n.State != metadata.NodeRemoved {
			m.LostFor = b.placer.lostFor(n.ID)
		}
		s.Nodes = append(s.Nodes, m)
	}
	for id := uint32(0); id <= b.meta.Founded(); id++ {
		p := PlacementStatus{ID: id, Want: t.Replicas(id), Shards: b.meta.Load(id)}
		if node, lead, ok := leadOf(found, id); ok {
			p.Leader, p.Members, p.Last = node, lead.Members, lead.Last
		}
		s.Groups = append(s.Groups, p)
	}
	return s, nil
}
