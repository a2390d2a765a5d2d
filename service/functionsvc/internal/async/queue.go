package async

import (
	"context"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/service/internal/restorehold"
	"github.com/runnel-io/runnel/stream"
)

const (
	maxEventBytes = 1 << 20
	// capacityBytes limits the events of the cluster. A queue may hold half of what the others leave.
	capacityBytes = 512 << 20
	// leastCost is what a small event counts as, which limits their number.
	leastCost = 8 << 10

	totalKey   = "bytes"
	keyPurpose = "function events"
)

var errFull error = stream.Errorf(stream.CodeOverloaded, "Rate exceeded: too many asynchronous events are waiting. Try again later.")

// queue holds the events that one cluster has accepted for a function. After a restore, new events thus
// run while the restored ones are paused.
type queue struct {
	ID       string        `json:"id"`
	Function store.Ref     `json:"function"` // without a qualifier
	Origin   string        `json:"origin"`   // the cluster that accepted the events
	Cluster  string        `json:"cluster"`  // the cluster that may run them
	DataKey  *envelope.Ref `json:"dataKey,omitempty"`
}

// event is the row that schedules an invocation. Its payloads have rows of their own.
type event struct {
	ID         string `json:"id"`
	RequestID  string `json:"requestId"`
	FunctionID string `json:"functionId"`
	Qualifier  string `json:"qualifier,omitempty"`
	AcceptedMs int64  `json:"acceptedMs"`
	DueMs      int64  `json:"dueMs"`
	Cost       int64  `json:"cost"`               // what it adds to the byte counters
	Hops       int    `json:"hops,omitempty"`     // the invocations before it in a chain of destinations
	Attempts   int    `json:"attempts,omitempty"` // that reached the function
	Stalls     int    `json:"stalls,omitempty"`   // consecutive errors that were not the function's
	Sealed     bool   `json:"sealed,omitempty"`   // its payloads are encrypted

	// The rest is set once the function will not be invoked again.
	Condition    string `json:"condition,omitempty"`
	EndedMs      int64  `json:"endedMs,omitempty"`
	Version      string `json:"version,omitempty"`
	Reported     bool   `json:"reported,omitempty"`
	DeadLettered bool   `json:"deadLettered,omitempty"`
}

func (q *queue) name() string { return q.Function.Name + "/" + q.Origin }

func (q *queue) key(rest string) []byte { return []byte("events/" + q.ID + "/" + rest) }

func (q *queue) dueKey(e *event) []byte { return q.key(fmt.Sprintf("due/%016x/%s", e.DueMs, e.ID)) }

// payloadKeys returns the keys of the two parts of a request, which may not fit in one value, and of the response.
func (q *queue) payloadKeys(e *event) [][]byte {
	prefix := "payload/" + e.ID
	return [][]byte{q.key(prefix + "/head"), q.key(prefix + "/tail"), q.key(prefix + "/response")}
}

func (q *queue) charge(txn *kv.Txn, events, bytes int64) {
	txn.Add = append(txn.Add,
		kv.Add{Key: q.key("count"), Delta: events}, kv.Add{Key: q.key("bytes"), Delta: bytes}, kv.Add{Key: []byte(totalKey), Delta: bytes})
}

// add stores a new event, of which the caller has set RequestID and Hops.
func (s *Events) add(ctx context.Context, ref store.Ref, e event, payload []byte) error {
	if len(payload) > maxEventBytes {
		return invalid("The event has %d bytes; the limit is %d.", len(payload), maxEventBytes)
	}
	release, err := s.invoker.ReserveEvent(store.Ref{}, len(payload)) // apart from what the function's worker holds
	if err != nil {
		return err
	}
	defer release()
	f, err := s.current(ctx, ref)
	if err != nil {
		return err
	}
	e.ID, e.FunctionID, e.Qualifier = uuid.NewString(), f.ID, ref.Qualifier
	e.AcceptedMs, e.Cost = s.env.Now().UnixMilli(), int64(max(len(payload), leastCost))
	e.DueMs = e.AcceptedMs

	var q *queue
	err = s.rows.Update(ctx, func(txn *kv.Txn) (err error) {
		if q, err = s.openQueue(ctx, txn, ref.Unqualified()); err != nil {
			return err
		}
		e.Sealed = q.DataKey != nil
		keys := q.payloadKeys(&e)
		stored, err := s.seal(ctx, q, &e, payload, keys[0])
		if err != nil {
			return err
		}
		for i, part := range slices.Collect(slices.Chunk(stored, kv.MaxValueBytes)) {
			txn.Put = append(txn.Put, kv.Put{Key: keys[i], Value: part})
		}
		kvdoc.Put(txn, q.dueKey(&e), &e)
		q.charge(txn, 1, e.Cost)
		return s.checkRoom(ctx, q, e.Cost)
	})
	if err == nil {
		s.wake(ctx, q)
	}
	return err
}

// checkRoom sets no condition, so that concurrent callers do not conflict. They can exceed the capacity
// by the payloads that the nodes hold in memory.
func (s *Events) checkRoom(ctx context.Context, q *queue, cost int64) error {
	counters, err := s.env.KV.Lookup(ctx, partition, [][]byte{q.key("bytes"), []byte(totalKey)})
	if err != nil {
		return err
	}
	own, total := counters[0].Counter(), counters[1].Counter()
	if own+cost > (s.capacity-(total-own))/2 {
		return errFull
	}
	return nil
}

// openQueue returns the queue for a function's new events, and makes txn depend on its existence.
func (s *Events) openQueue(ctx context.Context, txn *kv.Txn, function store.Ref) (*queue, error) {
	cluster := restorehold.Cluster(s.env)
	fresh := queue{ID: uuid.NewString(), Function: function, Origin: cluster, Cluster: cluster}
	for {
		txn.If = nil
		q, err := s.queues.In(txn).Get(ctx, function.Realm, fresh.name())
		if err != nil && !notFound(err) || s.ready(q) {
			return q, err
		}
		_, err = s.queues.Change(ctx, function.Realm, fresh.name(), func(q *queue, _ *kv.Txn) (*queue, error) {
			if s.ready(q) {
				return nil, resource.ErrUnchanged
			} else if q == nil {
				q = new(fresh)
			}
			return q, s.addKey(ctx, q)
		})
		if err != nil {
			return nil, err
		}
	}
}

// ready reports whether a queue, which may be nil, can take events. It may be older than the key ring.
func (s *Events) ready(q *queue) bool { return q != nil && (q.DataKey != nil || s.env.Keys == nil) }

func (s *Events) addKey(ctx context.Context, q *queue) error {
	if s.env.Keys == nil {
		return nil
	}
	key, err := s.env.Keys.Generate(ctx, keyring.DefaultAlias, keyPurpose)
	if err == nil {
		q.DataKey = new(key.Ref())
	}
	return err
}

// removeQueue deletes a queue if it is empty or withEvents is set, and reports whether it is gone.
func (s *Events) removeQueue(ctx context.Context, q *queue, withEvents bool) (gone bool, _ error) {
	left, err := s.queues.Change(ctx, q.Function.Realm, q.name(), func(stored *queue, txn *kv.Txn) (*queue, error) {
		used, err := s.env.KV.Get(ctx, partition, q.key("bytes"))
		if err != nil {
			return nil, err
		}
		if stored == nil || stored.ID != q.ID || used.Counter() > 0 && !withEvents {
			return nil, resource.ErrUnchanged
		}
		txn.If = append(txn.If, kv.Condition{Key: used.Key, Revision: used.Revision})
		txn.Delete = append(txn.Delete, used.Key, q.key("count"))
		if used.Counter() > 0 {
			txn.DeleteRanges = append(txn.DeleteRanges, kv.Prefix(q.key("")))
			txn.Add = append(txn.Add, kv.Add{Key: []byte(totalKey), Delta: -used.Counter()})
		}
		return nil, nil
	})
	return err == nil && (left == nil || left.ID != q.ID), err
}

// seal returns the stored form of one of an event's payloads.
func (s *Events) seal(ctx context.Context, q *queue, e *event, payload, place []byte) ([]byte, error) {
	if !e.Sealed {
		return payload, nil
	}
	if q.DataKey == nil {
		return nil, stream.Errorf(stream.CodeUnavailable, "This node has not yet seen the key of the event queue.")
	}
	key, err := s.env.Keys.Get(ctx, *q.DataKey)
	if err != nil {
		return nil, err
	}
	return key.Seal(payload, place), nil
}

// unseal reverses seal. An absent value stays empty.
func (s *Events) unseal(ctx context.Context, e *event, stored, place []byte) ([]byte, error) {
	if !e.Sealed || len(stored) == 0 {
		return stored, nil
	}
	return s.env.Keys.Open(ctx, stored, place)
}
