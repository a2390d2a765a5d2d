//go:build faults

package cluster

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// TestHalfBroken breaks links with nftables, and freezes a node, under a load through the balancer.
func TestHalfBroken(t *testing.T) {
	s := foundSecured(t, nil)
	load := s.startLoad()
	const toPeerPort = "tcp dport 7072 "
	// Each fault is given the metadata leader and the two other nodes. It returns the link that the alarm must name.
	for _, f := range []struct {
		name    string
		cause   func(leader, a, b int) (from, to int, end func())
		unready func(leader, a, b int) int // 0 if all nodes stay ready
		lasts   time.Duration
	}{
		{
			name: "a firewall drops connections to a node's peer port",
			cause: func(leader, a, _ int) (int, int, func()) {
				return leader, a, s.firewall(a, "input", toPeerPort+"drop")
			},
			unready: func(_, a, _ int) int { return a },
		},
		{
			name: "a firewall drops connections to the metadata leader's peer port",
			cause: func(leader, a, _ int) (int, int, func()) {
				return a, leader, s.firewall(leader, "input", toPeerPort+"drop")
			},
			unready: func(leader, _, _ int) int { return leader },
			lasts:   75 * time.Second, // a node accepts keys for a minute without the metadata leader
		},
		{
			name: "two followers cannot reach each other",
			cause: func(_, a, b int) (int, int, func()) {
				return a, b, s.firewall(a, "output", "ip daddr "+host(b)+" drop")
			},
		},
		{
			name: "a firewall rejects one node's connections to another",
			cause: func(_, a, b int) (int, int, func()) {
				return a, b, s.firewall(b, "input", "ip saddr "+host(a)+" "+toPeerPort+"reject with tcp reset")
			},
		},
		{
			name: "a node cannot dial out",
			cause: func(leader, a, _ int) (int, int, func()) {
				return a, leader, s.firewall(a, "output", toPeerPort+"drop")
			},
			unready: func(_, a, _ int) int { return a },
		},
		{
			name: "a node hangs",
			cause: func(_, a, _ int) (int, int, func()) {
				s.nodes[a].Freeze()
				return 0, a, s.nodes[a].Thaw
			},
		},
	} {
		before, leader := s.awaitHealth(), 1
		for before.id(leader) != before.Leader {
			leader++
		}
		a, b := leader%founders+1, (leader+1)%founders+1
		load.resumed(time.Now().Add(-calmTime))

		begun := time.Now()
		from, to, end := f.cause(leader, a, b)
		text := fmt.Sprintf("ode %s cannot reach node %s on port %d", before.id(from), before.id(to), peerPort)
		if from == 0 {
			s.awaitAlarm(b, "node "+before.id(to)+" does not respond")
		} else {
			s.awaitAlarm(b, text)
		}
		alarm := time.Since(begun)
		outage := load.resumed(begun)
		if from == 0 {
			s.awaitAlert(3*time.Minute, "RunnelNodeDown", host(to))
		} else {
			s.awaitAlert(time.Minute, "RunnelPeerLink", text)
			unready := 0
			if f.unready != nil {
				unready = f.unready(leader, a, b)
			}
			s.checkBrokenLink(b, text, unready, before.id(unready))
		}
		time.Sleep(time.Until(begun.Add(f.lasts)))
		if again := load.resumed(begun); again != outage {
			t.Errorf("%s: puts resumed after %v, and failed again after %v: %v", f.name, outage, again, load.lastError)
		}
		t.Logf("MEASURED %s: puts through the load balancer resumed on all shards after %v; the status had the alarm after %v",
			f.name, outage.Round(100*time.Millisecond), alarm.Round(100*time.Millisecond))
		end()
	}
	s.awaitHealth()
	load.verify()
}

// checkBrokenLink checks, through a healthy node, that the doctor names the link, and that exactly the
// given node is unready and leads nothing.
func (s *secured) checkBrokenLink(healthy int, link string, unready int, unreadyID string) {
	s.t.Helper()
	if r := s.try(healthy, "doctor", "--look", "cluster"); !strings.Contains(strings.Join(strings.Fields(r.Stdout), " "), link) {
		s.t.Errorf("the doctor does not say %q:\n%s%s", link, r.Stdout, r.Stderr)
	}
	for n := 1; n <= founders; n++ {
		if err := s.nodes[n].Ready(); (err != nil) != (n == unready) || err != nil && !strings.Contains(err.Error(), "cannot reach the peer port") {
			s.t.Errorf("the readiness of node %d is %v; only node %d should be unready", n, err, unready)
		}
	}
	testenv.Within(s.t, 10*time.Second, "every group has a leader that the others can call", func() error {
		o, err := s.overview(healthy)
		for _, g := range o.Groups {
			if g.Leader == "" || g.Leader == unreadyID {
				return fmt.Errorf("group %d is led by %q", g.ID, g.Leader)
			}
		}
		return err
	})
}
