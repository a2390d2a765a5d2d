package nodetest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/queue"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/awscall"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/standby"
	"github.com/runnel-io/runnel/stream"
)

// outputs is the buckets and the functions of a site. Records are lines.
type outputs struct {
	mu          sync.Mutex
	objects     map[string]string
	events      map[string][]triggerEvent // by function
	loseAnswers bool                      // objects are stored, but their puts fail
}

type triggerEvent struct {
	IsFinalInvokeForWindow bool
	Records                []struct {
		Kinesis struct {
			SequenceNumber string
			Data           []byte
		}
	}
}

func (o *outputs) Put(_ context.Context, object destination.Object) error {
	var content strings.Builder
	if err := object.Write(&content); err != nil {
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.objects[object.Name] = content.String(); o.loseAnswers {
		return errors.New("the answer was lost")
	}
	return nil
}

func (o *outputs) Has(processing.Function) bool { return true }
func (o *outputs) Close() error                 { return nil }

func (o *outputs) Invoke(_ context.Context, f processing.Function, payload []byte) ([]byte, error) {
	var e triggerEvent
	err := json.Unmarshal(payload, &e)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.events[f.Name] = append(o.events[f.Name], e)
	return []byte(`{"state":{}}`), err
}

func (o *outputs) startLosingAnswers() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.loseAnswers = true
}

func (o *outputs) eventsOf(function string) []triggerEvent {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.events[function])
}

// invokedAt returns the records that a function has got at some sites.
func invokedAt(function string, sites ...*consumerSite) (lines []string) {
	for _, s := range sites {
		for _, e := range s.out.eventsOf(function) {
			for _, r := range e.Records {
				lines = append(lines, strings.TrimSpace(string(r.Kinesis.Data)))
			}
		}
	}
	return lines
}

// deliveredAt returns the records of a delivery stream in a bucket that the sites have written to in turn.
func deliveredAt(name string, sites ...*consumerSite) (lines []string) {
	bucket := map[string]string{}
	for _, s := range sites {
		s.out.mu.Lock()
		maps.Copy(bucket, s.out.objects)
		s.out.mu.Unlock()
	}
	for object, content := range bucket {
		if strings.Contains(object, "/"+name+"-") {
			lines = append(lines, strings.Fields(content)...)
		}
	}
	return lines
}

// consumerSite is a site that can run consumers of the stream "orders".
type consumerSite struct {
	*site
	out   *outputs
	env   *service.Env        // of one node
	admin principal.Principal // has every right
}

type noService struct{}

func (noService) Register(*service.Registry) error { return nil }
func (noService) Run(context.Context) error        { return nil }

func (w *world) consumerSite(nodes int, change ...func(*node.Config)) *consumerSite {
	s := &consumerSite{out: &outputs{objects: map[string]string{}, events: map[string][]triggerEvent{}}}
	s.site = w.site(nodes, append([]func(*node.Config){func(cfg *node.Config) {
		cfg.Broker.AwaitChanges, cfg.Delivery.Functions = true, s.out
		cfg.Delivery.Buckets = func(string, string) (destination.Store, error) { return s.out, nil }
		cfg.Services = append(cfg.Services, func(env *service.Env) service.Service {
			s.out.mu.Lock()
			defer s.out.mu.Unlock()
			s.env = env
			return noService{}
		})
	}}, change...)...)
	if s.env.Strict {
		s.admin = principal.Principal{AccessKeyID: "ADMIN" + s.env.Home.Account, User: "admin"}
		w.check(s.broker().AddKey(w.ctx, broker.AccessKey{ID: s.admin.AccessKeyID, Secret: strings.Repeat("s", 40), Account: s.env.Home.Account, Policies: []string{allowEverything}}))
		s.client = s.connect(client.WithKey(s.admin.AccessKeyID, strings.Repeat("s", 40), ""))
	}
	return s
}

const allowEverything = `{"Version":"2012-10-17","Statement":{"Effect":"Allow","Action":"*","Resource":"*"}}`

func strictIn(account, region string) func(*node.Config) {
	return func(cfg *node.Config) { cfg.Auth, cfg.Broker.Account, cfg.Broker.Region = auth.Strict, account, region }
}

func (s *consumerSite) callAWS(call awscall.Call, output any) {
	s.t.Helper()
	s.check(s.env.AWS.As("test", s.admin.Caller(s.env.Home)).Do(s.ctx, call, output))
}

func (s *consumerSite) createOrders() {
	s.t.Helper()
	s.check(s.client.CreateStream(s.ctx, "orders", client.StreamSpec{Mode: client.OnDemand}))
}

// putLines puts 12 records, and returns them.
func (s *consumerSite) putLines(prefix string) (lines []string) {
	s.t.Helper()
	for i := range 12 {
		lines = append(lines, fmt.Sprint(prefix, i))
		s.check(errOf(s.client.Put(s.ctx, "orders", client.Record{PartitionKey: fmt.Sprint(i), Data: []byte(lines[i] + "\n")})))
	}
	return lines
}

func (s *consumerSite) addQueue(name string) *queue.Queue {
	s.t.Helper()
	q, err := queue.Create(s.ctx, s.client, name, queue.Spec{Stream: "orders", Settings: queue.Settings{Visibility: new(time.Hour), MaxReceives: new(1)}})
	s.check(err)
	return q
}

func (s *consumerSite) addTrigger(function string, settings map[string]any) (id string) {
	s.t.Helper()
	input := map[string]any{"FunctionName": function, "EventSourceArn": s.env.Home.ARN("orders"), "StartingPosition": "LATEST"}
	maps.Copy(input, settings)
	var created struct{ UUID string }
	s.callAWS(awscall.Call{API: "lambda", Operation: "CreateEventSourceMapping", Input: input}, &created)
	return created.UUID
}

var quickBucket = client.Bucket{Name: "lake", BufferMiB: 1, BufferFor: time.Second}

func (s *consumerSite) addDelivery(name string) {
	s.t.Helper()
	s.check(s.client.CreateDelivery(s.ctx, name, "orders", quickBucket))
}

// drainQueue receives until a queue is empty.
func (s *consumerSite) drainQueue(name string) (lines, handles []string) {
	s.t.Helper()
	for {
		records, err := queue.New(s.client, name).Receive(s.ctx, queue.ReceiveOptions{Wait: time.Second})
		if s.check(err); len(records) == 0 {
			return lines, handles
		}
		for _, r := range records {
			lines, handles = append(lines, strings.TrimSpace(string(r.Data))), append(handles, r.Handle)
		}
	}
}

func (s *consumerSite) wantQueue(name string, want ...[]string) (handles []string) {
	s.t.Helper()
	lines, handles := s.drainQueue(name)
	s.check(sameLines(lines, want...))
	return handles
}

func (s *consumerSite) wantQueuePaused(name, reason string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, time.Second)
	defer cancel()
	q := queue.New(s.client, name)
	if records, err := q.Receive(ctx, queue.ReceiveOptions{}); err == nil || !strings.Contains(err.Error(), reason) {
		s.t.Errorf("a paused queue returned %d records and %v", len(records), err)
	}
	if stats, err := q.Stats(s.ctx); !strings.Contains(stats.Problem, reason) {
		s.t.Errorf("a paused queue has %+v, %v", stats, err)
	}
}

func sameLines(got []string, parts ...[]string) error {
	got, want := slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(slices.Concat(parts...)))
	if !slices.Equal(got, want) {
		return fmt.Errorf("got %v, want %v", got, want)
	}
	return nil
}

// checkpoints describes a group through the ordinary API.
func (s *consumerSite) checkpoints(group string) (all []mirror.Checkpoint) {
	s.t.Helper()
	state, err := s.broker().ConsumerGroup(s.ctx, "orders", group)
	s.check(err)
	for _, p := range state.Shards {
		all = append(all, mirror.Checkpoint{Shard: p.Shard, Next: p.Next, Finished: p.Finished, Note: append([]byte(nil), p.Note...)})
	}
	return all
}

// handMirror does a mirror's steps one at a time, so that a test decides how far behind the copy is.
type handMirror struct {
	from, to *consumerSite
	id       stream.StreamID // of the copy
}

func newHandMirror(from, to *consumerSite) handMirror {
	source, err := from.broker().Mirrors().Describe(from.ctx, "orders")
	from.check(err)
	id, err := to.broker().Mirrors().Create(to.ctx, mirror.Create{Mirror: "m", Stream: source.Stream})
	to.check(err)
	return handMirror{from, to, id}
}

func (m handMirror) progress() []mirror.Progress {
	all, err := m.to.broker().Mirrors().Progress(m.to.ctx, m.id)
	m.to.check(err)
	return all
}

// copyRecords copies the records of the copy's open shards that begin with prefix.
func (m handMirror) copyRecords(prefix string) {
	m.to.t.Helper()
	for _, p := range m.progress() {
		at := broker.Place{Shard: stream.ShardID{Stream: m.from.broker().Incarnation("orders"), Index: p.Shard}, Next: p.Last.Position + 1}
		part, err := m.from.broker().ReadShard(m.to.ctx, at, 0, 1<<20)
		m.to.check(err)
		records := slices.DeleteFunc(slices.Collect(mirror.Records(part.Blocks)), func(r mirror.Record) bool { return !strings.HasPrefix(string(r.Data), prefix) })
		if len(records) > 0 {
			m.to.check(errOf(m.to.broker().Mirrors().Append(m.to.ctx, mirror.Append{Shard: stream.ShardID{Stream: m.id, Index: p.Shard}, After: p.Last, Records: records})))
		}
	}
}

func (s *consumerSite) snapshot() []byte {
	s.t.Helper()
	snapshot, err := standby.New(s.env).Export(s.ctx, "orders")
	s.check(err)
	return snapshot
}

func (m handMirror) tryApply() (standby.Report, error) {
	return standby.New(m.to.env).Apply(m.to.ctx, standby.Target{Stream: "orders", Mirror: "m", Owner: m.to.admin}, m.from.snapshot())
}

// apply applies a snapshot, and checks which resources are not mirrored.
func (m handMirror) apply(notMirrored ...string) {
	m.to.t.Helper()
	report, err := m.tryApply()
	m.to.check(err)
	var got []string
	for _, item := range report.NotMirrored {
		if item.Name != "" {
			got = append(got, item.Kind+" "+item.Name)
		}
	}
	if err := sameLines(got, notMirrored); err != nil {
		m.to.t.Fatalf("not mirrored: %v: %v", err, report.NotMirrored)
	}
}

func (m handMirror) promote() {
	m.to.t.Helper()
	m.to.check(m.to.broker().Mirrors().Promote(m.to.ctx, m.id))
	m.to.check(standby.New(m.to.env).Activate(m.to.ctx, "orders"))
}
