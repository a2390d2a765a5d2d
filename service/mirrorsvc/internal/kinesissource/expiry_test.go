package kinesissource

import (
	"fmt"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/testkit/awsmodel"
)

func TestGapsAfterARestart(t *testing.T) {
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		idleDays      int // for which the mirror follows the shard before it stops
		stopped       func(*model)
		records, gaps int
	}{
		"idle shard":                 {3, func(f *model) { time.Sleep(time.Hour); f.put(1, 1) }, 1, 0},
		"idle, and retention raised": {3, func(f *model) { f.SetRetention(168) }, 0, 0},
		"records expired":            {0, func(f *model) { f.put(5, 1); time.Sleep(2 * day); f.put(2, 1) }, 2, 1},
		"all records expired":        {3, func(f *model) { f.put(5, 1); time.Sleep(2 * day) }, 0, 1},
		"retention raised too late":  {0, func(f *model) { f.put(5, 1); time.Sleep(2 * day); f.SetRetention(168) }, 0, 1},
		"source keeps old records":   {0, func(f *model) { f.put(50, 1); time.Sleep(2 * day) }, 50, 0},
		"source dropped records":     {0, func(f *model) { f.Drop(f.put(3, 1)); f.put(2, 1) }, 2, 1},
	} {
		for i := range 6 {
			consumer := []string{"", "fan-out"}[i%2]
			o := awsmodel.Options{FirstEmptyPages: 2, KeepExpired: name == "source keeps old records", ExpiredNumbers: awsmodel.Outcome(i / 2)}
			if name == "source dropped records" && o.ExpiredNumbers == awsmodel.Stall {
				continue // AWS is known to stall only after an expiry
			}
			t.Run(fmt.Sprint(name, "/", consumer, "/", o.ExpiredNumbers), func(t *testing.T) {
				simulateWith(t, o, func(t *testing.T, f *model) {
					f.put(3, 1)
					var last mirror.Place
					var completeMs int64
					resume := func() drained {
						r := f.open(f.source(Config{Consumer: consumer}), last)
						defer r.Close()
						r.ResumeFrom(completeMs)
						d := drain(t, r)
						completeMs = d.completeMs
						return d
					}
					last = resume().expect(t, 3, 0).last
					for range 2 * c.idleDays {
						time.Sleep(day / 2)
						resume().expect(t, 0, 0)
					}
					c.stopped(f)
					for _, gap := range resume().expect(t, c.records, c.gaps).gaps {
						if gap.After != last || gap.Before.ArrivedMs < f.Shards()[0].Records[3].Arrived.UnixMilli() {
							t.Errorf("the gap %+v does not cover the lost records", gap)
						}
					}
				})
			})
		}
	}
}

func TestExpiryBeforeTheFirstRead(t *testing.T) {
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		age, delay time.Duration // of 30 seconds of records when the mirror is created, and of its first read
		keep       bool
		hours      int
		least      int // records
		gaps       int
	}{
		"records are expiring":      {age: day - 29*time.Second, hours: 24, least: 2500, gaps: 1},
		"retention raised":          {age: day - 31*time.Second, hours: 48, least: 3000},
		"far from the horizon":      {age: time.Hour, hours: 24, least: 3000},
		"expired during a delay":    {age: day - 2*time.Minute, delay: 5 * time.Minute, hours: 24, gaps: 1},
		"expired before the mirror": {age: 2 * day, hours: 24},
		"source keeps old records":  {age: 2 * day, delay: time.Hour, keep: true, hours: 24, least: 3000},
	} {
		simulateWith(t, awsmodel.Options{KeepExpired: c.keep}, func(t *testing.T, f *model) {
			time.Sleep(30 * day)
			for range 3000 {
				f.put(1, 100)
				time.Sleep(10 * time.Millisecond)
			}
			time.Sleep(c.age)
			f.SetRetention(c.hours)
			s := f.source(Config{CreatedMs: time.Now().UnixMilli()})
			time.Sleep(c.delay)
			if d := drain(t, f.open(s, oldest)); len(d.gaps) != c.gaps || d.records < c.least {
				t.Errorf("%s: read %d records with the gaps %v", name, d.records, d.gaps)
			}
		})
	}
}

func TestSubscriptionOutlivesItsContinuationNumber(t *testing.T) {
	for _, outcome := range []awsmodel.Outcome{awsmodel.Continue, awsmodel.Reject, awsmodel.Stall} {
		simulateWith(t, awsmodel.Options{ExpiredNumbers: outcome}, func(t *testing.T, f *model) {
			f.put(1, 1)
			time.Sleep(25 * time.Hour)
			r := f.open(f.source(Config{Consumer: "mirror"}), oldest)
			drain(t, r).expect(t, 0, 0)
			r.feed.close()
			f.put(2, 1)
			drain(t, r).expect(t, 2, 0)
		})
	}
}

func TestExpiredShardEndsWithAGap(t *testing.T) {
	simulate(t, func(t *testing.T, f *model) {
		s := f.source(Config{})
		before := f.open(s, oldest)
		f.Split(0)
		time.Sleep(25 * time.Hour)
		for _, r := range []*reader{before, f.open(s, oldest)} {
			if page, err := r.Next(t.Context()); err != nil || !page.Ended || page.Expired == nil {
				t.Errorf("got %+v, %v", page, err)
			}
		}
	})
}
