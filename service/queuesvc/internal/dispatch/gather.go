package dispatch

import (
	"time"

	"github.com/runnel-io/runnel/service/queuesvc/internal/ledger"
)

const (
	// minGathered is the number of callers from which waiting for them saves more than it costs.
	minGathered = 4
	maxGather   = 20 * time.Millisecond
)

// expectCallers returns a channel that closes once the callers of this round may all have called
// again, or nil if they are not worth waiting for. It must be called before they get their responses.
//
// A commit costs as much CPU as many calls. Without a wait, busy consumers drift apart until each
// commit serves only a few of them. While receives wait for records, latency matters more.
func (d *dispatcher) expectCallers() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.answered) == 0 || len(d.answered)+len(d.inbox) < minGathered || len(d.lanes[ledger.Live].waiting) > 0 {
		return nil
	}
	d.expected, d.gathered = len(d.answered), make(chan struct{})
	return d.gathered
}

// countCaller notes a new call. The caller holds d.mu.
func (d *dispatcher) countCaller() {
	if d.expected == 1 {
		close(d.gathered)
	}
	d.expected = max(0, d.expected-1)
}

// gather waits for the expected callers, but no longer than the last round took.
func gather(callers <-chan struct{}, round time.Duration) {
	if callers != nil {
		select {
		case <-callers:
		case <-time.After(min(round, maxGather)):
		}
	}
}
