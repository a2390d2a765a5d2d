// Package testnet lets tests run whole nodes and their clients in simulated time.
//
// A goroutine that waits for a real socket stops the clock of a testing/synctest bubble, so Simulate
// gives each bubble a network in memory. The other functions take the test and use that network, or
// loopback TCP if the test is not simulated. One test harness therefore serves both kinds of test.
// A test that needs delays, partitions or crashes uses a Fabric instead.
//
// Simulated time passes only while every goroutine of the test is blocked on a channel, a timer or
// this network. A test hangs if it waits for a child process, if it loops without sleeping, or if a
// goroutine waits for a mutex whose holder waits for a timer.
package testnet

import (
	"context"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/internal/testkit/freeport"
)

// networks maps each running simulated *testing.T to its *network.
var networks sync.Map

// Simulate runs test in simulated time, with a network of its own in memory. The test must not call
// t.Run or t.Parallel. It panics if a goroutine that it started never ends.
func Simulate(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		networks.Store(t, newNetwork())
		t.Cleanup(func() {
			// The clock stops when the test ends, but net/http and gRPC have goroutines that outlive
			// their connections until a timer fires.
			time.Sleep(time.Minute)
			networks.Delete(t)
		})
		test(t)
	})
}

// Simulated reports whether t is the test of a call to Simulate.
func Simulated(t testing.TB) bool { return networkOf(t) != nil }

// networkOf returns nil if the test is not simulated.
func networkOf(t testing.TB) *network {
	if t, ok := t.(*testing.T); ok { // other implementations need not be comparable
		if n, ok := networks.Load(t); ok {
			return n.(*network)
		}
	}
	return nil
}

// Elapsed returns the clock of elapsed time that a broker needs in a simulated test, or nil in any other
// test. Pass it to broker.Config.WithClock: the broker's default asks the kernel, whose time is real.
func Elapsed(t testing.TB) func() time.Duration {
	if !Simulated(t) {
		return nil
	}
	boot := time.Now().Add(-time.Hour) // an elapsed time of 0 means "never"
	return func() time.Duration { return time.Since(boot) }
}

// Addr returns a loopback address at which nothing listens, and which stays reserved for this process.
// The real port is reserved for a simulated test too, so that code which bypasses the test's network
// is refused and cannot reach another program.
func Addr(t testing.TB) string {
	t.Helper()
	addr, err := freeport.Addr()
	if err != nil {
		t.Fatal(err)
	}
	return addr
}

// Listen listens at a new address.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	l, err := ListenAt(t, Addr(t))
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// ListenAt listens at an address that Addr or Listen has returned, or at a new one if the port is 0.
func ListenAt(t testing.TB, addr string) (l net.Listener, err error) {
	n := networkOf(t)
	if n == nil {
		return net.Listen("tcp", addr)
	}
	if strings.HasSuffix(addr, ":0") {
		if addr, err = freeport.Addr(); err != nil {
			return nil, err
		}
	}
	return n.listen(addr)
}

// Dialer returns a function that connects to an address, as node.Config.Dial does.
func Dialer(t testing.TB) func(ctx context.Context, addr string) (net.Conn, error) {
	if n := networkOf(t); n != nil {
		return n.dial
	}
	return func(ctx context.Context, addr string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
}

// DialOption makes a gRPC client use the test's network. It changes nothing outside Simulate.
func DialOption(t testing.TB) grpc.DialOption {
	if n := networkOf(t); n != nil {
		return grpc.WithContextDialer(n.dial)
	}
	return grpc.EmptyDialOption{}
}

// HTTPClient returns a client that uses the test's network. Its idle connections end with the test.
func HTTPClient(t testing.TB) *http.Client {
	dial := Dialer(t)
	transport := &http.Transport{
		DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) { return dial(ctx, addr) },
	}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}
