package controller

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/placement"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// Change is an operator's request to the cluster.
type Change struct {
	Op      string `json:"Op"`      // one of the Change constants
	Node    string `json:"Node"`    // a node ID, or a unique prefix of one
	With    string `json:"With"`    // ChangeReplace: the replacement, or "" for any
	Group   uint32 `json:"Group"`   // ChangeTransfer, ChangeRebuild
	Version uint32 `json:"Version"` // ChangeFinalize: 0 for the newest that any member supports
}

// The operations of a Change. All are idempotent.
const (
	ChangeDrain    = "drain"    // move everything off a node
	ChangeActivate = "activate" // end that
	ChangeRemove   = "remove"   // permanently remove a node that has no replicas
	ChangeReplace  = "replace"  // move a node's replicas to another
	ChangeBalance  = "balance"  // even out at once
	ChangeTransfer = "transfer" // transfer a group's leadership to a node
	ChangeRebuild  = "rebuild"  // erase a replica and copy it again from the leader
	ChangeFinalize = "finalize" // use the newest formats
)

// Change returns once the change has started; the cluster's status shows its progress. An impossible
// change fails with CodeInvalidArgument and the reason.
func (ctl *Controller) Change(ctx context.Context, c Change) error {
	_, err := cluster.AtLeader(ctx, ctl.cluster, raftlog.MetadataGroup, callChange, c)
	return err
}

func (ctl *Controller) handleChange(ctx context.Context, c Change) (cluster.Empty, error) {
	if err := cluster.VerifyLeader(ctx, ctl.cluster.Raft(raftlog.MetadataGroup)); err != nil {
		return cluster.Empty{}, err
	}
	if c.Node != "" {
		id, err := ctl.nodeNamed(c.Node)
		if err != nil {
			return cluster.Empty{}, err
		}
		c.Node = id
	}
	return cluster.Empty{}, ctl.applyChange(ctx, c)
}

func (ctl *Controller) applyChange(ctx context.Context, c Change) error {
	switch c.Op {
	case ChangeDrain:
		return ctl.drain(ctx, c.Node)
	case ChangeActivate:
		return ctl.setNode(ctx, c.Node, metadata.NodeActive)
	case ChangeRemove:
		return ctl.removeNode(ctx, c.Node)
	case ChangeReplace:
		return ctl.replaceNode(ctx, c)
	case ChangeBalance:
		ctl.mu.Lock()
		defer ctl.mu.Unlock()
		ctl.balanceUntil = time.Now().Add(hurryFor)
		return nil
	case ChangeTransfer:
		if view := ctl.cluster.Links().View(); view.Rank(c.Node).Uncallable && view.Avoided(c.Node) {
			return stream.Errorf(stream.CodeInvalidArgument, "cannot transfer leadership to node %s: it is cut off from other nodes", c.Node)
		}
		return ctl.cluster.WithLeader(ctx, c.Group, func(ctx context.Context, leader string) error {
			return ctl.changeMember(ctx, leader, memberCall{Group: c.Group, Action: memberTransfer, Node: c.Node})
		})
	case ChangeRebuild:
		return ctl.rebuildReplica(ctx, c)
	case ChangeFinalize:
		return ctl.cluster.Finalize(ctx, c.Version)
	}
	return stream.Errorf(stream.CodeInvalidArgument, "unknown cluster change %q", c.Op)
}

// nodeNamed returns the ID of the only node with the given prefix.
func (ctl *Controller) nodeNamed(text string) (string, error) {
	var found []string
	for _, n := range ctl.meta.Topology().Nodes {
		if len(text) <= len(n.ID) && n.ID[:len(text)] == text {
			found = append(found, n.ID)
		}
	}
	switch len(found) {
	case 0:
		return "", stream.Errorf(stream.CodeNotFound, "node %s not found in the cluster", text)
	case 1:
		return found[0], nil
	}
	return "", stream.Errorf(stream.CodeInvalidArgument, "node ID prefix %q is ambiguous: it matches %d nodes: %v", text, len(found), found)
}

// snapshot returns a view of the cluster and, for each group, the nodes that are assigned to it or are
// members according to its leader.
func (ctl *Controller) snapshot(ctx context.Context) (clusterView, []placement.Replicas) {
	t := ctl.meta.Topology()
	s := clusterView{topology: t, status: ctl.cluster.Survey(ctx, t)}
	ctl.classifyNodes(&s)
	var all []placement.Replicas
	for id := uint32(0); id <= ctl.meta.Founded(); id++ {
		r := placement.Replicas{Group: id, Nodes: slices.Clone(t.Replicas(id))}
		if _, lead, ok := s.leaderOf(id); ok {
			for _, m := range lead.Members {
				if (m.Voter || id != raftlog.MetadataGroup) && !slices.Contains(r.Nodes, m.Node) {
					r.Nodes = append(r.Nodes, m.Node)
				}
			}
		}
		slices.Sort(r.Nodes)
		all = append(all, r)
	}
	return s, all
}

func (ctl *Controller) drain(ctx context.Context, id string) error {
	s, all := ctl.snapshot(ctx)
	if err := placement.CanDrain(id, s.nodes, all[1:], int(s.topology.Replication)); err != nil {
		return stream.Errorf(stream.CodeInvalidArgument, "%v", err)
	}
	return ctl.setNode(ctx, id, metadata.NodeDraining)
}

func (ctl *Controller) removeNode(ctx context.Context, id string) error {
	s, all := ctl.snapshot(ctx)
	if err := placement.CanRemove(id, s.nodes, all); err != nil {
		return stream.Errorf(stream.CodeInvalidArgument, "%v", err)
	}
	return ctl.setNode(ctx, id, metadata.NodeRemoved)
}

func (ctl *Controller) setNode(ctx context.Context, id string, state metadata.NodeState) error {
	_, err := ctl.cluster.ProposeMetadata(ctx, &metadata.SetNode{ID: id, State: state})
	ctl.faultPoint(fault.NodeChanged)
	return err
}

// replaceNode moves a node's replicas to another node.
func (ctl *Controller) replaceNode(ctx context.Context, c Change) error {
	s, _ := ctl.snapshot(ctx)
	if c.With != "" {
		id, err := ctl.nodeNamed(c.With)
		if err != nil {
			return err
		}
		c.With = id
	}
	if n, _ := s.topology.Node(c.Node); n.State == metadata.NodeRemoved {
		return nil
	}
	if err := s.canReplace(c.Node, c.With); err != nil {
		return err
	}
	if err := ctl.setNode(ctx, c.Node, metadata.NodeDraining); err != nil || c.With == "" {
		return err
	}
	for id := uint32(1); id <= ctl.meta.Founded(); id++ {
		was := ctl.meta.Topology().Replicas(id)
		i := slices.Index(was, c.Node)
		if i < 0 || !ctl.meta.Bootstrapped(id) || // an uncreated group is moved later, by the controller
			slices.Contains(was, c.With) {
			continue
		}
		want := slices.Clone(was)
		want[i] = c.With
		slices.Sort(want)
		if _, err := ctl.cluster.ProposeMetadata(ctx, &metadata.Place{Group: id, Was: was, Nodes: want}); err != nil {
			return err
		}
		ctl.faultPoint(fault.GroupPlaced)
	}
	return nil
}

// canReplace returns nil if, for each of the node's groups, some reachable node does not have a
// replica yet.
func (s *clusterView) canReplace(node, with string) error {
	var spares []string
	for _, n := range s.nodes {
		if _, reached := s.status[n.ID]; n.State == placement.Active && reached && n.ID != node {
			spares = append(spares, n.ID)
		}
	}
	if with != "" && !slices.Contains(spares, with) {
		return stream.Errorf(stream.CodeInvalidArgument, "node %s cannot be the replacement: choose a different node that is active and reachable", with)
	}
	for i, held := range s.topology.Groups {
		free := func(spare string) bool { return !slices.Contains(held, spare) }
		if slices.Contains(held, node) && !slices.ContainsFunc(spares, free) {
			return stream.Errorf(stream.CodeInvalidArgument, "no other node can take over group %d; join a new node to the cluster first", i+1)
		}
	}
	return nil
}

// rebuildReplica removes a replica from its group and erases it. The controller then adds it again.
func (ctl *Controller) rebuildReplica(ctx context.Context, c Change) error {
	s, _ := ctl.snapshot(ctx)
	leader, lead, ok := s.leaderOf(c.Group)
	switch {
	case c.Group == raftlog.MetadataGroup:
		return stream.Errorf(stream.CodeInvalidArgument, "a metadata replica cannot be repaired in place; a corrupt one is rebuilt when its node starts")
	case !ok:
		return stream.Errorf(stream.CodeUnavailable, "group %d has no leader: its other replicas must be running", c.Group)
	case leader == c.Node:
		return stream.Errorf(stream.CodeInvalidArgument, "node %s is the leader of group %d; transfer leadership first", c.Node, c.Group)
	case len(lead.Members) < 2:
		return stream.Errorf(stream.CodeInvalidArgument, "group %d has no other replica", c.Group)
	}
	if err := dispensable(s, lead, c.Node); err != nil {
		return err
	}
	defer ctl.hold(replica{c.Node, c.Group})()
	if err := ctl.changeMember(ctx, leader, memberCall{c.Group, memberRemove, c.Node, lead.Since}); err != nil {
		return err
	}
	if err := ctl.callReplica(ctx, c.Node, callRebuild, c.Group); err != nil {
		return fmt.Errorf("remove the corrupt replica: %w", err)
	}
	return nil
}

// dispensable returns nil if a group is safe without a replica: enough voters remain, and a majority
// of them is caught up. Otherwise the loss of one more disk could lose acknowledged records.
func dispensable(s clusterView, lead cluster.GroupReport, node string) error {
	voters, whole := 0, 0
	var missing []string
	for _, m := range lead.Members {
		switch {
		case !m.Voter || m.Node == node:
			continue
		case caughtUp(s.status, lead.ID, m.Node, lead):
			whole++
		default:
			missing = append(missing, m.Node)
		}
		voters++
	}
	if need := s.topology.Enough(); voters < need {
		return stream.Errorf(stream.CodeUnavailable, "without node %s, only %d voters of group %d would remain; %d are required", node, voters, lead.ID, need)
	}
	if whole <= voters/2 {
		return stream.Errorf(stream.CodeUnavailable, "only %d of the other %d voters of group %d are caught up; wait for nodes %v, then retry",
			whole, voters, lead.ID, missing)
	}
	return nil
}
