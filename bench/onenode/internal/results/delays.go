package results

import (
	"math"
	"slices"
	"time"
)

// Delays are times of single events, kept whole: percentiles are exact.
type Delays struct{ ns []int64 }

func (d *Delays) Add(t time.Duration) { d.ns = append(d.ns, int64(t)) }

// At is the delay that the share q of the events did not exceed.
func (d *Delays) At(q float64) time.Duration {
	if len(d.ns) == 0 {
		return math.MaxInt64
	}
	slices.Sort(d.ns)
	i := int(math.Ceil(q*float64(len(d.ns)))) - 1
	return time.Duration(d.ns[min(max(i, 0), len(d.ns)-1)])
}

func (d *Delays) Join(o *Delays) { d.ns = append(d.ns, o.ns...) }

// Len returns the number of events.
func (d *Delays) Len() int { return len(d.ns) }
