package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	here      = "000000000000000a"
	elsewhere = "000000000000000b"
)

func testContext(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	t.Cleanup(cancel)
	return ctx
}

func wantCode(t *testing.T, err error, code stream.Code, text string) {
	t.Helper()
	if e, ok := errors.AsType[*stream.Error](err); !ok || e.Code != code || !strings.Contains(e.Message, text) {
		t.Fatalf("got %v (%v), want %v with %q", err, stream.CodeOf(err), code, text)
	}
}

// echo is a state machine without state, whose result is the command.
type echo struct{}

func (echo) Restore(storage.Reader) error                               { return nil }
func (echo) Published(uint64)                                           {}
func (echo) Export(storage.Reader, func(key, value []byte) error) error { return nil }
func (echo) Spans() []storage.Span                                      { return nil }

func (echo) ApplyBatch(_ *storage.Batch, entries []raftlog.Committed) (results []any, err error) {
	for _, e := range entries {
		results = append(results, string(e.Command))
	}
	return results, nil
}

func echoKind(id uint8) Kind {
	return Kind{ID: id, Name: "the echo service", NewMachine: func(uint32) raftlog.StateMachine { return echo{} }}
}

// node is a Cluster whose initial groups run echo.
type node struct {
	*Cluster
	t    *testing.T
	stop func() // may be called more than once
}

func startNode(t *testing.T) *node {
	t.Helper()
	return mustOpen(t, storage.NewCrashableMem(), Config{}, nil)
}

func mustOpen(t *testing.T, files storage.FS, cfg Config, peers Peers, kinds ...Kind) *node {
	t.Helper()
	n, err := openNode(t, files, cfg, peers, kinds...)
	if err == nil && peers == nil {
		err = n.Ready(testContext(t))
	}
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func openNode(t *testing.T, files storage.FS, cfg Config, peers Peers, kinds ...Kind) (*node, error) {
	t.Helper()
	store, err := storage.Open(storage.Config{Dir: "data", FS: files})
	if err != nil {
		return nil, err
	}
	host, err := raftlog.NewHost(raftlog.Config{NodeID: here, Store: store, FS: files})
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	cfg.Self.ID = here
	n := &node{t: t, Cluster: New(cfg, Deps{Store: store, Host: host, Metadata: metadata.New(metadata.Config{}), Peers: peers})}
	for _, k := range append(kinds, echoKind(metadata.KindShards)) {
		n.AddKind(k)
	}
	n.stop = sync.OnceFunc(func() {
		ctx := context.Background()
		if err := errors.Join(n.Close(ctx), host.Close(ctx), store.Close()); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(n.stop)
	if err := n.Open(testContext(t)); err != nil {
		n.stop()
		return nil, err
	}
	return n, nil
}

func (n *node) must(commands ...metadata.Command) {
	n.t.Helper()
	for _, c := range commands {
		if _, err := n.ProposeMetadata(testContext(n.t), c); err != nil {
			n.t.Fatalf("%+v: %v", c, err)
		}
	}
}

func join(id string) *metadata.Join {
	return &metadata.Join{Node: metadata.Node{ID: id, Supports: metadata.ProgramVersion}}
}

// answers maps each node to the leader that it names. A node that names none is frozen.
type answers map[string]string

func (a answers) Call(ctx context.Context, node, _ string, _ []byte) ([]byte, error) {
	if a[node] == "" {
		<-ctx.Done()
		return nil, stream.Wrap(stream.CodeUnavailable, ctx.Err(), "no response")
	}
	return json.Marshal(a[node])
}

// bystander returns a Cluster that has no replica of any group.
func bystander(t *testing.T, peers Peers) *Cluster {
	c := New(Config{}, Deps{Peers: peers, Metadata: metadata.New(metadata.Config{})})
	t.Cleanup(c.cancel)
	return c
}
