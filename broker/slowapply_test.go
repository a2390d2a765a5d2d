package broker_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/testkit/simcluster"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// A follower can apply an entry before the metadata leader does. Once a stream is active on the follower,
// every later call must find it.
func TestASlowMetadataLeaderDeniesNothingThatAFollowerHasShown(t *testing.T) {
	for name, call := range map[string]func(context.Context, *broker.Broker) error{
		"iterator": func(ctx context.Context, b *broker.Broker) error {
			_, err := b.Iterator(ctx, "new", stream.ShardName(0), broker.From{Kind: broker.TrimHorizon})
			return err
		},
		"put": func(ctx context.Context, b *broker.Broker) error { return putBytes(ctx, b, "new", 1) },
		"describe": func(ctx context.Context, b *broker.Broker) error {
			info, err := b.DescribeStream(ctx, "new")
			if err == nil && info.Status != broker.StatusActive {
				return fmt.Errorf("the status is %s again", info.Status)
			}
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			withTrio(t, func(t *testing.T, c trio) {
				leader, followers := c.roles(raftlog.MetadataGroup)
				c.OnFault.Store(new(func(p *simcluster.Process, at fault.Point, _ uint32) {
					if p.Broker == leader && at == fault.ApplyBegun {
						time.Sleep(500 * time.Millisecond)
					}
				}))
				defer c.OnFault.Store(nil)
				c.must(leader.CreateStream(t.Context(), broker.StreamSpec{Name: "new", Shards: 1}))
				activeAt := func(b *broker.Broker) bool {
					s, ok := b.Cluster().Metadata().Stream("new")
					return ok && s.Status == metadata.Active
				}
				testenv.Eventually(t, "a follower shows the stream as active", func() bool { return activeAt(followers[0]) })
				if activeAt(leader) {
					t.Fatal("the leader does not lag")
				}
				c.must(call(t.Context(), leader))
			})
		})
	}
}

func TestAStalledMetadataLeaderHoldsUpNoOtherNodesBarrier(t *testing.T) {
	withTrio(t, func(t *testing.T, c trio) {
		leader, followers := c.roles(raftlog.MetadataGroup)
		resume := make(chan struct{})
		c.OnFault.Store(new(func(p *simcluster.Process, at fault.Point, _ uint32) {
			if p.Broker == leader && at == fault.ApplyBegun {
				<-resume
			}
		}))
		created := make(chan error, 1)
		go func() { created <- leader.CreateStream(t.Context(), broker.StreamSpec{Name: "new", Shards: 1}) }()
		time.Sleep(20 * time.Millisecond)
		for _, b := range followers {
			if _, err := b.Latest(t.Context(), "new"); err != nil {
				t.Error(err)
			}
		}
		close(resume)
		c.must(<-created)
	})
}

// No-op and barrier entries follow an election. They are committed, but no state machine applies them.
func TestAReadBarrierPassesAfterAnElectionWithoutAChange(t *testing.T) {
	withTrio(t, func(t *testing.T, c trio) {
		leader, followers := c.roles(raftlog.MetadataGroup)
		c.must(leader.Cluster().Raft(raftlog.MetadataGroup).Transfer(t.Context(), followers[0].Cluster().NodeID()))
		began := time.Now()
		for _, b := range append(followers, leader) {
			c.must(b.Cluster().ReadBarrier(t.Context()))
		}
		if took := time.Since(began); took > 500*time.Millisecond {
			t.Errorf("the barriers took %v", took)
		}
	})
}
