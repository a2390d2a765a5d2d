package queuetest

import (
	"context"
	"errors"
	"testing"
	"time"
)

// at returns a call that begins at the given second and takes half a second.
func at(second int64, o outcome) call { return call{time.Unix(second, 0), time.Unix(second, 5e8), o} }

// live returns a delivery with a visibility timeout of 10 seconds.
func live(second int64, receives int, settlements ...settlement) *delivery {
	return &delivery{call: at(second, succeeded), visibility: 10 * time.Second, receives: receives, settlements: settlements}
}

func dead(second int64, receives int, settlements ...settlement) *delivery {
	d := live(second, receives, settlements...)
	d.dead = true
	return d
}

func ack(second int64, o outcome) settlement { return settlement{at(second, o), Acknowledge, 0} }

func hide(second int64, o outcome, seconds int) settlement {
	return settlement{at(second, o), ChangeVisibility, time.Duration(seconds) * time.Second}
}

func TestCheck(t *testing.T) {
	type history = []*delivery
	done, longPoll := ack(99, succeeded), live(1, 2)
	longPoll.ended = time.Unix(20, 0)
	for name, c := range map[string]struct {
		history history
		want    error
	}{
		"acknowledged":                    {history{live(1, 1, done)}, nil},
		"perhaps acknowledged":            {history{live(1, 1, ack(2, unknown))}, nil},
		"never delivered":                 {nil, errLost},
		"never redelivered":               {history{live(1, 1, ack(20, rejected))}, errLost},
		"after the timeout":               {history{live(1, 1), live(11, 2, done)}, nil},
		"before the timeout":              {history{live(1, 1), live(10, 2, done)}, errTwice},
		"to two callers at once":          {history{live(1, 1), live(1, 2, done)}, errTwice},
		"after an acknowledgement":        {history{live(1, 1, ack(15, succeeded)), live(20, 2)}, errAfterAck},
		"dead after an acknowledgement":   {history{live(1, 3, ack(2, succeeded)), dead(20, 3)}, errAfterAck},
		"after a lost acknowledgement":    {history{live(1, 1, ack(2, unknown)), live(20, 2, done)}, nil},
		"to a poll that began earlier":    {history{live(2, 1, ack(3, succeeded)), longPoll}, errTwice},
		"perhaps returned":                {history{live(1, 1, hide(2, unknown, 0)), live(3, 2, done)}, nil},
		"during an extension":             {history{live(1, 1, hide(2, succeeded, 30)), live(20, 2, done)}, errTwice},
		"during a lost extension":         {history{live(1, 1, hide(2, unknown, 30)), live(20, 2, done)}, nil},
		"returned with an expired handle": {history{live(1, 1, hide(13, succeeded, 0)), live(12, 2), live(14, 3, done)}, errTwice},
		"valid handle rejected":           {history{live(1, 1, ack(2, rejected)), live(20, 2, done)}, errRejected},
		"count repeats":                   {history{live(1, 1), live(20, 1, done)}, errCount},
		"count falls":                     {history{live(1, 2), live(20, 1, done)}, errCount},
		"too many receives":               {history{live(1, 4, done)}, errCount},
		"dead too early":                  {history{dead(1, 2, done)}, errCount},
		"restored":                        {history{dead(1, 3, settlement{at(2, succeeded), Restore, 0}), live(3, 1, done)}, nil},
		"live without a restore":          {history{dead(1, 3), live(20, 1, done)}, errRevived},
		"after retention":                 {history{live(5000, 1, ack(5001, succeeded))}, errRetention},
	} {
		q := queueOfOneRecord(100)
		q.deliveries[0] = c.history
		if err := q.Check(map[string]int{}); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

func queueOfOneRecord(ageSeconds int64) *Queue {
	s := &Stream{Now: func() time.Time { return time.Unix(ageSeconds, 0) }, Retention: time.Hour, puts: []call{at(0, succeeded)}}
	return s.Queue(3)
}

func TestExpiredRecordIsNotLost(t *testing.T) {
	counts := map[string]int{}
	if err := queueOfOneRecord(3600).Check(counts); err != nil || counts["removed by retention"] != 1 {
		t.Errorf("got %v and %v", counts, err)
	}
}

type wrongData struct{ Client }

func (wrongData) Receive(context.Context, Receive) ([]Delivery, error) {
	return []Delivery{{Record: Record{"0", record(1).Data}}}, nil
}

func TestWrongData(t *testing.T) {
	q := queueOfOneRecord(1)
	q.receive(t.Context(), time.Minute, wrongData{}, Receive{})
	if err := q.Check(map[string]int{}); !errors.Is(err, errCorrupt) {
		t.Errorf("got %v", err)
	}
}
