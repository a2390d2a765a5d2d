package links

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// A node is slow if a latency is above slowFloor, and slowFactor times that of its peers, for
	// slowAfter. Load raises the latencies of all replicas of a group alike, and so does not meet the factor.
	slowFloor  = 50 * time.Millisecond
	slowFactor = 5
	slowAfter  = 5 * time.Second
	// It has recovered once the latency has stayed below half of either limit for a probation, which
	// doubles with each relapse. A node that is slow only while it leads would otherwise flap.
	firstProbation = time.Minute
	lastProbation  = 32 * time.Minute

	// A latency is taken from the last maxSamples of the last sampleAge, if there are minSamples.
	minSamples = 6
	maxSamples = 20
	sampleAge  = time.Minute
)

// Latencies are a node's typical latencies; 0 is unknown. The JSON names are wire format.
type Latencies struct {
	Sync      time.Duration `json:"syncNs,omitempty"`
	RoundTrip time.Duration `json:"roundTripNs,omitempty"`
}

// Meter compares a node's latencies with those of its peers. It is safe for concurrent use, and the
// zero value is ready to use.
type Meter struct {
	syncTime, syncCount atomic.Int64 // since the last Judge

	mu                sync.Mutex
	syncs, roundTrips samples
	peers             map[string]peerLatencies

	cause       string    // why the node is slow, or ""
	since       time.Time // when the latencies began to contradict cause; zero if they do not
	probation   time.Duration
	recoveredAt time.Time
}

type peerLatencies struct {
	Latencies
	at time.Time
}

// Synced records the duration of a sync of the node's disk.
func (m *Meter) Synced(took time.Duration) {
	m.syncTime.Add(int64(took))
	m.syncCount.Add(1)
}

// Probed records the round trip to a peer, and the latencies that the peer reported.
func (m *Meter) Probed(now time.Time, node string, roundTrip time.Duration, theirs Latencies) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.roundTrips.add(now, roundTrip)
	if m.peers == nil {
		m.peers = map[string]peerLatencies{}
	}
	m.peers[node] = peerLatencies{theirs, now}
}

// Own returns this node's latencies.
func (m *Meter) Own(now time.Time) Latencies {
	m.mu.Lock()
	defer m.mu.Unlock()
	return Latencies{Sync: m.syncs.typical(now), RoundTrip: m.roundTrips.typical(now)}
}

// Cause returns why the node is slow according to the last Judge, or "" if it is not.
func (m *Meter) Cause() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.cause
}

// Judge reports whether the node is slow. It must be called regularly, a few times per second.
func (m *Meter) Judge(now time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if n := m.syncCount.Swap(0); n > 0 {
		m.syncs.add(now, time.Duration(m.syncTime.Swap(0)/n))
	}
	slow := m.cause != ""
	cause := m.compare(now, slow)
	switch {
	case slow == (cause != ""):
		m.cause, m.since = cause, time.Time{}
	case m.since.IsZero():
		m.since = now
	case slow && now.Sub(m.since) >= m.probation:
		m.cause, m.since, m.recoveredAt = "", time.Time{}, now
	case !slow && now.Sub(m.since) >= slowAfter:
		m.cause, m.since = cause, time.Time{}
		if m.probation = min(2*m.probation, lastProbation); m.recoveredAt.IsZero() || now.Sub(m.recoveredAt) > lastProbation {
			m.probation = firstProbation
		}
	}
	return m.cause != ""
}

// compare describes a latency that exceeds the limits, which are halved for a node that is already slow.
func (m *Meter) compare(now time.Time, slow bool) string {
	var syncs, roundTrips []time.Duration
	for node, p := range m.peers {
		if now.Sub(p.at) > sampleAge {
			delete(m.peers, node)
		} else {
			syncs, roundTrips = append(syncs, p.Sync), append(roundTrips, p.RoundTrip)
		}
	}
	exceeds := func(what string, own, theirs time.Duration) string {
		limit := max(slowFloor, slowFactor*theirs)
		if slow {
			limit /= 2
		}
		if theirs == 0 || own < limit {
			return ""
		}
		return fmt.Sprintf("%s takes %d ms, against %.1f ms on its peers", what, own.Milliseconds(), 1000*theirs.Seconds())
	}
	return cmp.Or(
		exceeds("a sync of its disk", m.syncs.typical(now), reference(syncs)),
		exceeds("a round trip to other nodes", m.roundTrips.typical(now), reference(roundTrips)),
	)
}

// reference returns the latency that a node is compared with: the higher of two peers, or the second
// highest of more. One busy group slows all three of its replicas, which must not count as slow nodes.
func reference(latencies []time.Duration) time.Duration {
	known := slices.DeleteFunc(latencies, func(d time.Duration) bool { return d == 0 })
	slices.Sort(known)
	switch n := len(known); {
	case n == 0:
		return 0
	case n <= 2:
		return known[n-1]
	default:
		return known[n-2]
	}
}

// samples are recent measurements, the oldest first.
type samples []sample

type sample struct {
	at   time.Time
	took time.Duration
}

func (s *samples) add(now time.Time, took time.Duration) {
	if len(*s) == maxSamples {
		*s = slices.Delete(*s, 0, 1)
	}
	*s = append(*s, sample{now, max(took, time.Microsecond)}) // 0 would mean unknown
}

// typical returns the first quartile, or 0. It ignores stalls, and the round trips to a slow peer even
// if that is one of two.
func (s samples) typical(now time.Time) time.Duration {
	var recent []time.Duration
	for _, one := range s {
		if now.Sub(one.at) <= sampleAge {
			recent = append(recent, one.took)
		}
	}
	if len(recent) < minSamples {
		return 0
	}
	slices.Sort(recent)
	return recent[len(recent)/4]
}
