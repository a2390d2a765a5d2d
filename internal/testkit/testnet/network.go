package testnet

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"syscall"
)

// firstClientPort is where the ports of outgoing connections begin, above those of package freeport.
const firstClientPort = 1 << 15

// network connects listeners and dialers in memory, without delay. Its addresses are *net.TCPAddr and
// its errors are those of TCP, because servers trust loopback callers and nodes act on ECONNREFUSED.
type network struct {
	mu        sync.Mutex
	listeners map[string]*listener
	dialed    int
}

func newNetwork() *network { return &network{listeners: map[string]*listener{}} }

func (n *network) listen(addr string) (net.Listener, error) {
	parsed, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, opError("listen", nil, err)
	}
	l := &listener{network: n, addr: net.TCPAddrFromAddrPort(parsed), changed: sync.NewCond(&n.mu)}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.listeners[l.addr.String()] != nil {
		return nil, opError("listen", l.addr, syscall.EADDRINUSE)
	}
	n.listeners[l.addr.String()] = l
	return l, nil
}

// dial succeeds before the listener accepts, as with TCP.
func (n *network) dial(ctx context.Context, addr string) (net.Conn, error) {
	parsed, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, opError("dial", nil, err)
	}
	to := net.TCPAddrFromAddrPort(parsed)
	if err := ctx.Err(); err != nil {
		return nil, opError("dial", to, err)
	}
	dialed, _, err := n.connect(to.IP, to)
	if err != nil {
		return nil, err
	}
	return dialed, nil
}

// connect returns both sides of a new connection, of which the listener will accept the second.
func (n *network) connect(from net.IP, to *net.TCPAddr) (dialed, accepted *conn, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.listeners[to.String()]
	if l == nil {
		return nil, nil, opError("dial", to, syscall.ECONNREFUSED)
	}
	dialed, accepted = newConns(&net.TCPAddr{IP: from, Port: firstClientPort + n.dialed%firstClientPort}, to)
	n.dialed++
	l.backlog = append(l.backlog, accepted)
	l.changed.Signal()
	return dialed, accepted, nil
}

type listener struct {
	network *network
	addr    *net.TCPAddr

	// network.mu guards these.
	changed *sync.Cond
	backlog []*conn
	closed  bool
}

func (l *listener) Addr() net.Addr { return l.addr }

func (l *listener) Accept() (net.Conn, error) {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	for !l.closed && len(l.backlog) == 0 {
		l.changed.Wait()
	}
	if l.closed {
		return nil, opError("accept", l.addr, net.ErrClosed)
	}
	c := l.backlog[0]
	l.backlog = l.backlog[1:]
	return c, nil
}

// Close frees the address, and closes the connections that have not been accepted.
func (l *listener) Close() error {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	if l.closed {
		return opError("close", l.addr, net.ErrClosed)
	}
	l.closed = true
	delete(l.network.listeners, l.addr.String())
	for _, c := range l.backlog {
		_ = c.Close() // fails only the second time
	}
	l.backlog = nil
	l.changed.Broadcast()
	return nil
}

func opError(op string, addr net.Addr, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Addr: addr, Err: err}
}
