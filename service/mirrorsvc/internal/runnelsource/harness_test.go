package runnelsource

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	mirrorv1 "github.com/runnel-io/runnel/proto/mirror/v1"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/stream"
)

// world is a source with the stream "s", and a client of it, in simulated time.
type world struct {
	*testbroker.Node
	t           *testing.T
	ctx         context.Context
	fabric      *testnet.Fabric
	here, there *testnet.Host
	server      *server
	source      *Source
	budget      *memory.Share
	skipped     atomic.Int64 // by which the broker's clock is ahead
	received    atomic.Int64 // bytes
}

func simulate(t *testing.T, shards int, test func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, ctx: t.Context(), fabric: testnet.NewFabric(17 * time.Millisecond), budget: memory.NewShare(64 << 20)} // a round trip of 50 ms
		begun, now := time.Now(), func() time.Time { return time.Now().Add(time.Duration(w.skipped.Load())) }
		w.Node = testbroker.Start(t, func(c *broker.Config) { *c = c.WithClock(now, func() time.Duration { return now().Sub(begun) }) })
		w.Create("s", shards)
		w.here, w.there = w.fabric.AddHost(), w.fabric.AddHost()
		w.server = newServer(&service.Env{Broker: w.Broker, Home: testbroker.Home}, ServerConfig{})
		g := grpc.NewServer(grpcapi.Options()...)
		mirrorv1.RegisterSourceServiceServer(g, w.server)
		listener, err := w.there.Listen(1)
		w.Must(err)
		go func() { _ = g.Serve(listener) }()
		t.Cleanup(func() {
			w.fabric.Heal()
			g.Stop()
			time.Sleep(time.Minute)
			if w.budget.Used() != 0 || w.server.memory.Used() != 0 {
				t.Errorf("the client still holds %d bytes, and the server %d", w.budget.Used(), w.server.memory.Used())
			}
		})
		w.createMirror()
		test(t, w)
	})
}

// createMirror replaces the client with that of a mirror which is created now.
func (w *world) createMirror() {
	source := New(Config{Dial: w.dial, CreatedMs: w.nowMs()}, Target{Addresses: []string{w.there.Addr(1)}})
	w.source = source
	w.t.Cleanup(func() { w.Must(source.Close()) })
}

func (w *world) dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := w.here.Dial(ctx, address)
	return countedConn{conn, &w.received}, err
}

type countedConn struct {
	net.Conn
	received *atomic.Int64
}

func (c countedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.received.Add(int64(n))
	return n, err
}

func (w *world) nowMs() int64 { return w.Broker.Cluster().NowMs() }

func (w *world) skip(d time.Duration) {
	w.skipped.Add(int64(d))
	time.Sleep(2 * time.Second)
}

func (w *world) describe(name string) mirror.Stream {
	w.t.Helper()
	s, err := w.source.Describe(w.ctx, name)
	w.Must(err)
	return s
}

func (w *world) open(of mirror.Stream, shard uint32, after mirror.Place) mirror.Reader {
	r := w.source.Open(of, shard, after, w.budget)
	w.t.Cleanup(r.Close)
	return r
}

func (w *world) next(r mirror.Reader) mirror.Page {
	w.t.Helper()
	page, err := r.Next(w.ctx)
	w.Must(err)
	return page
}

// first returns the first page of the first shard after a place.
func (w *world) first(after mirror.Place) mirror.Page {
	w.t.Helper()
	return w.next(w.open(w.describe("s"), 0, after))
}

// fill puts numbered records of 1,000 bytes, which compress well.
func (w *world) fill(records int) {
	for first := 0; first < records; first += 500 {
		data := make([]string, 500)
		for i := range data {
			data[i] = numbered(first + i)
		}
		w.Put("s", data...)
	}
}

func numbered(n int) string { return fmt.Sprintf("%-1000d", n) }

func (w *world) wantError(r mirror.Reader, code stream.Code, text string) {
	w.t.Helper()
	if _, err := r.Next(w.ctx); err == nil || stream.CodeOf(err) != code || !strings.Contains(err.Error(), text) {
		w.t.Fatalf("got %v (%v), want %v with %q", err, stream.CodeOf(err), code, text)
	}
}
