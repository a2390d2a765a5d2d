package poller

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/functionsvc/internal/invoker"
	"github.com/runnel-io/runnel/service/functionsvc/internal/mapping"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/service/internal/lake"
)

// eventRecord is an element of an event's Records, as a function decodes it.
type eventRecord struct {
	Kinesis struct {
		PartitionKey, SequenceNumber string
		Data                         []byte
	}
	InvokeIdentityArn string
}

type batch []eventRecord

func (b batch) data() (all []string) {
	for _, r := range b {
		all = append(all, string(r.Kinesis.Data[:min(len(r.Kinesis.Data), 32)]))
	}
	return all
}

type handler func(context.Context, batch) (invoker.Result, error)

func succeed(context.Context, batch) (invoker.Result, error) { return invoker.Result{}, nil }

func hang(ctx context.Context, _ batch) (invoker.Result, error) {
	<-ctx.Done()
	return invoker.Result{}, ctx.Err()
}

func failOn(data string) handler {
	return func(_ context.Context, b batch) (invoker.Result, error) {
		return invoker.Result{Failed: slices.Contains(b.data(), data)}, nil
	}
}

// world is a real broker with the stream "s", in simulated time. Processes cannot run in simulated time,
// so functions are Go closures here; test/function runs real ones.
type world struct {
	*testbroker.Node
	t        *testing.T
	registry *mapping.Registry
	buckets  string
	owner    *auth.Caller
	skipped  atomic.Int64

	mu       sync.Mutex
	handlers map[string]handler
	calls    []string
	denied   string // an action
	role     string // of every function
	// ahead is added to the clock of the pollers that start from now on.
	ahead time.Duration
}

func simulate(t *testing.T, test func(*world), change ...func(*broker.Config)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, buckets: t.TempDir(), handlers: map[string]handler{"f": succeed}}
		began := time.Now()
		w.Node = testbroker.Start(t, append(change, func(c *broker.Config) { *c = c.WithClock(w.now, func() time.Duration { return w.now().Sub(began) }) })...)
		w.owner = &auth.Caller{Realm: testbroker.Home, AccessKeyID: "key", User: "ann"}
		w.Create("s", 1)
		w.Must(os.Mkdir(filepath.Join(w.buckets, "failures"), 0o700))
		buckets, err := lake.InDirectory(w.buckets)
		w.Must(err)
		w.registry = mapping.New(mapping.Config{Env: w.env(""), Guard: auth.New(auth.Config{Mode: auth.Strict, Keys: w}), Lake: buckets, Functions: w})
		test(w)
	})
}

func (w *world) now() time.Time { return time.Now().Add(time.Duration(w.skipped.Load())) }

// skip moves the clocks without running timers, which would take long even in simulated time.
func (w *world) skip(d time.Duration) {
	synctest.Wait()
	w.skipped.Add(int64(d))
}

func (w *world) env(node string) *service.Env {
	ahead := w.ahead
	now := func() time.Time { return w.now().Add(ahead) }
	return &service.Env{Broker: w.Broker, KV: w.KV, NodeID: node, Home: testbroker.Home, Now: now, Logger: slog.New(slog.NewTextHandler(w.t.Output(), nil))}
}

const testBudget = 32 << 20

// start runs the poller of a node until stop is called or the test ends.
func (w *world) start(node string) (p *Poller, stop func()) {
	p = New(w.env(node), w.registry, w)
	p.budget.share, p.idleCheckpoint = memory.NewShare(testBudget), 2*idleAfter
	ctx, cancel := context.WithCancel(w.Broker.Cluster().Supervisor().Service(supervise.Functions).Context(w.t.Context()))
	var running sync.WaitGroup
	running.Go(func() { p.Run(ctx) })
	stop = func() {
		cancel()
		if running.Wait(); p.budget.used+p.budget.states != 0 {
			w.t.Errorf("%d bytes of the budget leaked", p.budget.used+p.budget.states)
		}
	}
	w.t.Cleanup(stop)
	return p, stop
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) handle(h handler)   { w.locked(func() { w.handlers["f"] = h }) }
func (w *world) deny(action string) { w.locked(func() { w.denied = action }) }

func (*world) KnownFor() time.Duration      { return 0 }
func (*world) ResourcePolicy(string) string { return "" }

func (w *world) Key(string) (auth.Key, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return auth.Key{Policies: []string{`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"*","Resource":"*"},
		{"Effect":"Deny","Action":"` + cmp.Or(w.denied, "s3:DeleteBucket") + `","Resource":"*"}]}`}}, true
}

func (w *world) Runnable(_ context.Context, f store.Ref) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.handlers[f.Name] == nil {
		return f.NotFound()
	}
	return nil
}

func (w *world) Resolve(context.Context, store.Ref) (*store.Function, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return &store.Function{Role: w.role}, nil
}

func (*world) Log(store.Ref, string, string) {}

func (w *world) Invoke(ctx context.Context, f store.Ref, req invoker.Request) (invoker.Result, error) {
	var h handler
	if w.locked(func() { h = w.handlers[f.Name] }); h == nil {
		return invoker.Result{}, f.NotFound()
	}
	var e struct {
		Records batch
		windowEvent
	}
	if f.Name == "f" {
		if err := json.Unmarshal(req.Payload, &e); err != nil || len(req.Payload) > invoker.MaxPayloadBytes {
			w.t.Errorf("invalid event of %d bytes: %v", len(req.Payload), err)
		}
		w.locked(func() { w.calls = append(w.calls, strings.Join(e.Records.data(), "")+e.summary()) })
	}
	return h(context.WithValue(ctx, windowKey{}, e.windowEvent), e.Records)
}

func (w *world) spec() mapping.Spec {
	s := mapping.Spec{Settings: mapping.Defaults(store.Ref{Realm: testbroker.Home, Name: "f"}), StreamARN: testbroker.Home.ARN("s"), Start: mapping.TrimHorizon}
	s.OnFailure = "arn:aws:s3:::failures"
	return s
}

func (w *world) connect(edit func(*mapping.Spec)) *mapping.Mapping {
	w.t.Helper()
	spec := w.spec()
	if edit != nil {
		edit(&spec)
	}
	m, err := w.registry.Create(w.t.Context(), w.owner, spec)
	w.Must(err)
	return m
}

func (w *world) update(m *mapping.Mapping, edit func(*mapping.Settings)) *mapping.Mapping {
	w.t.Helper()
	m, err := w.registry.Update(w.t.Context(), w.owner, m.UUID, func(s *mapping.Settings) error { edit(s); return nil })
	w.Must(err)
	return m
}

// put stores each letter as a record, whose key is the letter too.
func (w *world) put(letters string) { w.Put("s", strings.Split(letters, "")...) }

// expect lets time pass, and matches the batches since the last call, separated by spaces, with a pattern.
func (w *world) expect(seconds time.Duration, pattern string) {
	w.t.Helper()
	time.Sleep(seconds * time.Second)
	var got string
	w.locked(func() { got, w.calls = strings.Join(w.calls, " "), nil })
	if !regexp.MustCompile("^(" + pattern + ")$").MatchString(got) {
		w.t.Fatalf("got batches %.500q, want %q", got, pattern)
	}
}

func (w *world) progress(m *mapping.Mapping) mapping.Progress {
	p, err := w.registry.Progress(w.t.Context(), m)
	w.Must(err)
	return p
}

func (w *world) expectProgress(m *mapping.Mapping, behind bool, result string) {
	w.t.Helper()
	if p := w.progress(m); (p.LagRecords > 0) != behind || !strings.Contains(p.LastResult, result) {
		w.t.Fatalf("got %+v, want lag %v and %q", p, behind, result)
	}
}

// expectReports compares the failure bucket with sorted entries of the form DATA/CONDITION/INVOCATIONS.
func (w *world) expectReports(want string) {
	w.t.Helper()
	files, _ := filepath.Glob(w.buckets + "/failures/aws/lambda/*/shardId-*/2000/01/01/2000-01-01T00.??.??-*")
	var got []string
	for _, file := range files {
		var report struct {
			RequestContext struct {
				Condition              string
				ApproximateInvokeCount int
			}
			Payload string
		}
		var e struct{ Records batch }
		text, err := os.ReadFile(file)
		w.Must(errors.Join(err, json.Unmarshal(text, &report)))
		w.Must(json.Unmarshal([]byte(report.Payload), &e))
		got = append(got, fmt.Sprintf("%.8s/%s/%d", strings.Join(e.Records.data(), ""), report.RequestContext.Condition, report.RequestContext.ApproximateInvokeCount))
	}
	if slices.Sort(got); strings.Join(got, " ") != want {
		w.t.Fatalf("got reports %q, want %q", got, want)
	}
}
