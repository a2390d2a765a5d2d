// Package async runs asynchronous invocations, and serves the operations on their EventInvokeConfig.
//
// An event is committed to the key-value store before it is accepted, and deleted only after its
// destinations have received the outcome. A crash can therefore repeat a step, but loses none.
//
// A function has a queue while it has events, and one node works on each queue. Every change of an
// event is conditional on its row, so two nodes that overlap can repeat an invocation but cannot
// corrupt the queue. See docs/internals/formats/events.md.
package async

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/functionsvc/internal/findings"
	"github.com/runnel-io/runnel/service/functionsvc/internal/invoker"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/service/internal/formatgate"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/service/internal/restorehold"
	"github.com/runnel-io/runnel/stream"
)

const partition = "function/events"

// wakeCall tells the worker of a queue to look for new events before its next poll.
const wakeCall broker.ServiceCall[wakeRequest, cluster.Empty] = "function.event"

type wakeRequest struct {
	Queue string `json:"queue"`
}

// Invoker is implemented by *invoker.Invoker.
type Invoker interface {
	Runnable(context.Context, store.Ref) error
	Resolve(context.Context, store.Ref) (*store.Function, error)
	Authorize(context.Context, *auth.Caller, store.Ref) error
	Invoke(context.Context, store.Ref, invoker.Request) (invoker.Result, error)
	Log(function store.Ref, requestID, text string)

	Enqueue(ctx context.Context, function store.Ref, requestID string, payload []byte) error
	ReserveEvent(function store.Ref, bytes int) (release func(), err error)
	EventMetrics() (pending prometheus.Gauge, dropped prometheus.Counter)
}

// Events is a node's access to the asynchronous invocations of the cluster. It is safe for concurrent use.
type Events struct {
	env      *service.Env
	invoker  Invoker
	lake     *lake.Lake
	owner    jobs.Owner
	findings *findings.Findings

	rows    kvdoc.Partition
	queues  resource.Collection[queue]
	configs resource.Collection[config]

	capacity int64    // capacityBytes, except in tests
	workers  sync.Map // the wake.Signal of each queue that this node works on, by ID
	waking   sync.Map // the IDs of the queues for which a wakeCall is about to be made
}

var (
	queueDefinition = resource.Definition[queue]{Partition: partition, Kind: "queue", Noun: "Event queue", Watched: true}

	hold = restorehold.Hold[queue]{
		Type:    "asynchronous event queue",
		Key:     func(q *queue) (stream.Realm, string) { return q.Function.Realm, q.name() },
		Cluster: func(q *queue) *string { return &q.Cluster },
	}
)

// New registers the peer calls and the health checks. It starts nothing.
func New(env *service.Env, functions Invoker, buckets *lake.Lake, found *findings.Findings) *Events {
	s := &Events{
		env: env, invoker: functions, lake: buckets, findings: found, capacity: capacityBytes,
		owner:   jobs.Owner{KV: env.KV, Service: supervise.Functions},
		rows:    kvdoc.Partition{Store: env.KV, Name: partition},
		queues:  resource.New(env, queueDefinition),
		configs: resource.New(env, resource.Definition[config]{Partition: partition, Kind: "config", Noun: "EventInvokeConfig"}),
	}
	hold.Register(env, s.queues)
	wakeCall.Handle(env.Broker, func(_ context.Context, r wakeRequest) (cluster.Empty, error) {
		s.wakeLocal(r.Queue)
		return cluster.Empty{}, nil
	})
	return s
}

// PausedIn returns the queues that a restore has paused. read returns all items of a partition.
func PausedIn(read func(kv.Partition) ([]kv.Item, error), cluster string) ([]health.Paused, error) {
	return hold.In(queueDefinition, read, cluster)
}

// Enqueue accepts an asynchronous invocation, which the caller has authorized. If too many events are
// waiting, the error has stream.CodeOverloaded.
func (s *Events) Enqueue(ctx context.Context, ref store.Ref, requestID string, payload []byte) error {
	if !formatgate.Open(s.env.Broker.Cluster()) { // an older leader would never run a stored event
		return s.holdInMemory(ctx, ref, requestID, payload, "because the cluster's upgrade is not finalized", `upgrade all nodes and run "runnel cluster finalize"`)
	}
	err := s.add(ctx, ref, event{RequestID: requestID}, payload)
	if slices.Contains(unusableKey, stream.CodeOf(err)) {
		return s.enqueueWithoutKey(ctx, ref, requestID, payload, err)
	}
	return err
}

var unusableKey = []stream.Code{stream.CodeKeyNotFound, stream.CodeKeyDisabled, stream.CodeKeyInvalidState, stream.CodeKeyAccessDenied}

// enqueueWithoutKey keeps an event that cannot be encrypted in memory, as earlier releases keep all events.
// It rejects the event if the function has settings that only stored events follow.
func (s *Events) enqueueWithoutKey(ctx context.Context, ref store.Ref, requestID string, payload []byte, cause error) error {
	f, err := s.invoker.Resolve(ctx, ref)
	if err != nil {
		return err
	}
	reason := "because the key " + keyring.DefaultAlias + " cannot be used: " + awsapi.ErrorOf(cause).Message
	if _, err := s.configOf(ctx, ref, f); err == nil || f.DeadLetterARN != "" {
		return invalid("The function has an EventInvokeConfig or a dead-letter target, but its events cannot be stored, %s An operator must create or enable the key.", reason)
	} else if !notFound(err) {
		return err
	}
	return s.holdInMemory(ctx, ref, requestID, payload, strings.TrimSuffix(reason, "."), "create or enable the key")
}

// holdInMemory accepts an event without storing it, and warns the function's owner and the operator.
func (s *Events) holdInMemory(ctx context.Context, ref store.Ref, requestID string, payload []byte, reason, remedy string) error {
	if err := s.invoker.Enqueue(ctx, ref, requestID, payload); err != nil {
		return err
	}
	s.invoker.Log(ref, requestID, "The asynchronous event is held in memory only, "+reason+".")
	s.findings.Add(findings.EventsInMemory, ref.Unqualified().ARN(), "its asynchronous events are held in memory and will be lost if their node stops, "+reason, remedy)
	return nil
}

// Forget deletes the settings of a deleted alias or version, or all settings and events of a deleted function.
func (s *Events) Forget(ctx context.Context, ref store.Ref) {
	err := s.forgetConfigs(ctx, ref)
	if ref.Qualifier == "" {
		queues, _, listErr := s.queues.List(ctx, ref.Realm, resource.Page{}, ref.Name)
		err = errors.Join(err, listErr)
		for _, q := range queues {
			_, removeErr := s.removeQueue(ctx, q, true)
			err = errors.Join(err, removeErr)
		}
	}
	if err != nil {
		s.env.Logger.Warn("cannot delete the asynchronous events and settings of a deleted function", "function", ref.ARN(), "error", err)
	}
}

// current returns a function's definition as of now, or an error unless this node can run it.
func (s *Events) current(ctx context.Context, ref store.Ref) (*store.Function, error) {
	if err := s.invoker.Runnable(ctx, ref); err != nil {
		return nil, err
	}
	return s.invoker.Resolve(ctx, ref)
}

func notFound(err error) bool { return stream.CodeOf(err) == stream.CodeNotFound }

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeInvalidArgument, format, args...)
}
