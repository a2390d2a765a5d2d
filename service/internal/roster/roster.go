// Package roster chooses the nodes that join the consumer group of a delivery stream or trigger: one for
// each open shard of its stream. The other nodes then spend nothing on it.
//
// Every node that runs the service reports to the metadata leader, and receives the reports of the others.
// It then ranks the nodes for each consumer group by rendezvous hashing, so all nodes choose alike, and a
// node that comes or goes changes only its own share.
//
// Safety does not depend on the choice, because leases decide who processes a shard. Too many members
// only cost heartbeats, so a node that cannot learn of the others chooses itself for everything, unless
// it is the one that is cut off.
package roster

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/raftlog"
)

const (
	// interval is the time between a node's reports, and the timeout of each.
	interval = 2 * time.Second
	// retryInterval replaces it after a failure or a partial response.
	retryInterval = 500 * time.Millisecond
	// lifetime is how long the leader keeps a report. A lost node is replaced within lifetime + interval,
	// which is before its leases expire.
	lifetime = 3 * interval
	// outageTimeout is how long a node relies on the last response. It outlasts an election.
	outageTimeout = 20 * time.Second
	// maxDeclined bounds a report. A node that declines more consumer groups reports itself unavailable.
	maxDeclined = 256
)

// Roster is one node's view of the nodes that run a service. It is safe for concurrent use.
type Roster struct {
	broker    *broker.Broker
	call      broker.ServiceCall[request, response]
	available func() bool
	registry  registry

	mu       sync.Mutex
	outlook  outlook
	declined map[uint64]bool
}

// New returns the roster of a service and registers its peer call. Nodes that have disabled the service
// must call it too, because they may lead the metadata group. available, which may be nil, reports
// whether this node can do any of the service's work.
func New(b *broker.Broker, service string, available func() bool) *Roster {
	r := &Roster{
		broker: b, call: broker.ServiceCall[request, response]("streams.roster-" + service),
		available: available, declined: map[uint64]bool{},
	}
	r.call.Handle(b, r.serve)
	return r
}

func (r *Roster) serve(_ context.Context, req request) (response, error) {
	leads, term := r.broker.Cluster().Raft(raftlog.MetadataGroup).Leadership()
	if !leads {
		return response{}, cluster.ErrNoLeader
	}
	return r.registry.exchange(req, term, time.Now()), nil
}

// Chosen reports whether this node should be a member of a consumer group. If the stream does not exist,
// one node is chosen, which reports the problem.
func (r *Roster) Chosen(streamName, group string) bool {
	members := 1
	if s, ok := r.broker.Cluster().Metadata().Stream(streamName); ok {
		members = max(1, len(s.OpenShards()))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.broker.UsesRosters() {
		return !r.outlook.cutOff
	}
	return r.outlook.chosen(hash(group), members, r.broker.Draining())
}

// SetDeclined records whether this node fails to work for a consumer group, in which case the next node
// joins as well. This node stays chosen, so that it notices when it can work again. The caller must
// reset the mark when it stops trying.
func (r *Roster) SetDeclined(group string, declined bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if declined {
		r.declined[hash(group)] = true
	} else if len(r.declined) > 0 {
		delete(r.declined, hash(group))
	}
}

// Run offers this node for work until ctx ends, and calls changed whenever results of Chosen may have
// changed. On a standalone node they never do, and Run returns at once.
func (r *Roster) Run(ctx context.Context, changed func()) {
	c := r.broker.Cluster()
	if c.Standalone() {
		return
	}
	defer r.withdraw(ctx)
	var known outlook
	var cutOff cutOffDetector
	var index uint64
	for answered := time.Now(); ; {
		next, pause := known, interval
		if !r.broker.UsesRosters() {
			if next.view == nil { // so that finalizing stops no work before the first response
				next.view = newView(c.NodeID(), response{}, nil)
			}
		} else if resp, err := r.send(ctx, r.ownReport(), known.view, interval); err == nil {
			answered = time.Now()
			if resp.Reports != nil {
				next.view = newView(c.NodeID(), resp, known.view)
			}
			if resp.Version == "" {
				pause = retryInterval
			} else {
				next.reported = next.view
			}
		} else if pause = retryInterval; time.Since(answered) >= outageTimeout {
			next.view, pause = newView(c.NodeID(), response{}, nil), interval
		}
		next.cutOff = cutOff.observe(c.Links().View(), c.NodeID(), time.Now())
		// The metadata has the shard counts and the nodes' states.
		if applied := c.Metadata().Index(); next != known || applied != index {
			known, index = next, applied
			r.setOutlook(known)
			changed()
		}
		if !retry.Sleep(ctx, pause) {
			return
		}
	}
}

func (r *Roster) setOutlook(o outlook) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.outlook = o
}

func (r *Roster) ownReport() report {
	unavailable := r.broker.Draining() || r.available != nil && !r.available()
	r.mu.Lock()
	defer r.mu.Unlock()
	if unavailable || r.outlook.cutOff || len(r.declined) > maxDeclined {
		return report{Unavailable: true}
	}
	return report{Declined: slices.Sorted(maps.Keys(r.declined))}
}

func (r *Roster) send(ctx context.Context, own report, known *view, timeout time.Duration) (response, error) {
	c := r.broker.Cluster()
	leader := c.MetadataLeader()
	if leader == "" {
		return response{}, cluster.ErrNoLeader
	}
	req := request{Node: c.NodeID(), Report: own}
	if known != nil {
		req.Version = known.version
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return r.call.At(ctx, r.broker, leader, req)
}

// withdraw lets other nodes take over before this node's report expires, which it does if the call fails.
func (r *Roster) withdraw(ctx context.Context) {
	if r.broker.UsesRosters() {
		_, _ = r.send(context.WithoutCancel(ctx), report{Unavailable: true}, nil, retryInterval)
	}
}
