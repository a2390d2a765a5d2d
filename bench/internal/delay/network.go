package delay

import (
	"net"
	"os"
	"sync"
	"time"
)

// Network is a set of TCP proxies on loopback.
type Network struct {
	Delay time.Duration // in each direction
	helpers
}

// Proxy returns an address that leads to a server.
func (n *Network) Proxy(server string) (string, error) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return "", err
	}
	defer func() { _ = listener.Close() }()
	file, err := listener.File()
	if err != nil {
		return "", err
	}
	return listener.Addr().String(), n.start(file, n.Delay, server)
}

// delayConnections forwards the connections of a listener to a server.
func delayConnections(fd uintptr, server string, delay time.Duration, m *meter) error {
	listener, err := net.FileListener(os.NewFile(fd, "listener"))
	if err != nil {
		return err
	}
	for {
		near, err := listener.Accept()
		if err != nil {
			return err
		}
		far, err := net.Dial("tcp", server)
		if err != nil { // The server has not started yet, or has ended.
			_ = near.Close()
			continue
		}
		go forward(near, far, delay, m)
		go forward(far, near, delay, m)
	}
}

type buffer [256 << 10]byte

var buffers = sync.Pool{New: func() any { return new(buffer) }}

// forward copies until from ends, and then closes to, which also ends the other direction.
func forward(from, to net.Conn, delay time.Duration, m *meter) {
	queue := make(chan held[[]byte], queueLength)
	defer close(queue)
	go func() {
		release(queue, delay, m, func(data []byte) {
			_, _ = to.Write(data) // The other direction notices a failure.
			buffers.Put((*buffer)(data[:cap(data)]))
		})
		_ = to.Close()
	}()
	for {
		b := buffers.Get().(*buffer)
		size, err := from.Read(b[:])
		if err != nil {
			return
		}
		queue <- held[[]byte]{b[:size], time.Now()}
	}
}
