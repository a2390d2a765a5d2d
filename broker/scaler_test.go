package broker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/scaling"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// scaled is an on-demand stream whose traffic and time a test makes.
type scaled struct {
	*node
	scaler *control.Scaler
	now    time.Duration
	puts   int
}

func startScaled(t *testing.T, files storage.FS, cfg Config) *scaled {
	t.Helper()
	cfg.scaleEvery = time.Hour // the test does it
	n := &scaled{node: startNode(t, files, cfg)}
	n.scaler = control.NewScaler(n.control)
	n.scaler.Elapsed = func() time.Duration { return n.now }
	return n
}

// pass lets time pass in which so many MiB are put, and has the shards fitted.
func (n *scaled) pass(d time.Duration, mib int) {
	n.t.Helper()
	for range mib {
		records := make([]PutRecord, 64)
		for i := range records {
			n.puts++
			records[i] = PutRecord{PartitionKey: fmt.Sprint("key", n.puts), Data: make([]byte, 16<<10)}
		}
		results, err := n.Put(testContext(n.t), "s", records)
		if err != nil {
			n.t.Fatal(err)
		}
		for _, r := range results {
			if r.Err != nil {
				n.t.Fatal(r.Err)
			}
		}
	}
	n.now += d
	n.scaler.Look(testContext(n.t))
	if s, _ := n.meta.Stream("s"); Status(s.Status.String()) != StatusActive {
		n.t.Fatalf("the stream is %v", s.Status)
	}
	n.settled()
}

// settled waits until the stream's operation has ended.
func (n *scaled) settled() {
	n.t.Helper()
	for {
		s, ok := n.meta.Stream("s")
		if !ok || s.Op == nil {
			return
		}
		select {
		case <-s.Superseded():
		case <-testContext(n.t).Done():
			n.t.Fatal("the shards are still being changed")
		}
	}
}

func (n *scaled) open() int {
	s, _ := n.meta.Stream("s")
	return len(s.OpenShards())
}

// An on-demand stream follows its traffic up in seconds, keeps for a month what that
// needed, and then gives it back. Nobody sees it UPDATING.
func TestOnDemandStreamsFollowTheirTraffic(t *testing.T) {
	files := storage.NewCrashableMem()
	n := startScaled(t, files, Config{})
	if err := n.CreateStream(testContext(t), StreamSpec{Name: "s", OnDemand: true}); err != nil {
		t.Fatal(err)
	}
	if n.active("s").OpenShards != 4 {
		t.Fatalf("a new stream has %d shards", n.open())
	}
	for range 3 {
		n.pass(time.Second, 1) // a quarter of each shard's capacity
	}
	if n.open() != 4 {
		t.Fatalf("%d shards for little traffic", n.open())
	}
	for range 4 {
		n.pass(time.Second, 4)
	}
	grown := n.open()
	if grown != 8 {
		t.Fatalf("%d shards for 4 MiB/s", grown)
	}
	for range 29 * 24 {
		n.pass(time.Hour, 0)
	}
	if n.open() != grown {
		t.Fatalf("%d shards within a month", n.open())
	}
	for range 5 * 24 {
		n.pass(time.Hour, 0)
	}
	if n.open() != 4 {
		t.Fatalf("%d shards after a month", n.open())
	}
	if got := len(n.readStream("s")); got != n.puts {
		t.Fatalf("%d records, %d were put", got, n.puts)
	}
}

// After a restart nothing is known of the traffic: the shards that are there were needed.
func TestARestartMergesNothing(t *testing.T) {
	files := storage.NewCrashableMem()
	n := startScaled(t, files, Config{})
	if err := n.CreateStream(testContext(t), StreamSpec{Name: "s", Shards: 20, OnDemand: true}); err != nil {
		t.Fatal(err)
	}
	n.active("s")
	n.stop()
	n = startScaled(t, files, Config{})
	for range 29 * 24 {
		n.pass(time.Hour, 0)
	}
	if n.open() != 20 {
		t.Fatalf("%d shards", n.open())
	}
}

// What the owner asks for while the cluster splits shards waits, and is done.
func TestOwnersDoNotMeetRescaling(t *testing.T) {
	n := startScaled(t, storage.NewCrashableMem(), Config{})
	ctx := testContext(t)
	if err := n.CreateStream(ctx, StreamSpec{Name: "s", OnDemand: true}); err != nil {
		t.Fatal(err)
	}
	n.active("s")
	for i := range 4 {
		s, _ := n.meta.Stream("s")
		next := s.OpenShards()[2*i] // those before are halves
		n.scaler.Change(ctx, s, scaling.Stream{Shards: []scaling.Shard{{Index: next.ID.Index, Range: next.Range, Load: 1}}}, n.control.GroupsWithLeader(ctx))
		if err := n.SetMaxRecordSize(ctx, "s", 2048+i); err != nil {
			t.Fatal(err)
		}
		n.active("s")
		if n.open() != 5+i {
			t.Fatalf("%d shards after %d splits", n.open(), i+1)
		}
	}
	if _, err := n.UpdateShardCount(ctx, "s", 4); stream.CodeOf(err) != stream.CodeValidation {
		t.Fatalf("the owner counts shards: %v", err)
	}
}

// Who waits for the cluster's splits writes nothing into the log meanwhile.
func TestOwnersWaitQuietly(t *testing.T) {
	release := make(chan struct{})
	n := startScaled(t, storage.NewCrashableMem(), Config{fault: func(point string) error {
		if point == string(fault.ReshardPrepared) {
			<-release
		}
		return nil
	}})
	defer close(release)
	ctx := testContext(t)
	if err := n.CreateStream(ctx, StreamSpec{Name: "s", OnDemand: true}); err != nil {
		t.Fatal(err)
	}
	n.active("s")
	s, _ := n.meta.Stream("s")
	first := s.OpenShards()[0]
	n.scaler.Change(ctx, s, scaling.Stream{Shards: []scaling.Shard{{Index: first.ID.Index, Range: first.Range, Load: 1}}}, n.control.GroupsWithLeader(ctx))
	before := n.meta.Index()
	brief, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
	defer cancel()
	wantCode(t, n.SetMaxRecordSize(brief, "s", 2048), stream.CodeUnavailable, "scaled automatically to match its traffic")
	if wrote := n.meta.Index() - before; wrote != 1 {
		t.Errorf("%d entries were written while one change waited", wrote)
	}
}

// cutOff takes the majority from a data group: its other voter is nowhere.
func (n *node) cutOff(group uint32) {
	n.t.Helper()
	clustertest.CutOff(n.t, n.cluster, group)
}

// inGroup is a key of each open shard of the stream that a group has.
func (n *node) inGroup(group uint32) (keys []stream.HashKey) {
	s, _ := n.meta.Stream("s")
	for _, sh := range s.OpenShards() {
		if sh.Group == group {
			keys = append(keys, sh.Range.Start)
		}
	}
	return keys
}

// wantWritable wants records of all these keys taken.
func (n *node) wantWritable(keys []stream.HashKey) {
	n.t.Helper()
	if len(keys) == 0 {
		n.t.Fatal("there are no shards")
	}
	for i := range keys {
		results, err := n.Put(testContext(n.t), "s", []PutRecord{{PartitionKey: "k", ExplicitHashKey: &keys[i], Data: []byte("1")}})
		if err = errors.Join(err, resultError(results)); err != nil {
			n.t.Fatalf("a shard of a sound group takes no records: %v", err)
		}
	}
}

func resultError(results []PutResult) error {
	for _, r := range results {
		if r.Err != nil {
			return r.Err
		}
	}
	return nil
}

// A group without a majority holds up no shard of another: what is split then is split
// among the sound ones, and what its owner asks for closes nothing that can not go on.
func TestReshardingSparesSoundGroups(t *testing.T) {
	full := func(n *scaled) scaling.Stream {
		s, _ := n.meta.Stream("s")
		all := scaling.Stream{Room: 100}
		for _, sh := range s.OpenShards() {
			all.Shards = append(all.Shards, scaling.Shard{Index: sh.ID.Index, Range: sh.Range, Load: 1})
		}
		return all
	}
	for what, c := range map[string]struct {
		onDemand bool
		reshard  func(ctx context.Context, n *scaled)
		more     int // shards of the sound group
	}{
		"the cluster splits": {true, func(ctx context.Context, n *scaled) {
			s, _ := n.meta.Stream("s")
			n.scaler.Change(ctx, s, full(n), n.control.GroupsWithLeader(ctx))
		}, 2},
		"the count changes": {false, func(ctx context.Context, n *scaled) {
			if _, err := n.UpdateShardCount(ctx, "s", 8); err != nil {
				t.Error(err)
			}
		}, 0},
		"two are merged": {false, func(ctx context.Context, n *scaled) {
			if err := n.MergeShards(ctx, "s", "0", "1"); stream.CodeOf(err) != stream.CodeUnavailable {
				t.Errorf("merging with a shard that can not be closed: %v", err)
			}
		}, 0},
	} {
		t.Run(what, func(t *testing.T) {
			n := startScaled(t, storage.NewCrashableMem(), Config{NodeID: here, DataGroups: 2, reshardTimeout: 100 * time.Millisecond})
			ctx := testContext(t)
			if err := n.CreateStream(ctx, StreamSpec{Name: "s", Shards: 4, OnDemand: c.onDemand}); err != nil {
				t.Fatal(err)
			}
			n.active("s")
			sound := n.inGroup(1)
			n.cutOff(2)
			c.reshard(ctx, n)
			testenv.Eventually(t, "a failed step, or none", func() bool {
				work, failing := n.control.Backlog()
				return work == 0 || failing > 0
			})
			n.wantWritable(sound)
			if got := len(n.inGroup(1)); got != len(sound)+c.more {
				t.Errorf("%d shards of %d are %d", len(sound), 4, got)
			}
		})
	}
}

// A replica that is out of service still has its counters, which stand still: its shards
// are not idle, but unknown.
func TestCountersOutOfServiceAreNotBelieved(t *testing.T) {
	n := startScaled(t, storage.NewCrashableMem(), Config{DataGroups: 2})
	ctx := testContext(t)
	n.create("s", 4)
	s, _ := n.meta.Stream("s")
	n.groups.Get(2).Raft.Quarantine(errors.New("damaged"))
	told := n.groups.TrafficOf(ctx, []*metadata.Stream{s})
	for _, sh := range s.OpenShards() {
		if _, ok := told[sh.ID]; ok != (sh.Group == 1) {
			t.Errorf("the load of %v in group %d is told: %v", sh.ID, sh.Group, ok)
		}
		request := fmt.Appendf(nil, `{"Group":%d,"Shards":[{"Stream":%d,"Index":%d}]}`, sh.Group, sh.ID.Stream, sh.ID.Index)
		answers, err := n.Local().Call(ctx, "group.traffic", request)
		if (err == nil && bytes.Count(answers, []byte(`"Took"`)) == 1) != (sh.Group == 1) {
			t.Errorf("others are told %s, %v of group %d", answers, err, sh.Group)
		}
	}
	for _, sh := range n.scaler.Observe(s, told, time.Unix(1, 0)).Shards {
		if at, _ := s.Shard(sh.Index); sh.Fixed != (at.Group == 2) {
			t.Errorf("shard %d of group %d: %+v", sh.Index, at.Group, sh)
		}
	}
}

// Streams that are kept ready for more than there is leave half of the account's shards to
// the others, and share the rest.
func TestWarmThroughputLeavesShardsToOthers(t *testing.T) {
	n := startScaled(t, storage.NewCrashableMem(), Config{ShardLimit: 24})
	ctx := testContext(t)
	if _, err := n.SetCommitment(ctx, true); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"s", "t"} {
		if err := n.CreateStream(ctx, StreamSpec{Name: name, OnDemand: true}); err != nil {
			t.Fatal(err)
		}
		n.active(name)
		if _, err := n.SetWarmThroughput(ctx, name, 1000); err != nil {
			t.Fatal(err)
		}
		n.active(name)
	}
	for range 5 {
		n.pass(time.Second, 0)
	}
	if n.open() != 6 {
		t.Errorf("one of two streams has %d of 24 shards", n.open())
	}
	if err := n.CreateStream(ctx, StreamSpec{Name: "u", OnDemand: true, WarmMiBps: 1000}); err != nil {
		t.Fatal(err)
	}
	if n.active("u").OpenShards != 4 {
		t.Errorf("a third has %d", n.active("u").OpenShards)
	}
}
