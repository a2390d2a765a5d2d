package peer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	nodeA, nodeB, nodeC = "000000000000000a", "000000000000000b", "000000000000000c"
	ours                = "c1c1c1c1"

	whoCall   = "/test.Who/Call"
	whoStream = "/test.Who/Stream"
	joinCall  = joinService + "Call"
)

// node is one node under test: its Peers and its listener.
type node struct {
	*Peers
	addr string
	log  *logged
}

// setup is what a test changes before a node starts.
type setup struct {
	cluster string
	members map[string]string
	tls     *TLS
}

func start(t *testing.T, id string, s setup) *node {
	t.Helper()
	n := &node{log: &logged{}}
	var err error
	n.Peers, err = New(Config{
		Node:    id,
		Cluster: func() string { return s.cluster },
		TLS:     s.tls,
		Member:  func(node string) (string, bool) { name, ok := s.members[node]; return name, ok },
		Address: func(string) string { return "" },
		Logger:  slog.New(slog.NewTextHandler(n.log, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	lis, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n.addr = lis.Addr().String()
	srv := grpc.NewServer(n.ServerOptions()...)
	for _, service := range []string{"test.Who", strings.Trim(joinService, "/")} {
		srv.RegisterService(who(service), nil)
	}
	done := make(chan error, 1)
	go func() { done <- srv.Serve(lis) }()
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
		srv.Stop()
		// A server that was never called may be stopped before Serve has begun.
		if err := <-done; err != nil && !errors.Is(err, grpc.ErrServerStopped) {
			t.Error(err)
		}
	})
	return n
}

// who is a service that answers with the caller's id.
func who(name string) *grpc.ServiceDesc {
	answer := func(ctx context.Context, _ any) (any, error) { return wrapperspb.String(Caller(ctx)), nil }
	return &grpc.ServiceDesc{
		ServiceName: name,
		HandlerType: (*any)(nil),
		Methods: []grpc.MethodDesc{{
			MethodName: "Call",
			Handler: func(_ any, ctx context.Context, _ func(any) error, intercept grpc.UnaryServerInterceptor) (any, error) {
				return intercept(ctx, nil, &grpc.UnaryServerInfo{FullMethod: "/" + name + "/Call"}, answer)
			},
		}},
		Streams: []grpc.StreamDesc{{
			StreamName: "Stream", ServerStreams: true,
			Handler: func(_ any, s grpc.ServerStream) error { return s.SendMsg(wrapperspb.String(Caller(s.Context()))) },
		}},
	}
}

// ask calls a unary method of a node.
func ask(t *testing.T, cc *grpc.ClientConn, method string) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	var got wrapperspb.StringValue
	err := cc.Invoke(ctx, method, &emptypb.Empty{}, &got)
	return got.GetValue(), err
}

func askStream(t *testing.T, cc *grpc.ClientConn) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	s, err := cc.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, whoStream)
	if err != nil {
		return "", err
	}
	var got wrapperspb.StringValue
	err = s.RecvMsg(&got)
	return got.GetValue(), err
}

func conn(t *testing.T, from, to *node) *grpc.ClientConn {
	t.Helper()
	from.Learn(to.cfg.Node, to.addr)
	cc, err := from.Conn(to.cfg.Node)
	if err != nil {
		t.Fatal(err)
	}
	return cc
}

func TestCaller(t *testing.T) {
	ca := newAuthority(t)
	for name, tls := range map[string]func(string) *TLS{
		"in the clear": func(string) *TLS { return nil },
		"mTLS":         func(name string) *TLS { return ca.issue(t, t.TempDir(), name) },
	} {
		t.Run(name, func(t *testing.T) {
			members := map[string]string{nodeA: "alice", nodeB: ""}
			a := start(t, nodeA, setup{cluster: ours, members: members, tls: tls("alice")})
			b := start(t, nodeB, setup{cluster: ours, members: members, tls: tls("bob")})
			if got, err := ask(t, conn(t, a, b), whoCall); got != nodeA || err != nil {
				t.Errorf("b heard %q, error %v", got, err)
			}
			if got, err := askStream(t, conn(t, b, a)); got != nodeB || err != nil {
				t.Errorf("a heard %q on a stream, error %v", got, err)
			}
		})
	}
}

func TestRefusals(t *testing.T) {
	ca := newAuthority(t)
	cert := func(name string) *TLS { return ca.issue(t, t.TempDir(), name) }
	both := map[string]string{nodeA: "alice", nodeB: "bob"}
	tests := map[string]struct {
		a, b     setup
		idA      string
		means    string // whom a expects at b's address
		code     codes.Code
		says     []string
		joins    bool
		inTheLog string
	}{
		"other cluster": {
			a: setup{cluster: "dddd", members: both}, b: setup{cluster: ours, members: both},
			code: codes.FailedPrecondition, says: []string{nodeA, "dddd", nodeB, ours}, joins: true,
		},
		"no cluster yet": {
			a: setup{members: both}, b: setup{cluster: ours, members: both},
			code: codes.FailedPrecondition, says: []string{nodeA, "none", nodeB, ours}, joins: true,
		},
		"called without a cluster": {
			a: setup{cluster: ours, members: both}, b: setup{members: both},
			code: codes.FailedPrecondition, says: []string{nodeA, ours, nodeB, "has not joined a cluster yet"}, joins: true,
		},
		"no member": {
			a: setup{cluster: ours, members: both}, b: setup{cluster: ours, members: map[string]string{nodeB: ""}},
			code: codes.PermissionDenied, says: []string{nodeA, "not a member", ours, nodeB}, joins: true,
		},
		"other target": {
			a: setup{cluster: ours, members: both}, b: setup{cluster: ours, members: both}, means: nodeC,
			code: codes.FailedPrecondition, says: []string{nodeA, "tried to reach node " + nodeC, nodeB}, joins: true,
		},
		"own address, which a lost node had": {
			a: setup{cluster: ours, members: both}, b: setup{cluster: ours, members: both}, idA: nodeB, means: nodeC,
			code: codes.FailedPrecondition, says: []string{"tried to reach node " + nodeC}, joins: true,
		},
		"duplicate identity": {
			a: setup{cluster: ours, members: both}, b: setup{cluster: ours, members: both}, idA: nodeB,
			code: codes.FailedPrecondition, says: []string{"duplicate identity", nodeB}, joins: true,
		},
		"certificate of another member": {
			a:    setup{cluster: ours, members: both, tls: cert("mallory")},
			b:    setup{cluster: ours, members: both, tls: cert("bob")},
			code: codes.PermissionDenied, says: []string{nodeA, "mallory", "alice"}, joins: true,
		},
		"server with another certificate": {
			a:    setup{cluster: ours, members: both, tls: cert("alice")},
			b:    setup{cluster: ours, members: both, tls: cert("mallory")},
			code: codes.Unavailable, says: []string{nodeB, "mallory", "bob"}, inTheLog: "bad certificate",
		},
		"other authority": {
			a:    setup{cluster: ours, members: both, tls: cert("alice")},
			b:    setup{cluster: ours, members: both, tls: newAuthority(t).issue(t, t.TempDir(), "bob")},
			code: codes.Unavailable, says: []string{"not signed by this cluster's CA", "bob"}, inTheLog: "bad certificate",
		},
		"in the clear to TLS": {
			a: setup{cluster: ours, members: both}, b: setup{cluster: ours, members: both, tls: cert("bob")},
			code: codes.Unavailable, inTheLog: "does not look like a TLS handshake",
		},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			id, means := nodeA, nodeB
			if tt.idA != "" {
				id = tt.idA
			}
			if tt.means != "" {
				means = tt.means
			}
			a, b := start(t, id, tt.a), start(t, nodeB, tt.b)
			a.Learn(means, b.addr)
			cc, err := a.Conn(means)
			if err != nil {
				t.Fatal(err)
			}
			_, err = ask(t, cc, whoCall)
			refused(t, err, tt.code, tt.says)
			_, err = askStream(t, cc)
			refused(t, err, tt.code, tt.says)
			if tt.inTheLog != "" {
				b.log.waitFor(t, tt.inTheLog)
				return
			}
			for _, s := range tt.says {
				b.log.waitFor(t, s)
			}
			if n := strings.Count(b.log.String(), "rejected"); n != 1 {
				t.Errorf("logged %d times:\n%s", n, b.log)
			}
			if got, err := ask(t, cc, joinCall); tt.joins && (err != nil || got != id) {
				t.Errorf("joining: %q, %v", got, err)
			}
		})
	}
}

func refused(t *testing.T, err error, code codes.Code, says []string) {
	t.Helper()
	if status.Code(err) != code {
		t.Fatalf("got %v, want %v", err, code)
	}
	for _, s := range says {
		if !strings.Contains(err.Error(), s) {
			t.Errorf("%q does not name %q", err, s)
		}
	}
}

func TestStrangers(t *testing.T) {
	b := start(t, nodeB, setup{cluster: ours, members: map[string]string{nodeA: ""}})
	for name, tt := range map[string]struct {
		says []string
		md   []string
	}{
		"no node":       {[]string{nodeB, "did not identify itself as a Runnel node"}, nil},
		"other version": {[]string{nodeA, `"2"`, nodeB, `"1"`}, []string{keyNode, nodeA, keyCluster, ours, keyProtocol, "2"}},
	} {
		t.Run(name, func(t *testing.T) {
			ctx := metadata.AppendToOutgoingContext(t.Context(), tt.md...)
			a := start(t, nodeA, setup{cluster: ours})
			cc, err := grpc.NewClient(b.addr, grpc.WithTransportCredentials(a.dialCredentials("")))
			if err != nil {
				t.Fatal(err)
			}
			defer cc.Close()
			err = cc.Invoke(ctx, joinCall, &emptypb.Empty{}, &emptypb.Empty{})
			refused(t, err, codes.FailedPrecondition, tt.says)
		})
	}
}

func TestDialAddr(t *testing.T) {
	ca := newAuthority(t)
	a := start(t, nodeA, setup{tls: ca.issue(t, t.TempDir(), "alice")})
	b := start(t, nodeB, setup{cluster: ours, tls: ca.issue(t, t.TempDir(), "bob")})
	cc, err := a.DialAddr(b.addr)
	if err != nil {
		t.Fatal(err)
	}
	defer cc.Close()
	if got, err := ask(t, cc, joinCall); got != nodeA || err != nil {
		t.Errorf("joining: %q, %v", got, err)
	}
}

// A node that comes back elsewhere is found there, and who is now at its old
// address does not take its calls.
func TestAddressChanges(t *testing.T) {
	members := map[string]string{nodeA: "", nodeB: "", nodeC: ""}
	s := setup{cluster: ours, members: members}
	a, b, c := start(t, nodeA, s), start(t, nodeB, s), start(t, nodeC, s)
	a.Learn(nodeB, c.addr)
	old, err := a.Conn(nodeB)
	if err != nil {
		t.Fatal(err)
	}
	_, err = ask(t, old, whoCall)
	refused(t, err, codes.FailedPrecondition, []string{nodeB, nodeC})
	if got, err := ask(t, conn(t, a, b), whoCall); got != nodeA || err != nil {
		t.Errorf("at the new address: %q, %v", got, err)
	}
	if _, err := ask(t, old, whoCall); status.Code(err) != codes.Canceled {
		t.Errorf("the old connection: %v", err)
	}
	if again := conn(t, a, b); again == old {
		t.Error("the old connection is given out")
	}
}

func TestNewestAddressWins(t *testing.T) {
	metadata := map[string]string{nodeB: "b:1"}
	p, err := New(Config{
		Node: nodeA, Cluster: func() string { return "" }, Member: func(string) (string, bool) { return "", false },
		Address: func(node string) string { return metadata[node] },
	})
	if err != nil {
		t.Fatal(err)
	}
	at := func(want string) {
		t.Helper()
		cc, err := p.Conn(nodeB)
		if err != nil || cc.Target() != "passthrough:///"+want {
			t.Errorf("connected with %v, error %v; want %s", cc.Target(), err, want)
		}
	}
	at("b:1")
	p.Learn(nodeB, "b:2")
	at("b:2")
	metadata[nodeB] = "b:3"
	at("b:3")
	p.Learn(nodeB, "b:4")
	at("b:4")
	delete(metadata, nodeB)
	at("b:4")
	if got := p.Known(); len(got) != 1 || got[nodeB] != "b:4" {
		t.Errorf("known: %v", got)
	}
	if _, err := p.Conn(nodeC); err == nil || !strings.Contains(err.Error(), nodeC) {
		t.Errorf("a node without address: %v", err)
	}
	if err := p.Close(); err != nil {
		t.Error(err)
	}
	if _, err := p.Conn(nodeB); err == nil {
		t.Error("connected after Close")
	}
}

// New certificates take effect without a restart; bad ones do not.
func TestCertificatesAreReloaded(t *testing.T) {
	ca := newAuthority(t)
	dirA, dirB := t.TempDir(), t.TempDir()
	members := map[string]string{nodeA: "alice", nodeB: "bob"}
	a := start(t, nodeA, setup{cluster: ours, members: members, tls: ca.issue(t, dirA, "mallory")})
	b := start(t, nodeB, setup{cluster: ours, members: members, tls: ca.issue(t, dirB, "bob")})
	if _, err := ask(t, conn(t, a, b), whoCall); status.Code(err) != codes.PermissionDenied {
		t.Fatalf("as mallory: %v", err)
	}
	ca.issue(t, dirA, "alice")
	reconnect := func() error {
		cc, err := a.dial(b.addr, nodeB, a.cfg.Dial)
		if err != nil {
			t.Fatal(err)
		}
		defer cc.Close()
		_, err = ask(t, cc, whoCall)
		return err
	}
	if err := reconnect(); err != nil {
		t.Fatalf("as alice: %v", err)
	}
	write(t, a.cfg.TLS.KeyFile, "EC PRIVATE KEY", []byte("half a key"))
	if err := reconnect(); err != nil {
		t.Fatalf("with the last good key: %v", err)
	}
	a.log.waitFor(t, "the previous contents stay in use")
}

func TestNewNeedsItsFiles(t *testing.T) {
	c := Config{Node: nodeA, Cluster: func() string { return "" }, Member: func(string) (string, bool) { return "", false }, Address: func(string) string { return "" }}
	good := *newAuthority(t).issue(t, t.TempDir(), "alice")
	for name, change := range map[string]func(*TLS){
		"no authority":      func(f *TLS) { f.CAFile += ".gone" },
		"empty authority":   func(f *TLS) { f.CAFile = f.KeyFile },
		"key of no one":     func(f *TLS) { f.KeyFile = f.CAFile },
		"no certificate":    func(f *TLS) { f.CertFile = "" },
		"key for the chain": func(f *TLS) { f.CertFile = f.CAFile },
	} {
		files := good
		change(&files)
		c.TLS = &files
		if _, err := New(c); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
	if _, err := New(Config{}); err == nil {
		t.Error("an empty Config is accepted")
	}
}

func TestNotesDoNotFlood(t *testing.T) {
	var out logged
	at := time.Unix(0, 0)
	n := notes{log: slog.New(slog.NewTextHandler(&out, nil)), now: func() time.Time { return at }, last: map[string]time.Time{}}
	for range 3 {
		n.warn("x", "complaint")
		n.warn("y", "complaint")
	}
	at = at.Add(noteEvery)
	n.warn("x", "complaint")
	if c := strings.Count(out.String(), "complaint"); c != 3 {
		t.Errorf("%d complaints", c)
	}
	for i := range 3 * maxNotes {
		n.warn(strings.Repeat("z", i), "complaint")
	}
	if len(n.last) > maxNotes {
		t.Errorf("%d callers are remembered", len(n.last))
	}
}

// logged is a log that can be read while it is written.
type logged struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (l *logged) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.Write(b)
}

func (l *logged) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.String()
}

func (l *logged) waitFor(t *testing.T, text string) {
	t.Helper()
	testenv.EventuallyNoError(t, "the log says "+text, func() error {
		if strings.Contains(l.String(), text) {
			return nil
		}
		return fmt.Errorf("it has:\n%s", l)
	})
}
