package fetch

import (
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/core/filter"
	"github.com/runnel-io/runnel/stream"
)

const (
	// scanRatePerCPU is the default limit on scans in bytes per second. It takes about a sixth of a CPU,
	// and a third with the most costly patterns.
	scanRatePerCPU = 64 << 20
	// scanBurst is how much unused time the limit saves up.
	scanBurst = 100 * time.Millisecond
)

// scanLimit holds all filters of a node to one rate. A scan is charged afterwards, by booking its cost on a
// shared timeline, and its subscription reads again when that booking ends. Subscriptions therefore take
// turns; with a token bucket, all would wake together when its debt is paid. It is safe for concurrent use.
type scanLimit struct {
	bytesPerSecond float64

	mu     sync.Mutex
	booked time.Duration // the end of the last booking, on the monotonic clock
}

// book returns the time from which the caller may scan again. It is not before now.
func (l *scanLimit) book(now time.Duration, cost int) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.booked = max(l.booked, now) + time.Duration(float64(cost)/l.bytesPerSecond*float64(time.Second))
	return max(now, l.booked-scanBurst)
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
