package controller

import (
	"context"
	"encoding/hex"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// leaderOf returns the leader with the highest term in a group, and its report.
func leaderOf(found map[string]cluster.NodeStatus, id uint32) (node string, lead cluster.GroupReport, ok bool) {
	for n, s := range found {
		if g, here := s.Group(id); here && g.State == "leader" && (!ok || g.Term > lead.Term) {
			node, lead, ok = n, g, true
		}
	}
	return node, lead, ok
}

// ClusterStatus is the cluster as one node sees it.
type ClusterStatus struct {
	Cluster string            `json:"Cluster"` // its identity
	By      string            `json:"By"`      // the reporting node
	Leader  string            `json:"Leader"`  // of the metadata, "" if there is none
	Stale   bool              `json:"Stale"`   // there is no leader, so the desired state may be outdated
	Formed  bool              `json:"Formed"`
	Version uint32            `json:"Version"`
	Expect  uint32            `json:"Expect"`
	Nodes   []MemberStatus    `json:"Nodes"`
	Groups  []PlacementStatus `json:"Groups"`
	// Todo describes what the leader is about to do, or cannot do and why.
	Todo []string `json:"Todo"`

	// The broker leaves these settings zero, for the node that serves the request to fill in.
	Replication uint32 `json:"Replication,omitempty"`
	StrictAuth  bool   `json:"StrictAuth,omitempty"`
	PeerTLS     bool   `json:"PeerTLS,omitempty"`
}

// MemberStatus is a member and its report.
type MemberStatus struct {
	metadata.Node

	Reached bool               `json:"Reached"`
	LostFor time.Duration      `json:"LostFor"` // 0 if it is reached
	SkewMs  int64              `json:"SkewMs"`  // relative to the reporting node's clock
	Status  cluster.NodeStatus `json:"Status"`
}

// PlacementStatus is a group's assigned and actual membership.
type PlacementStatus struct {
	ID      uint32           `json:"ID"`
	Want    []string         `json:"Want"` // the assigned nodes; empty for the metadata group
	Leader  string           `json:"Leader"`
	Members []raftlog.Member `json:"Members"`
	Last    uint64           `json:"Last"`
	Shards  int              `json:"Shards"`
}

// Status returns the cluster's status as seen by the metadata leader or, if there is none, by this
// node.
func (ctl *Controller) Status(ctx context.Context) (ClusterStatus, error) {
	s, err := cluster.AtLeaderUntilStale(ctx, ctl.cluster, raftlog.MetadataGroup, callCluster, cluster.Empty{})
	if stream.CodeOf(err) == stream.CodeUnavailable {
		s, err = ctl.handleStatus(ctx, cluster.Empty{})
		s.Stale = true
	}
	return s, err
}

func (ctl *Controller) handleStatus(ctx context.Context, _ cluster.Empty) (ClusterStatus, error) {
	t := ctl.meta.Topology()
	id := ctl.meta.Cluster()
	s := ClusterStatus{
		Cluster: hex.EncodeToString(id[:]), By: ctl.cluster.NodeID(), Leader: ctl.cluster.Raft(raftlog.MetadataGroup).LeaderID(),
		Formed: t.Formed, Version: t.Version, Expect: t.Expect, Todo: ctl.pendingWork(),
	}
	now := ctl.cluster.NowMs() // nodes answer at once, but the survey waits for any that hangs
	found := ctl.cluster.Survey(ctx, t)
	for _, n := range t.Nodes {
		m := MemberStatus{Node: n}
		m.Status, m.Reached = found[n.ID]
		if m.Reached {
			m.SkewMs = m.Status.NowMs - now
		} else if n.State != metadata.NodeRemoved {
			m.LostFor = ctl.lostFor(n.ID)
		}
		s.Nodes = append(s.Nodes, m)
	}
	view := clusterView{topology: t, status: found}
	view.index()
	for id := uint32(0); id <= ctl.meta.Founded(); id++ {
		p := PlacementStatus{ID: id, Want: t.Replicas(id), Shards: ctl.meta.Load(id)}
		if node, lead, ok := view.leaderOf(id); ok {
			p.Leader, p.Members, p.Last = node, lead.Members, lead.Last
		}
		s.Groups = append(s.Groups, p)
	}
	return s, nil
}
