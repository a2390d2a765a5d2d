// Package testlink puts a network link that a test can break between a client and its nodes.
package testlink

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/client"
)

// Link carries the connections of the clients that use its Option. It is safe for concurrent use.
type Link struct {
	dial func(context.Context, string) (net.Conn, error)

	mu     sync.Mutex
	conns  []*conn
	down   bool
	thawed chan struct{} // nil unless the link is frozen
	frozen []string      // the addresses that are frozen; none means all
}

// New returns a working link whose connections are made by dial.
func New(dial func(context.Context, string) (net.Conn, error)) *Link { return &Link{dial: dial} }

// Option makes a client connect through the link.
func (l *Link) Option() client.Option {
	return client.WithDialOptions(grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
		raw, err := l.dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.down {
			return nil, errors.Join(errors.New("the link is cut"), raw.Close())
		}
		c := &conn{Conn: raw, link: l, addr: addr, closed: make(chan struct{})}
		l.conns = append(l.conns, c)
		return c, nil
	}))
}

// Cut closes all connections and rejects new ones.
func (l *Link) Cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.conns {
		_ = c.Close() // it may be closed already
	}
	l.conns, l.down = nil, true
}

// Freeze holds back all traffic with the given addresses, or with all, and closes nothing.
func (l *Link) Freeze(addrs ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.frozen = addrs; l.thawed == nil {
		l.thawed = make(chan struct{})
	}
}

// Heal undoes Cut and Freeze. What was held back arrives.
func (l *Link) Heal() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.thawed != nil {
		close(l.thawed)
	}
	l.down, l.thawed = false, nil
}

type conn struct {
	net.Conn

	link   *Link
	addr   string
	once   sync.Once
	closed chan struct{}
}

// awaitThaw blocks while the connection is frozen and open.
func (c *conn) awaitThaw() error {
	c.link.mu.Lock()
	thawed, frozen := c.link.thawed, c.link.frozen
	c.link.mu.Unlock()
	if thawed == nil || len(frozen) > 0 && !slices.Contains(frozen, c.addr) {
		return nil
	}
	select {
	case <-thawed:
		return nil
	case <-c.closed:
		return net.ErrClosed
	}
}

func (c *conn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if closed := c.awaitThaw(); closed != nil {
		return 0, closed
	}
	return n, err
}

func (c *conn) Write(b []byte) (int, error) {
	if err := c.awaitThaw(); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

func (c *conn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}
