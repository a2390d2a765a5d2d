// Package control creates, changes and deletes queues. Their definitions are documents in the
// metadata group, so every node has them in memory, and the rules that tie a queue to its stream are
// enforced in the same log entry.
//
// Callers authorize the operation itself. Errors are of type *stream.Error.
package control

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/queuesvc/internal/dispatch"
	"github.com/runnel-io/runnel/stream"
)

// Manager is a node's access to the definitions of queues. It is safe for concurrent use.
type Manager struct {
	Records *dispatch.Manager

	cfg  dispatch.Config
	meta *metadata.Machine
	home stream.Realm

	refreshing sync.Mutex
	view       atomic.Pointer[view]
}

// New returns a Manager together with its data plane, for which it sets cfg.Lookup and cfg.List.
func New(cfg dispatch.Config) *Manager {
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	b := cfg.Broker
	m := &Manager{cfg: cfg, meta: b.Cluster().Metadata(), home: stream.Realm{Account: b.Account(), Region: b.Region()}}
	m.view.Store(m.load(nil))
	cfg.Lookup, cfg.List = m.lookupLive, m.listLive
	m.Records = dispatch.New(cfg)
	return m
}

// Run runs the data plane, and completes delayed or interrupted deletions, until ctx ends.
func (m *Manager) Run(ctx context.Context) error {
	jobs.Run(ctx, m.Records.Run, m.completeDeletions)
	return nil
}

func (m *Manager) lookupLive(fullName string) (dispatch.Queue, bool) {
	realm, name := m.home.Split(fullName)
	q, err := m.Local(Ref{realm, name})
	if err != nil || q.Transition == stream.StatusDeleting {
		return dispatch.Queue{}, false
	}
	return q.Dispatch(), true
}

func (m *Manager) listLive() (live []dispatch.Queue) {
	v := m.current()
	if len(v.queues) < len(v.byRef) {
		live = append(live, dispatch.Queue{}) // the state of an unreadable definition is no orphan
	}
	for _, q := range v.queues {
		if q.Transition != stream.StatusDeleting {
			live = append(live, q.Dispatch())
		}
	}
	return live
}

// view holds the decoded definitions in this node's metadata. It is immutable.
type view struct {
	byRef   map[Ref]entry
	queues  []*Queue // ordered by account, region and name
	changed <-chan struct{}
}

type entry struct {
	document *broker.Document
	queue    *Queue
	err      error // of decoding
}

func (m *Manager) load(previous map[Ref]entry) *view {
	v := &view{byRef: map[Ref]entry{}, changed: m.meta.QueuesChanged()} // before the documents are read
	for _, d := range m.meta.Documents(documentPrefix) {
		ref := refOf(d)
		e := previous[ref]
		if e.document != d {
			e.document = d
			e.queue, e.err = decode(d)
		}
		if v.byRef[ref] = e; e.err == nil {
			v.queues = append(v.queues, e.queue)
		}
	}
	return v
}

func (v *view) outdated() bool {
	select {
	case <-v.changed:
		return true
	default:
		return false
	}
}

func (m *Manager) current() *view {
	if v := m.view.Load(); !v.outdated() {
		return v
	}
	m.refreshing.Lock()
	defer m.refreshing.Unlock()
	if v := m.view.Load(); v.outdated() {
		m.view.Store(m.load(v.byRef))
	}
	return m.view.Load()
}

// All returns the queues in this node's metadata, and a channel that is closed when any of them changes.
// The caller must not modify the slice.
func (m *Manager) All() (queues []*Queue, changed <-chan struct{}) {
	v := m.current()
	return v.queues, v.changed
}

// Local returns a queue from this node's metadata, which may lag.
func (m *Manager) Local(ref Ref) (*Queue, error) {
	e, ok := m.current().byRef[ref]
	if !ok {
		return nil, ref.errorf(stream.CodeNotFound, "not found.")
	}
	return e.queue, e.err
}

// Describe returns a queue's current definition. It is linearizable.
func (m *Manager) Describe(ctx context.Context, ref Ref) (*Queue, error) {
	if err := m.cfg.Broker.Cluster().ReadBarrier(ctx); err != nil {
		return nil, err
	}
	return m.Local(ref)
}

// Serving returns a queue that delivers records, which it does while ACTIVE or UPDATING. It calls
// another node only before it returns an error.
func (m *Manager) Serving(ctx context.Context, ref Ref) (*Queue, error) {
	if q, err := m.Local(ref); err == nil && m.checkServing(q) == nil {
		return q, nil
	}
	q, err := m.Describe(ctx, ref)
	if err != nil {
		return nil, err
	}
	return q, m.checkServing(q)
}

// checkServing returns CodeNotFound because the data plane's operations have no ResourceInUseException.
func (m *Manager) checkServing(q *Queue) error {
	if status := m.Status(q); status == stream.StatusCreating || status == stream.StatusDeleting {
		return q.errorf(stream.CodeNotFound, "is %s and does not deliver records.", status)
	}
	return nil
}

// List returns the queues of a realm, ordered by name. It is linearizable.
func (m *Manager) List(ctx context.Context, realm stream.Realm) ([]*Queue, error) {
	if err := m.cfg.Broker.Cluster().ReadBarrier(ctx); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(m.current().queues), func(q *Queue) bool { return q.Realm != realm }), nil
}

// Status returns the status that a definition has now.
func (m *Manager) Status(q *Queue) stream.Status {
	if q.Transition == stream.StatusDeleting || q.DueMs > 0 && m.nowMs() < q.DueMs {
		return q.Transition
	}
	return stream.StatusActive
}

func (m *Manager) nowMs() int64 { return m.cfg.Broker.Cluster().MetadataTimeMs() }

// begin starts a lifecycle state. Without a delay it stores no time, so that a node whose clock is
// behind also finds the queue ACTIVE at once.
func (m *Manager) begin(q *Queue, status stream.Status) {
	q.Transition, q.DueMs = status, 0
	if delay := m.cfg.Broker.LifecycleDelay(); delay > 0 {
		q.DueMs = m.nowMs() + delay.Milliseconds()
	}
}

// Update changes the settings of an ACTIVE queue.
func (m *Manager) Update(ctx context.Context, ref Ref, s Settings) (*Queue, error) {
	return m.modify(ctx, ref, func(q *Queue) error {
		if status := m.Status(q); status != stream.StatusActive {
			return q.notActive(status)
		}
		m.begin(q, stream.StatusUpdating)
		return s.applyTo(q)
	})
}

func (r Ref) notActive(status stream.Status) error {
	return r.errorf(stream.CodeInUse, "is not ACTIVE, instead in state %s.", status)
}

// modify applies change to a shallow copy of a definition and stores the result. It starts over if
// another change came first.
func (m *Manager) modify(ctx context.Context, ref Ref, change func(*Queue) error) (*Queue, error) {
	for {
		old, err := m.Describe(ctx, ref)
		if err != nil {
			return nil, err
		}
		q := *old
		if err := change(&q); err != nil {
			return nil, err
		}
		if err := m.save(ctx, &q); stream.CodeOf(err) != stream.CodeFenced {
			return &q, err
		}
	}
}

// save stores q, or returns CodeFenced if the stored definition has changed since q was read.
func (m *Manager) save(ctx context.Context, q *Queue) error {
	value, err := json.Marshal(q)
	if err == nil {
		err = m.replace(ctx, q, value)
	}
	if err == nil {
		q.stored = value
	}
	return err
}

func (m *Manager) replace(ctx context.Context, q *Queue, value []byte) error {
	return m.cfg.Broker.SetQueue(ctx, metadata.SetQueue{
		Document: documentPrefix + q.path(), Stream: q.Stream, StreamID: q.StreamID, Old: q.stored, New: value,
	})
}
