package broker

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker/internal/balance"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/cluster/controller"
	"github.com/runnel-io/runnel/storage"
)

// JoinAnswer is the response to a node that joins.
type JoinAnswer = cluster.JoinAnswer

// NodeStatus is a node's report about itself.
type NodeStatus = cluster.NodeStatus

// GroupReport is the state of one replica.
type GroupReport = cluster.GroupReport

// Change is an operator's request to the cluster.
type Change = controller.Change

// The operations of a Change. All are idempotent.
const (
	ChangeDrain    = controller.ChangeDrain
	ChangeActivate = controller.ChangeActivate
	ChangeRemove   = controller.ChangeRemove
	ChangeReplace  = controller.ChangeReplace
	ChangeBalance  = controller.ChangeBalance
	ChangeTransfer = controller.ChangeTransfer
	ChangeRebuild  = controller.ChangeRebuild
	ChangeFinalize = controller.ChangeFinalize
)

// ClusterStatus is the cluster as one node sees it.
type ClusterStatus = controller.ClusterStatus

// MemberStatus is a member and its report.
type MemberStatus = controller.MemberStatus

// PlacementStatus is a group's assigned and actual membership.
type PlacementStatus = controller.PlacementStatus

// BalanceReport says how the load is spread over the nodes, and which moves are planned.
type BalanceReport = balance.Report

// Balancer returns the part of the broker that spreads load over the nodes of a cluster.
func (b *Broker) Balancer() *balance.Service { return b.balance }

// KnownFor returns an upper bound on how stale this node's metadata is.
func (b *Broker) KnownFor() time.Duration {
	return b.cluster.MetadataAge()
}

// Quarantine stops this node's replica of a data group from voting and serving because it is corrupt.
// It does nothing if no other voter could take over.
func (b *Broker) Quarantine(group uint32, reason error) {
	b.cluster.Quarantine(group, reason)
}

// LeadersElsewhere returns the other nodes that lead groups of which this node has a replica.
func (b *Broker) LeadersElsewhere() []string {
	return b.cluster.LeadersElsewhere()
}

// LeaderGone starts elections in the groups led by a node whose process has exited. Voters stand in
// the order of their IDs, and one that learns of a new leader first does not stand. It returns when
// this node has had its turn in every group.
func (b *Broker) LeaderGone(ctx context.Context, node string) {
	b.cluster.LeaderGone(ctx, node)
}

// CaughtUp waits until every voting replica on this node has reached its leader's recent index. Before
// that, writes would stall if another node failed. Once it has returned nil it always does, so later
// load cannot make the node unready.
func (b *Broker) CaughtUp(ctx context.Context) error {
	return b.cluster.CaughtUp(ctx)
}

// Unfit returns why this node can no longer be a member of its cluster, or nil.
func (b *Broker) Unfit() error {
	return b.cluster.Unfit()
}

// StepDown transfers the leadership of every group that this node leads, in preparation for shutdown.
// It retries until ctx ends or no other voter is left.
func (b *Broker) StepDown(ctx context.Context) error {
	return b.cluster.StepDown(ctx)
}

// Topology returns the cluster's members and placement according to this node's metadata.
func (b *Broker) Topology() *metadata.Topology {
	return b.cluster.Topology()
}

// MetadataLeader returns the leader of the metadata group, or "" if this node knows of none.
func (b *Broker) MetadataLeader() string {
	return b.cluster.MetadataLeader()
}

// Join adds a node to the cluster, or updates the addresses of a member.
func (b *Broker) Join(ctx context.Context, n metadata.Node) (JoinAnswer, error) {
	return b.cluster.Join(ctx, n)
}

// Change returns once the change has started; the cluster's status shows its progress. An impossible
// change fails with CodeInvalidArgument and the reason.
func (b *Broker) Change(ctx context.Context, c Change) error {
	return b.controller.Change(ctx, c)
}

// ClusterStatus returns the cluster's status as seen by the metadata leader or, if there is none, by
// this node.
func (b *Broker) ClusterStatus(ctx context.Context) (ClusterStatus, error) {
	return b.controller.Status(ctx)
}

// Settle records in a new node's store that its groups were seeded, so that the node does not
// bootstrap them.
func Settle(store *storage.Store) error { return cluster.MarkBootstrapped(store) }

// Made records in a store that its copy of a group is the real one, and not left over from an
// interrupted creation.
func Made(store *storage.Store, group uint32) error { return cluster.MarkGroupCreated(store, group) }
