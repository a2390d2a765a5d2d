package balance

import (
	"time"

	"github.com/runnel-io/runnel/broker/internal/balance/planner"
)

// histories measures traffic on two time scales. Producers that flush only now and then leave most
// short samples empty, but look steady in long ones. The zero value is empty.
type histories struct {
	recent history
	// long begins when recent last had lasting load, so that load that has ended is not taken to recur.
	long         history
	intermittent bool // long describes the traffic better than recent
}

func (h *histories) add(now time.Time, counters []counter, nodes int) {
	h.recent.add(now, counters)
	if planner.Lasting(h.recent.total, h.recent.samples, nodes) {
		h.long = history{}
	} else {
		h.long.minLength = planner.Window * sampleEvery
		h.long.add(now, counters)
	}
	h.intermittent = planner.Recurring(h.long.total, h.long.samples, nodes)
}

// best returns the history to plan by.
func (h *histories) best() history {
	if h.intermittent {
		return h.long
	}
	return h.recent
}

// noteMove keeps the samples so far from confirming that the cluster is balanced.
func (svc *Service) noteMove() {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	svc.histories.recent.sinceMove, svc.histories.long.sinceMove = -1, -1
}
