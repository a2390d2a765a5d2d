package broker_test

import (
	"context"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/stream"
)

// stallMetadata stops the metadata replica of the data group's leader. That node still serves records.
func (c trio) stallMetadata() (stalled, other *broker.Broker) {
	c.t.Helper()
	stalled, others := c.roles(1)
	if stalled.Cluster().LeadsMetadata() {
		c.t.Fatal("the controller has left both groups to one leader")
	}
	c.must(stalled.Cluster().Raft(raftlog.MetadataGroup).Close(c.t.Context()))
	return stalled, others[0]
}

func TestKnownShardsDoNotWaitForTheMetadata(t *testing.T) {
	withTrio(t, func(t *testing.T, c trio) {
		b, _ := c.stallMetadata()
		ctx, begun := t.Context(), time.Now()
		c.must(putBytes(ctx, b, "s", 1))
		token, err := b.Iterator(ctx, "s", stream.ShardName(0), broker.From{Kind: broker.TrimHorizon})
		c.must(err)
		if read, err := b.Read(ctx, token, 1); err != nil || len(read.Blocks) != 1 {
			t.Errorf("Read = %+v, %v", read, err)
		}
		if _, err := b.Put(ctx, "s", nil); stream.CodeOf(err) != stream.CodeValidation {
			t.Errorf("a put that no setting allows: %v", err)
		}
		if took := time.Since(begun); took > 100*time.Millisecond {
			t.Errorf("the calls took %v", took)
		}
	})
}

func TestOldRecordLimitRejectsNoPut(t *testing.T) {
	withTrio(t, func(t *testing.T, c trio) {
		b, other := c.stallMetadata()
		c.must(other.SetMaxRecordSize(t.Context(), "s", 2048))
		c.awaitActive(other)
		put := func() error { return putBytes(t.Context(), b, "s", 1500<<10) }
		wantUnavailable(t, "a put above the old limit", 9*time.Second, put)
		c.must(b.Cluster().RestartReplica(t.Context(), raftlog.MetadataGroup))
		c.must(put())
	})
}

func TestRecreatedStreamIsFoundByALaggingNode(t *testing.T) {
	horizon := broker.From{Kind: broker.TrimHorizon}
	for name, call := range map[string]func(context.Context, *broker.Broker) error{
		"put": func(ctx context.Context, b *broker.Broker) error { return putBytes(ctx, b, "s", 1) },
		"iterator": func(ctx context.Context, b *broker.Broker) error {
			_, err := b.Iterator(ctx, "s", stream.ShardName(0), broker.From{Kind: broker.Latest})
			return err
		},
		"subscribe": func(ctx context.Context, b *broker.Broker) error {
			sub, err := b.Subscribe(ctx, "s", stream.ShardName(0), horizon)
			if err != nil {
				return err
			}
			defer sub.Close()
			_, err = sub.Next(ctx, 1<<20)
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			withTrio(t, func(t *testing.T, c trio) {
				_, others := c.roles(1)
				b, other := others[0], others[1]
				if name == "put" { // a forwarded put names the stream, so only the leader's own view matters
					b, other = c.stallMetadata()
				} else {
					if b.Cluster().LeadsMetadata() {
						b, other = other, b
					}
					c.must(b.Cluster().Raft(raftlog.MetadataGroup).Close(t.Context()))
				}
				c.must(other.DeleteStream(t.Context(), "s", false))
				testenv.Eventually(t, "the stream is deleted", func() bool { return !other.Exists("s") })
				c.create(other)
				restarted := make(chan error, 1)
				time.AfterFunc(500*time.Millisecond, func() { restarted <- b.Cluster().RestartReplica(t.Context(), raftlog.MetadataGroup) })
				if name != "put" {
					c.must(putBytes(t.Context(), other, "s", 1))
				}
				err := call(t.Context(), b)
				c.must(<-restarted)
				c.must(err)
			})
		})
	}
}

func TestLaggingCoordinatorAcceptsAnActiveStream(t *testing.T) {
	withTrio(t, func(t *testing.T, c trio) {
		coordinator, _ := c.roles(1)
		leader, _ := c.roles(raftlog.MetadataGroup)
		ctx := t.Context()
		created := make(chan error, 1)
		go func() { created <- leader.CreateStream(ctx, broker.StreamSpec{Name: "new", Shards: 1}) }()
		for !coordinator.Exists("new") {
			time.Sleep(100 * time.Microsecond)
		}
		c.stallMetadata()
		c.must(<-created)
		testenv.Eventually(t, "the stream is active", func() bool {
			info, err := leader.DescribeStream(ctx, "new")
			return err == nil && info.Status == broker.StatusActive
		})
		if s, _ := coordinator.Cluster().Metadata().Stream("new"); s.Status != metadata.Creating {
			t.Fatalf("the coordinator does not lag: it has the status %v", s.Status)
		}

		restarted := make(chan error, 1)
		time.AfterFunc(500*time.Millisecond, func() { restarted <- coordinator.Cluster().RestartReplica(ctx, raftlog.MetadataGroup) })
		_, err := leader.Heartbeat(ctx, "new", "group", broker.Heartbeat{Member: "first", Session: time.Minute, Start: broker.From{Kind: broker.TrimHorizon}})
		c.must(<-restarted)
		c.must(err)
	})
}

// Without a leader, any replica serves reads. One that has missed a shard's creation must not deny the shard.
func TestLaggingReplicaDeniesNoNewShard(t *testing.T) {
	withTrio(t, func(t *testing.T, c trio) {
		leader, followers := c.roles(1)
		b, ctx := followers[0], t.Context()
		if b.Cluster().LeadsMetadata() {
			b = followers[1]
		}
		c.must(b.Cluster().Raft(1).Close(ctx))
		c.must(leader.DeleteStream(ctx, "s", false))
		testenv.Eventually(t, "the stream is deleted", func() bool { return !leader.Exists("s") })
		c.create(leader)
		token, err := leader.Iterator(ctx, "s", stream.ShardName(0), broker.From{Kind: broker.TrimHorizon})
		c.must(err)
		_, err = b.Latest(ctx, "s")
		c.must(err)

		c.isolate(b, simnet.Refused)
		c.must(b.Cluster().RestartReplica(ctx, 1))
		time.Sleep(10 * time.Second) // stale reads begin
		wantUnavailable(t, "a read", 9*time.Second, func() error {
			_, err := b.Read(ctx, token, 1)
			return err
		})
	})
}

func TestIsolatedNodeServesNoOldSettings(t *testing.T) {
	withTrio(t, func(t *testing.T, c trio) {
		leader, followers := c.roles(raftlog.MetadataGroup)
		b, ctx := followers[0], t.Context()
		c.isolate(b, simnet.Refused)
		c.must(leader.ChangeStreamTags(ctx, "s", []broker.Tag{{Key: "k", Value: "new"}}, nil))
		_, err := leader.RegisterConsumer(ctx, "s", "reader", nil)
		c.must(err)
		for range 3 { // during what could be an election, and long after
			wantUnavailable(t, "tags", 9*time.Second, func() error {
				_, err := b.StreamTags(ctx, "s")
				return err
			})
			wantUnavailable(t, "consumer", 9*time.Second, func() error {
				_, err := b.DescribeConsumer(ctx, broker.Resource{Stream: "s", Consumer: "reader"})
				return err
			})
		}
	})
}

// A stale description is allowed without a leader, but not one that contradicts the node's own response.
func TestStaleDescriptionHasTheNodesOwnChanges(t *testing.T) {
	withTrio(t, func(t *testing.T, c trio) {
		leader, followers := c.roles(raftlog.MetadataGroup)
		b, ctx := followers[0], t.Context()
		changed := make(chan error, 1)
		go func() { changed <- b.SetMaxRecordSize(ctx, "s", 2048) }()
		// The response takes at most 3 ms, and the news of the commit at least 50 ms.
		for info, _ := leader.Lookup("s"); info.Status == broker.StatusActive && info.MaxRecordBytes != 2048<<10; info, _ = leader.Lookup("s") {
			time.Sleep(100 * time.Microsecond)
		}
		c.must(b.Cluster().Raft(raftlog.MetadataGroup).Close(ctx))
		c.must(<-changed)
		c.isolate(b, simnet.Refused)
		for range 3 {
			if info, err := b.DescribeStream(ctx, "s"); err == nil && info.MaxRecordBytes != 2048<<10 {
				t.Fatalf("the node describes the stream as it was: %+v", info)
			}
			time.Sleep(5 * time.Second)
		}
	})
}
