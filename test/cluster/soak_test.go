//go:build faults && soak

package cluster

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/test/internal/workload"
)

const (
	// fullSoak is the shortest run whose levels are judged. Caches and spare journal files fill for up to 30 minutes.
	fullSoak = time.Hour
	// survivor is the node that is never restarted, because a restart would hide its leaks.
	survivor = 1
	// stepTime bounds each wait for a load. No fault is in effect during such a wait.
	stepTime = 2 * time.Minute
)

// soak is the secured set-up, with what gRPC clients need to use it.
type soak struct {
	*secured
	all     processes.Cluster
	options []client.Option
}

// TestSoak runs rounds of churn and random faults for an hour, or for the duration in RUNNEL_SOAK.
//
// Two loads last for the whole run: an AWS SDK puts through the load balancer, and a bulk load replaces the
// contents of a capped stream every minute. Each round creates streams, a delivery stream, a consumer group and new
// clients, reshards, causes one fault, checks every record, and deletes what it created. So the cluster holds about
// the same data after every round, and what its nodes use must level off.
func TestSoak(t *testing.T) {
	length, err := time.ParseDuration(cmp.Or(os.Getenv("RUNNEL_SOAK"), fullSoak.String()))
	if err != nil {
		t.Fatalf("RUNNEL_SOAK: %v", err)
	}
	s := startSoak(t)
	balanced, bulk := s.startLoad(), s.startBulk()

	var history []usage
	begun, resharded := time.Now(), 0
	for round := 1; time.Since(begun) < length && !t.Failed(); round++ {
		c := s.startChurn(round)
		fault, end := s.causeFault()
		t.Logf("round %d, after %v: %s", round, time.Since(begun).Round(time.Second), fault)
		c.reshard()
		time.Sleep(time.Second + upTo(s.random, 20*time.Second))
		end()
		balanced.resumed(time.Now())
		bulk.awaitProgress()
		if c.checkAndDelete() {
			resharded++
		}
		s.awaitHealth()

		history = append(history, s.usage(time.Since(begun)))
		t.Log(history[len(history)-1])
		s.saveEvidence(round)
	}
	t.Logf("the bulk load put %d MiB; %d of %d streams were resharded", bulk.stop()>>20, resharded, len(history))
	if resharded < len(history)/2 {
		t.Error("most reshards have failed")
	}
	balanced.verify()
	if t.Failed() {
		return
	}
	if length >= fullSoak {
		checkLevels(t, history)
	} else {
		t.Logf("the levels are not judged in a run of less than %v", fullSoak)
	}
	s.stop()
}

func startSoak(t *testing.T) *soak {
	s := &soak{secured: foundSecured(t, nil, "--pprof")} // for liveHeapMiB
	s.all = processes.Cluster{s.nodes[1], s.nodes[2], s.nodes[3]}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(s.read(filepath.Join(s.certs, "ca.crt"))))
	s.options = []client.Option{client.WithTLS(&tls.Config{RootCAs: roots}), client.WithKey(s.keyID, s.secret, "")}
	s.run(survivor, "cluster", "undo-period", "1m") // With the default, deleted streams would stay for a day.
	return s
}

// causeFault begins a random fault. It returns its description, and a function that ends it.
func (s *soak) causeFault() (string, func()) {
	a := 1 + s.random.IntN(founders)
	b := 1 + (a+s.random.IntN(founders-1))%founders
	mortal := survivor + 1 + s.random.IntN(founders-1)
	switch s.random.IntN(8) {
	case 0:
		s.nodes[mortal].Kill()
		return fmt.Sprintf("node %d is killed", mortal), func() { s.start(mortal) }
	case 1:
		s.nodes[mortal].Stop()
		return fmt.Sprintf("node %d is stopped", mortal), func() { s.start(mortal) }
	case 2:
		others := s.but(survivor)
		for _, n := range others {
			s.nodes[n].Kill()
		}
		return fmt.Sprintf("nodes %v are killed", others), func() { s.start(others...) }
	case 3:
		s.nodes[a].Freeze()
		return fmt.Sprintf("node %d is frozen", a), s.nodes[a].Thaw
	case 4:
		for _, other := range s.but(a) {
			s.net.part(a, other)
		}
		return fmt.Sprintf("node %d is cut off from the other nodes", a), s.net.mend
	case 5:
		s.net.mute(a, b)
		return fmt.Sprintf("the packets from node %d to node %d are lost", a, b), s.net.mend
	case 6:
		return fmt.Sprintf("node %d's peer port resets connections", a), s.firewall(a, "input", "tcp dport 7072 reject with tcp reset")
	default:
		return fmt.Sprintf("node %d loses a tenth of its packets", a), s.firewall(a, "input", "numgen random mod 10 0 drop")
	}
}

// scope is a test whose cleanups can run before its end, so that a round's clients end with the round.
// A subtest would not do, because the nodes report their failures to the main test.
type scope struct {
	testing.TB
	ctx      context.Context
	cancel   context.CancelFunc
	cleanups []func()
}

func newScope(t testing.TB) *scope {
	s := &scope{TB: t}
	s.ctx, s.cancel = context.WithCancel(t.Context())
	t.Cleanup(s.end)
	return s
}

func (s *scope) Context() context.Context { return s.ctx }

func (s *scope) Cleanup(f func()) { s.cleanups = append(s.cleanups, f) }

func (s *scope) end() {
	s.cancel()
	for len(s.cleanups) > 0 {
		last := s.cleanups[len(s.cleanups)-1]
		s.cleanups = s.cleanups[:len(s.cleanups)-1]
		last()
	}
}

// connect returns a client of all nodes that retries, and is closed with t.
func (s *soak) connect(t testing.TB) *client.Client {
	return workload.Connect(t, s.all.Endpoint(), s.options...)
}
