package broker

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/placement"
	"github.com/runnel-io/runnel/internal/fault"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// member is this node as it joins the cluster.
func (b *Broker) member() metadata.Node {
	a := b.cfg.Advertised
	return metadata.Node{
		ID: b.cfg.NodeID, Zone: b.cfg.Zone, Peer: a.Peer, HTTP: a.HTTP, GRPC: a.GRPC, Admin: a.Admin,
		CertName: b.cfg.CertName, Supports: b.cfg.Supports, Start: b.cfg.Start,
	}
}

// Topology is what the cluster consists of, as far as this node knows.
func (b *Broker) Topology() *metadata.Topology { return b.meta.Topology() }

// MetadataLeader is who leads the metadata, "" if this node knows nobody.
func (b *Broker) MetadataLeader() string { return b.metaGroup().LeaderID() }

// JoinAnswer is what a node that joins is told.
type JoinAnswer struct {
	Cluster string // hex
	Nodes   []metadata.Node
}

// Join makes a node a member, or takes its addresses anew.
func (b *Broker) Join(ctx context.Context, n metadata.Node) (JoinAnswer, error) {
	return atMeta(ctx, b, callJoin, n, b.Local().join)
}

func (b Local) join(ctx context.Context, n metadata.Node) (JoinAnswer, error) {
	if !b.founded() {
		return JoinAnswer{}, stream.Errorf(stream.CodeUnavailable, "the cluster is bootstrapping")
	}
	if _, err := b.propose(ctx, &metadata.Join{Node: n}); err != nil {
		return JoinAnswer{}, err
	}
	b.pass(fault.NodeJoined)
	cluster := b.meta.Cluster()
	return JoinAnswer{Cluster: hex.EncodeToString(cluster[:]), Nodes: b.meta.Topology().Nodes}, nil
}

// announceAfter is when a node tries again to tell the others where it is.
const announceAfter = time.Second

// announce tells the cluster this node's addresses and program, which may have
// changed while it was down. It does without only if the cluster has them now: this
// node's copy of the metadata may be older than what it said last.
func (b *Broker) announce(ctx context.Context) {
	for ctx.Err() == nil {
		if b.founded() {
			fresh := b.freshen(ctx) == nil // not if the others look for it elsewhere
			me := b.member()
			if known, ok := b.meta.Topology().Node(me.ID); ok && known.State != metadata.NodeRemoved {
				me.State, me.JoinedMs = known.State, known.JoinedMs
				if fresh && known == me {
					return
				}
			}
			if _, err := b.Join(ctx, b.member()); err == nil {
				return
			} else if code := stream.CodeOf(err); code == stream.CodeInvalidArgument || code == stream.CodeAccessDenied {
				b.log.Error("the cluster rejected this node", "error", err)
			}
		}
		select {
		case <-time.After(announceAfter):
		case <-ctx.Done():
		}
	}
}

// Actions of a memberCall.
const (
	memberAdd      = "add"
	memberPromote  = "promote"
	memberDemote   = "demote"
	memberRemove   = "remove"
	memberTransfer = "transfer to"
)

// memberCall changes the members of a group at its leader, if they are still those
// that it was decided by: a call that comes late, or twice, would else take members
// away from a group that has got others. A transfer changes no members.
type memberCall struct {
	Group  uint32
	Action string
	Node   string
	Since  uint64 // index of the entry that made the members so
}

// changeMember has the leader of a group change its members. Who leads is taken from
// the picture that the change was decided in: this node may have a replica that was
// taken out without hearing of it, and hears no leader.
func (b *Broker) changeMember(ctx context.Context, leader string, c memberCall) error {
	_, err := atNode(ctx, b, leader, callMember, c, b.Local().changeMember)
	return err
}

func (b Local) changeMember(ctx context.Context, c memberCall) (nothing, error) {
	if c.Since == 0 && c.Action != memberTransfer {
		return nothing{}, stream.Errorf(stream.CodeInvalidArgument, "%s %s in group %d: the request lacks the expected membership index", c.Action, c.Node, c.Group)
	}
	g := b.metaGroup()
	if c.Group != raftlog.MetadataGroup {
		d := b.group(c.Group)
		if d == nil {
			return nothing{}, errNoLeader
		}
		g = d.raft
	}
	var err error
	switch c.Action {
	case memberAdd:
		err = g.AddLearner(ctx, c.Node, c.Since)
	case memberPromote:
		err = g.Promote(ctx, c.Node, c.Since)
	case memberDemote:
		err = g.Demote(ctx, c.Node, c.Since)
	case memberRemove:
		err = g.Remove(ctx, c.Node, c.Since)
	case memberTransfer:
		err = g.Transfer(ctx, c.Node)
	default:
		return nothing{}, stream.Errorf(stream.CodeInvalidArgument, "unknown membership action %q", c.Action)
	}
	if errors.Is(err, raftlog.ErrNotLeader) || errors.Is(err, raftlog.ErrMembersChanged) { // nothing is done, and who asks has to look again
		return nothing{}, stream.Errorf(stream.CodeUnavailable, "%s %s in group %d: %w", c.Action, c.Node, c.Group, err)
	}
	if err != nil {
		return nothing{}, stream.Errorf(stream.CodeUnknownOutcome, "%s %s in group %d: %w", c.Action, c.Node, c.Group, err)
	}
	return nothing{}, nil
}

// members are those of a group that this node leads.
func (b Local) members(ctx context.Context, id uint32) ([]raftlog.Member, error) {
	g := b.group(id)
	if g == nil {
		return nil, errNoLeader
	}
	members, err := g.raft.Agreed(ctx)
	if err != nil {
		return nil, stream.Wrap(stream.CodeUnavailable, err, "this node is not the group's leader")
	}
	return members, nil
}

// agreed are the members of a group by a committed configuration, as its leader
// tells.
func (b *Broker) agreed(ctx context.Context, leader string, id uint32) ([]raftlog.Member, error) {
	return atNode(ctx, b, leader, callMembers, id, b.Local().members)
}

// uncounted returns nil if the leader of a group, which is another node, says that
// this node is no member.
func (b *Broker) uncounted(ctx context.Context, id uint32) error {
	var members []raftlog.Member
	err := b.atLeader(ctx, id, func(ctx context.Context, leader string) (err error) {
		members, err = b.agreed(ctx, leader, id)
		return err
	})
	if err != nil {
		return fmt.Errorf("ask the leader of group %d whether this node is a member: %w", id, err)
	}
	if slices.ContainsFunc(members, func(m raftlog.Member) bool { return m.Node == b.self() }) {
		return stream.Errorf(stream.CodeInvalidArgument, "cannot discard the replica: this node is still a member of group %d", id)
	}
	return nil
}

// Change is what an operator asks of the cluster.
type Change struct {
	Op      string // one of the Change constants
	Node    string // its id, or the beginning of it that is no other's
	With    string // ChangeReplace: the node that takes over, "" for whichever
	Group   uint32 // ChangeTransfer, ChangeRebuild
	Version uint32 // ChangeFinalize: 0 for the newest that a member knows
}

// What can be asked for. All may be repeated.
const (
	ChangeDrain    = "drain"    // move everything off a node
	ChangeActivate = "activate" // end that
	ChangeRemove   = "remove"   // a node that holds nothing leaves for ever
	ChangeReplace  = "replace"  // a node's replicas go to another
	ChangeBalance  = "balance"  // even out at once
	ChangeTransfer = "transfer" // hand the lead of a group to a node
	ChangeRebuild  = "rebuild"  // a replica is removed and comes again from the others
	ChangeFinalize = "finalize" // use the newest formats
)

// Change asks the cluster for something and returns when it has begun; ClusterStatus
// tells how it goes on. Errors: CodeInvalidArgument for what can not be done, with
// the reason.
func (b *Broker) Change(ctx context.Context, c Change) error {
	_, err := atMeta(ctx, b, callChange, c, b.Local().change)
	return err
}

func (b Local) change(ctx context.Context, c Change) (nothing, error) {
	if err := verify(ctx, b.metaGroup()); err != nil {
		return nothing{}, err
	}
	if c.Node != "" {
		id, err := b.nodeNamed(c.Node)
		if err != nil {
			return nothing{}, err
		}
		c.Node = id
	}
	return nothing{}, b.changeHere(ctx, c)
}

func (b Local) changeHere(ctx context.Context, c Change) error {
	switch c.Op {
	case ChangeDrain:
		return b.drain(ctx, c.Node)
	case ChangeActivate:
		return b.setNode(ctx, c.Node, metadata.NodeActive)
	case ChangeRemove:
		return b.removeNode(ctx, c.Node)
	case ChangeReplace:
		return b.replaceNode(ctx, c)
	case ChangeBalance:
		b.placer.mu.Lock()
		defer b.placer.mu.Unlock()
		b.placer.hurry = time.Now().Add(time.Minute)
		return nil
	case ChangeTransfer:
		return b.atLeader(ctx, c.Group, func(ctx context.Context, leader string) error {
			return b.Broker.changeMember(ctx, leader, memberCall{Group: c.Group, Action: memberTransfer, Node: c.Node})
		})
	case ChangeRebuild:
		return b.rebuildReplica(ctx, c)
	case ChangeFinalize:
		return b.finalize(ctx, c.Version)
	}
	return stream.Errorf(stream.CodeInvalidArgument, "unknown cluster change %q", c.Op)
}

// nodeNamed finds the node whose id begins with the text.
func (b *Broker) nodeNamed(text string) (string, error) {
	var found []string
	for _, n := range b.meta.Topology().Nodes {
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

// picture is what decisions about nodes are made of: where groups are to be and
// where their logs say that they are.
func (b *Broker) picture(ctx context.Context) (scene, []placement.Replicas) {
	t := b.meta.Topology()
	s := scene{t: t, found: b.survey(ctx, t)}
	b.placer.look(&s)
	var all []placement.Replicas
	for id := uint32(0); id <= b.meta.Founded(); id++ {
		r := placement.Replicas{Group: id, Nodes: slices.Clone(t.Replicas(id))}
		if _, lead, ok := leadOf(s.found, id); ok {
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

func (b Local) drain(ctx context.Context, id string) error {
	s, all := b.picture(ctx)
	if err := placement.CanDrain(id, s.nodes, all[1:], int(s.t.Replication)); err != nil {
		return stream.Errorf(stream.CodeInvalidArgument, "%v", err)
	}
	return b.setNode(ctx, id, metadata.NodeDraining)
}

func (b Local) removeNode(ctx context.Context, id string) error {
	s, all := b.picture(ctx)
	if err := placement.CanRemove(id, s.nodes, all); err != nil {
		return stream.Errorf(stream.CodeInvalidArgument, "%v", err)
	}
	return b.setNode(ctx, id, metadata.NodeRemoved)
}

func (b Local) setNode(ctx context.Context, id string, state metadata.NodeState) error {
	_, err := b.propose(ctx, &metadata.SetNode{ID: id, State: state})
	b.pass(fault.NodeChanged)
	return err
}

// replaceNode gives what a node holds, or held, to another.
func (b Local) replaceNode(ctx context.Context, c Change) error {
	s, _ := b.picture(ctx)
	if c.With != "" {
		id, err := b.nodeNamed(c.With)
		if err != nil {
			return err
		}
		c.With = id
	}
	if n, _ := s.t.Node(c.Node); n.State == metadata.NodeRemoved {
		return nil
	}
	if err := s.canReplace(c.Node, c.With); err != nil {
		return err
	}
	if err := b.setNode(ctx, c.Node, metadata.NodeDraining); err != nil || c.With == "" {
		return err
	}
	for id := uint32(1); id <= b.meta.Founded(); id++ {
		was := b.meta.Topology().Replicas(id)
		i := slices.Index(was, c.Node)
		if i < 0 || !b.meta.Bootstrapped(id) || // it is to be made here first; then the placer moves it
			slices.Contains(was, c.With) {
			continue
		}
		want := slices.Clone(was)
		want[i] = c.With
		slices.Sort(want)
		if _, err := b.propose(ctx, &metadata.Place{Group: id, Was: was, Nodes: want}); err != nil {
			return err
		}
		b.pass(fault.GroupPlaced)
	}
	return nil
}

// canReplace says why what a node holds can not go to others, nil if it can: for
// each of its groups there must be a node that does not hold it yet.
func (s *scene) canReplace(node, with string) error {
	var spares []string
	for _, n := range s.nodes {
		if _, reached := s.found[n.ID]; n.State == placement.Active && reached && n.ID != node {
			spares = append(spares, n.ID)
		}
	}
	if with != "" && !slices.Contains(spares, with) {
		return stream.Errorf(stream.CodeInvalidArgument, "node %s cannot be the replacement: choose a different node that is active and reachable", with)
	}
	for i, held := range s.t.Groups {
		free := func(spare string) bool { return !slices.Contains(held, spare) }
		if slices.Contains(held, node) && !slices.ContainsFunc(spares, free) {
			return stream.Errorf(stream.CodeInvalidArgument, "no other node can take over group %d; join a new node to the cluster first", i+1)
		}
	}
	return nil
}

// rebuildReplica takes a replica out of its group and removes its data; the placer
// adds it again.
func (b Local) rebuildReplica(ctx context.Context, c Change) error {
	s, _ := b.picture(ctx)
	leader, lead, ok := leadOf(s.found, c.Group)
	switch {
	case c.Group == raftlog.MetadataGroup:
		return stream.Errorf(stream.CodeInvalidArgument, "a metadata replica cannot be repaired in place; replace the node, using an empty data directory")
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
	defer b.placer.hold(replica{c.Node, c.Group})()
	if err := b.Broker.changeMember(ctx, leader, memberCall{c.Group, memberRemove, c.Node, lead.Since}); err != nil {
		return err
	}
	if err := b.placer.tell(ctx, c.Node, callRebuild, c.Group); err != nil {
		return fmt.Errorf("remove the corrupt replica: %w", err)
	}
	return nil
}

// dispensable returns nil if a group can do without a replica until it comes again:
// as many vote without it as make a group complete, and a majority of these have what
// there is. Otherwise one more disk that is lost could take acknowledged records along.
func dispensable(s scene, lead GroupReport, node string) error {
	voters, whole := 0, 0
	var missing []string
	for _, m := range lead.Members {
		switch {
		case !m.Voter || m.Node == node:
			continue
		case caughtUp(s.found, lead.ID, m.Node, lead):
			whole++
		default:
			missing = append(missing, m.Node)
		}
		voters++
	}
	if need := s.t.Enough(); voters < need {
		return stream.Errorf(stream.CodeUnavailable, "without node %s, only %d voters of group %d would remain; %d are required", node, voters, lead.ID, need)
	}
	if whole <= voters/2 {
		return stream.Errorf(stream.CodeUnavailable, "only %d of the other %d voters of group %d are caught up; wait for nodes %v, then retry",
			whole, voters, lead.ID, missing)
	}
	return nil
}

// finalize takes version 0 for the newest that any member knows: an upgrade that has missed a node is refused, not
// answered as done.
func (b Local) finalize(ctx context.Context, version uint32) error {
	if err := b.freshen(ctx); err != nil {
		return err
	}
	_, err := b.propose(ctx, &metadata.Finalize{Version: cmp.Or(version, slices.Max(b.supported()))})
	b.pass(fault.Finalized)
	return err
}

// supported has the newest version of formats that each member can use.
func (b *Broker) supported() []uint32 {
	versions := []uint32{b.cfg.Supports}
	for _, n := range b.meta.Topology().Nodes {
		if n.State != metadata.NodeRemoved {
			versions = append(versions, n.Supports)
		}
	}
	return versions
}

// useNewest lets a new cluster begin with the newest formats: it has no program to go back to. One
// that begins with data, as after a restore, keeps those that it has.
func (b *Broker) useNewest(ctx context.Context) error {
	if !b.meta.Unused() {
		return nil
	}
	_, err := b.propose(ctx, &metadata.Finalize{Version: slices.Min(b.supported())})
	return err
}
