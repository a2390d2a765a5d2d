package delivery

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"go.uber.org/goleak"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/objects"
	"github.com/runnel-io/runnel/internal/aws/logsink"
	"github.com/runnel-io/runnel/stream"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// shelf is a Store that checks that an object that comes again is the same.
type shelf struct {
	t       *testing.T
	mu      sync.Mutex
	objects map[string]string
	fail    func() error // asked before an object is kept; may be nil
}

func (s *shelf) Put(ctx context.Context, o destination.Object) error {
	if s.fail != nil {
		if err := s.fail(); err != nil {
			return err
		}
	}
	var b bytes.Buffer
	if err := errors.Join(o.Write(&b), ctx.Err()); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if old, ok := s.objects[o.Name]; ok && old != b.String() {
		s.t.Errorf("%s had %d bytes and has %d others now", o.Name, len(old), b.Len())
	}
	s.objects[o.Name] = b.String()
	return nil
}

// contents are those of all objects, by name.
func (s *shelf) contents() (all []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range slices.Sorted(func(yield func(string) bool) {
		for name := range s.objects {
			if !yield(name) {
				return
			}
		}
	}) {
		all = append(all, s.objects[name])
	}
	return all
}

// fixed are delivery streams that change when a test says so.
type fixed struct {
	mu      sync.Mutex
	streams []Stream
	changed chan struct{}
}

func (f *fixed) Running() ([]Stream, <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.streams, f.changed
}

func (f *fixed) set(streams ...Stream) {
	f.mu.Lock()
	defer f.mu.Unlock()
	close(f.changed)
	f.streams, f.changed = streams, make(chan struct{})
}

func orders(bufferSec int) Stream {
	return Stream{
		ID: 7, Name: "orders", From: "source", Version: 1,
		Definition: &definition.Definition{S3: &definition.S3{Bucket: "b", BufferMiB: 1, BufferSec: bufferSec, Compression: "UNCOMPRESSED"}},
	}
}

// start runs an engine until stop is called.
func start(source Source, store destination.Store, memory int64, streams ...Stream) (e *Engine, of *fixed, stop func()) {
	return startNode("", source, store, memory, streams...)
}

func startNode(node string, source Source, store destination.Store, memory int64, streams ...Stream) (e *Engine, of *fixed, stop func()) {
	of = &fixed{streams: streams, changed: make(chan struct{})}
	e, stop = run(Config{Node: node, Streams: of, Source: source, Memory: memory, Open: openerOf(func(string) destination.Store { return store })})
	return e, of, stop
}

// run runs an engine until stop is called.
func run(cfg Config) (e *Engine, stop func()) {
	e = New(cfg)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		e.Run(ctx)
	}()
	return e, func() {
		cancel()
		<-ended
	}
}

// openerOf delivers objects to the store of each delivery stream.
func openerOf(store func(name string) destination.Store) Open {
	return func(s *Stream, version int, d *definition.Definition) (*Route, error) {
		names, err := d.S3.Namer(s.Name, version)
		return &Route{To: objects.New(store(s.Name), names, objects.Plain(d.S3.Compression)), Retry: Forever}, err
	}
}

func newShelf(t *testing.T) *shelf { return &shelf{t: t, objects: map[string]string{}} }

func TestBuffering(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := newMemoryCluster(t, 1), newShelf(t)
		e, _, stop := start(c, s, 0, orders(60))
		defer stop()
		synctest.Wait()
		c.put(0, "a")
		time.Sleep(30 * time.Second)
		c.put(0, "b")
		time.Sleep(29 * time.Second)
		synctest.Wait()
		if got := s.contents(); len(got) != 0 {
			t.Fatalf("after 59 s there is %q", got)
		}
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if got := s.contents(); !slices.Equal(got, []string{"ab"}) {
			t.Fatalf("after 61 s there is %q", got)
		}
		large := strings.Repeat("x", 600<<10)
		c.put(0, large)
		c.put(0, large)
		c.put(0, "c")
		synctest.Wait()
		if got := s.contents(); len(got) != 2 || len(got[1]) != 2*len(large) {
			t.Fatalf("a full batch did not go: there are %d objects", len(got))
		}
		st := e.Status()[0]
		if st.Records != 4 || st.Batches != 2 || st.Shards != 1 || st.LastError != "" || time.Since(st.Oldest) > time.Second {
			t.Errorf("status %+v", st)
		}
	})
}

func TestNoBuffering(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := newMemoryCluster(t, 1), newShelf(t)
		_, _, stop := start(c, s, 0, orders(0))
		defer stop()
		for i := range 3 {
			c.put(0, "a")
			synctest.Wait()
			if got := s.contents(); len(got) != i+1 {
				t.Fatalf("%d records are %d objects", i+1, len(got))
			}
		}
	})
}

func TestClosedShardsAreFinished(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := newMemoryCluster(t, 2), newShelf(t)
		_, _, stop := start(c, s, 0, orders(900))
		defer stop()
		c.put(0, "a")
		c.close(0)
		c.close(1) // which has never had a record
		synctest.Wait()
		if got := s.contents(); !slices.Equal(got, []string{"a"}) || !c.shards[0].finished || !c.shards[1].finished {
			t.Errorf("objects %q, finished %v and %v", got, c.shards[0].finished, c.shards[1].finished)
		}
	})
}

// One destination that fails or hangs does not hold up another, even if memory is short.
func TestFailingDestinationsAreAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bad, good := newMemoryCluster(t, 20), newMemoryCluster(t, 1)
		broken, s := newShelf(t), newShelf(t)
		var hangs atomic.Bool
		broken.fail = func() error {
			if hangs.Load() {
				time.Sleep(time.Minute)
			}
			return errors.New("no")
		}
		other := orders(0)
		other.ID, other.Name = 8, "other"
		both := two{map[string]Source{"source": bad, "good": good}}
		other.From = "good"
		of := &fixed{streams: []Stream{orders(0), other}, changed: make(chan struct{})}
		e, stop := run(Config{Streams: of, Source: both, Memory: 1 << 20, Open: openerOf(func(name string) destination.Store {
			if name == "other" {
				return s
			}
			return broken
		})})
		defer stop()
		for i := range 200 {
			bad.put(i%20, strings.Repeat("x", 20<<10))
		}
		time.Sleep(10 * time.Second) // every worker has failed
		hangs.Store(true)
		time.Sleep(30 * time.Second)
		good.put(0, strings.Repeat("y", 100<<10))
		time.Sleep(time.Second)
		synctest.Wait()
		if len(s.contents()) != 1 {
			t.Error("a healthy delivery stream waits for one that fails")
		}
		if st := e.Status()[0]; st.LastError == "" || st.Attempts == 0 || st.Batches != 0 {
			t.Errorf("the failing one tells %+v", st)
		}
	})
}

type two struct{ of map[string]Source }

func (s two) Heartbeat(ctx context.Context, name string, h client.Heartbeat) (client.Leases, error) {
	return s.of[name].Heartbeat(ctx, name, h)
}

func (s two) Checkpoint(ctx context.Context, name, group, member string, marks []client.ShardCheckpoint) ([]error, error) {
	return s.of[name].Checkpoint(ctx, name, group, member, marks)
}

func (s two) Subscribe(ctx context.Context, name, shard string, from client.From) (Reader, error) {
	return s.of[name].Subscribe(ctx, name, shard, from)
}

func (s two) Watch(ctx context.Context, name, shard string, next stream.Position, f func()) {
	s.of[name].Watch(ctx, name, shard, next, f)
}

// Batches that wait are sent when others need their memory.
func TestMemoryIsShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := newMemoryCluster(t, 8), newShelf(t)
		e, _, stop := start(c, s, 1<<20, orders(900))
		defer stop()
		for i := range 400 {
			c.put(i%8, strings.Repeat("x", 10<<10))
		}
		time.Sleep(time.Second)
		synctest.Wait()
		n := e.Status()[0].Records
		if n < 350 {
			t.Errorf("%d of 400 records were delivered for want of memory", n)
		}
		if !e.failing.memory.free.TryAcquire(e.failing.memory.size) {
			t.Error("the healthy took memory of the failing")
		}
		if free := e.healthy.memory.free.TryAcquire(e.healthy.memory.size); free != (n == 400) {
			t.Errorf("%d of 400 records were delivered, all memory is free: %v", n, free)
		}
	})
}

// A batch that was begun by an older version of the configuration keeps its name.
func TestVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := newMemoryCluster(t, 1), newShelf(t)
		var lost atomic.Bool
		lost.Store(true)
		s.fail = func() error {
			if lost.Load() {
				return errors.New("not now")
			}
			return nil
		}
		_, of, stop := start(c, s, 0, orders(0))
		defer stop()
		c.put(0, "a")
		synctest.Wait()
		of.set(second())
		synctest.Wait()
		lost.Store(false)
		time.Sleep(time.Minute)
		c.put(0, "b")
		synctest.Wait()
		for name, content := range s.objects {
			if strings.HasPrefix(name, "new/") != (content == "b") || strings.Contains(name, "orders-2-") != (content == "b") {
				t.Errorf("%s has %q", name, content)
			}
		}
		if len(s.objects) != 2 {
			t.Errorf("there are %d objects", len(s.objects))
		}
		of.set()
		synctest.Wait()
		c.put(0, "c")
		time.Sleep(time.Minute)
		if len(s.objects) != 2 {
			t.Error("a delivery stream that is gone delivers")
		}
	})
}

// into is a Store that refuses whatever has no name in a directory.
type into struct {
	*shelf
	dir string
}

func (i into) Put(ctx context.Context, o destination.Object) error {
	if !strings.HasPrefix(o.Name, i.dir) {
		return fmt.Errorf("put: %w", &destination.Error{Refused: true, Err: errors.New("no such bucket")})
	}
	return i.shelf.Put(ctx, o)
}

// A record that is larger than all memory is delivered, and so are the others.
func TestLargeRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := newMemoryCluster(t, 2), newShelf(t)
		_, _, stop := start(c, s, 1<<20, orders(1))
		defer stop()
		for i := range 6 {
			c.put(i%2, "small")
			c.put(i%2, strings.Repeat("x", (i+1)<<18))
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if !c.delivered() {
			t.Errorf("there are %d objects, and records wait", len(s.contents()))
		}
	})
}

// A large record does not wait for the buffers of many small ones.
func TestLargeRecordAmongSmall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := newMemoryCluster(t, 8), newShelf(t)
		_, _, stop := start(c, s, 1<<20, orders(900))
		defer stop()
		for i := range 8 {
			c.put(i, "small")
		}
		synctest.Wait()
		c.put(0, strings.Repeat("x", 600<<10))
		time.Sleep(time.Minute)
		synctest.Wait()
		if !slices.ContainsFunc(s.contents(), func(o string) bool { return len(o) >= 600<<10 }) {
			t.Errorf("the large record waits; there are %d objects", len(s.contents()))
		}
	})
}

// Workers whose leases have gone stop together.
func TestGiveBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipeline(New(Config{}), &Stream{})
		p.member.Renew(t.Context(), time.Now())
		for i := range 10 {
			ctx, cancel := context.WithCancel(t.Context())
			w := &worker{stop: cancel, done: make(chan struct{})}
			p.member.Start(stream.ShardName(uint32(i)), client.HeldLease{}, func() *worker { return w })
			go func() {
				defer close(w.done)
				<-ctx.Done()
				time.Sleep(5 * time.Second)
			}()
		}
		begun := time.Now()
		p.giveBack(nil)
		if took := time.Since(begun); took != 5*time.Second { // by the clock of synctest
			t.Errorf("ten workers that need 5 s each stop after %v", took)
		}
	})
}

func TestErrorsReachTheLogSink(t *testing.T) {
	var got []logsink.Entry
	home := stream.Realm{Account: "111122223333", Region: "eu-west-1"}
	p := newPipeline(New(Config{Home: home, Logs: logsink.Func(func(e logsink.Entry) { got = append(got, e) })}), new(orders(0)))
	p.failed(t.Context(), "shard delivery failed", errors.New("no bucket"))
	p.delivered([]Record{{}}, []destination.Failure{{Code: "TooLarge", Message: "2 MiB"}}, nil)
	const arn = "arn:aws:firehose:eu-west-1:111122223333:deliverystream/orders"
	want := []logsink.Entry{
		{ARN: arn, Text: "shard delivery failed: no bucket", System: true},
		{ARN: arn, Text: "a record was dead-lettered: TooLarge: 2 MiB", System: true},
	}
	if !slices.Equal(got, want) || p.status().LastError != want[1].Text {
		t.Errorf("got %v, and the status has %q", got, p.status().LastError)
	}
}

// An error that is cut short is still text, or gRPC would refuse it.
func TestLongError(t *testing.T) {
	for shift := range 3 {
		p := newPipeline(New(Config{}), &Stream{})
		p.failed(t.Context(), strings.Repeat("x", shift), errors.New(strings.Repeat("€", 1000)))
		if text := p.counts.lastError; !utf8.ValidString(text) || len(text) < 900 {
			t.Errorf("an error is told with %d bytes, valid %v", len(text), utf8.ValidString(text))
		}
	}
}

// second is orders after its prefix has changed.
func second() Stream {
	next := orders(0)
	next.Version, next.Earlier = 2, []*definition.Definition{next.Definition}
	changed := *next.Definition.S3
	changed.Prefix = "new/"
	next.Definition = &definition.Definition{S3: &changed}
	return next
}

// A batch that was refused goes where the delivery stream writes now.
func TestCorrectedDestination(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := newMemoryCluster(t, 2), newShelf(t)
		_, of, stop := start(c, into{s, "new/"}, 0, orders(0))
		defer stop()
		c.put(0, "a")
		c.put(1, "b")
		time.Sleep(time.Minute)
		of.set(second())
		time.Sleep(time.Minute)
		synctest.Wait()
		if got := s.contents(); len(got) != 2 || !c.delivered() {
			t.Errorf("after the correction there is %q", got)
		}
	})
}

// A node that has not heard of a change waits for it with a batch that was begun by it.
func TestNewerVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := newMemoryCluster(t, 1), newShelf(t)
		lose := true // the answer to the first put
		_, _, stop := start(c, &lossy{shelf: s, lose: &lose}, 0, second())
		c.put(0, "a")
		synctest.Wait()
		stop()
		_, of, stop := start(c, s, 0, orders(0))
		defer stop()
		time.Sleep(time.Minute)
		of.set(second())
		time.Sleep(time.Minute)
		synctest.Wait()
		if len(s.objects) != 1 || !c.delivered() {
			t.Errorf("one batch is %d objects", len(s.objects))
		}
	})
}

// Records that have expired are not waited for, and what is left of their batch gets
// another name.
func TestExpiredRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for expired := 1; expired <= 3; expired++ {
			c, s := newMemoryCluster(t, 1), newShelf(t)
			lose := true // the answer to the first put
			after := &lossy{shelf: s, lose: &lose}
			_, _, stop := start(c, after, 0, orders(60))
			for range 3 {
				c.put(0, "a")
			}
			time.Sleep(61 * time.Second)
			stop()
			c.expire(0, expired)
			c.put(0, "b")
			e, _, stop := start(c, s, 0, orders(60))
			time.Sleep(200 * time.Second)
			stop()
			if st := e.Status()[0]; st.Gaps != 1 || !strings.Contains(st.LastError, "expired") {
				t.Errorf("%d expired: %d gaps, last error %q", expired, st.Gaps, st.LastError)
			}
			if all := strings.Join(s.contents(), ""); !strings.Contains(all, "aaa") || !strings.Contains(all, "b") || !c.delivered() {
				t.Errorf("%d expired: there is %q", expired, s.contents())
			}
		}
	})
}

// A batch whose records have expired takes no memory while nothing comes, nor does one that
// expires while it is read.
func TestExpiredBatchTakesNoMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for expireAt := range 2 {
			c, s := newMemoryCluster(t, 1), newShelf(t)
			s.fail = func() error { return errors.New("no") }
			_, _, stop := start(c, s, 1<<20, orders(1))
			for range 5 {
				c.put(0, strings.Repeat("x", 10<<10))
			}
			time.Sleep(5 * time.Second)
			stop()
			c.shards[0].expireAt = expireAt * 3
			if expireAt == 0 {
				c.expire(0, 5)
			}
			e, _, stop := start(c, s, 1<<20, orders(1))
			time.Sleep(5 * time.Minute)
			synctest.Wait()
			for _, l := range []lane{e.healthy, e.failing} {
				if !l.memory.free.TryAcquire(l.memory.size) {
					t.Errorf("expired after %d records: memory is taken for records that have expired", c.shards[0].expireAt)
				}
			}
			stop()
		}
	})
}

// A shard that ends with records that have expired is finished, and tells.
func TestExpiredEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := newMemoryCluster(t, 1), newShelf(t)
		s.fail = func() error { return errors.New("no") }
		_, _, stop := start(c, s, 0, orders(0))
		c.put(0, "a")
		synctest.Wait()
		stop()
		c.expire(0, 1)
		c.close(0)
		e, _, stop := start(c, s, 0, orders(0))
		synctest.Wait()
		stop()
		if gaps := e.Status()[0].Gaps; gaps != 1 || !c.shards[0].finished {
			t.Errorf("%d gaps, finished %v", gaps, c.shards[0].finished)
		}
	})
}
