// Package standin finds other nodes for the work of the services that a node has disabled.
//
// Work that belongs to the leader of a Raft group would not be done if the leader does not run the
// service. Such a node appoints another as its stand-in, and tells all members every second. If all
// nodes run all services, nothing is sent. Services do not read appointments: they ask package jobs.
package standin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/service/internal/fanout"
)

const (
	interval = time.Second
	// lifetime is how long an appointment holds, and how long a silent node remains a candidate.
	lifetime = 5 * time.Second
	// alarmAfter is how long a service may lack a stand-in before that is reported.
	alarmAfter = 30 * time.Second
)

// unbound lists the services that tie no work to a leader.
var unbound = []string{
	supervise.Browse, supervise.Buckets, supervise.Catalog, supervise.Crawlers, supervise.Delivery, supervise.Functions, supervise.Identity, supervise.Traffic,
}

// leaderBound lists all others, so that a new service cannot lack stand-ins by oversight.
var leaderBound = slices.DeleteFunc(slices.Clone(supervise.Optional), func(name string) bool { return slices.Contains(unbound, name) })

const callAppoint broker.ServiceCall[request, response] = "streams.appoint"

type request struct {
	Node     string            `json:"node"`
	Groups   []uint32          `json:"groups"`
	StandIns map[string]string `json:"standIns"` // by service; "" if there is none
}

type response struct {
	Runs []string `json:"runs"` // those of the request's services that the node runs
}

// peer is the last response of another node.
type peer struct {
	response
	answered bool
	heard    time.Time // when it last answered or, if it never has, was first asked
}

// Appointer chooses this node's stand-ins, and records those of other nodes.
type Appointer struct {
	broker     *broker.Broker
	peers      map[string]*peer // only Run uses it
	conditions atomic.Pointer[[]health.Condition]
}

// New returns an Appointer, and registers its peer calls and its conditions.
func New(b *broker.Broker) *Appointer {
	a := &Appointer{broker: b}
	a.conditions.Store(new([]health.Condition))
	b.Cluster().Health().Add(func() []health.Condition { return *a.conditions.Load() })
	callAppoint.Handle(b, a.serve)
	callRuns.Handle(b, a.serveRuns)
	return a
}

func (a *Appointer) serve(_ context.Context, req request) (resp response, _ error) {
	for _, service := range leaderBound {
		node, ok := req.StandIns[service]
		if m := a.broker.Cluster().Supervisor().Service(service); ok && m.Enabled() {
			m.Appoint(req.Node, supervise.Appointment{StandIn: node, Groups: req.Groups, Expires: time.Now().Add(lifetime)})
			resp.Runs = append(resp.Runs, service)
		}
	}
	return resp, nil
}

// Run appoints stand-ins until ctx ends. It returns at once if this node needs none.
func (a *Appointer) Run(ctx context.Context) error {
	c := a.broker.Cluster()
	disabled := slices.DeleteFunc(slices.Clone(leaderBound), func(name string) bool { return c.Supervisor().Service(name).Enabled() })
	if len(disabled) == 0 || c.Standalone() {
		return nil
	}
	for tick := time.Tick(interval); ; {
		req := request{Node: c.NodeID(), Groups: a.ledGroups(), StandIns: map[string]string{}}
		var conditions []health.Condition
		for _, service := range disabled {
			standIn, missed := a.choose(service)
			if req.StandIns[service] = standIn; missed != "" && len(req.Groups) > 0 {
				conditions = append(conditions, unserved(service, missed))
			}
		}
		a.conditions.Store(&conditions)
		a.announce(ctx, req)
		select {
		case <-tick:
		case <-ctx.Done():
			return nil
		}
	}
}

func (a *Appointer) ledGroups() (groups []uint32) {
	c := a.broker.Cluster()
	if c.LeadsMetadata() {
		groups = append(groups, raftlog.MetadataGroup)
	}
	for _, r := range c.Replicas() {
		if leads, _ := r.Raft.Leadership(); leads {
			groups = append(groups, r.ID)
		}
	}
	return groups
}

// choose returns the first node after this one, in the order of IDs, that runs a service. If there is
// none, missed is a node that may run it but has long been silent.
func (a *Appointer) choose(service string) (standIn, missed string) {
	ids := slices.Sorted(maps.Keys(a.peers))
	next, _ := slices.BinarySearch(ids, a.broker.Cluster().NodeID())
	for _, id := range slices.Concat(ids[next:], ids[:next]) {
		p := a.peers[id]
		switch runs, silent := slices.Contains(p.Runs, service), time.Since(p.heard); {
		case runs && silent < lifetime:
			return id, ""
		case (runs || !p.answered) && silent >= alarmAfter:
			missed = id
		}
	}
	return "", missed
}

func unserved(service, missed string) health.Condition {
	return health.Condition{
		Kind: health.ServiceFailed, Subject: service + " stand-in",
		Message: fmt.Sprintf("service %s is disabled on this node, and no other takes over its work: node %s is down or runs an older release", service, missed),
		Remedy:  fmt.Sprintf("start or upgrade node %s, or add %s to --services on another node", missed, service),
	}
}

// announce sends req to the other members, and records their responses.
func (a *Appointer) announce(ctx context.Context, req request) {
	ctx, cancel := context.WithTimeout(ctx, interval)
	defer cancel()
	var calls sync.WaitGroup
	defer calls.Wait()
	known := a.peers
	a.peers = map[string]*peer{}
	for _, node := range fanout.Peers(a.broker.Cluster()) {
		p := known[node]
		if p == nil {
			p = &peer{heard: time.Now()}
		}
		a.peers[node] = p
		calls.Go(supervise.Func(ctx, func() {
			if resp, err := callAppoint.At(ctx, a.broker, node, req); err == nil {
				*p = peer{resp, true, time.Now()}
			}
		}))
	}
}
