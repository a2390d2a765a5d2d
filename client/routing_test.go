package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/test/bufconn"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// fleet is a cluster whose nodes take every record and note it. The stream has a shard
// for each node, of which leads tells the leader.
type fleet struct {
	runnelv1.UnimplementedClusterServiceServer
	t     *testing.T
	nodes map[string]*bufconn.Listener
	addrs []string

	mu    sync.Mutex
	leads []int               // by shard: place in addrs
	took  map[string][]string // by node: data
	asked int
}

func newFleet(t *testing.T, nodes int) *fleet {
	f := &fleet{t: t, nodes: map[string]*bufconn.Listener{}, took: map[string][]string{}}
	for i := range nodes {
		f.addrs = append(f.addrs, fmt.Sprintf("127.0.0.1:%d", i+1))
		f.leads = append(f.leads, i)
	}
	for _, addr := range f.addrs {
		s := answering(func(req *runnelv1.PutStreamRequest) *runnelv1.PutStreamResponse { return f.take(addr, req) })
		f.nodes[addr] = s.run(t, clusterOption{fleet: f})
	}
	return f
}

// clusterOption has scripted.run serve the fleet too.
type clusterOption struct {
	grpc.EmptyServerOption
	*fleet
}

func (f *fleet) shardOf(e *runnelv1.PutEntry) int {
	k := stream.HashOf(e.GetPartitionKey())
	if h := e.GetExplicitHashKey(); h != nil {
		k = stream.HashKey{Hi: h.GetHi(), Lo: h.GetLo()}
	}
	return int(k.Hi / (^uint64(0)/uint64(len(f.addrs)) + 1))
}

func (f *fleet) take(addr string, req *runnelv1.PutStreamRequest) *runnelv1.PutStreamResponse {
	f.mu.Lock()
	defer f.mu.Unlock()
	resp := stored(req, uint64(len(f.took[addr])))
	for i, r := range req.GetRecords() {
		shard := f.shardOf(r)
		resp.Results[i].Sequence.Shard = uint32(shard)
		resp.Forwarded = resp.Forwarded || f.addrs[f.leads[shard]] != addr
		f.took[addr] = append(f.took[addr], string(r.GetData()))
	}
	return resp
}

func (f *fleet) GetTopology(_ context.Context, req *runnelv1.GetTopologyRequest) (*runnelv1.GetTopologyResponse, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.asked++
	resp := &runnelv1.GetTopologyResponse{ClusterId: "this"}
	m := &runnelv1.ShardMap{Stream: req.GetStreams()[0]}
	for i, addr := range f.addrs {
		resp.Nodes = append(resp.Nodes, &runnelv1.ClusterNode{GrpcAddress: addr})
		m.StartsHi = append(m.StartsHi, uint64(i)*(^uint64(0)/uint64(len(f.addrs))+1))
		m.StartsLo = append(m.StartsLo, 0)
		m.Leaders = append(m.Leaders, uint32(f.leads[i])+1)
		m.Shards = append(m.Shards, uint32(i))
	}
	resp.Maps = append(resp.Maps, m)
	return resp, nil
}

func (f *fleet) client(addrs string, opts ...Option) *Client {
	f.t.Helper()
	dial := WithDialOptions(grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
		if l := f.nodes[addr]; l != nil {
			return l.DialContext(ctx)
		}
		return nil, errors.New("no way there")
	}))
	c, err := New(addrs, append([]Option{dial, quick}, opts...)...)
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() { _ = c.Close() })
	return c
}

// until puts a record of each shard again and again until each goes to one of the
// nodes that may take it.
func (f *fleet) until(c *Client, may func(shard int, addr string) bool) {
	f.t.Helper()
	ctx := limited(f.t)
	for round := 0; ; round++ {
		right := true
		for shard := range f.addrs {
			data := fmt.Sprint("round ", round, " shard ", shard)
			hash := stream.HashKey{Hi: uint64(shard) * (^uint64(0)/uint64(len(f.addrs)) + 1)}
			if _, err := c.Put(ctx, "s", Record{PartitionKey: "k", Data: []byte(data), ExplicitHashKey: &hash}); err != nil {
				f.t.Fatal(err)
			}
			f.mu.Lock()
			for addr, took := range f.took {
				if slices.Contains(took, data) && !may(shard, addr) {
					right = false
				}
			}
			f.mu.Unlock()
		}
		if right {
			return
		}
	}
}

func (f *fleet) leader(shard int, addr string) bool { return f.addrs[f.leads[shard]] == addr }

// Records go to the leaders of their shards, wherever these go.
func TestPutsFindTheLeaders(t *testing.T) {
	f := newFleet(t, 3)
	c := f.client(f.addrs[0])
	f.until(c, f.leader)
	f.mu.Lock()
	f.leads = []int{2, 0, 0}
	f.mu.Unlock()
	f.until(c, f.leader)
}

// A client that is to stay with the nodes it was given does.
func TestGivenNodes(t *testing.T) {
	f := newFleet(t, 3)
	c := f.client(f.addrs[1], WithGivenNodes())
	f.until(c, func(_ int, addr string) bool { return addr == f.addrs[1] })
	if f.asked > 0 || len(f.took) != 1 {
		t.Errorf("asked %d times, %d nodes took records", f.asked, len(f.took))
	}
}

// A leader that can not be reached from here gets its records through another node,
// and nobody waits for it.
func TestLeaderOutOfReach(t *testing.T) {
	f := newFleet(t, 3)
	delete(f.nodes, f.addrs[2])
	c := f.client(f.addrs[0])
	f.until(c, func(shard int, addr string) bool { return shard == 2 || f.leader(shard, addr) })
}

// One of several addresses is enough, and when its node is lost the others are known.
func TestOneOfTheNodesIsEnough(t *testing.T) {
	f := newFleet(t, 3)
	delete(f.nodes, f.addrs[0])
	c := f.client(strings.Join(f.addrs, ", "))
	f.until(c, func(shard int, addr string) bool { return shard == 0 || f.leader(shard, addr) })
}

// A batch is dealt over the leaders; each key keeps its order, and each record gets its
// own result.
func TestBatchesAreSplit(t *testing.T) {
	f := newFleet(t, 3)
	c := f.client(f.addrs[0])
	f.until(c, f.leader)
	clear(f.took)
	records := make([]Record, 400)
	for i := range records {
		records[i] = Record{PartitionKey: fmt.Sprint("key-", i%40), Data: fmt.Appendf(nil, "%04d", i)}
	}
	results, err := c.PutMany(limited(t), "s", records)
	if err != nil {
		t.Fatal(err)
	}
	for i, r := range results {
		shard := f.shardOf(&runnelv1.PutEntry{PartitionKey: records[i].PartitionKey})
		took := f.took[f.addrs[shard]]
		if r.Sequence.Shard != uint32(shard) || took[r.Sequence.Position] != string(records[i].Data) {
			t.Fatalf("record %d of shard %d: %+v", i, shard, r)
		}
	}
	for addr, took := range f.took {
		if len(took) == 0 || !slices.IsSorted(took) {
			t.Errorf("node %s took %v", addr, took)
		}
	}
}

// Behind an address that a node has told there may be a node of another cluster. It
// gets nothing.
func TestStrangers(t *testing.T) {
	f := newFleet(t, 3)
	refused := make(chan string, 100)
	stranger := &scripted{putStream: func(g putStreamServer) error {
		refused <- metadata.ValueFromIncomingContext(g.Context(), wire.MeantFor)[0]
		g.SetTrailer(metadata.Pairs(wire.PutsRead, "0", wire.MeantFor, "another"))
		return wire.Status(stream.Errorf(stream.CodeUnavailable, "another cluster"))
	}}
	f.nodes[f.addrs[2]] = stranger.run(t)
	c := f.client(f.addrs[0])
	for len(refused) == 0 {
		f.until(c, func(shard int, addr string) bool { return shard == 2 || f.leader(shard, addr) })
	}
	if meant := <-refused; meant != "this" {
		t.Errorf("the puts were for cluster %q", meant)
	}
	f.until(c, func(shard int, addr string) bool { return shard == 2 || f.leader(shard, addr) })
	if len(refused) > 0 {
		t.Error("it was asked again")
	}
}

// A node that runs alone is asked at first, and not with every put.
func TestAloneNodesAreLeftAlone(t *testing.T) {
	var mu sync.Mutex
	asked := 0
	s := answering(func(req *runnelv1.PutStreamRequest) *runnelv1.PutStreamResponse { return stored(req, 1) })
	l := s.run(t, grpc.UnaryInterceptor(func(context.Context, any, *grpc.UnaryServerInfo, grpc.UnaryHandler) (any, error) {
		mu.Lock()
		defer mu.Unlock()
		asked++
		return nil, wire.Status(stream.Errorf(stream.CodeInvalidArgument, "alone"))
	}), clusterOption{fleet: &fleet{}})
	c := clientOf(t, l)
	ctx := limited(t)
	for c.routing.mapOf("s") == nil {
		if _, err := c.Put(ctx, "s", record); err != nil {
			t.Fatal(err)
		}
	}
	for range 100 {
		if _, err := c.Put(ctx, "s", record); err != nil {
			t.Fatal(err)
		}
	}
	if mu.Lock(); asked > 2 { // the second may be on its way when the first answer comes
		t.Errorf("it was asked %d times", asked)
	}
	mu.Unlock()
}

// A node that has left is kept with all its connections while one of them has something under way.
func TestBusyNodesKeepAllConnections(t *testing.T) {
	c := clientOf(t, answering(nil).run(t), WithConnections(2))
	e, err := newEndpoint(c, "passthrough:gone", "")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = e.close() })
	e.lanes[1].manys = []*call{{}}
	if e.closeIdle() || e.lanes[0].closed {
		t.Error("a connection was closed beside one that is busy")
	}
	e.lanes[1].manys = nil
	if !e.closeIdle() || !e.lanes[0].closed || !e.lanes[1].closed {
		t.Error("an idle node is not let go")
	}
}
