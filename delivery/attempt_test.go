package delivery

import (
	"bytes"
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/objects"
	"github.com/runnel-io/runnel/delivery/setaside"
)

// picky is a Destination that takes each record for itself.
type picky struct {
	mu    sync.Mutex
	takes func(data string) *destination.Failure // nil: it does
	fail  error
	got   []string
}

func (p *picky) Deliver(_ context.Context, b *destination.Batch) (failed []destination.Failure, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for r, err := range b.Records {
		if err != nil {
			return nil, err
		}
		if p.fail != nil {
			return nil, p.fail
		}
		if f := p.takes(string(r.Data)); f != nil {
			f.Record, f.Message = r.ID, "no "+string(r.Data)
			failed = append(failed, *f)
			continue
		}
		p.got = append(p.got, string(r.Data))
	}
	return failed, nil
}

func (p *picky) set(takes func(data string) *destination.Failure, fail error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.takes, p.fail = takes, fail
}

func all(string) *destination.Failure { return nil }

// upper is a stage that makes records capitals, drops "drop" and gives up "unfit".
func upper(_ context.Context, in destination.Records, fail func(destination.Failure)) destination.Records {
	return func(yield func(destination.Record, error) bool) {
		for r, err := range in {
			switch {
			case err == nil && string(r.Data) == "drop":
				continue
			case err == nil && string(r.Data) == "unfit":
				fail(destination.Failure{Record: r.ID, Kind: destination.KindProcessing, Code: "Unfit", Message: "it is unfit"})
				continue
			}
			r.Data = bytes.ToUpper(r.Data)
			if !yield(r, err) {
				return
			}
		}
	}
}

// routed runs an engine whose batches take a route, with a minute to retry. aside has what is set aside.
func routed(t *testing.T, c Source, to destination.Destination, more func(r *Route, aside *shelf)) (e *Engine, aside *shelf, stop func()) {
	aside = newShelf(t)
	s := orders(0)
	of := &fixed{streams: []Stream{s}, changed: make(chan struct{})}
	e, stop = run(Config{Streams: of, Source: c, Open: func(s *Stream, version int, d *definition.Definition) (*Route, error) {
		names, err := d.S3.Namer(s.Name, version)
		r := &Route{To: to, Kind: "picky-failed", Retry: time.Minute, Aside: setaside.New(aside, names)}
		if more != nil {
			more(r, aside)
		}
		return r, err
	}})
	return e, aside, stop
}

// told are the records that were set aside below a prefix, sorted.
func (s *shelf) told(t *testing.T, kind string) (records []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, content := range s.objects {
		if !strings.HasPrefix(name, kind) {
			continue
		}
		for r, err := range setaside.Read(strings.NewReader(content)) {
			if err != nil {
				t.Fatalf("%s: %v in %q", name, err, content)
			}
			records = append(records, string(r.Data))
		}
	}
	slices.Sort(records)
	return records
}

// What can not arrive is set aside as its user put it; the rest arrives once.
func TestRecordsAreSetAside(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, p := newMemoryCluster(t, 1), &picky{takes: func(data string) *destination.Failure {
			if strings.HasPrefix(data, "BAD") {
				return &destination.Failure{Code: "Bad"}
			}
			return nil
		}}
		e, aside, stop := routed(t, c, p, func(r *Route, _ *shelf) { r.Stages = []destination.Stage{upper} })
		defer stop()
		for _, data := range []string{"a", "bad 1", "drop", "unfit", "b", "bad 2"} {
			c.put(0, data)
		}
		synctest.Wait()
		if !slices.Equal(p.got, []string{"A", "B"}) || !c.delivered() {
			t.Errorf("arrived: %q", p.got)
		}
		if got := aside.told(t, "picky-failed/"); !slices.Equal(got, []string{"bad 1", "bad 2"}) {
			t.Errorf("refused: %q", got)
		}
		if got := aside.told(t, "processing-failed/"); !slices.Equal(got, []string{"unfit"}) {
			t.Errorf("unfit: %q", got)
		}
		if st := e.Status()[0]; st.Failed["Bad"] != 2 || st.Failed["Unfit"] != 1 || st.LastError == "" {
			t.Errorf("status %+v", st)
		}
	})
}

// Records that are to come again come alone, and are set aside when their time is over.
func TestRecordsComeAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		busy := func(data string) *destination.Failure {
			if strings.HasPrefix(data, "busy") {
				return &destination.Failure{Again: true, Code: "429"}
			}
			return nil
		}
		c, p := newMemoryCluster(t, 1), &picky{takes: busy}
		_, aside, stop := routed(t, c, p, nil)
		defer stop()
		c.put(0, "a")
		synctest.Wait()
		c.put(0, "busy 1")
		time.Sleep(30 * time.Second)
		synctest.Wait()
		p.set(all, nil)
		time.Sleep(30 * time.Second)
		synctest.Wait()
		c.put(0, "b")
		synctest.Wait()
		if !slices.Equal(p.got, []string{"a", "busy 1", "b"}) || aside.count() != 0 {
			t.Fatalf("arrived: %q, set aside in %d objects", p.got, aside.count())
		}
		p.set(busy, nil)
		c.put(0, "busy 2")
		time.Sleep(59 * time.Second)
		synctest.Wait()
		if aside.count() != 0 {
			t.Error("a record is set aside before its time")
		}
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		if got := aside.told(t, "picky-failed/"); !slices.Equal(got, []string{"busy 2"}) || !c.delivered() {
			t.Errorf("set aside: %q", got)
		}
	})
}

// A destination that is down for longer than the time to retry gets none of the records, and
// all of them are set aside, even if the node changes meanwhile.
func TestDestinationStaysDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, p := newMemoryCluster(t, 1), &picky{takes: all, fail: &destination.Error{Code: "Down", Err: errors.New("down")}}
		stages := func(r *Route, _ *shelf) { r.Stages = []destination.Stage{upper} }
		// The records must form one batch, so they are stored before the engine starts.
		for _, data := range []string{"a", "unfit", "b"} {
			c.put(0, data)
		}
		_, first, stop := routed(t, c, p, stages)
		time.Sleep(40 * time.Second)
		synctest.Wait()
		stop()
		_, aside, stop := routed(t, c, p, stages)
		defer stop()
		time.Sleep(time.Minute)
		synctest.Wait()
		got := slices.Concat(aside.told(t, "picky-failed/"), aside.told(t, "processing-failed/"))
		if !slices.Equal(got, []string{"a", "b", "unfit"}) && !slices.Equal(got, []string{"a", "unfit", "b"}) || len(first.told(t, "picky")) != 0 || !c.delivered() {
			t.Errorf("set aside: %q, before %q", got, first.objects)
		}
	})
}

// Records are backed up as they came, and delivery waits for that.
func TestBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, p, copies := newMemoryCluster(t, 1), &picky{takes: all}, newShelf(t)
		var full atomic.Bool
		full.Store(true)
		copies.fail = func() error {
			if full.Load() {
				return errors.New("the bucket is full")
			}
			return nil
		}
		_, _, stop := routed(t, c, p, func(r *Route, _ *shelf) {
			names, err := orders(0).Definition.S3.Namer("orders", 1)
			if err != nil {
				t.Error(err)
			}
			r.Stages, r.Backup = []destination.Stage{upper}, objects.New(copies, names, objects.Plain(""))
		})
		defer stop()
		c.put(0, "a")
		time.Sleep(10 * time.Minute)
		synctest.Wait()
		if len(p.got) != 0 || c.delivered() {
			t.Errorf("%q arrived without a backup", p.got)
		}
		full.Store(false)
		time.Sleep(time.Minute)
		synctest.Wait()
		if !slices.Equal(p.got, []string{"A"}) || !slices.Equal(copies.contents(), []string{"a"}) {
			t.Errorf("arrived: %q, backed up: %q", p.got, copies.contents())
		}
	})
}

// A destination that does not look at all records has not taken them.
func TestDestinationLooksAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newMemoryCluster(t, 1)
		_, aside, stop := routed(t, c, blind{}, nil)
		defer stop()
		c.put(0, "a")
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		if got := aside.told(t, "picky-failed/"); !slices.Equal(got, []string{"a"}) {
			t.Errorf("set aside: %q", got)
		}
	})
}

type blind struct{}

func (blind) Deliver(context.Context, *destination.Batch) ([]destination.Failure, error) {
	return nil, nil
}

// Routes are closed when their version is long over, and with the delivery stream.
func TestRoutesAreClosed(t *testing.T) {
	var open []int
	p := newPipeline(New(Config{Open: func(_ *Stream, version int, _ *definition.Definition) (*Route, error) {
		open = append(open, version)
		return &Route{Close: func() { open = slices.DeleteFunc(open, func(v int) bool { return v == version }) }}, nil
	}}), &Stream{Version: 1})
	for version := 1; version <= 4; version++ {
		p.stream.Store(&Stream{Version: version, Earlier: []*definition.Definition{{}}})
		for _, v := range []int{version, max(1, version-1), version} {
			if _, err := p.route(v); err != nil {
				t.Fatal(err)
			}
		}
		if len(open) != min(version, 2) {
			t.Errorf("at version %d routes of %v are open", version, open)
		}
	}
	p.closeRoutes(math.MaxInt)
	if len(open) != 0 {
		t.Errorf("routes of %v stay open", open)
	}
}

// A batch of which a place has nothing goes where a newer definition says; any other stays.
func TestRefusedRecordsGoElsewhere(t *testing.T) {
	no := func(string) *destination.Failure { return &destination.Failure{Again: true, Refused: true} }
	for name, c := range map[string]struct {
		old       func(data string) *destination.Failure
		elsewhere []string
	}{
		"all refused": {no, []string{"a", "b"}},
		"one stored": {func(data string) *destination.Failure {
			if data == "a" {
				return nil
			}
			return no(data)
		}, nil},
		"one perhaps": {func(data string) *destination.Failure { return &destination.Failure{Again: true, Refused: data == "b"} }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster, old, now := newMemoryCluster(t, 1), &picky{takes: c.old}, &picky{takes: all}
				of := &fixed{streams: []Stream{orders(5)}, changed: make(chan struct{})}
				e := New(Config{Streams: of, Source: cluster, Open: func(_ *Stream, version int, _ *definition.Definition) (*Route, error) {
					return &Route{To: map[int]*picky{1: old, 2: now}[version], Retry: time.Hour}, nil
				}})
				ctx, cancel := context.WithCancel(context.Background())
				ended := make(chan struct{})
				go func() {
					defer close(ended)
					e.Run(ctx)
				}()
				cluster.put(0, "a")
				cluster.put(0, "b")
				time.Sleep(10 * time.Second)
				of.set(second())
				time.Sleep(2 * time.Minute)
				cancel()
				<-ended
				if !slices.Equal(now.got, c.elsewhere) {
					t.Errorf("the new place has %q, want %q", now.got, c.elsewhere)
				}
			})
		})
	}
}

// While what fails can not be set aside, nothing that has arrived comes again.
func TestNoPlaceForFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, p := newMemoryCluster(t, 1), &picky{takes: func(data string) *destination.Failure {
			if data == "bad" {
				return &destination.Failure{Code: "Bad"}
			}
			return nil
		}}
		// The records must form one batch, so they are stored before the engine starts.
		for _, data := range []string{"a", "bad", "b"} {
			c.put(0, data)
		}
		var full atomic.Bool
		full.Store(true)
		_, aside, stop := routed(t, c, p, func(_ *Route, aside *shelf) {
			aside.fail = func() error {
				if full.Load() {
					return &destination.Error{Refused: true, Err: errors.New("no such bucket")}
				}
				return nil
			}
		})
		defer stop()
		time.Sleep(10 * time.Minute)
		synctest.Wait()
		if !slices.Equal(p.got, []string{"a", "b"}) || c.delivered() {
			t.Errorf("arrived: %q, all delivered: %v", p.got, c.delivered())
		}
		full.Store(false)
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		if got := aside.told(t, "picky-failed/"); !slices.Equal(got, []string{"bad"}) || !slices.Equal(p.got, []string{"a", "b"}) || !c.delivered() {
			t.Errorf("set aside: %q, arrived: %q", got, p.got)
		}
	})
}

// slow takes a minute for each batch.
type slow struct{ picky }

func (s *slow) Deliver(ctx context.Context, b *destination.Batch) ([]destination.Failure, error) {
	time.Sleep(time.Minute)
	return s.picky.Deliver(ctx, b)
}

// A first attempt that takes longer than the time to retry is not the last.
func TestRetryBeginsWithAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		busy := func(string) *destination.Failure { return &destination.Failure{Again: true, Code: "429"} }
		c, p := newMemoryCluster(t, 1), &slow{picky{takes: busy}}
		_, aside, stop := routed(t, c, p, func(r *Route, _ *shelf) { r.Patience = 5 * time.Minute })
		defer stop()
		c.put(0, "a")
		time.Sleep(61 * time.Second)
		synctest.Wait()
		p.set(all, nil)
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		if aside.count() != 0 || !slices.Equal(p.got, []string{"a"}) {
			t.Errorf("arrived: %q, set aside in %d objects", p.got, aside.count())
		}
	})
}

// A batch that hangs leaves the lane of the healthy.
func TestHangingBatchMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, p := newMemoryCluster(t, 1), &slow{picky{takes: all}}
		e, _, stop := routed(t, c, p, nil)
		defer stop()
		c.put(0, strings.Repeat("x", 100<<10))
		synctest.Wait()
		if e.healthy.memory.free.TryAcquire(e.healthy.memory.size) {
			t.Fatal("the batch takes no memory")
		}
		time.Sleep(longest + time.Second)
		synctest.Wait()
		for _, l := range []*lane{&e.healthy, &e.failing} {
			free := l.memory.free.TryAcquire(l.memory.size)
			if free != (l == &e.healthy) {
				t.Errorf("all memory of the lane of the healthy is free: %v", free)
			}
			if free {
				l.memory.free.Release(l.memory.size)
			}
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if !c.delivered() || !e.failing.memory.free.TryAcquire(e.failing.memory.size) {
			t.Error("memory is taken, or records wait, after the batch has arrived")
		}
	})
}

func (s *shelf) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.objects)
}

// A destination that stores a batch as one object must not replace it with the failed records alone.
func TestRetryOfWholeBatch(t *testing.T) {
	p := &picky{takes: func(data string) *destination.Failure {
		if data == "bad" {
			return &destination.Failure{Code: "Bad"}
		}
		return nil
	}}
	a := &attempt{route: &Route{To: p, WholeBatches: true}, batch: *deliverytest.Batch([]string{"good", "bad"}), progress: &progress{}}
	if _, err := a.run(t.Context()); err == nil {
		t.Fatal("the attempt succeeded without an error output")
	}
	a.route.Aside = already{}
	if failed, err := a.run(t.Context()); err != nil || len(failed) != 1 || !slices.Equal(p.got, []string{"good", "good"}) {
		t.Errorf("sent %q, failed %v: %v", p.got, failed, err)
	}
	if rest := a.rest(errors.New("given up")); len(rest) != 1 {
		t.Errorf("a record that has arrived would be dead-lettered: %v", rest)
	}
}
