//go:build faults

package mirror

import (
	"bytes"
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/testkit/freeport"
)

// link is the network between two sites: a set of TCP proxies that fail together. It is safe for
// concurrent use.
type link struct {
	t       testing.TB
	running sync.WaitGroup
	frozen  atomic.Bool
	delay   atomic.Int64 // a time.Duration

	mu   sync.Mutex
	up   context.Context // of the connections; it has ended while the link is cut
	down context.CancelFunc
}

func newLink(t testing.TB) *link {
	l := &link{t: t}
	l.heal()
	t.Cleanup(l.running.Wait)
	return l
}

// to returns an address that leads to a server over the link.
func (l *link) to(server string) string {
	listener, err := freeport.Listen()
	must(l.t, err)
	l.t.Cleanup(func() { _ = listener.Close() })
	l.running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			l.running.Go(func() { l.connect(conn, server) })
		}
	})
	return listener.Addr().String()
}

// cut closes all connections, and each new one at once.
func (l *link) cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.down()
}

// freeze holds back all bytes and closes nothing, like a network that drops packets.
func (l *link) freeze() { l.frozen.Store(true) }

// heal undoes cut and freeze. What was held back arrives.
func (l *link) heal() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.up == nil || l.up.Err() != nil {
		l.up, l.down = context.WithCancel(l.t.Context())
	}
	l.frozen.Store(false)
}

// setDelay sets how long bytes take in each direction.
func (l *link) setDelay(oneWay time.Duration) { l.delay.Store(int64(oneWay)) }

func (l *link) connect(client net.Conn, addr string) {
	defer client.Close()
	l.mu.Lock()
	ctx, end := context.WithCancel(l.up)
	l.mu.Unlock()
	defer end()
	server, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return
	}
	defer server.Close()
	for _, way := range [][2]net.Conn{{client, server}, {server, client}} {
		// The queue is long, so that the delay does not limit the throughput.
		queue := make(chan packet, 4096)
		l.running.Go(func() { l.receive(ctx, way[0], queue) })
		l.running.Go(func() { l.deliver(ctx, queue, way[1]); end() })
	}
	<-ctx.Done()
}

// packet has no data if it stands for the end of a connection.
type packet struct {
	data []byte
	due  time.Time
}

func (l *link) receive(ctx context.Context, from net.Conn, queue chan<- packet) {
	defer close(queue)
	buffer := make([]byte, 256<<10)
	for {
		n, err := from.Read(buffer)
		select {
		case queue <- packet{bytes.Clone(buffer[:n]), time.Now().Add(time.Duration(l.delay.Load()))}:
		case <-ctx.Done():
			return
		}
		if err != nil {
			return
		}
	}
}

func (l *link) deliver(ctx context.Context, queue <-chan packet, to net.Conn) {
	for p := range queue {
		retry.Sleep(ctx, time.Until(p.due))
		for l.frozen.Load() && ctx.Err() == nil {
			retry.Sleep(ctx, 10*time.Millisecond)
		}
		if ctx.Err() != nil {
			return
		}
		if _, err := to.Write(p.data); err != nil {
			return
		}
	}
}
