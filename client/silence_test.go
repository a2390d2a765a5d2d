package client

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// silentLeader is a fleet of two whose second node leads shard 1 and says nothing to readers, though
// it is connected. What the first is asked for, it gives. With starts, the second confirms a
// subscription before it falls silent.
func silentLeader(t *testing.T, starts bool, opts ...Option) (*fleet, *Client, *shardLog) {
	f, l, over := newFleet(t, 2), newShardLog(), make(chan struct{})
	first := &scripted{subscribe: l.subscribe, read: func(*runnelv1.ReadRecordsRequest) (*runnelv1.ReadRecordsResponse, error) {
		return &runnelv1.ReadRecordsResponse{NextIterator: "second"}, nil
	}}
	f.nodes[f.addrs[0]] = first.run(t, clusterOption{fleet: f})
	second := &scripted{
		subscribe: func(g subscribeServer) error {
			if starts {
				if err := g.Send(started(1)); err != nil {
					return err
				}
			}
			<-g.Context().Done()
			return nil
		},
		read: func(*runnelv1.ReadRecordsRequest) (*runnelv1.ReadRecordsResponse, error) {
			<-over
			return nil, nil
		},
	}
	f.nodes[f.addrs[1]] = second.run(t)
	t.Cleanup(func() { close(over) })
	// No attempt times out during the test, so only the detection of silence can end one.
	c := f.client(f.addrs[0], append(opts, func(o *config) { o.silence, o.attemptTimeout = 10*time.Millisecond, time.Hour })...)
	testenv.Eventually(t, "the leader is known", func() bool { return c.routing.reader(place{"s", 1}).node.addr == f.addrs[1] })
	return f, c, l
}

func (f *fleet) lead(shard, node int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.leads[shard] = node
}

// A reader does not wait for a leader that says nothing, once there is another.
func TestSilentLeadersAreLeft(t *testing.T) {
	t.Parallel()
	t.Run("subscription", func(t *testing.T) {
		f, c, l := silentLeader(t, true)
		sub, err := c.Subscribe(limited(t), "s", "shardId-000000000001", Horizon())
		if err != nil {
			t.Fatal(err)
		}
		defer sub.Close()
		l.add("a")
		f.lead(1, 0)
		b, err := sub.Next(limited(t))
		only(t, b, err)
	})
	t.Run("read", func(t *testing.T) {
		f, c, _ := silentLeader(t, true)
		c.places.remember("first", cursor{place: place{"s", 1}})
		f.lead(1, 0)
		if _, next, err := c.Read(limited(t), "first", 0); err != nil || next != "second" {
			t.Fatalf("%q, %v", next, err)
		}
	})
}

// The client cancels a call to a slow node when it learns that another one leads. Thousands of readers
// can do so at once, so the move must not need the retry budget. It is never the caller's cancellation.
func TestMoveToTheLeaderIsNotACancellation(t *testing.T) {
	for name, call := range map[string]func(context.Context, *Client) error{
		"subscribe": func(ctx context.Context, c *Client) error {
			_, err := c.Subscribe(ctx, "s", "shardId-000000000001", Horizon())
			return err
		},
		"read": func(ctx context.Context, c *Client) error {
			c.places.remember("first", cursor{place: place{"s", 1}})
			_, _, err := c.Read(ctx, "first", 0)
			return err
		},
	} {
		move := func(t *testing.T, attempts int) (err error) {
			synctest.Test(t, func(t *testing.T) {
				f, c, _ := silentLeader(t, false, WithRetry(RetryPolicy{Attempts: attempts, Base: time.Millisecond, Max: time.Millisecond, Budget: 0}))
				synctest.Wait() // the client must not learn of the new leader before the call
				f.lead(1, 0)
				err = call(t.Context(), c)
			})
			return err
		}
		t.Run(name, func(t *testing.T) {
			if err := move(t, 2); err != nil {
				t.Errorf("with an empty retry budget: %v", err)
			}
			err := move(t, 1)
			if stream.CodeOf(err) != stream.CodeUnavailable || errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "another node leads") {
				t.Errorf("without retries: got %v, want an error that names the cause", err)
			}
		})
	}
}

// Iterators are remembered while they are new, and never too many.
func TestIteratorsAreForgotten(t *testing.T) {
	var all iterators
	name := func(i int) string { return strconv.Itoa(i) }
	for i := range 3 * fewIterators {
		all.remember(name(i), cursor{place: place{"s", uint32(i)}})
		for _, j := range []int{i, max(0, i-fewIterators+1)} {
			if at := all.of(name(j)); at.place != (place{"s", uint32(j)}) {
				t.Fatalf("%d is at %+v after %d", j, at, i)
			}
		}
	}
	if n := len(all.new) + len(all.old); n > 2*fewIterators {
		t.Errorf("%d are remembered", n)
	}
}
