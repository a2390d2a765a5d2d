package client

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

const (
	// What the client knows of the cluster is asked for again when an answer or an error
	// says that it is not right, with a pause between two questions that grows while
	// nothing new comes of it.
	firstLook = 50 * time.Millisecond
	lastLook  = time.Second
	// lookPatience is how long a node may take to answer before another one is asked.
	lookPatience = 2 * time.Second

	maxMaps  = 4096 // streams whose leaders are remembered
	askedFor = 100  // streams in one question
)

// routing knows which nodes there are and who leads which shard, and so saves the
// hop from any node to the leader. Nothing depends on its being right: every node
// takes every call. A leader is used only while there is a connection with it, so
// that an address that can not be reached from here costs nothing.
type routing struct {
	client *Client
	seeds  []*endpoint
	learns bool

	guide atomic.Pointer[endpoint] // takes all for which no leader is known
	maps  atomic.Pointer[map[string]*shardMap]
	turn  atomic.Uint32 // of any

	queues    queueRoutes
	discovery discovery

	mu      sync.Mutex
	members map[string]*endpoint // by address, the seeds too
	wanted  map[string]bool      // streams to ask for
	asking  bool                 // a goroutine does
	closed  bool
}

// shardMap tells who leads the shard of a key. It does not change.
type shardMap struct {
	starts  []stream.HashKey // of the open shards, in order
	leaders []*endpoint      // nil: not known
	shards  []uint32         // their numbers; none if the node that told is of an older version
}

// find returns the index of the shard that holds k, or -1.
func (m *shardMap) find(k stream.HashKey) int {
	i, found := slices.BinarySearchFunc(m.starts, k, stream.HashKey.Compare)
	if !found {
		i--
	}
	return i
}

func (m *shardMap) leader(k stream.HashKey) *endpoint {
	i := m.find(k)
	if i < 0 {
		return nil
	}
	return m.leaders[i]
}

func newRouting(c *Client, seeds []*endpoint, learns bool) *routing {
	r := &routing{client: c, seeds: seeds, learns: learns, members: map[string]*endpoint{}, wanted: map[string]bool{}}
	for _, s := range seeds {
		r.members[s.addr] = s
	}
	r.guide.Store(seeds[0])
	r.maps.Store(&map[string]*shardMap{})
	return r
}

// next is the lane of a call that any node may take.
func (r *routing) next() *lane { return r.currentGuide().next() }

// any is the lane of a call that each node serves from what it has itself: that of one with
// which there is a connection, in turn.
func (r *routing) any(name string) *lane {
	r.mapOf(name) // with the leaders, all nodes are learnt
	nodes := r.all()
	slices.SortFunc(nodes, func(a, b *endpoint) int { return strings.Compare(a.addr, b.addr) })
	first := int(r.turn.Add(1))
	for i := range nodes {
		if l := nodes[(first+i)%len(nodes)].connected(); l != nil {
			return l
		}
	}
	return r.next()
}

// mapOf is what is known of a stream, nil if that is nothing: then it is asked for.
func (r *routing) mapOf(name string) *shardMap {
	if !r.learns {
		return nil
	}
	m := (*r.maps.Load())[name]
	if m == nil {
		r.ask(name)
	}
	return m
}

// to is the lane to a leader, if there is one and a connection with it.
func (r *routing) to(leader *endpoint) *lane {
	if leader != nil {
		if l := leader.connected(); l != nil {
			return l
		}
	}
	return r.next()
}

// failed hears that a node did not take what it was to take: another one does from now
// on, if there is a connection with one or none with this one.
func (r *routing) failed(e *endpoint) {
	if !r.replaceGuide(e) {
		r.discovery.suspect.Store(&suspect{e, time.Now().Add(suspectFor)})
	}
}

// replaceGuide makes another node the guide if e is. It returns false if e stays only because no other
// node is connected yet.
func (r *routing) replaceGuide(e *endpoint) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed || r.guide.Load() != e || len(r.members) == 1 {
		return true
	}
	addrs := slices.Sorted(maps.Keys(r.members))
	at := slices.Index(addrs, e.addr) + 1
	others := append(addrs[at:], addrs[:at-1]...)
	next := r.members[others[0]]
	if e.connected() != nil {
		next = e
	}
	for _, addr := range others {
		if o := r.members[addr]; o.connected() != nil {
			next = o
			break
		}
	}
	r.guide.Store(next)
	return next != e
}

// ask has somebody ask for the leaders of a stream soon.
func (r *routing) ask(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.learns || r.closed || len(r.wanted) >= maxMaps {
		return
	}
	r.wanted[name] = true
	if !r.asking {
		r.asking = true
		r.client.wg.Go(r.learn)
	}
}

// learn asks as long as there is something to ask for.
func (r *routing) learn() {
	pause := firstLook
	for {
		r.mu.Lock()
		names := make([]string, 0, min(len(r.wanted), askedFor))
		for name := range r.wanted {
			if len(names) < askedFor {
				names = append(names, name)
				delete(r.wanted, name)
			}
		}
		r.asking = len(names) > 0 && !r.closed
		goesOn := r.asking
		r.mu.Unlock()
		if !goesOn {
			return
		}
		if r.lookUp(names) {
			pause = firstLook
		} else {
			pause = min(2*pause, lastLook)
		}
		sleep(r.client.ctx, pause)
	}
}

// lookUp asks for the leaders of streams and tells whether that brought anything new.
func (r *routing) lookUp(names []string) (news bool) {
	names = slices.DeleteFunc(names, func(name string) bool { return name == nodesOnly })
	ctx, cancel := context.WithTimeout(r.client.ctx, lookPatience)
	defer cancel()
	guide := r.currentGuide()
	resp, err := runnelv1.NewClusterServiceClient(guide.next().conn).GetTopology(ctx, &runnelv1.GetTopologyRequest{Streams: names})
	if err != nil {
		return r.notTold(guide, names, err)
	}
	r.postponeDiscovery(rediscoverEvery)
	nodes := r.meet(resp)
	r.queues.setNodes(resp.GetNodes(), nodes)
	known := maps.Clone(*r.maps.Load())
	if len(known)+len(names) > maxMaps {
		clear(known)
	}
	for _, name := range names {
		delete(known, name)
	}
	for _, m := range resp.GetMaps() {
		next := readMap(m, nodes)
		news = news || !next.same((*r.maps.Load())[m.GetStream()])
		known[m.GetStream()] = next
	}
	r.maps.Store(&known)
	return news
}

// notTold takes an error for an answer: a node that runs alone has no leaders to tell of.
func (r *routing) notTold(asked *endpoint, names []string, err error) (news bool) {
	if stream.CodeOf(wire.FromStatus(err)).Retryable() {
		r.failed(asked)
		r.postponeDiscovery(0) // the next call that succeeds may be the last before the node fails
		return false
	}
	r.postponeDiscovery(rediscoverEvery)
	known := maps.Clone(*r.maps.Load())
	for _, name := range names {
		known[name] = &shardMap{}
	}
	r.maps.Store(&known)
	return false
}

// meet takes the nodes of the cluster for those that there are, and gives their
// endpoints, in order; nil for one that has none.
func (r *routing) meet(resp *runnelv1.GetTopologyResponse) []*endpoint {
	nodes := resp.GetNodes()
	var retired []*endpoint
	r.mu.Lock()
	defer func() {
		r.mu.Unlock() // first, because closing a connection waits for the network
		for _, e := range retired {
			_ = e.close() // no put uses it, and readers resume elsewhere
		}
	}()
	out := make([]*endpoint, len(nodes))
	if r.closed {
		return out
	}
	gone := maps.Clone(r.members)
	for _, s := range r.seeds {
		delete(gone, s.addr)
	}
	delete(gone, r.guide.Load().addr)
	for i, n := range nodes {
		addr := n.GetGrpcAddress()
		known := r.members[addr]
		if known != nil && (known.cluster == "" || known.cluster == resp.GetClusterId()) {
			delete(gone, addr)
			out[i] = known
		}
		if known != nil || addr == "" {
			continue
		}
		if e, err := newEndpoint(r.client, addr, resp.GetClusterId()); err == nil { // else others forward
			out[i], r.members[addr] = e, e
		}
	}
	for addr, e := range gone {
		if e.closeIdle() {
			delete(r.members, addr)
			retired = append(retired, e)
		}
	}
	return out
}

func readMap(m *runnelv1.ShardMap, nodes []*endpoint) *shardMap {
	n := min(len(m.GetStartsHi()), len(m.GetStartsLo()), len(m.GetLeaders()))
	out := &shardMap{starts: make([]stream.HashKey, n), leaders: make([]*endpoint, n), shards: m.GetShards()}
	for i := range n {
		out.starts[i] = stream.HashKey{Hi: m.GetStartsHi()[i], Lo: m.GetStartsLo()[i]}
		if at := int(m.GetLeaders()[i]); at > 0 && at <= len(nodes) {
			out.leaders[i] = nodes[at-1]
		}
	}
	return out
}

func (m *shardMap) same(o *shardMap) bool {
	return o != nil && slices.Equal(m.starts, o.starts) && slices.Equal(m.leaders, o.leaders) && slices.Equal(m.shards, o.shards)
}

// leads tells whether a node is known to lead anything, or is the one that is asked.
func (r *routing) leads(e *endpoint) bool {
	if r.guide.Load() == e {
		return true
	}
	for _, m := range *r.maps.Load() {
		if slices.Contains(m.leaders, e) {
			return true
		}
	}
	return false
}

// close closes all connections. What ran in the background has ended.
func (r *routing) close() error {
	var errs []error
	for _, e := range r.all() {
		errs = append(errs, e.close())
	}
	return errors.Join(errs...)
}

// stop ends all calls, and refuses new ones.
func (r *routing) stop() {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	for _, e := range r.all() {
		for _, l := range e.lanes {
			l.close()
		}
	}
}

func (r *routing) all() []*endpoint {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Values(r.members))
}
