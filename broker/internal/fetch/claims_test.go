package fetch

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/internal/testnode"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/quota"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/stream"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// clock is a wall clock that stands still until a test advances it.
type clock struct{ ahead atomic.Int64 }

func (c *clock) advance(d time.Duration) { c.ahead.Add(int64(d)) }
func (c *clock) elapsed() time.Duration  { return time.Hour + time.Duration(c.ahead.Load()) }
func (c *clock) Now() time.Time          { return time.Unix(1_800_000_000, 0).Add(c.elapsed()) }

func (c *clock) config() testnode.Config {
	return testnode.Config{Cluster: cluster.Config{Now: c.Now, Elapsed: c.elapsed}}
}

// start returns a node with a stream "s" of one shard, and its read path.
func start(t *testing.T, lower testnode.Config, cfg Config) (n *testnode.Node, svc *Service) {
	t.Helper()
	n = testnode.Start(t, lower, func(n *testnode.Node) { svc = New(n.Groups, n.Throttle, n.Keys, cfg) })
	n.Create("s", 1)
	return n, svc
}

// Without a leader a claim is looked at as seldom as with one: each time that takes long.
func TestClaimsWithoutALeader(t *testing.T) {
	var c clock
	n, svc := start(t, testnode.Config{Peers: clustertest.Silent, Cluster: cluster.Config{Now: c.Now, LeaderTimeout: 20 * time.Millisecond}}, Config{})
	ctx := clustertest.Context(t)
	of := metadata.Resource{Stream: "s", Consumer: "reader"}
	n.Set(&metadata.RegisterConsumer{Stream: "s", Name: "reader"})
	sub, err := svc.SubscribeConsumer(ctx, of, "0", stream.From{Kind: stream.TrimHorizon})
	if err != nil {
		t.Fatal(err)
	}
	clustertest.CutOff(t, n.Cluster, 1)
	c.advance(time.Hour)
	if err := sub.claim.renew(ctx); err != nil {
		t.Fatal(err)
	}
	if c.Now().Sub(sub.claim.asked) > time.Minute {
		t.Error("it will be asked about again at once")
	}
}

func TestClaimsOfDeadSubscriptionsAreForgotten(t *testing.T) {
	var c claims
	now := time.Unix(1e9, 0)
	for i := range 100 {
		c.take(claimCall{Key: claimKey{Created: int64(i)}, Begin: true, claimant: claimant{Token: "t"}}, 1, now)
	}
	now = now.Add(2 * claimLife)
	if c.take(claimCall{Key: claimKey{Created: 1}, claimant: claimant{Token: "u"}}, 1, now) != claimHeld || len(c.of) != 1 {
		t.Fatalf("%d claims are held", len(c.of))
	}
}

// A node that leads again may not have heard who took over from whom meanwhile.
func TestOldClaimsSayNothing(t *testing.T) {
	begun := time.Unix(1e9, 0)
	for what, c := range map[string]struct {
		term  uint64
		after time.Duration
		mine  bool
	}{
		"the same term":            {1, claimLife, false},
		"a later term":             {2, time.Second, true},
		"it was not heard so long": {1, claimLife + 1, true},
	} {
		var held claims
		held.swept = begun.Add(claimLife / 2) // what is swept at times must not matter
		held.take(claimCall{Begin: true, claimant: claimant{Token: "old"}}, 1, begun)
		if got := held.take(claimCall{claimant: claimant{Token: "goes on"}}, c.term, begun.Add(c.after)) == claimHeld; got != c.mine {
			t.Errorf("%s: the place is free: %v", what, got)
		}
	}
}

// A consumer begins once a second at each shard, whoever has the place meanwhile. Who goes on
// after he was cut off does not begin.
func TestSubscriptionsOfAConsumerHaveARate(t *testing.T) {
	now := time.Unix(1e9, 0)
	c := claims{begun: quota.NewKeyed[claimKey](1)}
	call := func(token string, begin, end bool) claimResult {
		return c.take(claimCall{Begin: begin, End: end, claimant: claimant{Token: token}}, 1, now)
	}
	steps := []struct {
		token      string
		begin, end bool
		after      time.Duration
		want       claimResult
	}{
		{"a", true, false, 0, claimHeld},
		{"a", true, false, 0, claimHeld}, // the answer was lost
		{"b", true, false, 0, claimTaken},
		{"a", false, true, 0, claimHeld},
		{"b", true, false, 999 * time.Millisecond, claimEarly},
		{"c", true, false, time.Millisecond, claimHeld},
		{"b", true, false, TakeoverDelay, claimHeld},
		{"c", false, false, 0, claimTaken},
	}
	for i, s := range steps {
		now = now.Add(s.after)
		if got := call(s.token, s.begin, s.end); got != s.want {
			t.Fatalf("step %d: %d, want %d", i, got, s.want)
		}
	}
}

// Who was cut off takes his place again at once, though nobody has noticed that he was; the
// attempts that he has given up do not come back.
func TestWhoWasCutOffKeepsItsClaim(t *testing.T) {
	now := time.Unix(1e9, 0)
	c := claims{begun: quota.NewKeyed[claimKey](1)}
	call := func(holder string, attempt uint32, begin bool) claimResult {
		token := fmt.Sprint(holder, attempt)
		return c.take(claimCall{Begin: begin, claimant: claimant{token, holder, attempt}}, 1, now)
	}
	for i, s := range []struct {
		holder  string
		attempt uint32
		begin   bool
		want    claimResult
	}{
		{"a", 0, true, claimHeld},
		{"a", 2, true, claimHeld},
		{"a", 0, false, claimTaken},
		{"a", 1, true, claimTaken},
		{"b", 7, true, claimTaken},
		{"a", 2, false, claimHeld},
	} {
		if got := call(s.holder, s.attempt, s.begin); got != s.want {
			t.Fatalf("step %d: %d, want %d", i, got, s.want)
		}
	}
	now = now.Add(TakeoverDelay)
	if got := call("a", 1, true); got != claimTaken {
		t.Errorf("an attempt that was given up: %d", got)
	}
	if got := call("b", 0, true); got != claimHeld {
		t.Errorf("another, after the rest: %d", got)
	}
}

// What a consumer wants to be unlimited, the node has to allow.
func TestUnlimitedConsumers(t *testing.T) {
	for _, allowed := range []bool{false, true} {
		n, svc := start(t, testnode.Config{Control: control.Config{Quotas: true}}, Config{UnlimitedConsumers: allowed})
		ctx := clustertest.Context(t)
		n.Set(&metadata.RegisterConsumer{Stream: "s", Name: "reader"})
		terms := Terms{Consumer: "reader", Unlimited: true}
		sub, err := svc.SubscribeOn(ctx, "s", "0", stream.From{Kind: stream.TrimHorizon}, terms)
		if !allowed {
			clustertest.WantCode(t, err, stream.CodeAccessDenied, "--unlimited-consumers")
			continue
		}
		if err != nil || sub.pace != nil {
			t.Fatalf("it has a rate: %v", err)
		}
		sub.Close()
	}
}
