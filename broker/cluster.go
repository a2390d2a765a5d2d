package broker

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/cluster/controller"
	"github.com/runnel-io/runnel/storage"
)

// JoinAnswer is what a node that joins is told.
type JoinAnswer = cluster.JoinAnswer

// NodeStatus is what a node tells of itself.
type NodeStatus = cluster.NodeStatus

// GroupReport is how one replica does.
type GroupReport = cluster.GroupReport

// Change is what an operator asks of the cluster.
type Change = controller.Change

// What can be asked for. All may be repeated.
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

// MemberStatus is a member and what it told of itself.
type MemberStatus = controller.MemberStatus

// PlacementStatus is a group: where it is to be, and where it is.
type PlacementStatus = controller.PlacementStatus

// KnownFor is how old what this node knows of the metadata may be.
func (b *Broker) KnownFor() time.Duration {
	return b.cluster.MetadataAge()
}

// Quarantine takes this node's replica of a data group out of service, because its
// data are damaged, if there are others to take over.
func (b *Broker) Quarantine(group uint32, reason error) {
	b.cluster.Quarantine(group, reason)
}

// LeadersElsewhere are the other nodes that lead groups which this one has.
func (b *Broker) LeadersElsewhere() []string {
	return b.cluster.LeadersElsewhere()
}

// LeaderGone is told that the process of a node has ended. What it led holds
// elections now: the replicas stand one after the other, and whoever is heard of
// as leader before its turn has come, does not. It returns when all have stood.
func (b *Broker) LeaderGone(ctx context.Context, node string) {
	b.cluster.LeaderGone(ctx, node)
}

// CaughtUp returns when what this node missed before its start is here: each replica
// that counts for a majority is as far as its leader was a moment ago. Until then writes
// would have to wait for it if another node went. Once it has returned nil it always
// does: load that comes later makes no node unready.
func (b *Broker) CaughtUp(ctx context.Context) error {
	return b.cluster.CaughtUp(ctx)
}

// Unfit is why this node can not be a member of its cluster any more, nil if it can.
func (b *Broker) Unfit() error {
	return b.cluster.Unfit()
}

// StepDown hands the leadership of every group that this node leads to another
// replica, as a node does before it stops. It tries until ctx ends, or nobody is
// left who could take it.
func (b *Broker) StepDown(ctx context.Context) error {
	return b.cluster.StepDown(ctx)
}

// Topology is what the cluster consists of, as far as this node knows.
func (b *Broker) Topology() *metadata.Topology {
	return b.cluster.Topology()
}

// MetadataLeader is who leads the metadata, "" if this node knows nobody.
func (b *Broker) MetadataLeader() string {
	return b.cluster.MetadataLeader()
}

// Join makes a node a member, or takes its addresses anew.
func (b *Broker) Join(ctx context.Context, n metadata.Node) (JoinAnswer, error) {
	return b.cluster.Join(ctx, n)
}

// Change asks the cluster for something and returns when it has begun; ClusterStatus
// tells how it goes on. Errors: CodeInvalidArgument for what can not be done, with
// the reason.
func (b *Broker) Change(ctx context.Context, c Change) error {
	return b.controller.Change(ctx, c)
}

// ClusterStatus tells how the cluster does: as the leader of the metadata sees it,
// or, without one, as this node does.
func (b *Broker) ClusterStatus(ctx context.Context) (ClusterStatus, error) {
	return b.controller.Status(ctx)
}

// Settle records in a new node's store that its groups were seeded, so that the node does not
// bootstrap them.
func Settle(store *storage.Store) error { return cluster.MarkBootstrapped(store) }

// Made records in a store that its copy of a group is the real one, and not left over from an
// interrupted creation.
func Made(store *storage.Store, group uint32) error { return cluster.MarkGroupCreated(store, group) }
