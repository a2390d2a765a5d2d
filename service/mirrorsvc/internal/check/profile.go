package check

import (
	"cmp"
	"slices"

	"github.com/runnel-io/runnel/internal/core/mirror"
)

// piece is a period of a shard whose records have been counted.
type piece struct {
	fromMs, toMs   int64
	firstMs        int64 // when its first record arrived
	records, bytes float64
}

// add extends the piece by the next record, but not beyond a time. A piece without a beginning begins there.
func (p *piece) add(r mirror.Record, untilMs int64) {
	if p.fromMs == 0 {
		p.fromMs = min(r.ArrivedMs, untilMs)
	}
	if p.toMs = min(max(p.toMs, r.ArrivedMs), untilMs); p.toMs >= p.fromMs && p.toMs < untilMs {
		p.firstMs = cmp.Or(p.firstMs, p.toMs)
		p.records, p.bytes = p.records+1, p.bytes+float64(r.Size())
	}
}

// profile estimates a shard's records from some pieces, because the Kinesis API cannot count them.
//
//	|piece 0|....gap 0....|piece 1|..gap 1..|piece 2|..gap 2..| endMs
//
// A gap is taken to be as dense as the pieces on its sides together.
type profile struct {
	pieces []piece // by time; there is at least one
	endMs  int64
}

func (p *profile) add(got piece) {
	p.pieces = append(p.pieces, got)
	slices.SortFunc(p.pieces, func(a, b piece) int { return cmp.Compare(a.fromMs, b.fromMs) })
}

// gap returns the estimate for the period after a piece, and how many records it may have at worst.
func (p *profile) gap(i int) (estimate piece, worst float64) {
	before, after := p.pieces[i], piece{fromMs: p.endMs, toMs: p.endMs}
	if i+1 < len(p.pieces) {
		after = p.pieces[i+1]
	}
	lengthMs := float64(max(after.fromMs-before.toMs, 0))
	scale := lengthMs / float64(max(before.toMs-before.fromMs+after.toMs-after.fromMs, 1))
	estimate = piece{fromMs: before.toMs, toMs: after.fromMs, records: scale * (before.records + after.records), bytes: scale * (before.bytes + after.bytes)}
	// A piece that begins with a pause may end in a burst, which can continue after the piece.
	const unseenPerMs = 1.0 / 3_600_000
	burst := before.records / float64(max(before.toMs-before.firstMs, 1))
	return estimate, max(estimate.records, lengthMs*max(burst, after.records/float64(max(after.toMs-after.fromMs, 1)), unseenPerMs))
}

// leastCertain returns the second half of the gap that matters most, unless none matters.
func (p *profile) leastCertain() (fromMs, untilMs int64, ok bool) {
	most := max(p.backlog().records/200, 1)
	for i := range p.pieces {
		if gap, worst := p.gap(i); worst > most && gap.toMs-gap.fromMs > 1 {
			most, fromMs, untilMs, ok = worst, (gap.fromMs+gap.toMs)/2, gap.toMs, true
		}
	}
	return fromMs, untilMs, ok
}

func (p *profile) backlog() (b backlog) {
	sinceMs := p.endMs - recentMs
	for i, counted := range p.pieces {
		gap, _ := p.gap(i)
		for _, part := range []piece{counted, gap} {
			b.records, b.bytes = b.records+part.records, b.bytes+part.bytes
			if part.toMs > sinceMs {
				b.writeRate += part.bytes * float64(part.toMs-max(part.fromMs, sinceMs)+1) / float64(max(part.toMs-part.fromMs, 0)+1) / (recentMs / 1000)
			}
		}
	}
	return b
}
