package repair

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker/internal/repair/internal/ledger"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// The subjects of class ledger.Node.
const (
	manifestName    = "the store's manifest"
	ownRowsName     = "the node's own state" // Number is the damaged table
	metadataLogName = "the metadata log"
)

// minVoters is the smallest group that keeps its quorum without one replica.
const minVoters = 3

// updateRoster writes the roster if it has changed, and returns its contents.
func (s *Service) updateRoster(stored []byte) []byte {
	if len(s.cluster.Replicas()) == 0 {
		return stored // the metadata may be a rebuilt copy that has not caught up
	}
	t, roster := s.cluster.Topology(), damage.Roster{Version: 1, Peers: map[string]string{}}
	for _, n := range t.Nodes {
		if n.ID != s.cluster.NodeID() && n.State != metadata.NodeRemoved {
			roster.Peers[n.ID] = n.Peer
		}
	}
	if !t.Formed || slices.ContainsFunc(t.Groups, func(nodes []string) bool { return len(nodes) < minVoters }) {
		// A group that is still being created is no reason to give up the roster.
		if stored != nil && len(roster.Peers) < minVoters-1 && s.store.RemoveMark(damage.RosterFile) == nil {
			return nil
		}
		return stored
	}
	b, _ := json.Marshal(roster) // plain data
	if bytes.Equal(b, stored) || !ledger.WriteFile(s.store, damage.RosterFile, b) {
		return stored
	}
	return b
}

// callLeaving asks whether a node is about to restart.
var callLeaving = cluster.Call[cluster.Empty, bool]{Name: "repair.leaving", Idempotent: true}

func (s *Service) handleLeaving(context.Context, cluster.Empty) (bool, error) {
	return s.leaving.Load(), nil
}

// restart ends the process, if the cluster can do without this node. Until then the node serves with what
// it has in memory. losesStore says that the next start will set the whole store aside.
func (s *Service) restart(ctx context.Context, reason error, losesStore bool) (err error) {
	if _, err := damage.ReadRoster(s.store.ReadFile); err != nil || s.cfg.Node == nil {
		return fmt.Errorf("only a cluster with %d replicas of each group can rebuild it", minVoters)
	}
	if s.leaving.Load() {
		return errRestarting
	}
	if !s.release(ctx, s.sources(raftlog.MetadataGroup), "") {
		return errors.New("no other node has confirmed that its metadata is intact")
	}
	groups := []uint32{raftlog.MetadataGroup}
	for _, r := range s.cluster.Replicas() {
		if groups = append(groups, r.ID); !losesStore {
			continue
		}
		if err := s.awaitWholeCopy(ctx, r.ID); err != nil {
			return err
		}
	}
	// Each node sets its flag before it reads the others', so two never leave together. The delay keeps
	// them from giving way to each other again and again.
	if err := retry.Wait(ctx, rand.N(time.Second)); err != nil || s.leaving.Swap(true) {
		return errRestarting
	}
	if err := errors.Join(s.noOtherLeaves(ctx), s.othersServe(ctx, groups...)); err != nil {
		s.leaving.Store(false)
		return err
	}
	handOver, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	_ = s.cluster.StepDown(handOver) // otherwise the others elect a leader
	s.cfg.Node.Restart(reason, losesStore)
	return errRestarting
}

var errRestarting = errors.New("the node is exiting, and its next start rebuilds it")

func (s *Service) noOtherLeaves(ctx context.Context) error {
	answers, found := ask(ctx, s.sources(raftlog.MetadataGroup), func(ctx context.Context, node string) (bool, error) {
		return cluster.AtNode(ctx, s.cluster, node, callLeaving, cluster.Empty{})
	}, func(leaving bool) bool { return leaving })
	if _, silent := unanswered(ctx, s, answers); found != nil || silent != nil {
		return errors.New("the repair needs a restart, but another node is down or restarting")
	}
	return nil
}

// othersServe returns nil if the groups have enough voters, and all on other nodes are running.
func (s *Service) othersServe(ctx context.Context, groups ...uint32) error {
	status := s.cluster.Survey(ctx, s.cluster.Topology())
	for _, group := range groups {
		var newest cluster.GroupReport
		for _, node := range status {
			if g, ok := node.Group(group); ok && g.Since > newest.Since {
				newest = g
			}
		}
		others := slices.DeleteFunc(voters(newest.Members), func(node string) bool { return node == s.cluster.NodeID() })
		if len(others) < minVoters-1 || slices.ContainsFunc(others, func(node string) bool {
			g, ok := status[node].Group(group)
			return !ok || g.Quarantined != ""
		}) {
			return fmt.Errorf("group %d cannot do without this node now", group)
		}
	}
	return nil
}

// callRelease asks the metadata leader to make sure that a node is not a voter of the metadata group. It
// first reads its own metadata. With an empty name, any node does only that.
var callRelease = cluster.Call[string, cluster.Empty]{Name: "repair.release", Idempotent: true}

func (s *Service) handleRelease(ctx context.Context, node string) (cluster.Empty, error) {
	if err := s.cluster.Metadata().Export(s.store, func(_, _ []byte) error { return ctx.Err() }); err != nil {
		return cluster.Empty{}, stream.Wrap(stream.CodeUnavailable, err, "this node cannot read its metadata")
	}
	if node == "" {
		return cluster.Empty{}, nil
	}
	g := s.cluster.Raft(raftlog.MetadataGroup)
	since := g.Membership().Index
	members, err := g.Agreed(ctx)
	if all := voters(members); err == nil && slices.Contains(all, node) && len(all) < minVoters {
		err = errors.New("too few voters would remain")
	}
	if err == nil {
		err = g.Remove(ctx, node, since)
	}
	if err != nil {
		return cluster.Empty{}, stream.Errorf(stream.CodeUnavailable, "cannot remove node %s from the metadata group: %v", node, err)
	}
	return cluster.Empty{}, nil
}

// releaseTimeout outlasts an election among the other nodes.
const releaseTimeout = 15 * time.Second

// ReleaseMetadata runs at a start, if this node's metadata replica is corrupt. It returns nil once the
// metadata group no longer counts on that replica, which may then be erased. The controller adds it again.
func (s *Service) ReleaseMetadata(ctx context.Context) error {
	roster, err := damage.ReadRoster(s.store.ReadFile)
	if err != nil {
		return errors.New("no other nodes are known that could rebuild it")
	}
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	var peers []source
	for _, node := range slices.Sorted(maps.Keys(roster.Peers)) {
		peers = append(peers, source{node: node})
	}
	for {
		if s.release(ctx, peers, s.cluster.NodeID()) {
			s.repairs.Add(1)
			return nil
		}
		if !retry.Sleep(ctx, hedgeDelay) {
			return errors.New("it is rebuilt when this node starts while a majority of the cluster runs without it")
		}
	}
}

// release reports whether callRelease has succeeded on one of the peers.
func (s *Service) release(ctx context.Context, peers []source, name string) bool {
	_, done := ask(ctx, peers, func(ctx context.Context, node string) (cluster.Empty, error) {
		return cluster.AtNode(ctx, s.cluster, node, callRelease, name)
	}, func(cluster.Empty) bool { return true })
	return done != nil
}
