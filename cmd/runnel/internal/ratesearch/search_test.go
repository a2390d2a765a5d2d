package ratesearch

import (
	"context"
	"errors"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/bench/scenario"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/threshold"
)

// server is a queueing model with a known capacity: it works on one call at a time, and a network
// adds a delay that does not limit it.
type server struct {
	scenario.Service
	work, delay time.Duration

	mu   sync.Mutex
	free time.Time
}

func (*server) Create(context.Context, string, int) error { return nil }
func (*server) Delete(context.Context, string) error      { return nil }
func (s *server) Putter(string) load.Putter               { return s }

func (s *server) Put(_ context.Context, b *load.Batch) ([]client.PutResult, error) {
	s.mu.Lock()
	wait := max(0, time.Until(s.free)) + s.work
	s.free = time.Now().Add(wait)
	s.mu.Unlock()
	time.Sleep(wait + s.delay)
	return make([]client.PutResult, len(b.Records)), nil
}

func configOf(t *testing.T, s *server, thresholds string) Config {
	t.Helper()
	keys, err := load.ParseKeys("uniform")
	if err != nil {
		t.Fatal(err)
	}
	cfg := Config{
		Load:   scenario.Config{Service: s, Callers: 8, Batch: 1, Pace: load.Pace{Rate: 20}, Duration: 2 * time.Second, Keys: keys, Sizes: load.Fixed(10)},
		Traits: scenario.TraitsOf("produce", scenario.Config{}), Max: 1e6,
		Finished: func(figures.Step) {}, CPUTime: func() time.Duration { return 0 },
		Run: func(ctx context.Context, cfg scenario.Config) (*figures.Report, error) {
			run, err := scenario.New("produce", cfg)
			if err != nil {
				return nil, err
			}
			return run.Do(ctx)
		},
	}
	if cfg.Thresholds, err = threshold.Parse(thresholds, cfg.Traits); err != nil {
		t.Fatal(err)
	}
	return cfg
}

// slowGenerator makes a step offer at most 100 records/s, as a generator does that cannot keep up.
func slowGenerator(c *Config) {
	run := c.Run
	c.Run = func(ctx context.Context, cfg scenario.Config) (*figures.Report, error) {
		cfg.Pace.Rate = min(cfg.Pace.Rate, 100)
		return run(ctx, cfg)
	}
}

// stallOnce makes the server stop for 300 ms during the second step.
func stallOnce(c *Config) {
	s := c.Load.Service.(*server)
	time.AfterFunc(3*time.Second, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.free = time.Now().Add(300 * time.Millisecond)
	})
}

func busyProcessors(c *Config) {
	began := time.Now()
	c.CPUTime = func() time.Duration { return time.Since(began) * time.Duration(runtime.GOMAXPROCS(0)) }
}

func TestSearchFindsTheCapacityAndItsCause(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		work, delay time.Duration
		thresholds  string
		change      func(*Config)
		rate        float64
		limit       string
		failures    int
	}{
		"slow server":        {work: 10 * ms, thresholds: "put.p99<50ms", rate: 100, limit: "server"},
		"one stall":          {work: 10 * ms, thresholds: "put.p99<50ms", change: stallOnce, rate: 100, limit: "server"},
		"without thresholds": {work: 10 * ms, rate: 103, limit: "server"},
		"from above":         {work: 10 * ms, thresholds: "put.p99<50ms", change: func(c *Config) { c.Load.Pace.Rate = 900 }, rate: 100, limit: "server"},
		"minimum rate met":   {work: 10 * ms, thresholds: "put.p99<50ms,put.rate>90", rate: 100, limit: "server"},
		"minimum rate unmet": {work: 10 * ms, thresholds: "put.p99<50ms,put.rate>200", rate: 100, limit: "server", failures: 1},
		"too few callers":    {delay: 80 * ms, thresholds: "put.p99<120ms", rate: 100, limit: "callers"},
		"slow generator":     {delay: ms, thresholds: "put.p99<50ms", change: slowGenerator, rate: 103, limit: "generator"},
		"busy processors":    {work: 10 * ms, thresholds: "put.p99<50ms", change: busyProcessors, rate: 100, limit: "generator"},
		"maximum":            {delay: ms, thresholds: "put.p99<50ms", change: func(c *Config) { c.Max = 70 }, rate: 70, limit: "maximum"},
		"no rate passes":     {delay: 10 * ms, thresholds: "put.p99<5ms", rate: 0, limit: "server", failures: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cfg := configOf(t, &server{work: c.work, delay: c.delay}, c.thresholds)
				if c.change != nil {
					c.change(&cfg)
				}
				r, err := Run(t.Context(), cfg)
				if err != nil {
					t.Fatal(err)
				}
				s := r.Search
				if s.Rate < c.rate*(1-precision) || s.Rate > c.rate*1.03 || s.Limit != c.limit || len(threshold.Failed(r.Verdicts)) != c.failures {
					t.Errorf("found %v, limited by %s (%s), with the verdicts %+v", s.Rate, s.Limit, s.Reason, r.Verdicts)
				}
				if got := r.Put.Rate(r.Put.Records); c.rate > 0 && (got < keptUp*s.Rate || got > s.Rate) {
					t.Errorf("the report has %v records/s, but the result is %v", got, s.Rate)
				}
			})
		})
	}
}

func TestInterruptedSearchKeepsItsFinishedSteps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		r, err := Run(ctx, configOf(t, &server{}, ""))
		if err != nil || !r.Interrupted || r.Search.Rate != 40 || len(r.Search.Steps) != 2 || r.Search.Limit != "unknown" {
			t.Errorf("got %+v, %v", r.Search, err)
		}
	})
}

func TestViolationEndsTheSearchAndIsShown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := configOf(t, &server{}, "")
		run := cfg.Run
		cfg.Run = func(ctx context.Context, cfg scenario.Config) (*figures.Report, error) {
			r, err := run(ctx, cfg)
			if cfg.Pace.Rate > 20 {
				r.Checked, err = &figures.Checked{Broken: map[string]int{"lost": 1}}, scenario.ErrBroken
			}
			return r, err
		}
		if r, err := Run(t.Context(), cfg); !errors.Is(err, scenario.ErrBroken) || r.Checked == nil {
			t.Errorf("got %+v, %v", r, err)
		}
	})
}

func sampleOf(key func(i int) string, size int) *keySample {
	k := &keySample{keys: map[string]traffic{}}
	for i := range 20_000 {
		k.add(key(i), size-len(key(i)))
	}
	return k
}

func TestSizing(t *testing.T) {
	unique := func(i int) string { return time.Duration(i).String() }
	halfHot := func(i int) string { return unique(i * (i % 2)) }
	// The MD5 hashes of these begin with 0c and 4a: they share a shard until there are four.
	neighbors := func(i int) string { return []string{"a", "c"}[i%2] }
	for name, c := range map[string]struct {
		key           func(int) string
		size, pollers int
		rate          float64
		needed        int
		note          string
	}{
		"records":         {unique, 100, 0, 4500, 5, "5 for the records, 1 for the bytes."},
		"exactly full":    {unique, 100, 0, 1000, 1, "needs 1 shard:"},
		"bytes":           {unique, 4096, 0, 900, 4, "1 for the records, 4 for the bytes."},
		"two pollers":     {unique, 4096, 2, 900, 4, "4 for the pollers'"},
		"five pollers":    {unique, 4096, 5, 800, 8, "Use --idle 1s or more"},
		"skew":            {neighbors, 100, 0, 1800, 4, "Evenly spread keys would need 2 shards"},
		"a key too hot":   {halfHot, 100, 0, 3000, 0, `the key "0s" alone needs 1.5 times a shard's quota. With these keys, the rate cannot exceed 2,000`},
		"too hot to poll": {halfHot, 1024, 4, 1200, 0, "cannot exceed 1,024"},
	} {
		s := sampleOf(c.key, c.size).sizing(c.rate, c.pollers, 400*time.Millisecond)
		if s.Needed != c.needed || !strings.Contains(strings.Join(s.Notes, " "), c.note) {
			t.Errorf("%s: got %+v", name, s)
		}
	}
}

// fixedKey gives every record the same key.
type fixedKey string

func (k fixedKey) Key(*rand.Rand) string { return string(k) }

// Forty records of 100 KB per second fill four shards to 95 %, which the step's 80 records cannot show.
func TestSizingIgnoresTheChanceInAShortStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for range 3 {
			cfg := configOf(t, &server{}, "")
			cfg.Load.Sizes, cfg.Load.Pace.Rate, cfg.Max = load.Fixed(100_000), 40, 40
			if r, err := Run(t.Context(), cfg); err != nil || r.Search.Shards.Needed != 4 || len(r.Search.Shards.Notes) != 1 {
				t.Fatalf("got %+v, %v", r.Search.Shards, err)
			}
		}
	})
}

func TestRecordsWithoutKeysNeedNoShards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := configOf(t, &server{}, "")
		cfg.Load.Keys, cfg.Max = fixedKey(""), 20
		if r, err := Run(t.Context(), cfg); err != nil || r.Search.Rate != 20 || r.Search.Shards != nil {
			t.Errorf("got %+v, %v", r.Search, err)
		}
	})
}

// stuckCreation is a server on which the second stream never becomes active.
type stuckCreation struct {
	*server
	created int
}

func (s *stuckCreation) Create(ctx context.Context, _ string, _ int) error {
	if s.created++; s.created > 1 {
		<-ctx.Done()
	}
	return ctx.Err()
}

func TestInterruptedSearchNamesTheStreamThatItLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		cfg := configOf(t, nil, "")
		cfg.Load.Service = &stuckCreation{server: &server{}}
		if r, err := Run(ctx, cfg); r.Search.Rate != 20 || !errors.Is(err, scenario.ErrCleanup) || !strings.Contains(err.Error(), "bench-produce-") {
			t.Errorf("got %+v, %v", r.Search, err)
		}
	})
}
