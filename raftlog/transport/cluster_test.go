package transport

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"testing"

	"github.com/hashicorp/raft"
	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/test/bufconn"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog"
)

func TestMain(m *testing.M) {
	testenv.SeedProperties()
	goleak.VerifyTestMain(m)
}

var _ raftlog.Transport = (*Transport)(nil)

// testNode is a node with its listener, whose connections can be cut.
type testNode struct {
	*Transport
	dial func(context.Context, string) (net.Conn, error)
	lis  *cuttable
}

type testCluster struct {
	inMemory bool
	mu       sync.Mutex
	nodes    map[string]*testNode
	conns    []*grpc.ClientConn
}

// newMemoryCluster is one for a synctest bubble.
func newMemoryCluster(t testing.TB, change func(*Config), names ...string) *testCluster {
	t.Helper()
	c := &testCluster{nodes: map[string]*testNode{}, inMemory: true}
	c.startAll(t, change, names)
	return c
}

// newCluster starts nodes that reach each other.
func newCluster(t testing.TB, change func(*Config), names ...string) *testCluster {
	t.Helper()
	c := &testCluster{nodes: map[string]*testNode{}}
	c.startAll(t, change, names)
	return c
}

func (c *testCluster) startAll(t testing.TB, change func(*Config), names []string) {
	t.Helper()
	for _, name := range names {
		c.start(t, name, change, grpc.ForceServerCodecV2(Codec(encoding.GetCodecV2(proto.Name))))
	}
	t.Cleanup(func() {
		for _, cc := range c.conns {
			_ = cc.Close()
		}
	})
}

// listen gives a listener and the way to it.
func (c *testCluster) listen(t testing.TB) (net.Listener, func(context.Context, string) (net.Conn, error)) {
	t.Helper()
	if c.inMemory {
		lis := bufconn.Listen(1 << 20)
		return lis, func(ctx context.Context, _ string) (net.Conn, error) { return lis.DialContext(ctx) }
	}
	lis, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var d net.Dialer
	return lis, func(ctx context.Context, _ string) (net.Conn, error) {
		return d.DialContext(ctx, "tcp", lis.Addr().String())
	}
}

func (c *testCluster) start(t testing.TB, name string, change func(*Config), o ...grpc.ServerOption) {
	t.Helper()
	lis, dial := c.listen(t)
	cfg := Config{Node: name, Conn: c.connTo()}
	if change != nil {
		change(&cfg)
	}
	n := &testNode{Transport: New(cfg), dial: dial, lis: &cuttable{Listener: lis}}
	c.mu.Lock()
	c.nodes[name] = n
	c.mu.Unlock()
	srv := grpc.NewServer(append([]grpc.ServerOption{grpc.InitialWindowSize(4 << 20), grpc.InitialConnWindowSize(16 << 20)}, o...)...)
	n.Register(srv)
	done := make(chan error, 1)
	go func() { done <- srv.Serve(n.lis) }()
	t.Cleanup(func() {
		srv.Stop()
		if err := <-done; err != nil && !errors.Is(err, grpc.ErrServerStopped) {
			t.Error(err)
		}
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	})
}

// connTo gives a node its own connections.
func (c *testCluster) connTo() func(string) (grpc.ClientConnInterface, error) {
	own := map[string]*grpc.ClientConn{}
	return func(node string) (grpc.ClientConnInterface, error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if own[node] != nil {
			return own[node], nil
		}
		if c.nodes[node] == nil {
			return nil, errors.New("unknown node")
		}
		cc, err := grpc.NewClient("passthrough:///"+node, grpc.WithContextDialer(c.nodes[node].dial), grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithConnectParams(grpc.ConnectParams{MinConnectTimeout: 5e9, Backoff: backoff.Config{BaseDelay: 1e6, MaxDelay: 1e6, Multiplier: 1}}))
		if err == nil {
			own[node] = cc
			c.conns = append(c.conns, cc)
		}
		return cc, err
	}
}

func (c *testCluster) group(t testing.TB, node string, id uint32) *group {
	t.Helper()
	g, err := c.nodes[node].Group(id)
	if err != nil {
		t.Fatal(err)
	}
	return g.(*group)
}

// cuttable is a listener whose connections can be closed all at once.
type cuttable struct {
	net.Listener
	mu    sync.Mutex
	conns []net.Conn
}

func (l *cuttable) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err == nil {
		l.mu.Lock()
		l.conns = append(l.conns, c)
		l.mu.Unlock()
	}
	return c, err
}

func (l *cuttable) cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.conns {
		_ = c.Close()
	}
	l.conns = nil
}

// answering answers all that a group is asked, until the test ends or the group
// is closed.
func answering(t testing.TB, g *group, answer func(raft.RPC) (any, error)) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			select {
			case rpc := <-g.Consumer():
				rpc.Respond(answer(rpc))
			case <-ctx.Done():
				return
			}
		}
	}()
	t.Cleanup(func() { cancel(); <-done })
}

// polite is an answer to everything.
func polite(rpc raft.RPC) (any, error) {
	h := raft.RPCHeader{ProtocolVersion: 3, ID: []byte("b"), Addr: []byte("b")}
	switch q := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		return &raft.AppendEntriesResponse{RPCHeader: h, Term: q.Term, LastLog: uint64(len(q.Entries)), Success: true}, nil
	case *raft.RequestVoteRequest:
		return &raft.RequestVoteResponse{RPCHeader: h, Term: q.Term, Granted: true}, nil
	case *raft.RequestPreVoteRequest:
		return &raft.RequestPreVoteResponse{RPCHeader: h, Term: q.Term, Granted: true}, nil
	case *raft.TimeoutNowRequest:
		return &raft.TimeoutNowResponse{RPCHeader: h}, nil
	case *raft.InstallSnapshotRequest:
		_, err := io.Copy(io.Discard, rpc.Reader)
		return &raft.InstallSnapshotResponse{RPCHeader: h, Term: q.Term, Success: true}, err
	}
	return nil, errors.New("what is that?")
}
