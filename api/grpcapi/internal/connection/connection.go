// Package connection lets a gRPC handler find and close the connection of its call. gRPC hands a
// handler only the remote address, so the address carries the connection.
package connection

import (
	"context"
	"net"

	"google.golang.org/grpc/peer"
)

// Listen returns a listener whose connections Of can find.
func Listen(l net.Listener) net.Listener { return listener{l} }

type listener struct{ net.Listener }

func (l listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	open, end := context.WithCancel(context.Background())
	return &Conn{Conn: c, Open: open, end: end}, nil
}

// Conn is an accepted connection.
type Conn struct {
	net.Conn

	Open context.Context // ends when the connection is closed
	end  context.CancelFunc
}

// Close closes the connection and ends Open.
func (c *Conn) Close() error {
	c.end()
	return c.Conn.Close()
}

// RemoteAddr returns the client's address, wrapped. Use TCPAddr to unwrap it.
func (c *Conn) RemoteAddr() net.Addr { return remote{c.Conn.RemoteAddr(), c} }

type remote struct {
	net.Addr

	conn *Conn
}

// Of returns the connection of a call, or nil if its server does not use Listen.
func Of(ctx context.Context) *Conn {
	if p, ok := peer.FromContext(ctx); ok {
		if r, ok := p.Addr.(remote); ok {
			return r.conn
		}
	}
	return nil
}

// TCPAddr returns the address of a call's peer, if that is a TCP address.
func TCPAddr(a net.Addr) (tcp *net.TCPAddr, ok bool) {
	if r, ours := a.(remote); ours {
		a = r.Addr
	}
	tcp, ok = a.(*net.TCPAddr)
	return tcp, ok
}
