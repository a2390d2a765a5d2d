package broker

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/internal/fetch"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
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
	shardMetrics := []string{
		"IncomingBytes", "IncomingRecords", "OutgoingBytes", "OutgoingRecords",
		"WriteProvisionedThroughputExceeded", "ReadProvisionedThroughputExceeded", "IteratorAgeMilliseconds",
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

	c.advance(fetch.TakeoverDelay)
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
	testenv.Eventually(t, "the place is free", func() bool {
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
	c.advance(fetch.ClaimEvery)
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
	c.advance(fetch.TakeoverDelay)
	_, second := begin()
	wantCode(t, <-first, stream.CodeInUse, "Another active")
	if err := n.DeregisterConsumer(ctx, of); err != nil {
		t.Fatal(err)
	}
	wantCode(t, <-second, stream.CodeNotFound, "Consumer reader of stream s")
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
	testenv.Eventually(t, "the place is free", func() bool {
		err = begin()
		return stream.CodeOf(err) != stream.CodeInUse
	})
	wantCode(t, err, stream.CodeLimitExceeded, "Rate exceeded for consumer reader on shardId-000000000000 in stream s under account 000000000000.")
	c.advance(time.Second)
	if err := begin(); err != nil {
		t.Fatal(err)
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
	if l, err := n.Limits(ctx, stream.Realm{}); err != nil || l != (AccountLimits{ShardLimit: defaultShardLimit, OnDemandLimit: control.MaxOnDemand, ChannelLimit: maxDeliveries}) {
		t.Fatalf("%+v %v", l, err)
	}
	if err := n.ChargeDryRun("s"); err != nil {
		t.Fatal(err)
	}
	wantCode(t, n.ChargeDryRun("s"), stream.CodeLimitExceeded, "Rate exceeded for stream s")
}
