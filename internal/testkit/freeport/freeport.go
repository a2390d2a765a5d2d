// Package freeport finds ports of this machine for servers that begin to listen
// later, or come back to where they were: those of tests and benchmarks.
//
// A port that the system chooses (port 0) is no use for that: once released, any
// outgoing connection may get it. These lie below the ports that Linux and macOS
// give away, and each is held for this process until it ends, so that no other
// process that asks here gets it, either.
package freeport

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
)

const (
	first = 12_000
	count = 20_000
)

var (
	mu   sync.Mutex
	next = rand.IntN(count) // processes begin far from each other
	held []net.PacketConn   // the UDP ports of the same numbers: who has one, has the TCP port
)

// Addr is an address of the loopback interface where nobody listens. It is not
// given again while this process lives.
func Addr() (string, error) {
	l, err := Listen()
	if err != nil {
		return "", err
	}
	return l.Addr().String(), l.Close()
}

// Addrs are several addresses as Addr gives them.
func Addrs(n int) ([]string, error) {
	all := make([]string, n)
	for i := range all {
		var err error
		if all[i], err = Addr(); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// Listen listens at such an address. After it is closed, this process may listen there again.
func Listen() (net.Listener, error) {
	mu.Lock()
	defer mu.Unlock()
	var last error
	for range count {
		addr := fmt.Sprintf("127.0.0.1:%d", first+next)
		next = (next + 1) % count
		mark, err := net.ListenPacket("udp", addr)
		if err != nil {
			last = err
			continue // another process has it
		}
		l, err := net.Listen("tcp", addr)
		if err != nil {
			last = errors.Join(err, mark.Close())
			continue
		}
		held = append(held, mark)
		return l, nil
	}
	return nil, fmt.Errorf("no free port from %d to %d: %w", first, first+count-1, last)
}
