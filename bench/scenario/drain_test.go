package scenario

import (
	"context"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/client"
)

// slowReads is a liar whose reader gets one record every 10 ms, until it has had a number of them.
type slowReads struct {
	*liar
	start   time.Duration // how long a reader takes to find its position
	most    int
	foreign int // records of another writer that come with each
}

func (s *slowReads) Poller(string, time.Duration) load.Reader { return s }

func (s *slowReads) Read(ctx context.Context, _ string, _ load.From, take func(*load.Chunk) error) error {
	time.Sleep(s.start)
	s.mu.Lock()
	next := len(s.records)
	s.mu.Unlock()
	for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
		var got []client.StoredRecord
		s.mu.Lock()
		if next < min(len(s.records), s.most) {
			got = append(make([]client.StoredRecord, s.foreign), s.records[next])
			next++
		}
		s.mu.Unlock()
		if err := take(&load.Chunk{Records: slices.Values(got)}); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// The load puts 100 records in 200 ms, and the reader needs a second for them.
func TestDrain(t *testing.T) {
	for name, c := range map[string]struct {
		reads           slowReads
		timeout, cancel time.Duration
		seconds         float64
		unread          int64
	}{
		"finishes":        {reads: slowReads{most: 100}, seconds: 1},
		"reader is late":  {reads: slowReads{most: 100, start: 5 * time.Second}, seconds: 1},
		"another writer":  {reads: slowReads{most: 100, foreign: 9}, seconds: 1},
		"reader stalls":   {reads: slowReads{most: 60}, seconds: 3.6, unread: 40},
		"times out":       {reads: slowReads{most: 100}, timeout: 305 * time.Millisecond, seconds: 0.5, unread: 49},
		"is interrupted":  {reads: slowReads{most: 100}, cancel: 505 * time.Millisecond, seconds: 0.5, unread: 50},
		"load is stopped": {reads: slowReads{most: 100}, cancel: 199 * time.Millisecond, seconds: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c.reads.liar = &liar{}
				cfg := config(t, &c.reads)
				cfg.Stream, cfg.DrainTimeout = "s", c.timeout
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				if c.cancel > 0 {
					time.AfterFunc(c.cancel, cancel)
				}
				r := mustRun(ctx, t, "mixed", cfg)
				if rate := r.Put.Rate(r.Put.Records); math.Abs(rate-500) > 5 {
					t.Errorf("put %v records/s", rate)
				}
				if f := r.Read; math.Abs(f.Seconds-c.seconds) > 0.05 || f.Unread != c.unread || math.Abs(float64(*f.Lag-80)) > 1 {
					t.Errorf("read for %v s, left %d unread, with a lag of up to %d", f.Seconds, f.Unread, *f.Lag)
				}
			})
		})
	}
}

func mustRun(ctx context.Context, t *testing.T, name string, cfg Config) *figures.Report {
	t.Helper()
	run, err := New(name, cfg)
	if err != nil {
		t.Fatal(err)
	}
	r, err := run.Do(ctx)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// A line of progress that spans the end of the puts divides them by their own time.
func TestProgressDuringTheDrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		run, err := New("mixed", config(t, &slowReads{liar: &liar{}, most: 100}))
		if err != nil {
			t.Fatal(err)
		}
		progress := make(chan Progress, 1)
		time.AfterFunc(805*time.Millisecond, func() { progress <- run.Progress() })
		if _, err := run.Do(t.Context()); err != nil {
			t.Fatal(err)
		}
		if p := <-progress; p.Put.Records != 500 || math.Abs(p.Read.Records-100) > 2 || math.Abs(float64(p.Read.Lag-20)) > 1 {
			t.Errorf("put %+v, read %+v", p.Put, p.Read)
		}
	})
}
