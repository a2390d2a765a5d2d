package delivery

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/setaside"
)

// cappedAside rejects a number of puts, and keeps the messages of the later ones.
type cappedAside struct {
	rejects int
	stored  []string
}

func (c *cappedAside) Put(_ context.Context, _ *destination.Batch, failed []destination.Failure, _ setaside.Try) error {
	if c.rejects--; c.rejects >= 0 {
		return errors.New("the cap is reached")
	}
	for _, f := range failed {
		c.stored = append(c.stored, f.Message)
	}
	return nil
}

func breakAtLast(_ context.Context, in destination.Records, _ func(destination.Failure)) destination.Records {
	return func(yield func(destination.Record, error) bool) {
		for r, err := range in {
			if string(r.Data) == "LAST" {
				err = errors.New("broken")
			}
			if !yield(r, err) || err != nil {
				return
			}
		}
	}
}

func TestRecordsArriveOnceWhileDeadLettersCannotBeStored(t *testing.T) {
	for name, c := range map[string]struct {
		records, letters []string
	}{
		"a processor fails a record": {[]string{"a", "unfit", "b"}, []string{"it is unfit"}},
		"the destination rejects":    {[]string{"a", "bad", "b"}, []string{"no BAD"}},
		"both":                       {[]string{"a", "bad", "unfit", "b"}, []string{"it is unfit", "no BAD"}},
		"a processor breaks off":     {[]string{"a", "b", "last"}, []string{"broken"}},
	} {
		t.Run(name, func(t *testing.T) {
			to, aside := &picky{takes: func(data string) *destination.Failure {
				if data == "BAD" {
					return &destination.Failure{}
				}
				return nil
			}}, &cappedAside{rejects: 3}
			route := &Route{To: to, Stages: []destination.Stage{upper, breakAtLast}, Aside: aside, RecordByRecord: true}
			a := &attempt{route: route, batch: *deliverytest.Batch(c.records), progress: &progress{}}
			for n := range 4 {
				if _, err := a.run(t.Context()); (err == nil) != (n == 3) {
					t.Fatalf("attempt %d: %v", n+1, err)
				}
			}
			if !slices.Equal(to.got, []string{"A", "B"}) || !slices.Equal(aside.stored, c.letters) {
				t.Errorf("arrived: %q, dead-lettered: %q", to.got, aside.stored)
			}
		})
	}
}

func TestFailingErrorOutputDeadLettersNoGoodRecords(t *testing.T) {
	aside := &cappedAside{rejects: 1}
	route := &Route{To: &picky{takes: all}, Stages: []destination.Stage{upper}, Aside: aside}
	a := &attempt{route: route, batch: *deliverytest.Batch([]string{"a", "unfit"}), progress: &progress{}}
	if _, err := a.run(t.Context()); err == nil || len(aside.stored) > 0 || !a.progress.failed.IsZero() {
		t.Errorf("got %v, dead-lettered %q, and the time to retry began at %v", err, aside.stored, a.progress.failed)
	}
}

func TestRecordThatHasArrivedIsNotDeadLetteredLater(t *testing.T) {
	aside := &cappedAside{rejects: 1}
	route := &Route{To: &picky{takes: all}, Stages: []destination.Stage{upper}, Aside: aside, Retry: time.Hour, RecordByRecord: true}
	a := &attempt{route: route, batch: *deliverytest.Batch([]string{"a", "unfit"}), progress: &progress{}}
	if _, err := a.run(t.Context()); err == nil {
		t.Fatal("the attempt succeeded at the cap")
	}
	route.Stages[0] = func(_ context.Context, in destination.Records, fail func(destination.Failure)) destination.Records {
		return func(func(destination.Record, error) bool) {
			for r := range in {
				fail(destination.Failure{Record: r.ID})
			}
		}
	}
	if failed, err := a.run(t.Context()); err != nil || len(failed) != 1 || len(aside.stored) != 1 {
		t.Errorf("failed %v, dead-lettered %q: %v", failed, aside.stored, err)
	}
}
