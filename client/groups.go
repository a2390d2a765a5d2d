package client

import (
	"context"
	"math"
	"time"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// Heartbeat is the request that a consumer group member sends periodically. Most programs should
// use package consumer instead. docs/streams/consumer-groups.md describes the protocol.
type Heartbeat struct {
	Group   string
	Member  string        // unique ID chosen by the member; constant for its lifetime
	Label   string        // display name, such as host name and process ID
	Held    []HeldLease   // every lease that the member is still working on, with its granted epoch
	Leave   bool          // leave the group and release all leases
	Session time.Duration // session timeout; 0 means 10 s
	// Start is the starting position for shards without a checkpoint. It applies only if this
	// heartbeat creates the group.
	Start From
	// StreamID is that of the previous response, or 0. If it is set, the heartbeat fails with
	// stream.CodeNotFound after the stream was deleted, even if a new stream has its name.
	StreamID stream.StreamID
	// Sequence numbers the member's heartbeats from 1. If it is set, a delayed heartbeat cannot
	// release a lease that was granted after it was sent.
	Sequence uint64
	// Release is how long the member may keep a revoked shard. The minimum and default is Session.
	Release time.Duration
	// Filter is the pattern with which the member subscribes; see WithFilter. The heartbeat that creates the
	// group stores it, and one with another filter fails with stream.CodeInvalidArgument.
	Filter string
}

// HeldLease identifies a lease by shard and epoch.
type HeldLease struct {
	Shard string
	Epoch uint64
}

// Lease is the right to read and checkpoint a shard. It lasts until it is released, it expires or
// the group is reset.
type Lease struct {
	HeldLease
	From From   // where to start reading
	Note []byte // note stored with the last checkpoint
	// Unread is true for a child shard without a checkpoint if all of its records are meant for the
	// group, even expired ones. ExpiredParents then lists its parents that expired, unless the group
	// is known to have finished them.
	Unread         bool
	ExpiredParents []string
	// Uncertain is true for a child shard without a checkpoint if the cluster cannot tell whether its
	// expired records were meant for the group. Unread is then an estimate, and ExpiredParents is set
	// in either case.
	Uncertain bool
}

// Leases is the response to a heartbeat. It lists every shard assigned to the member, which must
// release any other lease that it holds.
type Leases struct {
	Leases     []Lease
	Next       time.Duration   // delay before the next heartbeat
	Generation uint64          // increases whenever members or shards change
	StreamID   stream.StreamID // for the next heartbeat; older servers leave it 0
	Release    time.Duration   // how long the member may keep a revoked shard; 0 means the session timeout
}

// ShardCheckpoint is a lease holder's progress in one shard.
type ShardCheckpoint struct {
	HeldLease
	Next     stream.Position // all records before this position are processed
	Finished bool            // the shard is closed and fully processed
	Note     []byte          // passed to the shard's next owner; replaces the previous note; at most 1 KiB
}

// ConsumerGroup summarizes a consumer group.
type ConsumerGroup struct {
	Name       string
	Members    int
	Generation uint64
	Created    time.Time
	Filter     string // the pattern that all members must have, or ""
}

// ConsumerGroupInfo describes a consumer group with its members and shards.
type ConsumerGroupInfo struct {
	ConsumerGroup
	MemberList []ConsumerGroupMember
	Shards     []ConsumerGroupShard
}

// ConsumerGroupMember describes one member of a consumer group.
type ConsumerGroupMember struct {
	ID            string
	Label         string
	Shards        int
	Joined        time.Time
	LastHeartbeat time.Time
}

// ConsumerGroupShard is a consumer group's progress in one shard.
type ConsumerGroupShard struct {
	ID           string
	Owner        string // member ID, or "" if the shard is unassigned
	Epoch        uint64
	Next         stream.Position // checkpointed position, or 0 if there is no checkpoint
	Checkpointed time.Time
	Finished     bool
	Waiting      bool          // the shard's parents are not finished yet
	LagRecords   uint64        // upper bound on the number of records after the checkpoint
	Lag          time.Duration // age of the oldest record after the checkpoint
}

func (c *Client) consumerGroups(kind callKind) runnelv1.GroupServiceClient {
	return runnelv1.NewGroupServiceClient(unaryConn{c, kind})
}

// Heartbeat joins a consumer group of the named stream, renews the membership, or leaves the group.
// It returns the member's current leases.
func (c *Client) Heartbeat(ctx context.Context, name string, h Heartbeat) (Leases, error) {
	if err := checkFilter(h.Filter); err != nil {
		return Leases{}, err
	}
	req := &runnelv1.HeartbeatRequest{
		Stream: name, Group: h.Group, Member: h.Member, Label: h.Label, Leave: h.Leave,
		SessionMs: count(int(h.Session.Milliseconds())), Start: h.Start.message(), Filter: h.Filter,
		StreamId: uint64(h.StreamID), Sequence: h.Sequence, ReleaseMs: uint32(min(max(h.Release.Milliseconds(), 0), math.MaxInt32)),
	}
	for _, l := range h.Held {
		req.Held = append(req.Held, &runnelv1.HeldLease{Shard: l.Shard, Epoch: l.Epoch})
	}
	resp, err := c.consumerGroups(idempotent).Heartbeat(ctx, req)
	if err == nil && h.Filter != "" && !h.Leave && !resp.GetFiltered() {
		return Leases{}, errFilterIgnored()
	}
	out := Leases{
		Next: time.Duration(resp.GetNextMs()) * time.Millisecond, Generation: resp.GetGeneration(),
		StreamID: stream.StreamID(resp.GetStreamId()), Release: time.Duration(resp.GetReleaseMs()) * time.Millisecond,
	}
	for _, l := range resp.GetLeases() {
		out.Leases = append(out.Leases, Lease{
			HeldLease: HeldLease{l.GetShard(), l.GetEpoch()}, From: fromMessage(l.GetFrom()), Note: l.GetNote(),
			Unread: l.GetUnread(), Uncertain: l.GetUncertain(), ExpiredParents: l.GetExpiredParents(),
		})
	}
	return out, err
}

// Checkpoint stores a member's progress. Each checkpoint succeeds or fails independently: errs has
// one entry per element of marks, which is nil on success. A checkpoint fails with
// stream.CodeFenced if its lease was reassigned or reset. Checkpoints are idempotent.
func (c *Client) Checkpoint(ctx context.Context, name, group, member string, marks []ShardCheckpoint) (errs []error, err error) {
	req := &runnelv1.CheckpointRequest{Stream: name, Group: group, Member: member}
	for _, m := range marks {
		req.Checkpoints = append(req.Checkpoints, &runnelv1.ShardCheckpoint{
			Shard: m.Shard, Epoch: m.Epoch, Next: uint64(m.Next), Finished: m.Finished, Note: m.Note,
		})
	}
	resp, err := c.consumerGroups(idempotent).Checkpoint(ctx, req)
	if err == nil && len(resp.GetErrors()) != len(marks) {
		return nil, stream.Errorf(stream.CodeInternal, "invalid server response: sent %d checkpoints, got %d results", len(marks), len(resp.GetErrors()))
	}
	errs = make([]error, len(resp.GetErrors()))
	for i, e := range resp.GetErrors() {
		if e.GetCode() != runnelv1.ErrorCode_ERROR_CODE_UNSPECIFIED {
			errs[i] = wire.ToError(e)
		}
	}
	return errs, err
}

// ListGroups returns up to limit consumer groups of a stream whose names sort after the given name,
// in name order. A limit of 0 means 100. If more is true, call it again with the last name
// returned.
func (c *Client) ListGroups(ctx context.Context, name, after string, limit int) (groups []ConsumerGroup, more bool, err error) {
	resp, err := c.consumerGroups(idempotent).ListGroups(ctx, &runnelv1.ListGroupsRequest{Stream: name, After: after, Limit: count(limit)})
	return convertAll(resp.GetGroups(), consumerGroup), resp.GetMore(), err
}

// DescribeGroup returns the members of a consumer group and the owner, checkpoint and lag of each
// shard.
func (c *Client) DescribeGroup(ctx context.Context, name, group string) (ConsumerGroupInfo, error) {
	resp, err := c.consumerGroups(idempotent).DescribeGroup(ctx, &runnelv1.DescribeGroupRequest{Stream: name, Group: group})
	return consumerGroupInfo(resp), err
}

// ResetGroup moves a consumer group's checkpoints in the given shards, or in all shards if none are
// given. Use it to replay or skip records. Positions other than Horizon, Latest and AtTime require
// exactly one shard.
func (c *Client) ResetGroup(ctx context.Context, name, group string, to From, shards ...string) error {
	_, err := c.consumerGroups(mutating).ResetGroup(ctx, &runnelv1.ResetGroupRequest{Stream: name, Group: group, To: to.message(), Shards: shards})
	return err
}

// DeleteGroup deletes a consumer group and its checkpoints. It fails if the group has live members,
// unless force is set; their next heartbeats then create the group again, and until then two of
// them may work on one shard.
func (c *Client) DeleteGroup(ctx context.Context, name, group string, force bool) error {
	_, err := c.consumerGroups(mutating).DeleteGroup(ctx, &runnelv1.DeleteGroupRequest{Stream: name, Group: group, Force: force})
	return err
}

func consumerGroup(m *runnelv1.GroupSummary) ConsumerGroup {
	return ConsumerGroup{Name: m.GetName(), Members: int(m.GetMembers()), Generation: m.GetGeneration(), Created: timeOf(m.GetCreatedMs()), Filter: m.GetFilter()}
}

func consumerGroupInfo(m *runnelv1.DescribeGroupResponse) ConsumerGroupInfo {
	info := ConsumerGroupInfo{ConsumerGroup: consumerGroup(m.GetGroup())}
	for _, r := range m.GetMembers() {
		info.MemberList = append(info.MemberList, ConsumerGroupMember{
			ID: r.GetId(), Label: r.GetLabel(), Shards: int(r.GetShards()),
			Joined: timeOf(r.GetJoinedMs()), LastHeartbeat: timeOf(r.GetLastHeartbeatMs()),
		})
	}
	for _, s := range m.GetShards() {
		info.Shards = append(info.Shards, ConsumerGroupShard{
			ID: s.GetShard(), Owner: s.GetOwner(), Epoch: s.GetEpoch(), Next: stream.Position(s.GetNext()),
			Checkpointed: timeOf(s.GetCheckpointedMs()), Finished: s.GetFinished(), Waiting: s.GetWaiting(),
			LagRecords: s.GetLagRecords(), Lag: time.Duration(s.GetLagMs()) * time.Millisecond,
		})
	}
	return info
}
