package repair

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/internal/repair/internal/ledger"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/cluster/controller"
	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/snapshot"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

const (
	watchEvery = time.Second
	// vouchedFor is how long another node's verification counts.
	vouchedFor = 10 * time.Minute
	// A replica that has been rebuilt maxRebuilds times within rebuildWindow waits, because copying it again
	// is unlikely to help.
	maxRebuilds, rebuildWindow = 3, time.Hour
)

// rebuilds is safe for concurrent use.
type rebuilds struct {
	mu      sync.Mutex
	byGroup map[uint32]rebuild
}

type rebuild struct {
	vouched time.Time   // when another replica was last found whole
	erased  []time.Time // within rebuildWindow
}

// of returns a group's rebuild, after applying change if that is not nil.
func (r *rebuilds) of(group uint32, change func(*rebuild)) rebuild {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byGroup == nil {
		r.byGroup = map[uint32]rebuild{}
	}
	one := r.byGroup[group]
	for len(one.erased) > 0 && time.Since(one.erased[0]) > rebuildWindow {
		one.erased = one.erased[1:]
	}
	if change != nil {
		change(&one)
	}
	r.byGroup[group] = one
	return one
}

func (r rebuild) dispensable() bool { return time.Since(r.vouched) < vouchedFor }

// watchReplicas enters quarantined replicas into the ledger, reports rolled-back ones, and keeps the roster current.
func (s *Service) watchReplicas(ctx context.Context) {
	s.cluster.Health().Add(s.rollbacks)
	roster, _ := s.store.ReadFile(damage.RosterFile) // it is written again if it is unreadable
	for recovered := s.cfg.Node == nil; retry.Sleep(ctx, watchEvery); {
		if !s.noteQuarantined() && !recovered && s.hostsAll() {
			recovered = true
			s.cfg.Node.Recovered()
		}
		s.yieldToOlderNodes(ctx)
		if s.cfg.Node != nil {
			roster = s.updateRoster(roster)
		}
	}
}

func (s *Service) noteQuarantined() (found bool) {
	for _, r := range s.cluster.Replicas() {
		if reason := r.Raft.Status().Quarantined; reason != nil && s.cluster.Replica(r.ID) == r {
			if s.keepDiverged(r.ID) == nil { // it has an alarm of its own, and nothing to repair
				s.ReplicaDamaged(r.ID, reason)
			}
			found = true
		}
	}
	return found
}

// hostsAll reports whether every group that is assigned to this node is running here.
func (s *Service) hostsAll() bool {
	t := s.cluster.Topology()
	for group := uint32(1); group <= s.cluster.Metadata().Founded(); group++ {
		if slices.Contains(t.Replicas(group), s.cluster.NodeID()) && s.running(group) == nil {
			return false
		}
	}
	return t.Formed && len(s.cluster.Replicas()) > 0
}

// Erased must be called when this node's replica of a group has been erased.
func (s *Service) Erased(group uint32) {
	s.rebuilds.of(group, func(r *rebuild) { r.vouched = time.Time{} })
	s.ledger.Update(ledger.Subject{Class: ledger.Replica, Number: uint64(group)}, func(e *ledger.Entry) { e.Erased, e.Due = true, time.Time{} })
}

// repairReplica takes the next step in rebuilding a replica.
func (s *Service) repairReplica(ctx context.Context, e ledger.Entry) error {
	group := uint32(e.Number)
	g := s.cluster.Raft(group)
	switch {
	case group == raftlog.MetadataGroup:
		return s.restart(ctx, errors.New(e.Cause), true)
	case e.Erased:
		return s.refilled(ctx, group)
	case g == nil:
		return errors.New("the replica is not open")
	case s.alone(group):
		return errors.New("the group has no other replica")
	}
	if damage.Physical(g.Status().Quarantined) {
		// Its bytes may have been repaired since, or the node that has them may have returned.
		if err := s.cluster.RestartReplica(ctx, group); err != nil {
			return err
		}
		if m, err := cluster.AtLeader(ctx, s.cluster, group, callSettle, group); s.survives(ctx, group, m, err) {
			return nil
		}
	}
	return s.rebuild(ctx, group, e.Cause)
}

// survives reports whether a restarted replica stays out of quarantine while it applies what it has missed.
func (s *Service) survives(ctx context.Context, group uint32, m mark, noLeader error) bool {
	g := s.cluster.Raft(group)
	if g == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	_ = poll(ctx, func() bool { return noLeader != nil || g.Status().Quarantined != nil || m.reachedBy(g) })
	return g.Status().Quarantined == nil
}

func (s *Service) rebuild(ctx context.Context, group uint32, cause string) error {
	if len(s.rebuilds.of(group, nil).erased) >= maxRebuilds {
		return fmt.Errorf("it has been rebuilt %d times within %v", maxRebuilds, rebuildWindow)
	}
	if err := s.awaitWholeCopy(ctx, group); err != nil {
		return err
	}
	if g := s.cluster.Raft(group); g != nil && g.Status().Quarantined == nil { // it was restarted since
		if err := s.othersServe(ctx, group); err != nil {
			return err
		}
		g.Quarantine(stream.Errorf(stream.CodeCorrupt, "%s", cause))
	}
	if err := s.replaceTables(ctx, group); err != nil {
		return err
	}
	if err := s.cfg.Controller.Change(ctx, controller.Change{Op: controller.ChangeRebuild, Node: s.cluster.NodeID(), Group: group}); err != nil {
		return err
	}
	s.rebuilds.of(group, func(r *rebuild) { r.erased = append(slices.Clip(r.erased), time.Now()) })
	return ledger.ErrUnderWay
}

// replaceTables removes the damaged tables that a new replica of the group would read again. Erasing a
// replica drops only its tables of blocks. The others may be shared with more quarantined replicas.
func (s *Service) replaceTables(ctx context.Context, group uint32) error {
	for _, table := range s.ledger.All() {
		if table.Class != ledger.Table {
			continue
		}
		spans, err := s.spansOf(table.Number)
		if err != nil {
			return err
		}
		sharing := s.groupsOf(spans)
		if !slices.Contains(sharing, group) || key.IsBlock(spans[0].Lo) {
			continue
		}
		verified := []uint32{group}
		for _, other := range sharing {
			// After an error, the attempt fails if it needs that group.
			if other != group && s.cluster.Replica(other) != nil && s.running(other) == nil && s.awaitWholeCopy(ctx, other) == nil {
				verified = append(verified, other)
			}
		}
		// The verifications count as one. With much data, the first would expire before the last has ended.
		for _, each := range verified {
			s.rebuilds.of(each, func(r *rebuild) { r.vouched = time.Now() })
		}
		if err := s.attempt(ctx, table.Subject, nil); err != nil {
			return fmt.Errorf("%s must be replaced first: %w", table.Subject, err)
		}
	}
	return nil
}

// refilled returns nil once an erased replica votes again, or is no longer wanted.
func (s *Service) refilled(ctx context.Context, group uint32) error {
	self, g := s.cluster.NodeID(), s.cluster.Raft(group)
	if !slices.Contains(s.cluster.Topology().Replicas(group), self) {
		return nil
	}
	if g == nil || !slices.Contains(voters(g.Members()), self) {
		return ledger.ErrUnderWay
	}
	// A replica that replays the log passes through the memberships of the past.
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if members, _ := s.cluster.Members(ctx, g.LeaderID(), group); !slices.Contains(voters(members), self) {
		return ledger.ErrUnderWay
	}
	s.repairs.Add(1)
	return nil
}

func voters(members []raftlog.Member) (nodes []string) {
	for _, m := range members {
		if m.Voter {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// awaitWholeCopy has another replica of a group verify itself. That repairs what it lacks, from this node
// if need be, so nothing is lost when this node's replica is erased afterwards.
func (s *Service) awaitWholeCopy(ctx context.Context, group uint32) error {
	if err := s.keepDiverged(group); err != nil {
		return err
	}
	if s.rebuilds.of(group, nil).dispensable() {
		return nil
	}
	since, err := cluster.AtLeader(ctx, s.cluster, group, callSettle, group)
	if err != nil {
		return fmt.Errorf("the other replicas of group %d must have a leader: %w", group, err)
	}
	err = errors.New("the group has no other replica")
	for _, from := range s.sources(group) {
		if !from.needed {
			continue
		}
		if !planted.On(planted.RepairErasesLast) {
			if err = s.verifyAt(ctx, from.node, verifyCall{ID: rand.Text(), Group: group, Since: since}); err != nil {
				continue
			}
		}
		s.rebuilds.of(group, func(r *rebuild) { r.vouched = time.Now() })
		return nil
	}
	return err
}

func (s *Service) verifyAt(ctx context.Context, node string, c verifyCall) error {
	for {
		switch report := s.reportOf(ctx, node, c); {
		case report.Whole():
			return nil
		case report.Error != "":
			return fmt.Errorf("node %s cannot verify its replica of group %d: %s", node, c.Group, report.Error)
		case report.Done && len(report.Findings[0].Lost) > 0:
			return fmt.Errorf(`this replica may hold parts of lost records, so it is kept until "%s" is run`, damage.AcceptCommand(report.Findings[0].Lost[0].Stream))
		case report.Done:
			return fmt.Errorf("the replica of group %d on node %s is damaged too, so this one is kept", c.Group, node)
		}
	}
}

// abandon passes over the unreadable rows of a replica that is not running, and returns the key after
// them. The table must go even then, because other groups may share it. The replica is first marked so
// that it can never run with rows missing.
func (s *Service) abandon(ctx context.Context, at []byte, in region) ([]byte, error) {
	g := s.cluster.Raft(in.group)
	if g == nil {
		if err := s.cluster.ReadBarrier(ctx); err != nil {
			return nil, err
		}
		if in.group > s.cluster.Metadata().Founded() {
			return []byte{at[0] + 1}, nil
		}
		if has, err := s.cfg.Host.Has(in.group); has || err != nil {
			return nil, cmp.Or(err, fmt.Errorf("the replica of group %d is not open", in.group))
		}
		return in.end, nil
	}
	// Blocks go only with their replica, because other nodes take a closed segment to be complete.
	if g.Status().Quarantined == nil || key.IsBlock(at) || !s.rebuilds.of(in.group, nil).dispensable() {
		return nil, fmt.Errorf("it waits for the rebuild of group %d", in.group)
	}
	if err := g.Close(ctx); err != nil {
		return nil, err
	}
	err := snapshot.MarkIncomplete(s.store, in.group)
	if err == nil && s.cluster.Raft(in.group) != g { // it may have opened before the mark
		err = fmt.Errorf("the replica of group %d was restarted meanwhile", in.group)
	}
	return in.end, err
}

// callRetry asks a node to repair its known damage in a group now. It fails if damage remains that
// another replica might still repair.
var callRetry = cluster.Call[uint32, cluster.Empty]{Name: "repair.retry", Idempotent: true}

func (s *Service) handleRetry(ctx context.Context, group uint32) (cluster.Empty, error) {
	for _, e := range s.ledger.All() {
		if !e.Concerns(group) {
			continue
		}
		err := s.attempt(ctx, e.Subject, nil)
		if e, open := s.ledger.Get(e.Subject); open && e.Concerns(group) && err != nil && !errors.Is(err, ledger.ErrLost) {
			return cluster.Empty{}, stream.Errorf(stream.CodeInUse, "the leader of group %d has unrepaired damage in %s, so no replica is erased", group, e.Subject)
		}
	}
	return cluster.Empty{}, nil
}

// BeforeErase lets a group's leader take what it lacks from this node's replica, which is about to be erased.
func (s *Service) BeforeErase(ctx context.Context, group uint32) error {
	// The controller drops an unassigned replica by itself. An assigned one is erased by "cluster rebuild".
	if err := s.keepDiverged(group); err != nil && !slices.Contains(s.cluster.Topology().Replicas(group), s.cluster.NodeID()) {
		return err
	}
	if s.rebuilds.of(group, nil).dispensable() {
		return nil
	}
	_, err := cluster.AtLeader(ctx, s.cluster, group, callRetry, group)
	if stream.CodeOf(err) == stream.CodeInvalidArgument {
		return nil // the leader runs a release without repair
	}
	return err
}
