package dispatch

import (
	"context"
	"errors"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/queuesvc/internal/ledger"
	"github.com/runnel-io/runnel/stream"
)

const callQueue broker.RawServiceCall = "queue.call"

// ForwardsTo returns the ID of the node to which this one forwards a queue's calls. It returns "" if
// this node serves them itself or knows no leader. A client that calls that node saves a hop.
func (m *Manager) ForwardsTo(q Queue) string {
	return m.Owner.Node(ledger.Keys(q.ID).Partition())
}

// route runs a request on the queue's dispatcher. A long poll outlasts changes of leader.
func (m *Manager) route(ctx context.Context, q Queue, r request) (resp response, err error) {
	if err := r.check(); err != nil {
		return resp, err
	}
	if held := m.held(q); held != nil {
		return m.serveHeld(ctx, q, r, held)
	}
	keys, until := ledger.Keys(r.id), time.Now().Add(r.wait)
	if !m.cfg.KV.InUse() { // the partition has no leader until a first transaction creates the groups
		if _, err := m.cfg.KV.Commit(ctx, keys.Partition(), kv.Txn{Delete: [][]byte{keys.All().Start}}); err != nil {
			return resp, retryable(err)
		}
	}
	for {
		err = m.Owner.WithNode(ctx, keys.Partition(), func(ctx context.Context, node string) (err error) {
			if r.wait = max(0, time.Until(until)); node == "" {
				resp, err = m.serve(ctx, r)
			} else {
				resp, err = m.forward(ctx, node, r)
			}
			return err
		})
		if stream.CodeOf(err) != stream.CodeUnavailable || time.Until(until) <= 0 {
			return resp, err
		}
		if !retry.Sleep(ctx, cluster.RetryInterval) {
			return resp, err
		}
	}
}

func (m *Manager) forward(ctx context.Context, node string, r request) (response, error) {
	encoded, err := callQueue.At(ctx, m.cfg.Broker, node, r.encode())
	if err != nil {
		return response{}, err
	}
	return decodeResponse(&r, encoded)
}

func (m *Manager) servePeer(ctx context.Context, encoded []byte) ([]byte, error) {
	r, err := decodeRequest(encoded)
	if err != nil {
		return nil, err
	}
	resp, err := m.serve(ctx, r)
	if err != nil {
		return nil, err
	}
	return resp.encode(r.op)
}

// serve runs a request on this node, after starting the queue's dispatcher if necessary.
func (m *Manager) serve(ctx context.Context, r request) (response, error) {
	for {
		d, err := m.dispatcher(r.id, r.name)
		if err != nil {
			return response{}, err
		}
		if resp, err := d.call(ctx, r); !errors.Is(err, errIdle) {
			return resp, err
		}
	}
}

func (m *Manager) dispatcher(id uint64, name string) (*dispatcher, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	d := m.dispatchers[id]
	switch {
	case d != nil:
	case m.cluster.Context().Err() != nil:
		return nil, cluster.ErrStopping
	case !m.cluster.Supervisor().Service(supervise.Queues).Enabled():
		return nil, errNoStandIn
	case !m.leads(ledger.Keys(id)):
		return nil, errMoved
	default:
		d = newDispatcher(m, id, name)
		m.dispatchers[id] = d
		m.cluster.Go(supervise.Func(m.ctx, d.run))
	}
	return d, nil
}

func (m *Manager) leads(keys ledger.Keys) bool {
	return m.cluster.Standalone() || m.Owner.Owns(keys.Partition())
}

var (
	errIdle  = errors.New("the dispatcher stopped because it was idle")
	errMoved = stream.Errorf(stream.CodeUnavailable, "the queue is moving to another node; try again")

	errNoStandIn = stream.Errorf(stream.CodeUnavailable,
		"the queue's leader omits queues from --services, and no other node has taken over yet; try again")
)

// retryable converts the errors of the key-value store after which a request should be repeated.
func retryable(err error) error {
	if _, fenced := errors.AsType[*kv.ConditionError](err); fenced {
		return errMoved
	}
	if stream.CodeOf(err) == stream.CodeUnknownOutcome {
		return stream.Wrap(stream.CodeUnavailable, err, "the queue could not confirm the request; try again")
	}
	return err
}
