package clientsim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/consumer"
	"github.com/runnel-io/runnel/client/producer"
	"github.com/runnel-io/runnel/client/queue"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

const (
	// rerouteTime is how long a client may take to find its way around the nodes that it cannot reach.
	rerouteTime = 10 * time.Second
	reachPace   = 500 * time.Millisecond
	firstShard  = "shardId-000000000000"
)

// withCluster runs f with a cluster in simulated time.
func withCluster(t *testing.T, c func() *cluster, f func(*testing.T, *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := c()
		defer func() { check(t, c.close(rand.New(rand.NewPCG(1, 1)))) }()
		check(t, c.form())
		f(t, c)
	})
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// leaderOf returns the server that leads a shard, or nil.
func (c *cluster) leaderOf(name, shard string) *server {
	ctx := context.Background()
	for _, s := range c.servers {
		b := s.node.Broker()
		if token, err := b.Iterator(ctx, name, shard, broker.From{Kind: broker.TrimHorizon}); err == nil && b.ReadPeer(ctx, token) == "" {
			return s
		}
	}
	return nil
}

// reach is a fault between some clients and a healthy cluster. It always includes the shard's leader.
type reach struct {
	link      testnet.Link
	nodes     int // that the clients cannot reach
	fromStart bool
	idle      bool // the stream gets no records until just before the deadline, so no client expects any
}

// TestClientsThatReachOnlySomeNodes gives each kind of program a client of its own, so that none learns of
// a fault from another.
func TestClientsThatReachOnlySomeNodes(t *testing.T) {
	withCluster(t, newCluster, func(t *testing.T, c *cluster) {
		admin := c.connect(c.fabric.AddHost(), c.addrs())
		check(t, admin.Balance(t.Context())) // so that no leader moves later
		time.Sleep(10 * time.Second)
		var all sync.WaitGroup
		faults := []reach{
			{link: testnet.Silent, nodes: 2},
			{link: testnet.Silent, nodes: 2, fromStart: true},
			{link: testnet.Rejecting, nodes: 2},
			{link: testnet.Silent, nodes: 2, idle: true},
			{link: testnet.Silent, nodes: 1},
			{link: testnet.Rejecting, nodes: 2, fromStart: true},
		}
		for i, fault := range faults[:testenv.Size(3, len(faults))] {
			r := &reachRun{reach: fault, cluster: c, admin: admin, name: fmt.Sprint("s", i), host: c.fabric.AddHost(), seen: map[string]time.Time{}}
			r.programs = map[string]func(context.Context, *client.Client, func()) error{
				"read": r.read, "subscription": r.subscribe, "follower": r.follow, "consumer": r.consume, "worker": r.work,
			}
			if !fault.idle {
				r.programs["put"], r.programs["producer"] = r.put, r.produce
			}
			r.clients = map[string]*client.Client{}
			for name := range r.programs {
				r.clients[name] = c.connect(r.host, c.addrs(), r.countForwarded()...)
			}
			all.Go(func() {
				if err := r.run(); err != nil {
					t.Errorf("%+v: %v", fault, err)
				}
			})
		}
		all.Wait()
	})
}

type reachRun struct {
	reach
	*cluster
	admin    *client.Client
	name     string
	host     *testnet.Host
	programs map[string]func(ctx context.Context, c *client.Client, progress func()) error
	clients  map[string]*client.Client

	lastID    atomic.Int64
	forwarded atomic.Int64 // responses that took a detour
	paused    atomic.Bool  // the admin puts nothing

	mu     sync.Mutex
	seen   map[string]time.Time // when each program last made progress
	stored []string             // acknowledged records
}

func (r *reachRun) run() error {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	if err := r.admin.CreateStream(ctx, r.name, client.StreamSpec{Mode: client.OnDemand}); err != nil {
		return err
	}
	if _, err := r.admin.WaitActive(ctx, r.name); err != nil {
		return err
	}
	if _, err := queue.Create(ctx, r.admin, r.name, queue.Spec{Stream: r.name, From: new(client.Horizon())}); err != nil {
		return err
	}
	if r.fromStart {
		r.setLinks(r.link)
	}
	failures := make(chan error, len(r.programs))
	for name, program := range r.programs {
		running.Go(func() {
			err := program(ctx, r.clients[name], func() {
				r.mu.Lock()
				defer r.mu.Unlock()
				r.seen[name] = time.Now()
			})
			if ctx.Err() == nil {
				failures <- fmt.Errorf("the %s has ended: %w", name, err)
			}
		})
	}
	running.Go(func() {
		for sleep(ctx, reachPace) {
			if !r.paused.Load() {
				_, _ = r.admin.Put(ctx, r.name, r.record()) // the readers' progress shows that it works
			}
		}
	})
	if err := r.observe(); err != nil {
		return err
	}
	select {
	case err := <-failures:
		return err
	default:
	}
	cancel()
	running.Wait()
	return r.audit()
}

func (r *reachRun) observe() error {
	const window = 2 * time.Second
	if !r.fromStart {
		if err := r.progressWithin(2*window, "before the fault"); err != nil {
			return err
		}
		r.paused.Store(r.idle)
		time.Sleep(window)
		r.setLinks(r.link)
	}
	time.Sleep(rerouteTime - window)
	r.paused.Store(false)
	if err := r.progressWithin(window, "during the fault"); err != nil {
		return err
	}
	if r.forwarded.Load() == 0 {
		return errors.New("no call was forwarded, so the fault had no effect")
	}
	r.setLinks(testnet.Up)
	time.Sleep(rerouteTime - window)
	r.forwarded.Store(0)
	if err := r.progressWithin(window, "after the fault"); err != nil {
		return err
	}
	if n := r.forwarded.Load(); n > 0 {
		return fmt.Errorf("%d calls were still forwarded after the fault", n)
	}
	return nil
}

func (r *reachRun) setLinks(link testnet.Link) {
	leader := slices.Index(r.servers, r.leaderOf(r.name, firstShard))
	for i, s := range r.servers {
		if link == testnet.Up || (i-leader+len(r.servers))%len(r.servers) < r.nodes {
			r.fabric.Set(r.host, s.host, link)
			r.fabric.Set(s.host, r.host, link)
		}
	}
}

func (r *reachRun) progressWithin(d time.Duration, when string) error {
	begun := time.Now()
	time.Sleep(d)
	r.mu.Lock()
	defer r.mu.Unlock()
	var stuck []string
	for name := range r.programs {
		if r.seen[name].Before(begun) {
			stuck = append(stuck, name)
		}
	}
	if len(stuck) > 0 {
		return fmt.Errorf("no progress %s: %s", when, strings.Join(stuck, ", "))
	}
	return nil
}

// audit checks that no record was stored twice, and that none was lost.
func (r *reachRun) audit() error {
	ctx := context.Background()
	iterator, err := r.admin.Iterator(ctx, r.name, firstShard, client.Horizon())
	if err != nil {
		return err
	}
	copies := map[string]int{}
	for more := true; more; {
		var batch *client.Batch
		if batch, iterator, err = r.admin.Read(ctx, iterator, 0); err != nil {
			return err
		}
		for record := range batch.Records() {
			if copies[string(record.Data)]++; copies[string(record.Data)] > 1 {
				return fmt.Errorf("record %s was stored twice", record.Data)
			}
		}
		more = batch.MillisBehind > 0 // a read ends where the balancer has moved the shard
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, data := range r.stored {
		if copies[data] == 0 {
			return fmt.Errorf("record %s was acknowledged and is missing", data)
		}
	}
	return nil
}

func (r *reachRun) record() client.Record {
	return client.Record{PartitionKey: "k", ExplicitHashKey: &stream.HashKey{}, Data: fmt.Append(nil, r.lastID.Add(1))}
}

func (r *reachRun) acknowledged(record client.Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stored = append(r.stored, string(record.Data))
}

func (r *reachRun) put(ctx context.Context, c *client.Client, progress func()) error {
	for sleep(ctx, reachPace) {
		record := r.record()
		if _, err := c.Put(ctx, r.name, record); err == nil {
			r.acknowledged(record)
			progress()
		} else if stream.CodeOf(err) != stream.CodeUnknownOutcome { // that of a put which was sent into the silence
			return err
		}
	}
	return nil
}

func (r *reachRun) produce(ctx context.Context, c *client.Client, progress func()) error {
	p, err := producer.New(c, r.name, producer.Config{})
	if err != nil {
		return err
	}
	for err == nil && sleep(ctx, reachPace) {
		record := r.record()
		var result *producer.Future
		if result, err = p.Send(ctx, record); err != nil {
			break
		}
		if err = result.Wait(ctx).Err; err == nil {
			r.acknowledged(record)
			progress()
		}
	}
	return errors.Join(err, p.Close(ctx))
}

func (r *reachRun) read(ctx context.Context, c *client.Client, progress func()) error {
	iterator, err := c.Iterator(ctx, r.name, firstShard, client.Horizon())
	for err == nil && sleep(ctx, reachPace) {
		var batch *client.Batch
		if batch, iterator, err = c.Read(ctx, iterator, 0); err == nil && batch.Len() > 0 {
			progress()
		}
	}
	return err
}

func (r *reachRun) subscribe(ctx context.Context, c *client.Client, progress func()) error {
	sub, err := c.Subscribe(ctx, r.name, firstShard, client.Horizon())
	if err != nil {
		return err
	}
	defer sub.Close()
	return drain(ctx, sub.Next, progress)
}

func (r *reachRun) follow(ctx context.Context, c *client.Client, progress func()) error {
	f, err := c.Follow(ctx, r.name, client.Horizon())
	if err != nil {
		return err
	}
	defer f.Close()
	return drain(ctx, f.Next, progress)
}

func drain(ctx context.Context, next func(context.Context) (*client.Batch, error), progress func()) error {
	for {
		if _, err := next(ctx); err != nil {
			return err
		}
		progress()
	}
}

func (r *reachRun) consume(ctx context.Context, c *client.Client, progress func()) error {
	member, err := consumer.New(c, r.name, "group")
	if err != nil {
		return err
	}
	return member.Run(ctx, func(context.Context, consumer.Record) error { progress(); return nil })
}

func (r *reachRun) work(ctx context.Context, c *client.Client, progress func()) error {
	return queue.New(c, r.name).Work(ctx, func(context.Context, queue.Record) error { progress(); return nil }, queue.WithErrors(func(error) {}))
}

// countForwarded returns the options that count the responses for which a node had to ask the leader.
func (r *reachRun) countForwarded() []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithChainUnaryInterceptor(func(ctx context.Context, method string, req, resp any, cc *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
			defer r.inspect(resp)
			return call(ctx, method, req, resp, cc, opts...)
		}),
		grpc.WithChainStreamInterceptor(func(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
			s, err := open(ctx, desc, cc, method, opts...)
			if err != nil {
				return nil, err
			}
			return inspectedStream{s, r}, nil
		}),
	}
}

func (r *reachRun) inspect(response any) {
	forwarded := false
	switch m := response.(type) {
	case *wire.PutAnswer:
		forwarded = m.Forwarded
	case *runnelv1.ReadRecordsResponse:
		forwarded = m.GetForwarded()
	case *runnelv1.SubscribeResponse:
		forwarded = m.GetBlocks().GetForwarded()
	case *wire.EventReader:
		for _, e := range m.Events {
			var push wire.Push
			_, err := e.Decode(&push)
			forwarded = forwarded || err != nil || push.Forwarded
		}
	}
	if forwarded {
		r.forwarded.Add(1)
	}
}

type inspectedStream struct {
	grpc.ClientStream
	run *reachRun
}

func (s inspectedStream) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	if err == nil {
		s.run.inspect(m)
	}
	return err
}
