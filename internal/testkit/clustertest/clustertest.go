// Package clustertest helps to test code that is built on package cluster.
package clustertest

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// IDs for the node under test and for one that does not exist.
const (
	Here      = "000000000000000a"
	Elsewhere = "000000000000000b"
)

// Timeout bounds every wait in a test.
const Timeout = 20 * time.Second

// Context returns a context that ends with the test or after Timeout.
func Context(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Timeout)
	t.Cleanup(cancel)
	return ctx
}

// WantCode fails the test unless err has the code and its message contains text.
func WantCode(t *testing.T, err error, code stream.Code, text string) {
	t.Helper()
	if e, ok := errors.AsType[*stream.Error](err); !ok || e.Code != code || !strings.Contains(e.Message, text) {
		t.Fatalf("got %v (%v), want %v with %q", err, stream.CodeOf(err), code, text)
	}
}

// Peers implements cluster.Peers with a function.
type Peers func(ctx context.Context, node, name string, request []byte) ([]byte, error)

// Call calls p.
func (p Peers) Call(ctx context.Context, node, name string, request []byte) ([]byte, error) {
	return p(ctx, node, name, request)
}

// Silent is a set of peers that never respond.
var Silent = Peers(func(ctx context.Context, _, _ string, _ []byte) ([]byte, error) {
	<-ctx.Done()
	return nil, stream.Wrap(stream.CodeUnavailable, ctx.Err(), "no response")
})

// New returns an unopened Cluster of node Here on an empty store in memory, and closes both when
// the test ends. It fills in deps.Store and deps.Host, and deps.Metadata if that is nil.
func New(t *testing.T, cfg cluster.Config, deps cluster.Deps) *cluster.Cluster {
	t.Helper()
	files := storage.NewCrashableMem()
	store, err := storage.Open(storage.Config{Dir: "data", FS: files})
	if err != nil {
		t.Fatal(err)
	}
	host, err := raftlog.NewHost(raftlog.Config{NodeID: Here, Store: store, FS: files})
	if err != nil {
		t.Fatal(errors.Join(err, store.Close()))
	}
	cfg.Self.ID, cfg.Bootstrap = Here, true
	deps.Store, deps.Host = store, host
	if deps.Metadata == nil {
		deps.Metadata = metadata.New(metadata.Config{})
	}
	c := cluster.New(cfg, deps)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), Timeout)
		defer cancel()
		if err := errors.Join(c.Close(ctx), host.Close(ctx), store.Close()); err != nil {
			t.Error(err)
		}
	})
	return c
}

// Bystander returns a Cluster that is never opened, so it has no replica of any group.
func Bystander(t *testing.T, peers cluster.Peers) *cluster.Cluster {
	t.Helper()
	c := cluster.New(cluster.Config{}, cluster.Deps{Metadata: metadata.New(metadata.Config{}), Peers: peers})
	t.Cleanup(func() {
		if err := c.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return c
}

// CutOff takes the majority away from a group that c leads, by adding a voter that does not exist.
func CutOff(t *testing.T, c *cluster.Cluster, group uint32) {
	t.Helper()
	ctx, g := Context(t), c.Raft(group)
	if err := errors.Join(g.AddLearner(ctx, Elsewhere, 0), g.Promote(ctx, Elsewhere, 0)); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "the group has no leader", func() bool { return g.LeaderID() == "" })
}
