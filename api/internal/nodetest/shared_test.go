package nodetest

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// sharedCall is a SubscribeShards call that uses only generated code.
type sharedCall struct {
	t      *testing.T
	call   runnelv1.SubscriptionService_SubscribeShardsClient
	events map[uint64][]*runnelv1.ShardEvent
}

func openShared(t *testing.T, n *testcluster.Node) *sharedCall {
	t.Helper()
	call, err := runnelv1.NewSubscriptionServiceClient(dial(t, n)).SubscribeShards(testContext(t))
	if err != nil {
		t.Fatal(err)
	}
	return &sharedCall{t, call, map[uint64][]*runnelv1.ShardEvent{}}
}

func (c *sharedCall) send(commands ...*runnelv1.ShardCommand) {
	c.t.Helper()
	if err := c.call.Send(&runnelv1.SubscribeShardsRequest{Commands: commands}); err != nil {
		c.t.Fatal(err)
	}
}

// next returns a subscription's next event, other than a keepalive.
func (c *sharedCall) next(id uint64) *runnelv1.ShardEvent {
	c.t.Helper()
	for len(c.events[id]) == 0 {
		resp, err := c.call.Recv()
		if err != nil {
			c.t.Fatal(err)
		}
		for _, e := range resp.GetEvents() {
			if push := e.GetResponse().GetBlocks(); push == nil || len(push.GetBlocks()) > 0 {
				c.events[e.GetId()] = append(c.events[e.GetId()], e)
			}
		}
	}
	e := c.events[id][0]
	c.events[id] = c.events[id][1:]
	return e
}

func startCommand(id uint64, name string, credit uint64) *runnelv1.ShardCommand {
	return &runnelv1.ShardCommand{Id: id, Command: &runnelv1.ShardCommand_Start{Start: &runnelv1.SubscribeStart{
		Stream: name, Shard: firstShard, Credit: credit, From: &runnelv1.From{Kind: runnelv1.From_KIND_TRIM_HORIZON},
	}}}
}

func grantCommand(id, bytes uint64) *runnelv1.ShardCommand {
	return &runnelv1.ShardCommand{Id: id, Command: &runnelv1.ShardCommand_Grant{Grant: bytes}}
}

func TestSharedSubscriptionsHaveTheirOwnCreditAndErrors(t *testing.T) {
	n := testcluster.Start(t, broker.Config{})
	c := n.Client(t)
	testcluster.Create(t, c, "s", 1)
	put(t, c, "s", "k", 1000)
	call := openShared(t, n)
	call.send(startCommand(1, "s", 10), startCommand(2, "s", 1<<20), startCommand(3, "missing", 10), startCommand(4, strings.Repeat("s", 3000), 10),
		startCommand(5, "s", 0), grantCommand(99, 1))
	for id, want := range map[uint64]stream.Code{3: stream.CodeNotFound, 4: stream.CodeValidation} {
		if e := call.next(id); wire.ToError(e.GetError()).Code != want {
			t.Errorf("subscription %d got %v", id, e)
		}
	}
	for _, id := range []uint64{1, 2, 5} {
		if e := call.next(id); e.GetResponse().GetStarted() == nil {
			t.Fatalf("subscription %d began with %v", id, e)
		}
	}
	needed := call.next(1).GetResponse().GetStarved().GetNeeded()
	if e := call.next(2); needed < 1000 || len(e.GetResponse().GetBlocks().GetBlocks()) != 1 {
		t.Fatalf("one subscription needs %d bytes, and the other got %v", needed, e)
	}
	call.send(grantCommand(1, needed-10), &runnelv1.ShardCommand{Id: 5, Command: &runnelv1.ShardCommand_Cancel{Cancel: true}})
	if e := call.next(1); len(e.GetResponse().GetBlocks().GetBlocks()) != 1 {
		t.Fatalf("after its grant, the subscription got %v", e)
	}

	// After the last command, the call lasts until its subscriptions have ended.
	call.send(grantCommand(1, 1))
	if err := call.call.CloseSend(); err != nil {
		t.Fatal(err)
	}
	if _, err := c.UpdateShardCount(testContext(t), "s", 2); err != nil {
		t.Fatal(err)
	}
	for _, id := range []uint64{1, 2} {
		if e := call.next(id); len(e.GetResponse().GetEnd().GetChildren()) != 2 {
			t.Errorf("subscription %d ended with %v", id, e)
		}
	}
	if resp, err := call.call.Recv(); !errors.Is(err, io.EOF) || len(call.events[5]) > 0 {
		t.Errorf("the call ended with %v, %v; the canceled subscription got %v", resp, err, call.events[5])
	}
}

func TestMalformedCommandsEndASharedCall(t *testing.T) {
	n := testcluster.Start(t, broker.Config{})
	testcluster.Create(t, n.Client(t), "s", 1)
	for name, commands := range map[string][]*runnelv1.ShardCommand{
		"no command":    {{Id: 1}},
		"no ID":         {startCommand(0, "s", 1)},
		"a repeated ID": {startCommand(1, "s", 1), startCommand(1, "s", 1)},
		"too many":      slices.Repeat([]*runnelv1.ShardCommand{grantCommand(1, 1)}, 501),
	} {
		call := openShared(t, n)
		call.send(commands...)
		var err error
		for err == nil {
			_, err = call.call.Recv()
		}
		if stream.CodeOf(wire.FromStatus(err)) != stream.CodeValidation {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestSharedSubscriptionsEndWithTheirRights(t *testing.T) {
	s, ctx := startStrict(t), testContext(t)
	owner, key := s.with(t, s.key(t, "ann", "*", "*")), s.key(t, "bob", "kinesis:SubscribeToShard", "arn:aws:kinesis:*:*:stream/open-*")
	reader, subs := s.with(t, key), map[string]*client.Subscription{}
	for _, name := range []string{"open-a", "open-b", "closed"} {
		testcluster.Create(t, owner, name, 1)
		sub, err := reader.Subscribe(ctx, name, firstShard, horizon)
		if subs[name] = sub; name == "closed" {
			wantDenied(t, err, "kinesis:SubscribeToShard")
		} else if err != nil {
			t.Fatal(err)
		}
	}
	info, err := s.Broker().DescribeStream(ctx, "open-a")
	if err != nil {
		t.Fatal(err)
	}
	deny := `{"Statement":{"Effect":"Deny","Principal":"*","Action":"kinesis:SubscribeToShard","Resource":"` + info.ARN + `"}}`
	if err := s.Broker().SetPolicy(ctx, broker.Resource{Stream: "open-a"}, deny); err != nil {
		t.Fatal(err)
	}
	wantDenied(t, second(subs["open-a"].Next(ctx)), "stream/open-a")
	put(t, owner, "open-b", "k", 10)
	if b, err := subs["open-b"].Next(ctx); err != nil || b.Len() != 1 {
		t.Fatalf("the subscription that is still allowed: %v", err)
	}
	if err := s.admin.SetKeyDisabled(ctx, key.ID, true); err != nil {
		t.Fatal(err)
	}
	wantDenied(t, second(subs["open-b"].Next(ctx)), "")
}
