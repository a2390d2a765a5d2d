package transport

import (
	"bytes"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"

	"github.com/runnel-io/runnel/internal/host/peer"
)

// peerNode is a node with the connections that it has in earnest.
type peerNode struct {
	*Transport
	*peer.Peers
	addr string
	log  *safeBuffer
}

func startPeer(t *testing.T, id, cluster string, members ...string) *peerNode {
	t.Helper()
	n := &peerNode{log: &safeBuffer{}}
	var err error
	n.Peers, err = peer.New(peer.Config{
		Node:    id,
		Cluster: func() string { return cluster },
		Member:  func(node string) (string, bool) { return "", slices.Contains(members, node) },
		Address: func(string) string { return "" },
		Logger:  slog.New(slog.NewTextHandler(n.log, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	n.Transport = New(Config{Node: id, Conn: func(node string) (grpc.ClientConnInterface, error) { return n.Conn(node) }})
	lis, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n.addr = lis.Addr().String()
	srv := grpc.NewServer(append(n.ServerOptions(), grpc.ForceServerCodecV2(Codec(encoding.GetCodecV2(proto.Name))))...)
	n.Transport.Register(srv)
	done := make(chan error, 1)
	go func() { done <- srv.Serve(lis) }()
	t.Cleanup(func() {
		if err := n.Transport.Close(); err != nil {
			t.Error(err)
		}
		if err := n.Peers.Close(); err != nil {
			t.Error(err)
		}
		srv.Stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return n
}

// A node that another one refuses says why in the error of each call, and so
// does the log of the other.
func TestRefusedByTheOtherNode(t *testing.T) {
	for name, tt := range map[string]struct {
		cluster, means string
		members        []string
		says           []string
	}{
		"a member":      {cluster: "c1", means: "b", members: []string{"a", "b"}},
		"other cluster": {cluster: "c2", means: "b", members: []string{"a", "b"}, says: []string{"c1", "c2"}},
		"no member":     {cluster: "c1", means: "b", members: []string{"b"}, says: []string{"node a is not a member of cluster c1"}},
		"other target":  {cluster: "c1", means: "x", members: []string{"a", "b"}, says: []string{"node x", "belongs to node b"}},
	} {
		t.Run(name, func(t *testing.T) {
			a, b := startPeer(t, "a", tt.cluster), startPeer(t, "b", "c1", tt.members...)
			a.Learn(tt.means, b.addr)
			ga, err := a.Group(1)
			if err != nil {
				t.Fatal(err)
			}
			gb, err := b.Group(1)
			if err != nil {
				t.Fatal(err)
			}
			answering(t, gb.(*group), polite)
			_, err = appendTo(ga.(*group), tt.means, entries(1, 1))
			if len(tt.says) == 0 && err != nil {
				t.Fatal(err)
			}
			for _, s := range tt.says {
				if err == nil || !strings.Contains(err.Error(), s) {
					t.Errorf("%v does not say %q", err, s)
				}
				if !strings.Contains(b.log.String(), s) {
					t.Errorf("the other log does not say %q:\n%s", s, b.log)
				}
			}
		})
	}
}

type safeBuffer struct {
	mu sync.Mutex
	bytes.Buffer
}

func (b *safeBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Buffer.Write(p)
}

func (b *safeBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Buffer.String()
}
