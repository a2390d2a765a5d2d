package broker

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/quota"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

func TestSettingsOfAStream(t *testing.T) {
	files := storage.NewCrashableMem()
	n := startNode(t, files, Config{})
	ctx := testContext(t)
	spec := StreamSpec{Name: "s", Shards: 4, OnDemand: true, MaxRecordKiB: 2048, ScatterKeys: true, Tags: []Tag{{Key: "a", Value: "b"}}}
	if err := n.CreateStream(ctx, spec); err != nil {
		t.Fatal(err)
	}
	n.active("s")
	do := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	before, after, err := n.SetMonitoring(ctx, "s", true, []string{AllShardMetrics})
	do(err)
	if len(before) != 0 || !reflect.DeepEqual(after, shardMetrics) {
		t.Errorf("monitored: %v, then %v", before, after)
	}
	if _, after, err = n.SetMonitoring(ctx, "s", false, []string{"IncomingBytes", "IteratorAgeMilliseconds"}); err != nil || len(after) != len(shardMetrics)-2 {
		t.Errorf("monitored: %v %v", after, err)
	}
	do(n.StartEncryption(ctx, "s", "alias/aws/kinesis"))
	do(n.SetMaxRecordSize(ctx, "s", 4096))
	do(n.SetDistribution(ctx, "s", false))
	info, err := n.DescribeStream(ctx, "s")
	do(err)
	if info.Mode != ModeOnDemand || info.MaxRecordBytes != 4<<20 || info.ScatterKeys || info.KeyID != "alias/aws/kinesis" || len(info.Monitored) != 5 {
		t.Errorf("%+v", info)
	}
	do(n.StopEncryption(ctx, "s", "alias/aws/kinesis"))

	r := Resource{Stream: "s"}
	do(n.ChangeTags(ctx, r, []Tag{{Key: "c"}}, []string{"a"}))
	do(n.SetPolicy(ctx, r, "{}"))
	n = n.restart(files, Config{})
	tags, err := n.Tags(testContext(t), r)
	if err != nil || !reflect.DeepEqual(tags, []Tag{{Key: "c"}}) || n.ResourcePolicy(r) != "{}" {
		t.Errorf("after a restart: %v %v %q", tags, err, n.ResourcePolicy(r))
	}
	_, err = n.Tags(testContext(t), Resource{Stream: "none"})
	wantCode(t, err, stream.CodeNotFound, "Stream none under account")
	wantCode(t, n.SetDistribution(testContext(t), "none", true), stream.CodeNotFound, "not found")
}

func TestStreamsOfSeveralRealms(t *testing.T) {
	n := startNode(t, storage.NewCrashableMem(), Config{})
	ctx := testContext(t)
	other := stream.Realm{Account: "123456789012", Region: "eu-west-1"}
	full := n.account.Realm().Full(other, "s")
	n.create("s", 1)
	n.create(full, 2)
	if info, err := n.DescribeStream(ctx, full); err != nil || info.OpenShards != 2 || info.ARN != "arn:aws:kinesis:eu-west-1:123456789012:stream/s" {
		t.Errorf("%+v %v", info, err)
	}
	for realm, want := range map[stream.Realm]string{n.account.Realm(): "s", other: full} {
		if infos, more, err := n.ListStreams(ctx, realm, "", 10); err != nil || more || len(infos) != 1 || infos[0].Name != want {
			t.Errorf("%v: %+v %v %v", realm, infos, more, err)
		}
	}
	wantCode(t, n.CreateStream(ctx, StreamSpec{Name: "1/2/s", Shards: 1}), stream.CodeValidation, "ACCOUNT/REGION/NAME")
}

func TestSubscriptionsOfAConsumer(t *testing.T) {
	var c clock
	n := startNode(t, storage.NewCrashableMem(), Config{Now: c.Now})
	n.create("s", 1)
	ctx := testContext(t)
	made, err := n.RegisterConsumer(ctx, "s", "reader", nil)
	if err != nil || made.Status != "CREATING" || !strings.HasPrefix(made.ARN, made.StreamARN+"/consumer/reader:") {
		t.Fatalf("%+v %v", made, err)
	}
	of := Resource{Stream: "s", Consumer: "reader"}
	if info, err := n.DescribeConsumer(ctx, of); err != nil || info.Status != "ACTIVE" {
		t.Fatalf("%+v %v", info, err)
	}
	begin := func() (*Subscription, error) {
		return n.SubscribeConsumer(ctx, of, "shardId-000000000000", From{Kind: TrimHorizon})
	}
	first, err := begin()
	if err != nil {
		t.Fatal(err)
	}
	_, err = begin()
	wantCode(t, err, stream.CodeInUse, "Another active subscription exists for this consumer: 000000000000:s:shardId-000000000000:reader")

	c.advance(claimRest)
	second, err := begin()
	if err != nil {
		t.Fatalf("after the rest: %v", err)
	}
	ended, cancel := context.WithCancel(ctx)
	cancel()
	_, err = first.Next(ended, 1)
	wantCode(t, err, stream.CodeInUse, "Another active")
	if _, err := second.Next(ended, 1); !errors.Is(err, context.Canceled) {
		t.Fatalf("the second: %v", err)
	}
	first.Close() // which does not end the second
	second.Close()
	eventually(t, "the place is free", func() bool {
		s, err := begin()
		if err == nil {
			s.Close()
		}
		return err == nil
	})

	third, err := begin()
	for ; err != nil; third, err = begin() {
		if ctx.Err() != nil {
			t.Fatal(err)
		}
	}
	if err := n.DeregisterConsumer(ctx, of); err != nil {
		t.Fatal(err)
	}
	c.advance(claimEvery)
	_, err = third.Next(ended, 1)
	wantCode(t, err, stream.CodeNotFound, "Consumer reader of stream s")
}

// Who waits for records hears soon that another has his place, or that he is no consumer
// any more.
func TestIdleSubscriptionsLookAtTheirClaims(t *testing.T) {
	var c clock
	n := startNode(t, storage.NewCrashableMem(), Config{Now: c.Now})
	n.create("s", 1)
	ctx := testContext(t)
	of := Resource{Stream: "s", Consumer: "reader"}
	if _, err := n.RegisterConsumer(ctx, "s", "reader", nil); err != nil {
		t.Fatal(err)
	}
	begin := func() (*Subscription, chan error) {
		s, err := n.SubscribeConsumer(ctx, of, "0", From{Kind: TrimHorizon})
		if err != nil {
			t.Fatal(err)
		}
		ended := make(chan error, 1)
		go func() {
			_, err := s.Next(ctx, 1)
			ended <- err
		}()
		return s, ended
	}
	_, first := begin()
	c.advance(claimRest)
	_, second := begin()
	wantCode(t, <-first, stream.CodeInUse, "Another active")
	if err := n.DeregisterConsumer(ctx, of); err != nil {
		t.Fatal(err)
	}
	wantCode(t, <-second, stream.CodeNotFound, "Consumer reader of stream s")
}

// Without a leader a claim is looked at as seldom as with one: each time that takes long.
func TestClaimsWithoutALeader(t *testing.T) {
	var c clock
	n := startNode(t, storage.NewCrashableMem(), Config{NodeID: here, DataGroups: 1, Now: c.Now, leaderPatience: 20 * time.Millisecond})
	n.create("s", 1)
	ctx := testContext(t)
	of := Resource{Stream: "s", Consumer: "reader"}
	if _, err := n.RegisterConsumer(ctx, "s", "reader", nil); err != nil {
		t.Fatal(err)
	}
	sub, err := n.SubscribeConsumer(ctx, of, "0", From{Kind: TrimHorizon})
	if err != nil {
		t.Fatal(err)
	}
	n.cutOff(1)
	n.deps.Peers = answers{}
	c.advance(time.Hour)
	if err := sub.hold.goOn(ctx); err != nil {
		t.Fatal(err)
	}
	if c.Now().Sub(sub.hold.asked) > time.Minute {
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
	call := func(token string, begin, end bool) claimed {
		return c.take(claimCall{Begin: begin, End: end, claimant: claimant{Token: token}}, 1, now)
	}
	steps := []struct {
		token      string
		begin, end bool
		after      time.Duration
		want       claimed
	}{
		{"a", true, false, 0, claimHeld},
		{"a", true, false, 0, claimHeld}, // the answer was lost
		{"b", true, false, 0, claimTaken},
		{"a", false, true, 0, claimHeld},
		{"b", true, false, 999 * time.Millisecond, claimEarly},
		{"c", true, false, time.Millisecond, claimHeld},
		{"b", true, false, claimRest, claimHeld},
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
func TestWhoWasCutOffKeepsHisPlace(t *testing.T) {
	now := time.Unix(1e9, 0)
	c := claims{begun: quota.NewKeyed[claimKey](1)}
	call := func(holder string, attempt uint32, begin bool) claimed {
		token := fmt.Sprint(holder, attempt)
		return c.take(claimCall{Begin: begin, claimant: claimant{token, holder, attempt}}, 1, now)
	}
	for i, s := range []struct {
		holder  string
		attempt uint32
		begin   bool
		want    claimed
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
	now = now.Add(claimRest)
	if got := call("a", 1, true); got != claimTaken {
		t.Errorf("an attempt that was given up: %d", got)
	}
	if got := call("b", 0, true); got != claimHeld {
		t.Errorf("another, after the rest: %d", got)
	}
}

// The rate is told as Kinesis does, and holds once a subscription has ended, too.
func TestSubscribingTooOften(t *testing.T) {
	var c clock
	n := startNode(t, storage.NewCrashableMem(), Config{Quotas: true, Now: c.Now})
	n.create("s", 1)
	ctx := testContext(t)
	if _, err := n.RegisterConsumer(ctx, "s", "reader", nil); err != nil {
		t.Fatal(err)
	}
	begin := func() error {
		s, err := n.SubscribeConsumer(ctx, Resource{Stream: "s", Consumer: "reader"}, "0", From{Kind: TrimHorizon})
		if err == nil {
			s.Close()
		}
		return err
	}
	if err := begin(); err != nil {
		t.Fatal(err)
	}
	var err error
	eventually(t, "the place is free", func() bool {
		err = begin()
		return stream.CodeOf(err) != stream.CodeInUse
	})
	wantCode(t, err, stream.CodeLimitExceeded, "Rate exceeded for consumer reader on shardId-000000000000 in stream s under account 000000000000.")
	c.advance(time.Second)
	if err := begin(); err != nil {
		t.Fatal(err)
	}
}

// What a consumer wants to be unlimited, the node has to allow.
func TestUnlimitedConsumers(t *testing.T) {
	for _, allowed := range []bool{false, true} {
		n := startNode(t, storage.NewCrashableMem(), Config{Quotas: true, UnlimitedConsumers: allowed})
		n.create("s", 1)
		ctx := testContext(t)
		if _, err := n.RegisterConsumer(ctx, "s", "reader", nil); err != nil {
			t.Fatal(err)
		}
		terms := Terms{Consumer: "reader", Unlimited: true}
		sub, err := n.SubscribeOn(ctx, "s", "0", From{Kind: TrimHorizon}, terms)
		if !allowed {
			wantCode(t, err, stream.CodeAccessDenied, "--unlimited-consumers")
			continue
		}
		if err != nil || !sub.hold.pace.Unlimited() {
			t.Fatalf("it has a rate: %v", err)
		}
		sub.Close()
	}
}

func TestCommitmentOfTheAccount(t *testing.T) {
	n := startNode(t, storage.NewCrashableMem(), Config{Quotas: true})
	ctx := testContext(t)
	if c, err := n.Commitment(ctx, stream.Realm{}); err != nil || c.Holds || c.StartedMs != 0 {
		t.Fatalf("%+v %v", c, err)
	}
	if c, err := n.SetCommitment(ctx, true); err != nil || !c.Holds || c.EarliestEndMs <= c.StartedMs {
		t.Fatalf("%+v %v", c, err)
	}
	if l, err := n.Limits(ctx, stream.Realm{}); err != nil || l != (AccountLimits{ShardLimit: defaultShardLimit, OnDemandLimit: maxOnDemand, ChannelLimit: maxDeliveries}) {
		t.Fatalf("%+v %v", l, err)
	}
	if err := n.ChargeDryRun("s"); err != nil {
		t.Fatal(err)
	}
	wantCode(t, n.ChargeDryRun("s"), stream.CodeLimitExceeded, "Rate exceeded for stream s")
}
