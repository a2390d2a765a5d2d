package rpc_test

import (
	"context"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/queue"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/queuesvc"
	"github.com/runnel-io/runnel/stream"
)

// fixture is the Go client, the gRPC server and the queue "q" on the stream "s", in simulated time.
type fixture struct {
	*testbroker.Node
	t        *testing.T
	ctx      context.Context
	c        *client.Client
	q        *queue.Queue
	services *service.Set
	stopping chan struct{}
	server   *grpc.Server
	listener atomic.Pointer[bufconn.Listener]
}

const responseBudget = 3 << 20

func simulate(t *testing.T, test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		f := &fixture{Node: testbroker.Start(t), t: t, ctx: ctx, stopping: make(chan struct{})}
		var err error
		f.services, err = service.Open(prometheus.NewRegistry(), queuesvc.New(&service.Env{
			Broker: f.Broker, KV: f.KV, Home: testbroker.Home, Stopping: f.stopping, Now: time.Now, Logger: slog.New(slog.DiscardHandler),
		}, 0))
		f.Must(err)
		f.services.Start(func(err error) { t.Error(err) })
		f.serve()
		t.Cleanup(func() {
			f.server.Stop()
			f.Must(f.services.Stop(context.Background()))
		})
		f.c = f.dial()
		f.Must(f.Broker.CreateStream(ctx, broker.StreamSpec{Name: "s", OnDemand: true}))
		f.q, err = queue.Create(ctx, f.c, "q", queue.Spec{Stream: "s"})
		f.Must(err)
		f.expect(0, 0, 0)
		test(t, f)
	})
}

// serve starts a gRPC server. Stopping one and starting the next simulates an outage of the network.
func (f *fixture) serve() {
	access := grpcapi.Access{Guard: auth.New(auth.Config{Mode: auth.Off}), Home: testbroker.Home, ResponseBytes: responseBudget}
	server, l := f.services.GRPCServer(access, append(grpcapi.Options(), grpc.WaitForHandlers(true)), nil), bufconn.Listen(64<<10)
	f.server = server
	f.listener.Store(l)
	go func() { _ = server.Serve(grpcapi.Listen(l)) }()
}

func (f *fixture) dial() *client.Client {
	conn, err := grpc.NewClient("passthrough:", grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithInitialWindowSize(64<<10),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(wire.Codec()), grpc.MaxCallRecvMsgSize(16<<20)),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return f.listener.Load().DialContext(ctx) }))
	f.Must(err)
	c, err := client.Over(conn)
	f.Must(err)
	f.t.Cleanup(func() { _, _ = c.Close(), conn.Close() })
	return c
}

func (f *fixture) put(n int) {
	var data []string
	for i := range n {
		if data = append(data, strconv.Itoa(i)); len(data) == stream.MaxPutRecords || i == n-1 {
			f.Put("s", data...)
			data = nil
		}
	}
}

func (f *fixture) receive(n int) (all []queue.Record) {
	f.t.Helper()
	for len(all) < n {
		records, err := f.q.Receive(f.ctx, queue.ReceiveOptions{Limit: min(n-len(all), queue.MaxBatch), Wait: queue.MaxWait})
		f.Must(err)
		all = append(all, records...)
	}
	return all
}

// expect checks the queue's counts after a second.
func (f *fixture) expect(inFlight, dead, acknowledged uint64) {
	f.t.Helper()
	time.Sleep(time.Second)
	s, err := f.q.Stats(f.ctx)
	f.Must(err)
	if s.InFlight != inFlight || s.DeadLetters != dead || s.Acknowledged != acknowledged {
		f.t.Fatalf("got %+v, want %d in flight, %d dead, %d acknowledged", s, inFlight, dead, acknowledged)
	}
}

func (f *fixture) wantCode(err error, code stream.Code) {
	f.t.Helper()
	if err == nil || stream.CodeOf(err) != code {
		f.t.Errorf("got %v, want %v", err, code)
	}
}

// work starts a worker. stop stops it and returns its error.
func (f *fixture) work(h queue.Handler, opts ...queue.Option) (stop func() error) {
	ctx, cancel := context.WithCancel(f.ctx)
	done := make(chan error, 1)
	go func() { done <- f.q.Work(ctx, h, append([]queue.Option{queue.WithErrors(func(error) {})}, opts...)...) }()
	stop = sync.OnceValue(func() error {
		cancel()
		return <-done
	})
	f.t.Cleanup(func() { _ = stop() })
	return stop
}
