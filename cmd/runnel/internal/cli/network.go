package cli

import (
	"context"
	"net"
	"time"
)

// Network replaces TCP and the kernel's clock for a command, so that tests can run clusters in
// simulated time. The zero value replaces nothing.
type Network struct {
	ListenAt func(addr string) (net.Listener, error)
	Dial     func(ctx context.Context, addr string) (net.Conn, error)
	Elapsed  func() time.Duration // see broker.Config.WithClock
}

type networkKey struct{}

// WithNetwork returns a context whose commands use n.
func WithNetwork(ctx context.Context, n Network) context.Context {
	return context.WithValue(ctx, networkKey{}, n)
}

// NetworkOf returns the network of a command's context.
func NetworkOf(ctx context.Context) Network {
	n, _ := ctx.Value(networkKey{}).(Network)
	return n
}

// Listen opens a listener at addr.
func (n Network) Listen(addr string) (net.Listener, error) {
	if n.ListenAt != nil {
		return n.ListenAt(addr)
	}
	return net.Listen("tcp", addr)
}
