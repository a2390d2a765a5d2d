package broker_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/testkit/simcluster"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/stream"
)

// trio is three brokers with the product's timeouts, in simulated time. They have one data group.
type trio struct {
	*simcluster.Cluster
	t *testing.T
}

type noApp struct{}

func (noApp) Start() func() { return func() {} }

// withTrio runs test on a settled cluster that has the stream "s" with one shard.
func withTrio(t *testing.T, test func(t *testing.T, c trio)) {
	synctest.Test(t, func(t *testing.T) {
		c := trio{new(simcluster.Cluster), t}
		defer c.Close()
		register := func(*simcluster.Process, *cluster.Cluster) simcluster.App { return noApp{} }
		c.must(c.Form(1, simcluster.Config{Size: 3, DataGroups: 1, Register: register}))
		time.Sleep(10 * time.Second)                                   // the controller spreads the leaders
		if leader, _ := c.roles(1); leader.Cluster().LeadsMetadata() { // tests stop one group's leader and not the other's
			c.must(leader.Cluster().Raft(raftlog.MetadataGroup).Transfer(t.Context(), ""))
			time.Sleep(3 * time.Second)
		}
		c.create(c.At(0).Broker)
		time.Sleep(time.Second)
		test(t, c)
	})
}

func (c trio) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c trio) create(b *broker.Broker) {
	c.t.Helper()
	c.must(b.CreateStream(c.t.Context(), broker.StreamSpec{Name: "s", Shards: 1}))
	c.awaitActive(b)
}

func (c trio) awaitActive(b *broker.Broker) {
	c.t.Helper()
	testenv.Eventually(c.t, "the stream is active", func() bool {
		info, err := b.DescribeStream(c.t.Context(), "s")
		return err == nil && info.Status == broker.StatusActive
	})
}

// roles returns the leader of a group and its followers.
func (c trio) roles(group uint32) (leader *broker.Broker, followers []*broker.Broker) {
	id := c.At(0).Broker.Cluster().KnownLeader(group)
	for i, n := range c.Nodes {
		if n.ID == id {
			leader = c.At(i).Broker
		} else {
			followers = append(followers, c.At(i).Broker)
		}
	}
	return leader, followers
}

func (c trio) isolate(b *broker.Broker, state simnet.State) {
	c.Net.Isolate(b.Cluster().NodeID(), state)
}

// loseLeader cuts all nodes off from each other, and returns when b has no leader of the group.
func (c trio) loseLeader(b *broker.Broker, group uint32) {
	c.Net.Partition(simnet.Refused, []string{c.Nodes[0].ID}, []string{c.Nodes[1].ID}, []string{c.Nodes[2].ID})
	testenv.Eventually(c.t, "the group has no leader", func() bool { return b.Cluster().KnownLeader(group) == "" })
}

func putBytes(ctx context.Context, b *broker.Broker, name string, size int) error {
	results, err := b.Put(ctx, name, []broker.PutRecord{{PartitionKey: "k", Data: testenv.Noise("", size)}})
	if err != nil {
		return err
	}
	return results[0].Err
}

// wantUnavailable checks that call fails with a retryable error within the given time.
func wantUnavailable(t *testing.T, what string, within time.Duration, call func() error) {
	t.Helper()
	begun := time.Now()
	if err := call(); stream.CodeOf(err) != stream.CodeUnavailable || time.Since(begun) > within {
		t.Errorf("%s: %v after %v, want a retryable error within %v", what, err, time.Since(begun), within)
	}
}

func TestMetadataReadsOutlastAnElection(t *testing.T) {
	for _, state := range []simnet.State{simnet.Refused, simnet.Silent} {
		t.Run(state.String(), func(t *testing.T) {
			withTrio(t, func(t *testing.T, c trio) {
				leader, followers := c.roles(raftlog.MetadataGroup)
				tags := []broker.Tag{{Key: "k", Value: "new"}}
				c.must(leader.ChangeStreamTags(t.Context(), "s", tags, nil))
				c.isolate(leader, state) // before the followers learn of the commit
				var calls sync.WaitGroup
				for _, b := range followers {
					calls.Go(func() {
						if _, err := b.Latest(t.Context(), "s"); err != nil {
							t.Errorf("Latest: %v", err)
						}
					})
					calls.Go(func() {
						if got, err := b.StreamTags(t.Context(), "s"); err != nil || !slices.Equal(got, tags) {
							t.Errorf("StreamTags = %v, %v", got, err)
						}
					})
					calls.Go(func() {
						if err := putBytes(t.Context(), b, "missing", 1); stream.CodeOf(err) != stream.CodeNotFound {
							t.Errorf("a put into a missing stream: %v", err)
						}
					})
				}
				calls.Wait()
			})
		})
	}
}

func TestPutOutlastsASlowElection(t *testing.T) {
	withTrio(t, func(t *testing.T, c trio) {
		_, followers := c.roles(1)
		c.loseLeader(followers[0], 1)
		time.AfterFunc(3*time.Second, c.Net.Heal)
		c.must(putBytes(t.Context(), followers[0], "s", 1))
	})
}

func TestWaitForALeaderEndsBeforeTheDeadline(t *testing.T) {
	withTrio(t, func(t *testing.T, c trio) {
		b := c.At(0).Broker
		c.loseLeader(b, 1)
		c.loseLeader(b, raftlog.MetadataGroup)
		var calls sync.WaitGroup
		for _, name := range []string{"s", "unknown"} {
			calls.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
				defer cancel()
				wantUnavailable(t, "a put into "+name, 3900*time.Millisecond, func() error { return putBytes(ctx, b, name, 1) })
			})
		}
		calls.Wait()
	})
}

func TestCallsFailSoonerInAnOutage(t *testing.T) {
	withTrio(t, func(t *testing.T, c trio) {
		b, ctx := c.At(0).Broker, t.Context()
		c.loseLeader(b, 1)
		time.Sleep(15 * time.Second)
		wantUnavailable(t, "put", 2100*time.Millisecond, func() error { return putBytes(ctx, b, "s", 1) })
		wantUnavailable(t, "delete", 2100*time.Millisecond, func() error { return b.DeleteStream(ctx, "s", false) })
		wantUnavailable(t, "barrier", 1100*time.Millisecond, func() error { return b.Cluster().ReadBarrier(ctx) })
	})
}

func TestPutsThatAwaitAnElectionAreBounded(t *testing.T) {
	withTrio(t, func(t *testing.T, c trio) {
		b := c.At(0).Broker
		c.loseLeader(b, 1)
		const puts, size, fit = 20, 1_000_000, 16 // in 16 MiB
		ended := make(chan error, puts)
		for range puts {
			go func() { ended <- putBytes(t.Context(), b, "s", size) }()
		}
		time.Sleep(3 * time.Second)
		if waiting := puts - len(ended); waiting != fit {
			t.Errorf("%d puts wait, want %d", waiting, fit)
		}
		for range puts {
			if err := <-ended; stream.CodeOf(err) != stream.CodeUnavailable {
				t.Error(err)
			}
		}
	})
}

func TestStaleReadsBeginAfterThreeSeconds(t *testing.T) {
	for group, read := range []func(context.Context, *broker.Broker, string) (stale bool, err error){
		raftlog.MetadataGroup: func(ctx context.Context, b *broker.Broker, _ string) (bool, error) {
			info, err := b.DescribeStream(ctx, "s")
			return info.Stale, err
		},
		1: func(ctx context.Context, b *broker.Broker, token string) (bool, error) {
			result, err := b.Read(ctx, token, 1)
			return result.Stale, err
		},
	} {
		t.Run(fmt.Sprint("group ", group), func(t *testing.T) {
			withTrio(t, func(t *testing.T, c trio) {
				b := c.At(0).Broker
				token, err := b.Iterator(t.Context(), "s", stream.ShardName(0), broker.From{Kind: broker.TrimHorizon})
				c.must(err)
				c.loseLeader(b, uint32(group))
				begun := time.Now()
				stale, err := read(t.Context(), b, token)
				if took := time.Since(begun); err != nil || !stale || (took-3*time.Second).Abs() > 100*time.Millisecond {
					t.Errorf("stale = %v, %v after %v", stale, err, took)
				}
			})
		})
	}
}
