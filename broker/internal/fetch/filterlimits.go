package fetch

import (
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/core/filter"
	"github.com/runnel-io/runnel/stream"
)

const (
	// scanRatePerCPU is the default limit on scans in bytes per second. Matching takes about a sixth of a CPU
	// at that rate, and up to about half with the slowest inputs of package filter's BenchmarkCPUPerCost.
	scanRatePerCPU = 64 << 20
	// scanBurst is how much unused time the limit saves up.
	scanBurst = 100 * time.Millisecond
	// A subscription that has waited for some time may scan while the debt is 1/scanSeniority of that time.
	scanSeniority = 16
)

// scanLimit holds all filters of a node to one rate, by booking the cost of scans on a shared timeline. The
// cost is known only afterwards, so a scan starts by booking a deposit, and cannot start while the timeline
// is in debt. The debt therefore does not grow with the number of subscriptions.
//
// A subscription that waits books nothing, so it leaves nothing behind if it disconnects. The longer it has
// waited, the more debt it may ignore, which gives turns in about the order of arrival without a queue.
// It is safe for concurrent use.
type scanLimit struct {
	bytesPerSecond float64

	mu     sync.Mutex
	booked time.Duration // the end of the last booking, on the monotonic clock
}

// scanTurn is a subscription's state in a scanLimit. The zero value neither waits nor has a deposit.
type scanTurn struct {
	waiting, granted bool
	since, due       time.Duration // when it began to wait, and when it should ask again
}

func (l *scanLimit) timeFor(cost int) time.Duration {
	return time.Duration(float64(cost) / l.bytesPerSecond * float64(time.Second))
}

// deposit is small enough for several scans to run at once at any rate.
func (l *scanLimit) deposit() time.Duration { return min(l.timeFor(maxScanCost), scanBurst/4) }

// ask grants a turn, or returns when to ask again. A turn stays granted until settle.
func (l *scanLimit) ask(t *scanTurn, now time.Duration) (wait time.Duration) {
	if t.granted {
		return 0
	}
	if !t.waiting {
		*t = scanTurn{waiting: true, since: now, due: now}
	}
	t.since += max(0, now-t.due) // a subscriber that stays away gains no seniority
	l.mu.Lock()
	defer l.mu.Unlock()
	paid := l.booked - scanBurst
	if t.due = paid - (paid-t.since)/scanSeniority; t.due > now {
		return t.due - now
	}
	l.booked = max(l.booked, now) + l.deposit()
	t.waiting, t.granted = false, true
	return 0
}

// settle ends a turn, and replaces its deposit with the cost. If there is more to scan and the timeline is
// in debt, the subscription begins to wait.
func (l *scanLimit) settle(t *scanTurn, now time.Duration, cost int, more bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if t.granted {
		l.booked = max(l.booked-l.deposit(), now) + l.timeFor(cost)
	}
	*t = scanTurn{waiting: more && l.booked-scanBurst > now, since: now, due: now}
}

// maxPatternsBytes limits the text of the distinct patterns in use. Compiled, they take up to 50 times as much.
const maxPatternsBytes = 512 << 10

// patternTable lets the subscriptions with one pattern share its compiled form. It is safe for concurrent use.
type patternTable struct {
	mu     sync.Mutex
	byText map[string]*sharedPattern
	bytes  int
}

type sharedPattern struct {
	*filter.Pattern
	users int
}

// acquire returns a pattern that the caller must release.
func (t *patternTable) acquire(text string) (*filter.Pattern, error) {
	p, err := filter.Parse(text)
	if err != nil {
		return nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	shared := t.byText[p.String()]
	if shared == nil {
		if t.bytes+len(p.String()) > maxPatternsBytes {
			return nil, stream.Errorf(stream.CodeOverloaded, "the distinct filters of this node's subscriptions have reached the limit of %d KiB; close some", maxPatternsBytes>>10)
		}
		if t.byText == nil {
			t.byText = map[string]*sharedPattern{}
		}
		shared = &sharedPattern{Pattern: p}
		t.byText[p.String()], t.bytes = shared, t.bytes+len(p.String())
	}
	shared.users++
	return shared.Pattern, nil
}

// release does nothing for nil.
func (t *patternTable) release(p *filter.Pattern) {
	if p == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	shared := t.byText[p.String()]
	if shared.users--; shared.users == 0 {
		delete(t.byText, p.String())
		t.bytes -= len(p.String())
	}
}
