package queuetest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/stream"
)

// The violations that Check reports.
var (
	errLost      = errors.New("neither acknowledged nor dead-lettered")
	errAfterAck  = errors.New("delivered after its acknowledgement")
	errTwice     = errors.New("in flight twice")
	errCount     = errors.New("delivered with a wrong receive count")
	errRevived   = errors.New("delivered live after it was dead-lettered")
	errRejected  = errors.New("not settled although its handle was valid")
	errRetention = errors.New("delivered after the retention period")
	errCorrupt   = errors.New("never put")
)

const (
	// rounding allows for deadlines that are stored in milliseconds.
	rounding = time.Millisecond
	// retentionSlack is how long before or after its time a record may expire.
	retentionSlack = 5 * time.Minute
)

type outcome int

const (
	unknown outcome = iota // it may take effect, even after the call has ended
	succeeded
	rejected
)

func outcomeOf(results []error, i int, err error) outcome {
	switch {
	case err != nil:
		return unknown
	case results[i] == nil:
		return succeeded
	case stream.CodeOf(results[i]) == stream.CodeInvalidArgument || stream.CodeOf(results[i]) == stream.CodeNotFound:
		return rejected
	}
	return unknown
}

// call is what a client knows of a request. If it succeeded, it took effect between began and ended.
type call struct {
	began, ended time.Time
	outcome      outcome
}

func (c call) String() string {
	const layout = "02 15:04:05.0000"
	return fmt.Sprintf("%s to %s %s", c.began.Format(layout), c.ended.Format(layout), []string{"unknown", "ok", "rejected"}[c.outcome])
}

type delivery struct {
	call
	record     int
	handle     string
	dead       bool
	visibility time.Duration
	receives   int
	// settlements are sequential, and at most one of them changes the visibility.
	settlements []settlement
}

type settlement struct {
	call
	action     Action
	visibility time.Duration
}

// hiddenUntil returns the earliest time at which another delivery may follow d. It also reports
// whether the queue rejected a settlement that it had to accept.
func (d *delivery) hiddenUntil() (until time.Time, wronglyRejected bool) {
	const forever = 100_000 * time.Hour
	until = d.began.Add(d.visibility - rounding)
	for _, s := range d.settlements {
		inTime, requested := s.ended.Before(until), s.began.Add(s.visibility-rounding)
		if s.action == Acknowledge {
			requested = s.began.Add(forever)
		}
		// A rejected call may have been a retry of one that shortened the timeout.
		if requested.Before(until) || inTime && s.outcome == succeeded {
			until = requested
		}
		wronglyRejected = wronglyRejected || s.outcome == rejected && s.ended.Before(until)
	}
	return until, wronglyRejected
}

func hasSettlement(all []*delivery, action Action, outcomes ...outcome) bool {
	for _, d := range all {
		for _, s := range d.settlements {
			if s.action == action && slices.Contains(outcomes, s.outcome) {
				return true
			}
		}
	}
	return false
}

func (s *Stream) mayHaveExpired(number int, at time.Time) bool {
	return at.Sub(s.puts[number].began) > s.Retention-retentionSlack
}

// outstanding reports whether the record is known to be stored, and cannot have been acknowledged.
func (q *Queue) outstanding(number int) bool {
	all := q.deliveries[number]
	return (q.stream.puts[number].outcome == succeeded || len(all) > 0) && !hasSettlement(all, Acknowledge, succeeded, unknown)
}

func (q *Queue) lost(number int) bool {
	return q.outstanding(number) && !q.stream.mayHaveExpired(number, q.stream.Now())
}

func (q *Queue) missing() (n int) {
	q.stream.mu.Lock()
	defer q.stream.mu.Unlock()
	for number := range q.stream.puts {
		if q.lost(number) {
			n++
		}
	}
	return n
}

// Check returns the first few violations, each with its record's history. Call it after Drain. It
// adds the number of events of each kind to counts, so that a test can check its coverage.
func (q *Queue) Check(counts map[string]int) error {
	const shown = 3
	q.stream.mu.Lock()
	defer q.stream.mu.Unlock()
	var violations []error
	if len(q.corrupt) > 0 {
		violations = append(violations, fmt.Errorf("%d delivered records were %w, such as %q", len(q.corrupt), errCorrupt, q.corrupt[0]))
	}
	for number := range q.stream.puts {
		q.count(number, counts)
		if err := q.checkRecord(number); err != nil && len(violations) < shown {
			violations = append(violations, fmt.Errorf("record %d was %w:%s", number, err, q.describe(number)))
		}
	}
	return errors.Join(violations...)
}

func (q *Queue) checkRecord(number int) error {
	if q.lost(number) {
		return errLost
	}
	all := q.deliveries[number]
	restored := hasSettlement(all, Restore, succeeded, unknown, rejected)
	for _, a := range all {
		for _, b := range all {
			if err := checkPair(a, b, restored); err != nil {
				return err
			}
		}
		if err := q.checkDelivery(a); err != nil {
			return err
		}
	}
	return nil
}

func (q *Queue) checkDelivery(d *delivery) error {
	s, put := q.stream, q.stream.puts[d.record]
	switch _, wronglyRejected := d.hiddenUntil(); {
	case d.receives < 1, q.maxReceives > 0 && d.receives > q.maxReceives, d.dead && d.receives != q.maxReceives:
		return errCount
	case put.outcome == succeeded && d.began.Sub(put.ended) > s.Retention+retentionSlack:
		return errRetention
	case wronglyRejected && !s.mayHaveExpired(d.record, d.settlements[len(d.settlements)-1].ended):
		return errRejected
	}
	return nil
}

// checkPair checks two deliveries of one record. It is called for both orders.
func checkPair(a, b *delivery, restored bool) error {
	if a == b {
		return nil
	}
	for _, s := range a.settlements {
		if s.action == Acknowledge && s.outcome == succeeded && b.began.After(s.ended) {
			return errAfterAck
		}
	}
	untilA, _ := a.hiddenUntil()
	untilB, _ := b.hiddenUntil()
	aCanBeFirst, bCanBeFirst := !b.ended.Before(untilA), !a.ended.Before(untilB)
	switch {
	case !aCanBeFirst && !bCanBeFirst:
		return errTwice
	case restored || b.dead:
		return nil
	case a.dead && !bCanBeFirst:
		return errRevived
	case !a.dead && (a.receives == b.receives || a.receives > b.receives && !bCanBeFirst):
		return errCount
	}
	return nil
}

func (q *Queue) count(number int, counts map[string]int) {
	all := q.deliveries[number]
	add := func(name string, happened bool) {
		if happened {
			counts[name]++
		}
	}
	add("acknowledged", hasSettlement(all, Acknowledge, succeeded))
	add("unknown acknowledgements", hasSettlement(all, Acknowledge, unknown))
	add("expired handles", hasSettlement(all, Acknowledge, rejected))
	add("restored", hasSettlement(all, Restore, succeeded))
	add("redelivered", len(all) > 1)
	add("dead letters", slices.ContainsFunc(all, func(d *delivery) bool { return d.dead }))
	add("removed by retention", q.outstanding(number) && !q.lost(number))
}

func (q *Queue) describe(number int) string {
	var b strings.Builder
	fmt.Fprintf(&b, "\n  %v: put", q.stream.puts[number])
	for _, d := range q.deliveries[number] {
		fmt.Fprintf(&b, "\n  %v: receive for %v, count %d, dead %v", d.call, d.visibility, d.receives, d.dead)
		for _, s := range d.settlements {
			fmt.Fprintf(&b, "\n    %v: %s %v", s.call, s.action, s.visibility)
		}
	}
	return b.String()
}
