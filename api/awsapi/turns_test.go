package awsapi

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/host/memory"
)

// gathering listens for connections that a test makes, each from an address of its own.
type gathering struct {
	conns  chan net.Conn
	closed chan struct{}
}

func (g *gathering) Accept() (net.Conn, error) {
	select {
	case c := <-g.conns:
		return c, nil
	case <-g.closed:
		return nil, net.ErrClosed
	}
}

func (g *gathering) Close() error {
	close(g.closed)
	return nil
}

func (g *gathering) Addr() net.Addr { return &net.TCPAddr{} }

type from struct {
	net.Conn
	addr string
}

func (f from) RemoteAddr() net.Addr {
	a, _ := net.ResolveTCPAddr("tcp", f.addr)
	return a
}

// post sends the head of a request and some of its body, and returns its connection.
func (g *gathering) post(t *testing.T, addr string, announced, sent int) net.Conn {
	t.Helper()
	here, there := net.Pipe()
	t.Cleanup(func() { _ = here.Close() })
	g.conns <- from{there, addr}
	head := fmt.Sprintf("POST / HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n", announced)
	if _, err := io.WriteString(here, head+strings.Repeat("x", sent)); err != nil {
		t.Fatal(err)
	}
	return here
}

// Who stalls in the middle of large bodies does not hold others up: not from one address, and
// from several only for a moment.
func TestStalledBodiesLetOthersGoOn(t *testing.T) {
	for name, c := range map[string]struct {
		stalled []string
		within  time.Duration
	}{
		"one address":       {[]string{"10.0.0.1:1", "10.0.0.1:2", "10.0.0.1:3", "10.0.0.1:4"}, 0},
		"one customer":      {[]string{"[2001:db8::1]:1", "[2001:db8::2]:1", "[2001:db8::3]:1", "[2001:db8::4]:1"}, 0},
		"several addresses": {[]string{"10.0.0.1:1", "10.0.0.2:1", "10.0.0.3:1"}, turnTime},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := &gathering{make(chan net.Conn), make(chan struct{})}
				server := NewServer(handler(reply), nil)
				ended := make(chan error)
				go func() { ended <- server.Serve(g) }()
				var stalled []net.Conn
				for _, addr := range c.stalled {
					stalled = append(stalled, g.post(t, addr, MaxBody, earnest))
					synctest.Wait()
				}
				began := time.Now() // of the bubble's time, in which nothing takes any
				other := g.post(t, "10.0.0.9:1", 2*largeBody, 2*largeBody)
				if _, err := http.ReadResponse(bufio.NewReader(other), nil); err != nil {
					t.Error(err)
				}
				if waited := time.Since(began); waited > c.within {
					t.Errorf("it has waited for %v, want at most %v", waited, c.within)
				}
				for _, conn := range stalled {
					_ = conn.Close()
				}
				_ = other.Close()
				_ = server.Close()
				<-ended
				time.Sleep(time.Minute) // until the server has given up everything
			})
		})
	}
}

// Turns go round among those who wait, and a body that is there can not lose its turn.
func TestTurnsGoRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ts := newTurns(func() int64 { return 2 * MaxBody })
		control := http.NewResponseController(httptest.NewRecorder())
		source := func(addr string) *http.Request { return &http.Request{RemoteAddr: addr} }
		first := ts.take(t.Context(), sourceOf(source("10.0.0.1:1")), MaxBody, control)
		first.arrived()
		order := make(chan string, 3)
		for _, addr := range []string{"10.0.0.1:2", "10.0.0.2:1", "10.0.0.3:1"} {
			go func() {
				next := ts.take(t.Context(), sourceOf(source(addr)), MaxBody, control)
				order <- addr
				time.Sleep(time.Minute) // longer than a body may take
				next.back()
			}()
			synctest.Wait()
		}
		if got := <-order; got != "10.0.0.2:1" {
			t.Errorf("%s is next", got)
		}
		time.Sleep(time.Second + turnTime)
		if first.lost {
			t.Error("a body that is there has lost its turn")
		}
		first.back()
		if got := <-order; got != "10.0.0.1:2" {
			t.Errorf("%s is the third", got)
		}
		<-order
		time.Sleep(time.Minute)
		synctest.Wait()
		if len(ts.taken) > 0 || len(ts.waiting) > 0 {
			t.Errorf("%d turns are taken, %d wait", len(ts.taken), len(ts.waiting))
		}
	})
}

// readFrom reads a body of size bytes from one address. The caller must release it.
func readFrom(t *testing.T, bs *bodies, size int, prepare func(*http.Request)) *body {
	t.Helper()
	r := httptest.NewRequest(http.MethodPost, "/", &shared{size})
	r.ContentLength = int64(size)
	prepare(r)
	b, fault := bs.read(http.NewResponseController(httptest.NewRecorder()), r)
	if fault == nil {
		fault = bs.unpack(r, b)
	}
	if fault != nil {
		t.Fatalf("rejected: %+v", fault)
	}
	return b
}

// All requests behind a load balancer have its address. Each keeps its turn until it is stored.
func TestOneSourceHasManyLargeBodiesInProgress(t *testing.T) {
	const size = 2 * largeBody
	small := packed(t, strings.Repeat(" ", size), gzipped)
	for name, c := range map[string]struct {
		prepare func(*http.Request)
		want    int
	}{
		"known length":   {func(*http.Request) {}, 16},
		"unknown length": {func(r *http.Request) { r.ContentLength = -1 }, 9}, // the last begins with a turn of MaxBody
		"compressed": {func(r *http.Request) {
			r.Header.Set("Content-Encoding", "gzip")
			r.Body, r.ContentLength = io.NopCloser(strings.NewReader(small)), int64(len(small))
		}, 9},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				bs := newBodies(memory.NewShare(4 * MaxBody))
				for range c.want {
					defer bs.release(readFrom(t, bs, size, c.prepare), false)
				}
				if used := bs.budget.Used(); used != int64(c.want*size) {
					t.Errorf("%d bytes are charged for %d bodies", used, c.want)
				}
				// There is still room for the largest body of another source.
				bs.release(readFrom(t, bs, MaxBody, func(r *http.Request) { r.RemoteAddr = "10.0.0.2:1" }), false)
			})
		})
	}
}

// queue takes turns in a synctest bubble, from 48 MiB as on a node without a memory limit.
type queue struct {
	*turns
	t *testing.T
}

func newQueue(t *testing.T) queue { return queue{newTurns(func() int64 { return 3 * MaxBody }), t} }

// join asks for a turn, and returns once it has begun or is waiting. The channel gets the result.
func (q queue) join(ctx context.Context, host string, bytes int64) chan *turn {
	got := make(chan *turn, 1)
	go func() {
		got <- q.take(ctx, sourceOf(&http.Request{RemoteAddr: host + ":1"}), bytes, http.NewResponseController(httptest.NewRecorder()))
	}()
	synctest.Wait()
	return got
}

// fill takes count turns whose bodies never arrive.
func (q queue) fill(host string, count int, bytes int64) (all []*turn) {
	q.t.Helper()
	for range count {
		got := q.join(q.t.Context(), host, bytes)
		if len(got) == 0 {
			q.t.Fatalf("%s got only %d turns", host, len(all))
		}
		all = append(all, <-got)
	}
	return all
}

// backIfLost ends the lost turns, as their readers would, and counts them.
func (q queue) backIfLost(all []*turn) (n int) {
	synctest.Wait()
	for _, t := range all {
		if t.lost {
			t.back()
			n++
		}
	}
	synctest.Wait()
	return n
}

// Slow bodies behind a load balancer make room for a large one at once, and only those of that source do.
func TestSlowBodiesYieldToTheirOwnSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue(t)
		other, slow := q.fill("10.0.0.2", 1, 2<<20), q.fill("10.0.0.1", 16, 2<<20)
		large := q.join(t.Context(), "10.0.0.1", MaxBody)
		if len(large) > 0 {
			t.Fatal("one source has more than its part")
		}
		time.Sleep(turnTime)
		if own, others := q.backIfLost(slow), q.backIfLost(other); own != 8 || others != 0 || len(large) == 0 {
			t.Errorf("%d turns of the source and %d of another were ended; %d began", own, others, len(large))
		}
	})
}

func TestSmallBodiesDoNotOvertakeALargeOne(t *testing.T) {
	for name, hosts := range map[string][2]string{"one source": {"10.0.0.1", "10.0.0.1"}, "new sources": {"10.0.0.3", "10.0.0.4"}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				q := newQueue(t)
				q.fill("10.0.0.1", 10, 2<<20)
				q.fill("10.0.0.2", 10, 2<<20)
				ctx, cancel := context.WithCancel(t.Context())
				large, small := q.join(ctx, hosts[0], MaxBody), q.join(t.Context(), hosts[1], 2<<20)
				if len(large)+len(small) > 0 {
					t.Error("a turn has begun")
				}
				cancel()
				if synctest.Wait(); len(small) == 0 {
					t.Error("the small body still waits behind one that has left")
				}
			})
		})
	}
}
