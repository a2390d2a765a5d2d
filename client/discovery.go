package client

import (
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/internal/lib/planted"
)

// nodesOnly stands for a stream's name in routing.ask, to learn the nodes without any shard map.
const nodesOnly = ""

const (
	// rediscoverEvery is how often a client that is in use refreshes its list of nodes, so that it
	// outlives the replacement of all of them.
	rediscoverEvery = 30 * time.Second
	// suspectFor is how long the client waits for a connection to another node after its guide has failed.
	suspectFor = 3 * time.Second
)

// discovery keeps a client from depending on the addresses that it was given. Puts and reads learn the
// nodes together with the leaders; this covers all other calls. It is safe for concurrent use.
type discovery struct {
	due     atomic.Pointer[time.Time] // of the next request for the nodes; nil before the first
	suspect atomic.Pointer[suspect]
}

// suspect is a guide that failed a call while no other node was connected. A node that is frozen or
// cut off keeps its connection, so without this the next call would wait for it too.
type suspect struct {
	node  *endpoint
	until time.Time
}

// discover requests the list of nodes in the background, unless the list is recent.
func (r *routing) discover() {
	if !r.learns || planted.On(planted.ClientNoDiscovery) {
		return
	}
	due, now := r.discovery.due.Load(), time.Now()
	if (due == nil || !now.Before(*due)) && r.discovery.due.CompareAndSwap(due, new(now.Add(lookPatience))) {
		r.ask(nodesOnly)
	}
}

// postponeDiscovery sets when the next call requests the list of nodes.
func (r *routing) postponeDiscovery(d time.Duration) { r.discovery.due.Store(new(time.Now().Add(d))) }

// currentGuide returns the node for calls that any node may take. It first replaces a suspect.
func (r *routing) currentGuide() *endpoint {
	if s := r.discovery.suspect.Load(); s != nil && (time.Now().After(s.until) || r.replaceGuide(s.node)) {
		r.discovery.suspect.CompareAndSwap(s, nil)
	}
	return r.guide.Load()
}
