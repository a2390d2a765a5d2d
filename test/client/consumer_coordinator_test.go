package client_test

import (
	"context"
	"slices"
	"sync"
	"testing"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/consumer"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// fakeGroup shares shards as the cluster does, and does at once what a test wants: forget
// a member, move a checkpoint, refuse calls.
type fakeGroup struct {
	client *client.Client // lists the shards

	mu      sync.Mutex
	members []string
	shards  map[string]*fakeShard
	refuse  error // of every call
	stored  int   // calls of Checkpoint
}

type fakeShard struct {
	parents  []string
	owner    string
	epoch    uint64
	next     stream.Position
	finished bool
}

// newFakeGroup starts a node with a stream. The fake group answers the heartbeats and checkpoints of its client.
func newFakeGroup(t *testing.T, cfg broker.Config, shards int) *fakeGroup {
	t.Helper()
	g := &fakeGroup{shards: map[string]*fakeShard{}}
	g.client = testcluster.Start(t, cfg).Client(t, client.WithDialOptions(grpc.WithChainUnaryInterceptor(g.intercept)))
	testcluster.Create(t, g.client, name, shards)
	return g
}

func (g *fakeGroup) intercept(ctx context.Context, method string, req, resp any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	switch req := req.(type) {
	case *runnelv1.HeartbeatRequest:
		return wire.Status(g.heartbeat(ctx, req, resp.(*runnelv1.HeartbeatResponse)))
	case *runnelv1.CheckpointRequest:
		return wire.Status(g.checkpoint(req, resp.(*runnelv1.CheckpointResponse)))
	}
	return invoke(ctx, method, req, resp, conn, opts...)
}

func (g *fakeGroup) heartbeat(ctx context.Context, h *runnelv1.HeartbeatRequest, resp *runnelv1.HeartbeatResponse) error {
	listed, err := g.client.ListShards(ctx, h.Stream, client.ShardFilter{})
	if stream.CodeOf(err) == stream.CodeInUse { // of a stream that goes there are no groups
		err = stream.Errorf(stream.CodeNotFound, "no stream %s", h.Stream)
	}
	if err != nil {
		return err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.refuse != nil {
		return g.refuse
	}
	for _, s := range listed {
		if g.shards[s.ID] == nil {
			g.shards[s.ID] = &fakeShard{parents: slices.DeleteFunc([]string{s.Parent, s.AdjacentParent}, func(p string) bool { return p == "" })}
		}
	}
	held := map[string]bool{}
	for _, l := range h.Held {
		held[l.Shard] = g.shards[l.Shard].epoch == l.Epoch
	}
	for id, s := range g.shards {
		if s.owner == h.Member && !held[id] {
			s.owner = ""
		}
	}
	g.members = slices.DeleteFunc(g.members, func(m string) bool { return m == h.Member })
	if h.Leave {
		return nil
	}
	g.members = append(g.members, h.Member)
	resp.Leases, resp.NextMs = g.share(h.Member), 5
	return nil
}

// share gives a member its part. g.mu is held.
func (g *fakeGroup) share(member string) (leases []*runnelv1.Lease) {
	var ready []string
	for id, s := range g.shards {
		if !s.finished && !slices.ContainsFunc(s.parents, func(p string) bool { return !g.shards[p].finished }) {
			ready = append(ready, id)
		}
	}
	slices.Sort(ready)
	most := (len(ready) + len(g.members) - 1) / len(g.members)
	for _, own := range []bool{true, false} {
		for _, id := range ready {
			s := g.shards[id]
			if len(leases) == most || own != (s.owner == member) || !own && s.owner != "" {
				continue
			}
			if !own {
				s.owner, s.epoch = member, s.epoch+1
			}
			from := &runnelv1.From{Kind: runnelv1.From_KIND_TRIM_HORIZON}
			if s.next > 0 {
				from = &runnelv1.From{Kind: runnelv1.From_KIND_AT_POSITION, Position: uint64(s.next)}
			}
			leases = append(leases, &runnelv1.Lease{Shard: id, Epoch: s.epoch, From: from})
		}
	}
	return leases
}

func (g *fakeGroup) checkpoint(req *runnelv1.CheckpointRequest, resp *runnelv1.CheckpointResponse) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.refuse != nil {
		return g.refuse
	}
	g.stored++
	resp.Errors = make([]*runnelv1.Error, len(req.Checkpoints))
	for i, p := range req.Checkpoints {
		s := g.shards[p.Shard]
		if s.owner != req.Member || s.epoch != p.Epoch {
			resp.Errors[i] = wire.FromError(stream.Errorf(stream.CodeFenced, "shard %s has epoch %d", p.Shard, s.epoch))
			continue
		}
		if stream.Position(p.Next) < s.next {
			resp.Errors[i] = wire.FromError(stream.Errorf(stream.CodeInvalidArgument, "shard %s is at %d already, not at %d", p.Shard, s.next, p.Next))
			continue
		}
		s.next, s.finished = stream.Position(p.Next), p.Finished
	}
	return nil
}

// change does something to the group between two calls.
func (g *fakeGroup) change(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f()
}

// forget takes all members for dead.
func (g *fakeGroup) forget() {
	g.change(func() {
		g.members = nil
		for _, s := range g.shards {
			s.owner = ""
		}
	})
}

// member makes one that the fake group coordinates.
func (g *fakeGroup) member(t *testing.T, opts ...consumer.Option) *consumer.Consumer {
	t.Helper()
	c, err := consumer.New(g.client, name, "group", opts...)
	if err != nil {
		t.Fatal(err)
	}
	return c
}
