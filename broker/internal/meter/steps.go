package meter

import (
	"cmp"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/stream"
)

// Step is a number of bytes of which none arrived before FromMs. A reading's steps add up to its size.
type Step struct {
	FromMs int64 `json:"FromMs"`
	Bytes  int64 `json:"Bytes"`
}

// Cutoff returns the latest time before which records may expire so that at least keepBytes remain,
// or 0. Coarse, outdated or missing steps only make it earlier. It reorders steps.
func Cutoff(steps []Step, keepBytes int64) int64 {
	sorting.Sort(steps, func(a, b Step) int { return cmp.Compare(b.FromMs, a.FromMs) })
	for _, s := range steps {
		if keepBytes -= s.Bytes; keepBytes <= 0 {
			return s.FromMs
		}
	}
	return 0
}

// steps describes the age of the retained bytes.
func (l *ledger) steps(req Request) ([]Step, error) {
	pieces := slices.AppendSeq(slices.Clone(l.tiered), maps.Values(l.local))
	sorting.Sort(pieces, func(a, b *piece) int { return compareSegments(a.segment, b.segment) })
	b := stepBuilder{req: req}
	for i, p := range pieces {
		if i > 0 && p.segment.Class != pieces[i-1].segment.Class { // classes can overlap in time
			b.before, b.open = 0, 0
		}
		rest := p.retained()
		if p.divisible && !b.fits(rest) {
			if err := l.rows.each(p.segment, p.from, p.last, func(at stream.Position, bytes int64) bool {
				b.add(bytes, func() int64 { return l.rows.arrivalMs(p.segment, at, p.firstMs) })
				rest -= bytes
				return !b.fits(rest)
			}); err != nil {
				return nil, err
			}
		}
		if rest > 0 {
			b.add(rest, func() int64 { return p.firstMs })
		}
	}
	return b.steps, nil
}

// stepBuilder groups bytes, oldest first, into steps. Each step costs a block read, so they grow by
// a quarter each, and one step holds everything beyond the excess.
type stepBuilder struct {
	req    Request
	steps  []Step
	before int64 // bytes in the finished steps of this class
	open   int64 // bytes in its last step
}

func (b *stepBuilder) fits(bytes int64) bool {
	return b.before >= b.req.ExcessBytes || b.open+bytes <= max(b.req.StepBytes, b.before/4)
}

func (b *stepBuilder) add(bytes int64, fromMs func() int64) {
	if b.open == 0 || !b.fits(bytes) {
		b.steps = append(b.steps, Step{FromMs: fromMs()})
		b.before, b.open = b.before+b.open, 0
	}
	b.open += bytes
	b.steps[len(b.steps)-1].Bytes = b.open
}
