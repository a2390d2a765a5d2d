package node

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

	"google.golang.org/grpc/status"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/damage"
	nodev1 "github.com/runnel-io/runnel/proto/node/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

const (
	// greetEvery is how often a node that belongs nowhere greets those that it was
	// told of, and one without a leader those that it knows.
	greetEvery = 300 * time.Millisecond
	greetWait  = 2 * time.Second
	// tellEvery is how often it says what it waits for.
	tellEvery = 5 * time.Second
)

// gathering finds a cluster, or founds one.
//
// A cluster is founded by the node with the least id of exactly as many as are
// expected, after all of them have left it to that node, each durably and once.
// So two clusters can not come out of one set of nodes, whatever is lost or
// repeated. If some nodes are parts, the one with the best metadata is the founder.
type gathering struct {
	n     *Node
	seeds []string
	told  time.Time
}

func (g *gathering) run(ctx context.Context) error {
	tick := time.NewTicker(greetEvery)
	defer tick.Stop()
	for {
		if done, err := g.step(ctx); done || err != nil {
			return err
		}
		select {
		case <-tick.C:
		case seeds := <-g.n.invited:
			g.seeds = append(g.seeds, seeds...)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// step greets everybody once and does what follows from the answers.
func (g *gathering) step(ctx context.Context) (done bool, err error) {
	me := g.n.known()
	if me.cluster != "" {
		return true, g.checkCluster(ctx, me.cluster)
	}
	if plan := g.n.assembly.Load().Plan; plan != nil { // a crash interrupted it
		return false, g.n.adoptPlan(ctx, plan)
	}
	met, errs := g.n.greet(ctx, g.seeds)
	if err := refusal(errs, false); err != nil {
		return false, err
	}
	by, err := theCluster(met)
	if err != nil {
		return false, err
	}
	offers, plan := g.offers(met)
	switch {
	case me.part != "" && plan != nil:
		return false, g.n.adoptPlan(ctx, plan)
	case me.part != "" && by != nil:
		return false, g.metCluster(by)
	case by != nil:
		return g.join(ctx, by)
	}
	maps.DeleteFunc(met, func(_ string, other *nodev1.Greeting) bool { return other.GetExpect() == 0 }) // those only join
	for _, other := range met {
		if e := int(other.GetExpect()); e != g.n.cfg.Expect && g.n.cfg.Expect != 0 {
			return false, fmt.Errorf("node %s at %s expects %d nodes to bootstrap the cluster, but this node expects %d; start them all with the same --bootstrap-expect",
				other.GetNode(), other.GetAddress(), e, g.n.cfg.Expect)
		}
	}
	ids := append(slices.Collect(maps.Keys(met)), g.n.id)
	slices.Sort(ids)
	switch {
	case g.n.cfg.Expect == 0:
		g.tell("waiting for a cluster to join: none of %s belongs to a cluster yet%s", strings.Join(g.seeds, ", "), reasons(errs))
	case offers != nil:
		return false, g.assemble(ctx, offers, met, errs)
	case len(ids) < g.n.cfg.Expect:
		g.tell("waiting for %d nodes to bootstrap the cluster: found %d so far%s", g.n.cfg.Expect, len(ids), reasons(errs))
	case len(ids) > g.n.cfg.Expect:
		return false, fmt.Errorf("found %d nodes trying to bootstrap a cluster of %d; start the extra nodes with --join but without --bootstrap-expect", len(ids), g.n.cfg.Expect)
	case ids[0] == g.n.id:
		err := g.found(ctx, met)
		return g.n.known().cluster != "", err
	default:
		g.tell("waiting for node %s to bootstrap the cluster", ids[0])
	}
	return false, nil
}

// theCluster is a member of the cluster that there is among the nodes, nil if there is
// none. More than one is a mistake: which of them is meant nobody can know.
func theCluster(met map[string]*nodev1.Greeting) (by *nodev1.Greeting, err error) {
	for _, other := range met {
		switch {
		case other.GetCluster() == "":
		case by != nil && other.GetCluster() != by.GetCluster():
			return nil, fmt.Errorf("%w: the node at %s belongs to cluster %s, but the node at %s belongs to cluster %s; correct --join",
				ErrOtherCluster, by.GetAddress(), by.GetCluster(), other.GetAddress(), other.GetCluster())
		default:
			by = other
		}
	}
	return by, nil
}

func (g *gathering) tell(format string, args ...any) {
	reason := fmt.Sprintf(format, args...)
	g.n.waitingFor.Store(&reason)
	if time.Since(g.told) >= tellEvery {
		g.told = time.Now()
		g.n.log.Info(reason)
	}
}

func reasons(errs []error) string {
	if len(errs) == 0 {
		return ""
	}
	return "; " + strings.ReplaceAll(errors.Join(errs...).Error(), "\n", "; ")
}

// found founds the cluster when everybody has left that to this node.
func (g *gathering) found(ctx context.Context, others map[string]*nodev1.Greeting) error {
	cluster := newCluster()
	if agreed, err := g.collectPledges(ctx, others, cluster); !agreed {
		return err
	}
	g.n.log.Info("bootstrapping a cluster", "cluster", cluster, "nodes", len(others)+1)
	return g.n.settle(func(m *membership) error {
		m.cluster, m.founder = cluster, true
		return nil
	})
}

// collectPledges reports whether all nodes have agreed that this one bootstraps the cluster.
func (g *gathering) collectPledges(ctx context.Context, others map[string]*nodev1.Greeting, cluster string) (bool, error) {
	err := g.n.settle(func(m *membership) error {
		if m.pledged != "" && m.pledged != g.n.id {
			return fmt.Errorf("this node already agreed that node %s bootstraps the cluster; if that node is lost, %s", m.pledged, m.afterLostFounder(&g.n.cfg))
		}
		m.pledged = g.n.id
		return nil
	})
	if err != nil {
		return false, err
	}
	for id, other := range others {
		conn, err := g.n.peers.DialAddr(other.GetAddress())
		if err == nil {
			err = errors.Join(pledge(ctx, nodev1.NewJoinServiceClient(conn), g.n.id, cluster), conn.Close())
		}
		if err != nil {
			g.tell("node %s has not yet agreed that this node bootstraps the cluster: %v", id, wire.FromStatus(err))
			return false, nil
		}
	}
	return true, nil
}

func pledge(ctx context.Context, to nodev1.JoinServiceClient, node, cluster string) error {
	ctx, cancel := context.WithTimeout(ctx, greetWait)
	defer cancel()
	_, err := to.Pledge(ctx, &nodev1.PledgeRequest{Node: node, Cluster: cluster})
	return err
}

// join asks a member to take this node into its cluster.
func (g *gathering) join(ctx context.Context, by *nodev1.Greeting) (done bool, err error) {
	conn, err := g.n.peers.DialAddr(by.GetAddress())
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, conn.Close()) }()
	me, err := json.Marshal(g.n.joinRequest())
	if err != nil {
		return false, fmt.Errorf("encode the join request: %w", err)
	}
	asking, cancel := context.WithTimeout(ctx, 2*greetWait)
	defer cancel()
	resp, err := nodev1.NewJoinServiceClient(conn).Join(asking, &nodev1.JoinRequest{Node: me})
	if err != nil {
		mapped := wire.FromStatus(err)
		if code := stream.CodeOf(mapped); code == stream.CodeInvalidArgument || code == stream.CodeAccessDenied {
			return false, fmt.Errorf("%w: response from %s: %w", ErrRefused, by.GetAddress(), mapped)
		}
		g.tell("the cluster at %s is not responding yet: %v", by.GetAddress(), mapped)
		return false, nil
	}
	var a broker.JoinAnswer
	if err := json.Unmarshal(resp.GetAnswer(), &a); err != nil {
		return false, fmt.Errorf("decode the response from the cluster at %s: %w", by.GetAddress(), err)
	}
	g.n.learn(a.Nodes)
	if g.n.known().cluster == "" {
		g.n.log.Info("joined a cluster", "cluster", a.Cluster, "nodes", len(a.Nodes))
	}
	return true, g.n.settle(func(m *membership) error {
		m.cluster = a.Cluster
		return nil
	})
}

// checkCluster greets those that this member was told of, and those that it knows.
// One of another cluster is a mistake that must not be passed over, and so is one that
// takes this node for a copy; one that can not be reached is not. If there is a leader,
// the metadata hear of this start before any group is opened.
func (g *gathering) checkCluster(ctx context.Context, cluster string) error {
	stored, err := metadata.StoredNodes(g.n.store)
	if roster, missing := damage.ReadRoster(g.n.store.ReadFile); missing == nil && (err != nil || len(stored) <= len(roster.Peers)) {
		for id, addr := range roster.Peers { // the metadata is corrupt, or is being rebuilt
			stored = append(stored, metadata.Node{ID: id, Peer: addr})
		}
	} else if err != nil {
		return fmt.Errorf("%w: read the nodes of the cluster: %w", storage.ErrCorrupt, err)
	}
	if members := slices.DeleteFunc(slices.Clone(stored), func(m metadata.Node) bool { return m.State == metadata.NodeRemoved }); len(members) >= 3 {
		g.n.replicated = true // also at the first start after an upgrade, which has no roster yet
	}
	addrs := slices.Clone(g.seeds)
	for _, other := range stored {
		if other.ID != g.n.id && other.Peer != "" && other.State != metadata.NodeRemoved && !slices.Contains(addrs, other.Peer) {
			addrs = append(addrs, other.Peer)
		}
	}
	met, errs := g.n.greet(ctx, addrs)
	if err := refusal(errs, false); err != nil {
		return err
	}
	for _, other := range met {
		if c := other.GetCluster(); c != "" && c != cluster {
			return fmt.Errorf("%w: the data in %s belongs to cluster %s, but the node at %s belongs to cluster %s; correct --join, or use an empty --data-dir to join that cluster",
				ErrOtherCluster, g.n.cfg.DataDir, cluster, other.GetAddress(), c)
		}
	}
	for _, other := range met {
		if leader := other.GetLeader(); leader != "" && leader != g.n.id {
			ctx, cancel := context.WithTimeout(ctx, greetWait/2) // else it is told when the groups are open
			defer cancel()
			g.told = time.Now()
			_, err := g.join(ctx, other)
			return err
		}
	}
	return nil
}

// greet greets the nodes at some addresses, all at once, and learns who is there.
func (n *Node) greet(ctx context.Context, addrs []string) (met map[string]*nodev1.Greeting, errs []error) {
	ctx, cancel := context.WithTimeout(ctx, greetWait)
	defer cancel()
	var mu sync.Mutex
	var all sync.WaitGroup
	met = map[string]*nodev1.Greeting{}
	for _, addr := range addrs {
		all.Go(func() {
			resp, err := n.greetOne(ctx, addr, n.greeting())
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", addr, wire.FromStatus(err)))
				return
			}
			other := resp.GetFrom()
			if other.GetNode() == n.id {
				return
			}
			if other.GetAddress() == "" {
				other.Address = addr
			}
			met[other.GetNode()] = other
			n.meet(other)
			for node, at := range resp.GetKnown() {
				if node != n.id && other.GetCluster() == n.known().cluster && met[node] == nil {
					n.peers.Learn(node, at)
				}
			}
		})
	}
	all.Wait()
	return met, errs
}

func (n *Node) greetOne(ctx context.Context, addr string, me *nodev1.Greeting) (resp *nodev1.HelloResponse, err error) {
	conn, err := n.peers.DialAddr(addr)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, conn.Close()) }()
	resp, err = nodev1.NewJoinServiceClient(conn).Hello(ctx, &nodev1.HelloRequest{From: me})
	if st := status.Convert(err); err != nil && len(st.Details()) == 0 {
		err = stream.Errorf(stream.CodeUnavailable, "%s", st.Message()) // no node has said that: its address may be another's now
	}
	return resp, err
}

func (n *Node) greeting() *nodev1.Greeting {
	return &nodev1.Greeting{
		Node: n.id, Address: n.cfg.Broker.Advertised.Peer, Cluster: n.known().cluster, Expect: uint32(n.cfg.Expect), Start: n.start,
	}
}

// meet learns the address of a node of the same cluster, or of none if this one is in
// none. A node that comes to join tells its address when it does: until then it must not
// take that of a member.
func (n *Node) meet(other *nodev1.Greeting) {
	if other.GetAddress() != "" && other.GetNode() != n.id && other.GetCluster() == n.known().cluster {
		n.peers.Learn(other.GetNode(), other.GetAddress())
	}
}

// learn takes addresses that a member told.
func (n *Node) learn(nodes []metadata.Node) {
	for _, other := range nodes {
		if other.ID != n.id && other.Peer != "" && other.State != metadata.NodeRemoved {
			n.peers.Learn(other.ID, other.Peer)
		}
	}
}

// greetOn begins to look for nodes that have moved.
func (n *Node) greetOn() {
	if n.peers == nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	n.stop = cancel
	n.beside.Go(func() { n.keepGreeting(ctx) })
	n.beside.Go(func() { n.watchLeaders(ctx) })
	n.beside.Go(func() { n.watchLinks(ctx) })
}

// keepGreeting looks for nodes that have moved, while there is no leader who
// could tell where they are.
func (n *Node) keepGreeting(ctx context.Context) {
	tick := time.NewTicker(greetWait)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if err := n.broker.Unfit(); err != nil {
			n.fail(fmt.Errorf("%w: %w", ErrUnfit, err))
			return
		}
		if n.broker.MetadataLeader() != "" {
			continue
		}
		addrs := slices.Clone(n.cfg.Join)
		for node, addr := range n.peers.Known() {
			if node != n.id && !slices.Contains(addrs, addr) {
				addrs = append(addrs, addr)
			}
		}
		met, errs := n.greet(ctx, addrs)
		if err := refusal(errs, true); err != nil {
			n.fail(fmt.Errorf("%w: %w", ErrUnfit, err))
			return
		}
		if err := n.askAgain(ctx, met); err != nil {
			n.fail(fmt.Errorf("%w: %w", ErrUnfit, err))
			return
		}
	}
}

// askAgain asks a member whether this node is one still: one that was removed
// hears nothing any more, and must not go on answering with what it had.
func (n *Node) askAgain(ctx context.Context, met map[string]*nodev1.Greeting) error {
	for _, other := range met {
		if other.GetCluster() != n.known().cluster {
			continue
		}
		g := gathering{n: n, told: time.Now()}
		if _, err := g.join(ctx, other); stream.CodeOf(err) == stream.CodeInvalidArgument {
			return err
		}
	}
	return nil
}
