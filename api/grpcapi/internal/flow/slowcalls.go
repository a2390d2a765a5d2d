package flow

import (
	"net"
	"sync"

	"google.golang.org/grpc/peer"
)

// The numbers of slow calls that a server, a connection and a client address may have.
const (
	MaxSlow       = 16
	MaxSlowOfConn = 4
	MaxSlowOfHost = 8
)

// SlowCalls limits the unary calls whose message is still arriving, because each can hold
// a message of the maximum size. It is safe for concurrent use.
type SlowCalls struct {
	mu     sync.Mutex
	all    int
	ofConn map[*peer.Peer]int // the calls of a connection share one Peer
	ofHost map[string]int
}

// NewSlowCalls returns a SlowCalls without calls.
func NewSlowCalls() *SlowCalls {
	return &SlowCalls{ofConn: map[*peer.Peer]int{}, ofHost: map[string]int{}}
}

// Enter counts a call until leave is first called. It reports false if a limit is reached.
func (s *SlowCalls) Enter(conn *peer.Peer) (leave func(), ok bool) {
	host := hostOf(conn)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all == MaxSlow || s.ofConn[conn] == MaxSlowOfConn || s.ofHost[host] == MaxSlowOfHost {
		return nil, false
	}
	s.all++
	s.ofConn[conn]++
	s.ofHost[host]++
	return sync.OnceFunc(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.all--
		if s.ofConn[conn]--; s.ofConn[conn] == 0 {
			delete(s.ofConn, conn)
		}
		if s.ofHost[host]--; s.ofHost[host] == 0 {
			delete(s.ofHost, host)
		}
	}), true
}

// Counts returns the numbers of slow calls, and of the connections that have one.
func (s *SlowCalls) Counts() (calls, conns int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all, len(s.ofConn)
}

func hostOf(conn *peer.Peer) string {
	if conn == nil || conn.Addr == nil {
		return ""
	}
	host, _, err := net.SplitHostPort(conn.Addr.String())
	if err != nil {
		return conn.Addr.String()
	}
	return host
}
