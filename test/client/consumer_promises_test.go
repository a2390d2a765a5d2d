package client_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/clienttest"
	"github.com/runnel-io/runnel/client/consumer"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
	"github.com/runnel-io/runnel/test/client/internal/testlink"
)

// These tests use the cluster's own coordinator.

// simulate runs a test against a node with a stream. g only puts records.
func simulate(t *testing.T, shards int, test func(t *testing.T, n *clienttest.Node, g *fakeGroup)) {
	testnet.Simulate(t, func(t *testing.T) {
		n := clienttest.Start(t)
		n.Create(name, shards)
		test(t, n, &fakeGroup{client: n.Client()})
	})
}

// join starts a member, which the end of the test stops.
func join(t *testing.T, c *client.Client, handle func(context.Context, consumer.Record) error, opts ...consumer.Option) *running {
	t.Helper()
	m, err := consumer.New(c, name, "group", opts...)
	must(t, err)
	return run(t, m, handle)
}

// consumerJournal notes the data of the records that are handled.
type consumerJournal struct {
	mu   sync.Mutex
	data []string
}

func (j *consumerJournal) handle(_ context.Context, r consumer.Record) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.data = append(j.data, string(r.Data))
	return nil
}

func (j *consumerJournal) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return strings.Join(j.data, " ")
}

// exclusive fails the test if a handler starts while another one's context is live on its shard.
type exclusive struct {
	t    *testing.T
	mu   sync.Mutex
	live map[string]context.Context
}

func newExclusive(t *testing.T) *exclusive {
	return &exclusive{t: t, live: map[string]context.Context{}}
}

// taking returns a handler that works for d on each record, and then calls done.
func (e *exclusive) taking(d time.Duration, done func(context.Context, consumer.Record) error) func(context.Context, consumer.Record) error {
	return func(ctx context.Context, r consumer.Record) error {
		work, cancel := context.WithCancel(ctx)
		defer cancel()
		e.mu.Lock()
		if other := e.live[r.Shard]; other != nil && other.Err() == nil {
			e.t.Errorf("two handlers work on %s", r.Shard)
		}
		e.live[r.Shard] = work
		e.mu.Unlock()
		if !retry.Sleep(ctx, d) {
			return context.Cause(ctx)
		}
		return done(ctx, r)
	}
}

func TestStandbySurvivesItsOnlyAddress(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		nodes := testcluster.StartCluster(t, 3)
		g := &fakeGroup{client: nodes[1].Client(t)}
		testcluster.Create(t, g.client, name, 1)
		owner := join(t, g.client, new(consumerJournal).handle)
		time.Sleep(time.Second)
		var j consumerJournal
		standby := join(t, nodes[0].Client(t), j.handle)
		time.Sleep(5 * time.Second)
		nodes[0].Stop()
		time.Sleep(10 * time.Second)
		owner.stop(t)
		g.put(t, 1, 1, 3)
		time.Sleep(20 * time.Second)
		standby.stop(t)
		if j.String() != "1 2 3" {
			t.Errorf("the standby handled %q", &j)
		}
	})
}

func TestALongGraceKeepsTheShard(t *testing.T) {
	simulate(t, 2, func(t *testing.T, n *clienttest.Node, g *fakeGroup) {
		g.put(t, 8, 1, 1)
		e, s := newExclusive(t), expect(t, 8)
		var finished atomic.Int32
		slow := e.taking(40*time.Second, func(ctx context.Context, r consumer.Record) error {
			finished.Add(1)
			return s.handle(ctx, r)
		})
		a := join(t, n.Client(), slow, consumer.WithGrace(time.Minute))
		time.Sleep(time.Second)
		b := join(t, n.Client(), e.taking(0, s.handle))
		time.Sleep(40 * time.Second)
		if finished.Load() != 2 {
			t.Errorf("%d of 2 handlers finished within their grace period", finished.Load())
		}
		a.stop(t)
		s.wait()
		b.stop(t)
		if s.double != 0 {
			t.Errorf("%d records were handled twice", s.double)
		}
	})
}

// withoutRelease makes the coordinator behave as that of a release, which waits for one session only.
func withoutRelease() client.Option {
	return client.WithDialOptions(grpc.WithChainUnaryInterceptor(
		func(ctx context.Context, method string, req, resp any, cc *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
			if beat, is := req.(*runnelv1.HeartbeatRequest); is {
				field := beat.ProtoReflect().Descriptor().Fields().ByName("release_ms")
				if field != nil {
					beat.ProtoReflect().Clear(field)
				}
			}
			return call(ctx, method, req, resp, cc, opts...)
		}))
}

func TestAHandlerEndsBeforeItsShardMoves(t *testing.T) {
	for fault, c := range map[string]struct {
		options []client.Option
		inject  func(*testlink.Link, *client.Client) error
	}{
		"cut":                      {inject: func(l *testlink.Link, _ *client.Client) error { l.Cut(); return nil }},
		"frozen":                   {inject: func(l *testlink.Link, _ *client.Client) error { l.Freeze(); return nil }},
		"a coordinator that's old": {options: []client.Option{withoutRelease()}},
		"reset": {options: []client.Option{withoutRelease()}, inject: func(_ *testlink.Link, c *client.Client) error {
			return c.ResetGroup(context.Background(), name, "group", client.Horizon())
		}},
	} {
		t.Run(fault, func(t *testing.T) {
			simulate(t, 2, func(t *testing.T, n *clienttest.Node, g *fakeGroup) {
				g.put(t, 8, 1, 1)
				e, link := newExclusive(t), testlink.New(testnet.Dialer(t))
				causes := make(chan error, 100)
				stuck := e.taking(time.Hour, nil)
				a := join(t, n.Client(append(c.options, link.Option())...), func(ctx context.Context, r consumer.Record) error {
					err := stuck(ctx, r)
					causes <- err
					return err
				}, consumer.WithGrace(45*time.Second))
				time.Sleep(time.Second)
				var j consumerJournal
				b := join(t, n.Client(), e.taking(0, j.handle))
				time.Sleep(time.Second)
				if c.inject != nil {
					must(t, c.inject(link, g.client))
				}
				time.Sleep(30 * time.Second)
				if len(causes) == 0 || stream.CodeOf(<-causes) != stream.CodeFenced || j.String() == "" {
					t.Errorf("no handler was fenced, or the other member handled nothing: %q", &j)
				}
				link.Heal()
				b.stop(t)
				a.stop(t)
			})
		})
	}
}

// No other member can get a shard while the cluster is down, but the member cannot know that.
func TestAnOutageInterruptsAHandlerAndRepeatsNothingElse(t *testing.T) {
	simulate(t, 1, func(t *testing.T, n *clienttest.Node, g *fakeGroup) {
		g.put(t, 1, 1, 3)
		var j consumerJournal
		var interrupted atomic.Bool
		m := join(t, n.Client(), func(ctx context.Context, r consumer.Record) error {
			if string(r.Data) == "2" && !interrupted.Load() {
				<-ctx.Done()
				interrupted.Store(true)
				return ctx.Err()
			}
			return j.handle(ctx, r)
		}, quick(1), consumer.WithCheckpoints(time.Hour))
		time.Sleep(time.Second)
		n.Stop()
		time.Sleep(30 * time.Second)
		if !interrupted.Load() || j.String() != "1" {
			t.Errorf("interrupted: %v; handled during the outage: %q", interrupted.Load(), &j)
		}
		n.Restart()
		time.Sleep(10 * time.Second)
		m.stop(t)
		if j.String() != "1 2 3" {
			t.Errorf("handled %q", &j)
		}
	})
}

// A lapse cancels the work that handlers have left running, so no later checkpoint may cover it.
func TestALapseRestartsManualCheckpoints(t *testing.T) {
	simulate(t, 1, func(t *testing.T, n *clienttest.Node, g *fakeGroup) {
		g.put(t, 1, 1, 2)
		var j consumerJournal
		contexts, records := make(chan context.Context, 10), make(chan consumer.Record, 10)
		m := join(t, n.Client(), func(ctx context.Context, r consumer.Record) error {
			contexts <- ctx
			records <- r
			return j.handle(ctx, r)
		}, consumer.WithManualCheckpoints())
		time.Sleep(time.Second)
		n.Stop()
		time.Sleep(30 * time.Second)
		if (<-contexts).Err() == nil {
			t.Error("the handler's context outlives the session")
		}
		n.Restart()
		time.Sleep(10 * time.Second)
		if err := (<-records).Checkpoint(limited(t)); stream.CodeOf(err) != stream.CodeFenced {
			t.Errorf("a checkpoint from before the lapse: %v", err)
		}
		m.stop(t)
		if j.String() != "1 2 1 2" {
			t.Errorf("handled %q", &j)
		}
	})
}

func TestGraceLimitsAHandlerButNotTheLastCheckpoint(t *testing.T) {
	for _, grace := range []time.Duration{0, 5 * time.Second} {
		t.Run(grace.String(), func(t *testing.T) {
			simulate(t, 1, func(t *testing.T, n *clienttest.Node, g *fakeGroup) {
				g.put(t, 1, 1, 3)
				m := join(t, n.Client(), func(ctx context.Context, r consumer.Record) error {
					if string(r.Data) == "2" {
						<-ctx.Done() // and finishes all the same
					}
					return nil
				}, consumer.WithGrace(grace), consumer.WithCheckpoints(time.Hour))
				time.Sleep(time.Second)
				began := time.Now()
				m.stop(t)
				if took := time.Since(began); took < grace || took > grace+time.Second {
					t.Errorf("Run returned after %v", took)
				}
				var j consumerJournal
				next := join(t, n.Client(), j.handle)
				time.Sleep(time.Second)
				next.stop(t)
				if j.String() != "3" {
					t.Errorf("the next member handled %q", &j)
				}
			})
		})
	}
}

func TestALostHeartbeatDoesNotShortenTheGrace(t *testing.T) {
	simulate(t, 1, func(t *testing.T, n *clienttest.Node, g *fakeGroup) {
		g.put(t, 1, 1, 1)
		var lose atomic.Bool
		lossy := grpc.WithChainUnaryInterceptor(
			func(ctx context.Context, method string, req, resp any, cc *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
				if method == runnelv1.GroupService_Heartbeat_FullMethodName && lose.Swap(false) {
					<-ctx.Done()
				}
				return call(ctx, method, req, resp, cc, opts...)
			})
		var j consumerJournal
		m := join(t, n.Client(client.WithDialOptions(lossy)), newExclusive(t).taking(40*time.Second, j.handle), consumer.WithGrace(time.Minute))
		time.Sleep(time.Second)
		time.AfterFunc(10*time.Second, func() { lose.Store(true) })
		if m.stop(t); j.String() != "1" {
			t.Errorf("handled %q", &j)
		}
	})
}

func TestRunFailsInARecreatedStream(t *testing.T) {
	simulate(t, 1, func(t *testing.T, n *clienttest.Node, g *fakeGroup) {
		link := testlink.New(testnet.Dialer(t))
		var j consumerJournal
		members := []*running{join(t, n.Client(link.Option()), j.handle), join(t, n.Client(link.Option()), j.handle)}
		time.Sleep(time.Second)
		link.Cut()
		must(t, g.client.DeleteStream(t.Context(), name))
		must(t, g.client.WaitDeleted(t.Context(), name))
		n.Create(name, 2)
		g.put(t, 4, 1, 1)
		link.Heal()
		for _, m := range members {
			if err := m.wait(t); stream.CodeOf(err) != stream.CodeNotFound {
				t.Errorf("Run returned %v", err)
			}
		}
		groups, _, err := g.client.ListGroups(t.Context(), name, "", 0)
		if err != nil || len(groups) > 0 || j.String() != "" {
			t.Errorf("the new stream has the groups %+v (%v), which handled %q", groups, err, &j)
		}
	})
}

func TestAPanicIsAFailedAttempt(t *testing.T) {
	simulate(t, 1, func(t *testing.T, n *clienttest.Node, g *fakeGroup) {
		g.put(t, 1, 1, 3)
		n.Create("dead", 1)
		var j consumerJournal
		var calls atomic.Int32
		handle := func(ctx context.Context, r consumer.Record) error {
			if string(r.Data) == "1" && calls.Add(1) == 1 || string(r.Data) == "2" {
				panic("out of range")
			}
			return j.handle(ctx, r)
		}
		failed, is := errors.AsType[*consumer.HandlerError](join(t, n.Client(), handle, quick(3)).wait(t))
		if !is || failed.Attempts != 3 || !strings.Contains(failed.Error(), "panicked: out of range") || !strings.Contains(failed.Error(), "promises_test.go") {
			t.Fatalf("Run returned %v", failed)
		}
		m := join(t, n.Client(), handle, quick(3), consumer.WithDeadLetters("dead"))
		time.Sleep(time.Second)
		m.stop(t)
		var dead []string
		for r, err := range g.client.ReadShard(t.Context(), "dead", stream.ShardName(0), client.Horizon()) {
			must(t, err)
			dead = append(dead, string(r.Data))
		}
		if j.String() != "1 3" || !slices.Equal(dead, []string{"2"}) {
			t.Errorf("handled %q, and dead-lettered %q", &j, dead)
		}
	})
}

func TestGoexitEndsRun(t *testing.T) {
	simulate(t, 1, func(t *testing.T, n *clienttest.Node, g *fakeGroup) {
		g.put(t, 1, 1, 1)
		err := join(t, n.Client(), func(context.Context, consumer.Record) error { runtime.Goexit(); return nil }).wait(t)
		if err == nil || !strings.Contains(err.Error(), "Goexit") {
			t.Errorf("Run returned %v", err)
		}
	})
}

// A member that may not store checkpoints would otherwise handle the same records forever.
func TestADeniedCheckpointEndsRun(t *testing.T) {
	simulate(t, 1, func(t *testing.T, n *clienttest.Node, g *fakeGroup) {
		g.put(t, 1, 1, 1)
		deny := grpc.WithChainUnaryInterceptor(
			func(ctx context.Context, method string, req, resp any, cc *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
				if method == runnelv1.GroupService_Checkpoint_FullMethodName {
					return stream.Errorf(stream.CodeAccessDenied, "denied")
				}
				return call(ctx, method, req, resp, cc, opts...)
			})
		if err := join(t, n.Client(client.WithDialOptions(deny)), new(consumerJournal).handle).wait(t); stream.CodeOf(err) != stream.CodeAccessDenied {
			t.Errorf("Run returned %v", err)
		}
	})
}

func TestRetryPausesDoubleUpToTheirLimit(t *testing.T) {
	simulate(t, 1, func(t *testing.T, n *clienttest.Node, g *fakeGroup) {
		g.put(t, 1, 1, 1)
		const attempts = 80 // enough for a shift to overflow
		var times []time.Time
		done := make(chan struct{})
		m := join(t, n.Client(), func(context.Context, consumer.Record) error {
			if times = append(times, time.Now()); len(times) < attempts {
				return errBad
			}
			close(done)
			return nil
		}, consumer.WithRetry(0, 10*time.Millisecond, time.Second))
		<-done
		m.stop(t)
		for i := range attempts - 1 {
			if pause, most := times[i+1].Sub(times[i]), min(10*time.Millisecond<<min(i, 10), time.Second); pause > most+time.Millisecond {
				t.Errorf("pause %d took %v, want at most %v", i+1, pause, most)
			}
		}
		if took := times[attempts-1].Sub(times[0]); took < 20*time.Second {
			t.Errorf("all pauses took only %v", took)
		}
	})
}

func TestStartLabelAndRunOnce(t *testing.T) {
	simulate(t, 1, func(t *testing.T, n *clienttest.Node, g *fakeGroup) {
		g.put(t, 1, 1, 1)
		var j consumerJournal
		m := join(t, n.Client(), j.handle, consumer.WithStart(client.Latest()), consumer.WithLabel("billing-7"))
		time.Sleep(time.Second)
		g.put(t, 1, 2, 2)
		time.Sleep(1100 * time.Millisecond)
		info, err := g.client.DescribeGroup(t.Context(), name, "group")
		if err != nil || len(info.MemberList) != 1 || info.MemberList[0].Label != "billing-7" || info.Shards[0].LagRecords != 0 {
			t.Errorf("a second after the last record, the group is %+v, %v", info, err)
		}
		m.stop(t)
		if err := m.Run(t.Context(), j.handle); !errors.Is(err, consumer.ErrRan) {
			t.Errorf("the second Run returned %v", err)
		}
		g.put(t, 1, 3, 3)
		m = join(t, n.Client(), j.handle, consumer.WithStart(client.Latest()), consumer.WithCredit(1)) // the group exists
		time.Sleep(time.Second)
		m.stop(t)
		if j.String() != "2 3" {
			t.Errorf("handled %q", &j)
		}
	})
}

func TestBehindGrowsWhileDisconnected(t *testing.T) {
	simulate(t, 1, func(t *testing.T, n *clienttest.Node, g *fakeGroup) {
		link := testlink.New(testnet.Dialer(t))
		m := join(t, n.Client(link.Option()), new(consumerJournal).handle)
		time.Sleep(time.Minute)
		if p := m.Progress(); len(p) != 1 || p[0].Behind != 0 {
			t.Errorf("an idle member: %+v", p)
		}
		link.Cut()
		g.put(t, 1, 1, 1)
		time.Sleep(20 * time.Second)
		if p := m.Progress(); len(p) != 1 || p[0].Behind < 20*time.Second {
			t.Errorf("20 s after a record that it has not got: %+v", p)
		}
		link.Heal()
		m.stop(t)
	})
}

// events is a hook of every kind.
type events struct {
	consumerJournal
	failedBeats atomic.Int32
}

func (e *events) note(format string, args ...any) {
	var r consumer.Record
	r.Data = fmt.Appendf(nil, format, args...)
	_ = e.handle(context.Background(), r)
}

func (e *events) OnAssign(string)                                     { e.note("assign") }
func (e *events) OnRelease(_ string, why error)                       { e.note("release(%v)", why) }
func (e *events) OnCheckpoint(_ string, _ stream.Position, err error) { e.note("checkpoint(%v)", err) }

func (e *events) OnHandle(ctx context.Context, _ []consumer.Record) (context.Context, func(error)) {
	return context.WithValue(ctx, e, true), func(err error) { e.note("handled(%v)", err) }
}

func (e *events) OnHeartbeat(err error) {
	if err != nil {
		e.failedBeats.Add(1)
	}
}

func TestConsumerHooks(t *testing.T) {
	simulate(t, 1, func(t *testing.T, n *clienttest.Node, g *fakeGroup) {
		g.put(t, 1, 1, 1)
		var owner, standby events
		a := join(t, n.Client(), func(ctx context.Context, _ consumer.Record) error {
			if ctx.Value(&owner) == nil {
				t.Error("the handler does not have the hook's context")
			}
			return nil
		}, consumer.WithHooks(&owner))
		time.Sleep(time.Second / 2)
		link := testlink.New(testnet.Dialer(t))
		b := join(t, n.Client(link.Option()), nil, consumer.WithHooks(&standby))
		time.Sleep(time.Second)
		link.Cut()
		time.Sleep(10 * time.Second)
		b.stop(t)
		a.stop(t)
		if got := owner.String(); got != "assign handled(<nil>) checkpoint(<nil>) release(<nil>)" {
			t.Errorf("the owner's hooks saw: %s", got)
		}
		if owner.failedBeats.Load() != 0 || standby.failedBeats.Load() == 0 {
			t.Errorf("failed heartbeats: %d of the owner, %d of the standby that was cut off", owner.failedBeats.Load(), standby.failedBeats.Load())
		}
	})
}
