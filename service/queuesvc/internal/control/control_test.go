package control

import (
	"context"
	"encoding/json"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/aws/tags"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/service/queuesvc/internal/dispatch"
	"github.com/runnel-io/runnel/stream"
)

var jobsRef = Ref{testbroker.Home, "jobs"}

func allowAll(string, string) error { return nil }

// simulate runs a test in simulated time, on a node that has the on-demand stream "s".
func simulate(t *testing.T, delay time.Duration, test func(*testing.T, *testbroker.Node, *Manager)) {
	synctest.Test(t, func(t *testing.T) {
		n := testbroker.Start(t, func(cfg *broker.Config) { cfg.LifecycleDelay = delay })
		n.Must(n.Broker.CreateStream(t.Context(), broker.StreamSpec{Name: "s", OnDemand: true}))
		time.Sleep(2 * delay)
		m := New(dispatch.Config{Broker: n.Broker, KV: n.KV})
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- m.Run(ctx) }()
		defer func() { stop(); n.Must(<-done) }()
		test(t, n, m)
	})
}

func wantCode(t *testing.T, err error, code stream.Code) {
	t.Helper()
	if stream.CodeOf(err) != code {
		t.Errorf("got %v, want %v", err, code)
	}
}

func TestLifecycle(t *testing.T) {
	const delay = time.Second
	simulate(t, delay, func(t *testing.T, n *testbroker.Node, m *Manager) {
		ctx := t.Context()
		passes := func(status stream.Status, serves bool) {
			t.Helper()
			q, err := m.Describe(ctx, jobsRef)
			n.Must(err)
			if _, err := m.Serving(ctx, jobsRef); m.Status(q) != status || (err == nil) != serves {
				t.Errorf("status %s, want %s; Serving: %v", m.Status(q), status, err)
			}
			_, err = m.Update(ctx, jobsRef, Settings{})
			wantCode(t, err, stream.CodeInUse)
			wantCode(t, n.Broker.DeleteStream(ctx, "s", true), stream.CodeInUse)
			time.Sleep(3 * delay)
		}
		_, err := m.Create(ctx, Spec{Ref: jobsRef, Stream: "s"}, allowAll)
		n.Must(err)
		passes(stream.StatusCreating, false)
		_, err = m.Update(ctx, jobsRef, Settings{MaxReceiveCount: new(0)})
		n.Must(err)
		passes(stream.StatusUpdating, true)
		n.Must(m.Delete(ctx, jobsRef))
		n.Must(m.Delete(ctx, jobsRef))
		wantCode(t, m.Labels(jobsRef).SetPolicy(ctx, ""), stream.CodeInUse)
		passes(stream.StatusDeleting, false)
		_, err = m.Describe(ctx, jobsRef)
		wantCode(t, err, stream.CodeNotFound)
		n.Must(n.Broker.DeleteStream(ctx, "s", false))
	})
}

func TestConcurrentChanges(t *testing.T) {
	simulate(t, 0, func(t *testing.T, n *testbroker.Node, m *Manager) {
		const writers = 8
		var wg sync.WaitGroup
		var created atomic.Int32
		for i := range writers {
			wg.Go(func() {
				if _, err := m.Create(t.Context(), Spec{Ref: jobsRef, Stream: "s"}, allowAll); err == nil {
					created.Add(1)
				} else {
					wantCode(t, err, stream.CodeInUse)
				}
				if err := m.Labels(jobsRef).ChangeTags(t.Context(), []broker.Tag{{Key: strconv.Itoa(i)}}, nil); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		tags, err := m.Labels(jobsRef).Tags(t.Context())
		if n.Must(err); created.Load() != 1 || len(tags) != writers {
			t.Errorf("%d creations succeeded; tags: %v", created.Load(), tags)
		}
	})
}

// The Kinesis API rejects these by their shapes, but gRPC relies on Create.
func TestInvalidSpecs(t *testing.T) {
	simulate(t, 0, func(t *testing.T, _ *testbroker.Node, m *Manager) {
		for _, spec := range []Spec{
			{Ref: Ref{jobsRef.Realm, "a/b"}},
			{Ref: jobsRef, Start: "AT_SEQUENCE_NUMBER"},
			{Ref: jobsRef, TimestampMs: 1},
			{Ref: jobsRef, Settings: Settings{VisibilitySeconds: new(MaxVisibilitySeconds + 1)}},
			{Ref: jobsRef, Settings: Settings{MaxReceiveCount: new(MaxReceiveCount + 1)}},
			{Ref: jobsRef, Tags: map[string]string{"": "v"}},
			{Ref: jobsRef, Tags: map[string]string{"k": strings.Repeat("v", tags.MaxValueLength+1)}},
		} {
			spec.Stream = "s"
			_, err := m.Create(t.Context(), spec, allowAll)
			wantCode(t, err, stream.CodeValidation)
		}
		if queues, _ := m.All(); len(queues) > 0 {
			t.Errorf("created %+v", queues[0])
		}
	})
}

func TestUnreadableDefinitionIsListed(t *testing.T) {
	simulate(t, 0, func(t *testing.T, n *testbroker.Node, m *Manager) {
		q, err := m.Create(t.Context(), Spec{Ref: jobsRef, Stream: "s"}, allowAll)
		n.Must(err)
		n.Must(m.replace(t.Context(), q, []byte(`{"format":2}`)))
		_, err = m.Serving(t.Context(), jobsRef)
		wantCode(t, err, stream.CodeCorrupt)
		if live := m.listLive(); len(live) != 1 || live[0].Name != "" {
			t.Errorf("got %+v, want the zero queue that keeps the sweep from deleting its state", live)
		}
	})
}

func TestStoredFormat(t *testing.T) {
	const golden = `{"format":1,"id":"7","createdMs":1,"stream":"111111111111/eu-west-1/s","streamId":2,"streamCreatedMs":3,` +
		`"start":"AT_TIMESTAMP","timestampMs":4,"effectiveStartMs":5,"after":"AQI=","visibilitySeconds":30,"maxReceiveCount":6,` +
		`"tags":{"k":"v"},"policy":"{}","transition":"UPDATING","dueMs":8}`
	d := &broker.Document{Name: "queue/definition/111111111111/eu-west-1/q", Value: []byte(golden)}
	q, err := decode(d)
	if err != nil {
		t.Fatal(err)
	}
	if encoded, _ := json.Marshal(q); string(encoded) != golden || q.Dispatch().Name != "111111111111/eu-west-1/q" {
		t.Errorf("queue %s encodes as %s", q.Dispatch().Name, encoded)
	}
	for _, value := range []string{`{"format":2}`, golden[1:]} {
		d.Value = []byte(value)
		_, err = decode(d)
		wantCode(t, err, stream.CodeCorrupt)
	}
}

func FuzzParseARN(f *testing.F) {
	for _, arn := range []string{jobsRef.ARN(), jobsRef.ARN() + "/x", "arn:aws-cn:kinesis:a:000000000000:queue/q", "arn:aws:kinesis:::queue/"} {
		f.Add(arn)
	}
	f.Fuzz(func(t *testing.T, arn string) {
		ref, err := ParseARN(arn)
		if err != nil {
			return
		}
		if again, _ := ParseARN(ref.ARN()); again != ref || refOf(&broker.Document{Name: documentPrefix + ref.path()}) != ref {
			t.Errorf("%q names %+v, but its canonical ARN or document names another queue", arn, ref)
		}
	})
}
