package grpcapi

import (
	"context"
	"net"

	"google.golang.org/grpc/peer"
)

// This file lets a gRPC handler find and close the connection of its call. gRPC hands a
// handler only the remote address, so the address carries the connection.

// Listen is l for a server with Options, which can then close the connection of a client
// that does not take its answers. gRPC itself keeps an answer that nobody takes.
func Listen(l net.Listener) net.Listener { return listener{l} }

type listener struct{ net.Listener }

func (l listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	open, end := context.WithCancel(context.Background())
	return &connection{Conn: c, Open: open, end: end}, nil
}

// connection is an accepted connection.
type connection struct {
	net.Conn

	Open context.Context // ends when the connection is closed
	end  context.CancelFunc
}

// Close closes the connection and ends Open.
func (c *connection) Close() error {
	c.end()
	return c.Conn.Close()
}

// RemoteAddr returns the client's address, wrapped. Use tcpAddr to unwrap it.
func (c *connection) RemoteAddr() net.Addr { return remoteAddr{c.Conn.RemoteAddr(), c} }

type remoteAddr struct {
	net.Addr

	conn *connection
}

// connectionOf returns the connection of a call, or nil if its server does not use Listen.
func connectionOf(ctx context.Context) *connection {
	if p, ok := peer.FromContext(ctx); ok {
		if r, ok := p.Addr.(remoteAddr); ok {
			return r.conn
		}
	}
	return nil
}

// tcpAddr returns the address of a call's peer, if that is a TCP address.
func tcpAddr(a net.Addr) (tcp *net.TCPAddr, ok bool) {
	if r, ours := a.(remoteAddr); ours {
		a = r.Addr
	}
	tcp, ok = a.(*net.TCPAddr)
	return tcp, ok
}
