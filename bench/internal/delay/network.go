package delay

import (
	"context"
	"net"
	"sync"
	"time"
)

// Network is a set of TCP proxies on loopback.
type Network struct {
	Delay time.Duration // in each direction
	meter

	stops   []func()
	running sync.WaitGroup
}

// Proxy returns an address that leads to a server. It must not be called concurrently with itself or Close.
func (n *Network) Proxy(server string) (string, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithCancel(context.Background())
	n.stops = append(n.stops, cancel, func() { _ = listener.Close() })
	n.running.Go(func() {
		for {
			near, err := listener.Accept()
			if err != nil {
				return
			}
			n.running.Go(func() { n.serve(ctx, near, server) })
		}
	})
	return listener.Addr().String(), nil
}

// Close ends all proxies and their connections.
func (n *Network) Close() {
	for _, stop := range n.stops {
		stop()
	}
	n.running.Wait()
}

func (n *Network) serve(ctx context.Context, near net.Conn, server string) {
	far, err := new(net.Dialer).DialContext(ctx, "tcp", server)
	if err != nil {
		_ = near.Close()
		return
	}
	defer context.AfterFunc(ctx, func() { _, _ = near.Close(), far.Close() })()
	var directions sync.WaitGroup
	directions.Go(func() { n.forward(near, far) })
	n.forward(far, near)
	directions.Wait()
}

type buffer [128 << 10]byte

var buffers = sync.Pool{New: func() any { return new(buffer) }}

// forward copies until from ends, and then closes to, which also ends the other direction.
func (n *Network) forward(from, to net.Conn) {
	queue := make(chan held[[]byte], queueLength)
	n.running.Go(func() {
		release(queue, n.Delay, &n.meter, func(data []byte) {
			_, _ = to.Write(data) // The other direction notices a failure.
			buffers.Put((*buffer)(data[:cap(data)]))
		})
		_ = to.Close()
	})
	defer close(queue)
	for {
		b := buffers.Get().(*buffer)
		size, err := from.Read(b[:])
		if err != nil {
			return
		}
		queue <- held[[]byte]{b[:size], time.Now()}
	}
}
