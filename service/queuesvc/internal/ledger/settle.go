package ledger

import (
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/stream"
)

// Receipt identifies one delivery of a record. Before using one, the caller must unpark the rows that
// ParkedAt names, or the record would be taken for finished.
type Receipt struct {
	Position stream.Position
	Delivery uint64
	Shard    uint32
	Lane     Lane
}

// Outcome is the result of using a receipt. Its numbers travel between nodes.
type Outcome uint8

// Outcomes. Only Done changes anything.
const (
	Done       Outcome = iota
	Superseded         // the record has since been received again, dead-lettered or restored
	Gone               // the record has been acknowledged or removed by retention
	Busy               // a limit was reached; the caller may try again
	Invalid            // the receipt was not issued by this queue
	WrongLane          // the receipt belongs to the other lane's operations
)

// current returns the record of a receipt. The page is nil if the record is not in memory.
func (l *Ledger) current(r Receipt) (*Page, span, Outcome) {
	p, state := l.find(r.Shard, r.Position)
	s := span{r.Position, r.Position + 1, state}
	if p != nil && p.lane == r.Lane && (state.Delivery == r.Delivery || planted.On(planted.QueueStaleHandle)) {
		return p, s, Done
	}
	// A receipt is ahead of the cursor if it was issued after the backup that this state comes from.
	if sh := l.shards[r.Shard]; p != nil || sh == nil || r.Position >= sh.next {
		return p, s, Superseded
	}
	return nil, s, Gone
}

// Acknowledge finishes a record. It succeeds if the record is finished already.
func (l *Ledger) Acknowledge(r Receipt) Outcome {
	p, s, outcome := l.current(r)
	if outcome == Gone {
		return Done
	}
	if outcome != Done {
		return outcome
	}
	l.cut(p, s.first, s.end)
	if r.Lane == Live {
		l.Acknowledged++
	} else {
		l.Discarded++
	}
	return Done
}

// SetVisibility hides a record for a time from now on, or makes it visible if that is 0.
func (l *Ledger) SetVisibility(r Receipt, timeoutMs int64) Outcome {
	p, s, outcome := l.current(r)
	switch {
	case timeoutMs == 0 && outcome == Superseded && r.Lane == Live && s.Delivery == r.Delivery:
		return Done // a repetition of the call that dead-lettered the record
	case outcome != Done:
		return outcome
	case timeoutMs == 0:
		s.DeadlineMs = 0
	case s.DeadlineMs == 0 && l.Room(r.Lane) == 0:
		return Busy
	default:
		s.DeadlineMs = l.deadline(timeoutMs)
	}
	l.move(p, r.Lane, s)
	return Done
}

// Restore returns a dead letter to the live lane. Repeating it succeeds until the record is received.
func (l *Ledger) Restore(r Receipt) Outcome {
	p, s, outcome := l.current(r)
	if outcome == Superseded && s.Delivery == r.Delivery {
		return Done
	}
	if outcome == Done {
		s.DeadlineMs, s.Receives = 0, 0
		l.move(p, Live, s)
		l.Restored++
	}
	return outcome
}

// Release undoes a delivery that reached no consumer. g supersedes the receipt, so that a repetition
// cannot lower the receive count again.
func (l *Ledger) Release(g Grant, r Receipt) Outcome {
	p, s, outcome := l.current(r)
	if outcome == Done {
		if r.Lane == Live {
			s.Receives--
		}
		s.Delivery, s.DeadlineMs = g.Delivery, 0
		l.move(p, r.Lane, s)
	}
	return outcome
}
