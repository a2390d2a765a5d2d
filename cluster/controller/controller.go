package controller

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/placement"
	"github.com/runnel-io/runnel/broker/placement/layout"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/host/links"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/raftlog"
)

const (
	// placeEvery is the interval between reconciliation passes, and placeIdle the interval when the last
	// pass found nothing to do.
	placeEvery = 200 * time.Millisecond
	placeIdle  = time.Second
	// rebalanceDelay is how long the cluster must be stable before a replica or leader is moved only for
	// balance.
	rebalanceDelay = 5 * time.Second
	// maxLag is how many entries a replica may be behind and still count as
	// caught up.
	maxLag = 128
	// stepTimeout bounds one step.
	stepTimeout = 10 * time.Second
	// stallTimeout is how long a lagging replica that hears its leader may make no progress before it is
	// restarted.
	stallTimeout = 30 * time.Second
)

// Controller moves members, replicas and leaders to where they belong. It acts only on the metadata
// leader. Each step follows from the metadata and the nodes' reports and is idempotent, so a new
// leader resumes where the last one stopped.
type Controller struct {
	cluster *cluster.Cluster
	meta    *metadata.Machine
	log     *slog.Logger

	// hasMajority is when each new group was first seen with a majority of its voters. Only Run uses it.
	hasMajority map[uint32]time.Time
	// skipDelay is set after a move that cost so little that the next need not wait. Only Run uses it.
	skipDelay bool
	// transferred is when duringCopy last moved a leader. Only Run uses it.
	transferred time.Time

	layout    atomic.Pointer[layout.Layout]
	suggested atomic.Pointer[[]layout.Step]

	mu           sync.Mutex
	seen         map[string]time.Time // when each node last responded
	moved        time.Time            // when anything was last moved
	balanceUntil time.Time            // until then, rebalanceDelay does not apply
	notes        []string             // of the last pass
	pending      []string             // of the pass under way
	announced    string               // by the load balancer
	stalled      map[replica]stall
	held         map[replica]bool // being rebuilt, so not to be added yet
}

type replica struct {
	node  string
	group uint32
}

// stall records since when a replica has made no progress.
type stall struct {
	last  uint64
	since time.Time
}

var (
	callMember     = cluster.Call[memberCall, cluster.Empty]{Name: "group.member"}
	callDrop       = replicaCall{Name: "group.drop"}
	callRebuild    = replicaCall{Name: "group.rebuild"}
	callRestart    = replicaCall{Name: "group.restart"}
	callQuarantine = cluster.Call[quarantineCall, cluster.Empty]{Name: "group.quarantine"}
	callCluster    = cluster.Call[cluster.Empty, ClusterStatus]{Name: "cluster.status", Idempotent: true}
	callChange     = cluster.Call[Change, cluster.Empty]{Name: "cluster.change"}
)

// replicaCall asks a node to act on its replica of a group.
type replicaCall = cluster.Call[uint32, cluster.Empty]

// New registers the controller's peer calls with c, which must not be open yet.
func New(c *cluster.Cluster) *Controller {
	ctl := &Controller{cluster: c, meta: c.Metadata(), log: c.Logger(), hasMajority: map[uint32]time.Time{}}
	handleReplica := func(call replicaCall, f func(context.Context, uint32) error) {
		cluster.Handle(c, call, func(ctx context.Context, group uint32) (cluster.Empty, error) { return cluster.Empty{}, f(ctx, group) })
	}
	handleReplica(callDrop, c.DropReplica)
	handleReplica(callRebuild, c.RebuildReplica)
	handleReplica(callRestart, c.RestartReplica)
	cluster.Handle(c, callMember, ctl.handleChangeMember)
	cluster.Handle(c, callQuarantine, ctl.handleQuarantine)
	cluster.Handle(c, callCluster, ctl.handleStatus)
	cluster.Handle(c, callChange, ctl.handleChange)
	return ctl
}

// faultPoint lets tests crash the node after a step.
func (ctl *Controller) faultPoint(at fault.Point) {
	ctl.cluster.Store().Pass(at, raftlog.MetadataGroup)
}

// ofKind returns the groups of one kind. Each kind is balanced by itself; otherwise one node could
// lead every group of shards while another leads all the rest.
func (ctl *Controller) ofKind(groups []placement.Replicas, kind uint8) []placement.Replicas {
	return slices.DeleteFunc(slices.Clone(groups), func(g placement.Replicas) bool { return ctl.meta.GroupKind(g.Group) != kind })
}

// pendingWork describes what the last pass did or could not do.
func (ctl *Controller) pendingWork() []string {
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	if ctl.announced != "" {
		return append(slices.Clone(ctl.notes), ctl.announced)
	}
	return slices.Clone(ctl.notes)
}

// lostFor returns how long a node has been unreachable.
func (ctl *Controller) lostFor(node string) time.Duration {
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	if at, ok := ctl.seen[node]; ok {
		return time.Since(at)
	}
	return 0
}

// hold keeps a replica out of its group until release is called.
func (ctl *Controller) hold(r replica) (release func()) {
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	if ctl.held == nil {
		ctl.held = make(map[replica]bool)
	}
	ctl.held[r] = true
	return func() {
		ctl.mu.Lock()
		defer ctl.mu.Unlock()
		delete(ctl.held, r)
	}
}

func (ctl *Controller) isHeld(r replica) bool {
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	return ctl.held[r]
}

func (ctl *Controller) note(format string, args ...any) {
	ctl.pending = append(ctl.pending, fmt.Sprintf(format, args...))
}

// Run reconciles the cluster whenever this node leads the metadata, until ctx ends.
func (ctl *Controller) Run(ctx context.Context) {
	wait := placeEvery
	for {
		t := ctl.meta.Topology()
		timer := time.NewTimer(wait)
		select {
		case <-timer.C:
		case <-t.Superseded():
			timer.Stop()
		case <-ctx.Done():
			timer.Stop()
			return
		}
		wait = placeEvery
		if !ctl.cluster.LeadsMetadata() || ctl.cluster.Raft(raftlog.MetadataGroup).Ready(ctx) != nil || !ctl.cluster.Bootstrapped() {
			ctl.reset()
			continue
		}
		if !ctl.reconcile(ctx) {
			wait = placeIdle
		}
	}
}

// reset discards the state that is valid only on the leader.
func (ctl *Controller) reset() {
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	ctl.seen, ctl.notes, ctl.stalled, ctl.moved = nil, nil, nil, time.Now()
	clear(ctl.hasMajority)
	ctl.skipDelay = false
	ctl.layout.Store(nil)
	ctl.suggested.Store(nil)
}

// clusterView is the cluster at one moment.
type clusterView struct {
	topology *metadata.Topology
	status   map[string]cluster.NodeStatus
	links    *links.View     // set by classifyNodes
	avoided  map[string]bool // nodes that should not lead, because of their links or their speed
	nodes    []placement.Node
	groups   []placement.Replicas // the data groups that have been created
	active   map[string]bool
	leaders  map[uint32]string // set by index
	sizes    placement.Sizes   // set by index
}

// reconcile makes one pass over the cluster, takes one step for each deviation from the desired state,
// and reports whether there was any.
func (ctl *Controller) reconcile(ctx context.Context) (busy bool) {
	t := ctl.meta.Topology()
	s := clusterView{topology: t, status: ctl.cluster.Survey(ctx, t)}
	ctl.classifyNodes(&s)
	for id := uint32(1); id <= ctl.meta.Founded(); id++ {
		if ctl.meta.Bootstrapped(id) {
			s.groups = append(s.groups, placement.Replicas{Group: id, Nodes: t.Replicas(id)})
		}
	}
	s.index()
	busy = ctl.reconcileMetadataMembers(ctx, s)
	for i := range s.groups {
		busy = ctl.replicate(ctx, &s, i) || busy
	}
	for _, g := range s.groups {
		busy = ctl.reconcileMembers(ctx, s, g) || busy
	}
	busy = ctl.relieveFullDisks(ctx, s) || busy
	ctl.dropLeftovers(ctx, s)
	ctl.restartStalled(ctx, s)
	ctl.quarantineDiverged(ctx, s)
	busy = ctl.reassignUncreated(ctx, s) || busy
	if !busy {
		busy = ctl.form(ctx, s) || ctl.grow(ctx, s)
	} else if brief, copying := ctl.changes(s); brief == "" && copying != "" {
		ctl.duringCopy(ctx, s)
	}
	ctl.publishLayout(s)
	ctl.mu.Lock()
	if busy {
		ctl.moved = time.Now()
	}
	idle := ctl.skipDelay || time.Since(ctl.moved) >= rebalanceDelay || time.Now().Before(ctl.balanceUntil)
	ctl.notes, ctl.pending = ctl.pending, nil
	ctl.mu.Unlock()
	if steps := ctl.suggested.Swap(nil); steps != nil && !busy && ctl.takeSuggested(ctx, s, *steps) {
		return true
	}
	if !busy && idle && t.Formed {
		ctl.rebalance(ctx, s)
	}
	return busy
}

// classifyNodes fills in the placement state of each member.
func (ctl *Controller) classifyNodes(s *clusterView) {
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	if ctl.seen == nil {
		ctl.seen = make(map[string]time.Time)
	}
	now := time.Now()
	s.active, s.avoided = map[string]bool{}, map[string]bool{}
	s.links = ctl.cluster.Links().View()
	for _, n := range s.topology.Nodes {
		if _, reached := s.status[n.ID]; reached || ctl.seen[n.ID].IsZero() {
			ctl.seen[n.ID] = now
		}
		one := placement.Node{ID: n.ID, Zone: n.Zone}
		lost := s.topology.ReplaceAfterMs > 0 && now.Sub(ctl.seen[n.ID]) > time.Duration(s.topology.ReplaceAfterMs)*time.Millisecond
		switch {
		case n.State == metadata.NodeRemoved:
			one.State = placement.Removed
		case lost:
			one.State = placement.Lost
		case n.State == metadata.NodeDraining:
			one.State = placement.Draining
		}
		s.nodes = append(s.nodes, one)
		s.active[n.ID], s.avoided[n.ID] = one.State == placement.Active, s.links.Avoided(n.ID)
	}
}
