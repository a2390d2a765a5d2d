package kinesissource

import (
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
)

func TestGapsAfterARestart(t *testing.T) {
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		idleDays      int // for which the mirror follows the shard before it stops
		stopped       func(*fake)
		records, gaps int
	}{
		"idle shard":                 {3, func(f *fake) { time.Sleep(time.Hour); f.put(1, 1) }, 1, 0},
		"idle, and retention raised": {3, func(f *fake) { f.change(func() { f.retention = 168 }) }, 0, 0},
		"records expired":            {0, func(f *fake) { f.put(5, 1); time.Sleep(2 * day); f.put(2, 1) }, 2, 1},
		"all records expired":        {3, func(f *fake) { f.put(5, 1); time.Sleep(2 * day) }, 0, 1},
		"retention raised too late":  {0, func(f *fake) { f.put(5, 1); time.Sleep(2 * day); f.change(func() { f.retention = 168 }) }, 0, 1},
		"source keeps old records":   {0, func(f *fake) { f.change(func() { f.neverExpires = true }); f.put(50, 1); time.Sleep(2 * day) }, 50, 0},
		"source dropped records":     {0, func(f *fake) { f.put(5, 1); f.change(func() { f.expired = 6 }) }, 2, 1},
	} {
		for _, consumer := range []string{"", "fan-out"} {
			t.Run(name+"/"+consumer, func(t *testing.T) {
				simulate(t, func(t *testing.T, f *fake) {
					f.emptyPages = 2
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
						if gap.After != last || gap.Before.ArrivedMs < f.records[3].ApproximateArrivalTimestamp.ms() {
							t.Errorf("the gap %+v does not cover the lost records", gap)
						}
					}
				})
			})
		}
	}
}

func TestStartAtTheTrimHorizon(t *testing.T) {
	simulate(t, func(t *testing.T, f *fake) {
		createdMs := time.Now().UnixMilli()
		for range 3000 {
			f.put(1, 100)
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(24*time.Hour - 29*time.Second)
		if d := drain(t, f.open(f.source(Config{CreatedMs: time.Now().UnixMilli()}), oldest)); len(d.gaps) > 0 || d.records < 2500 {
			t.Errorf("a new mirror read %d records with the gaps %v", d.records, d.gaps)
		}
		if d := drain(t, f.open(f.source(Config{CreatedMs: createdMs}), oldest)); len(d.gaps) != 1 {
			t.Errorf("a mirror that read nothing for a day has the gaps %v", d.gaps)
		}
	})
}

func TestExpiredShardEndsWithAGap(t *testing.T) {
	simulate(t, func(t *testing.T, f *fake) {
		s := f.source(Config{})
		before := f.open(s, oldest)
		f.replies["ListShards"], f.replies["GetShardIterator"] = shardList(shardJSON(1, 0, "7", "")), failure("ResourceNotFound")
		for _, r := range []*reader{before, f.open(s, oldest)} {
			if page, err := r.Next(t.Context()); err != nil || !page.Ended || page.Expired == nil {
				t.Errorf("got %+v, %v", page, err)
			}
		}
	})
}
