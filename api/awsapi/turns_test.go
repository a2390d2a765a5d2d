package awsapi

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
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
		ts := newTurns(func() int { return 2 })
		control := http.NewResponseController(httptest.NewRecorder())
		source := func(addr string) *http.Request { return &http.Request{RemoteAddr: addr} }
		first := ts.take(t.Context(), sourceOf(source("10.0.0.1:1")), control)
		first.arrived()
		order := make(chan string, 3)
		for _, addr := range []string{"10.0.0.1:2", "10.0.0.2:1", "10.0.0.3:1"} {
			go func() {
				next := ts.take(t.Context(), sourceOf(source(addr)), control)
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
