package flow

import (
	"net"
	"testing"

	"google.golang.org/grpc/peer"
)

func TestSlowCallsOfManyHosts(t *testing.T) {
	s := NewSlowCalls()
	var admitted []func()
	for host := range byte(MaxSlow + 1) {
		if leave, ok := s.Enter(&peer.Peer{Addr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, host)}}); ok {
			admitted = append(admitted, leave)
		}
	}
	if len(admitted) != MaxSlow {
		t.Errorf("admitted %d calls, want %d", len(admitted), MaxSlow)
	}
	for _, leave := range admitted {
		leave()
		leave()
	}
	if s.all != 0 || len(s.ofConn) != 0 || len(s.ofHost) != 0 {
		t.Errorf("after all calls left: %d calls, connections %v, hosts %v", s.all, s.ofConn, s.ofHost)
	}
}
