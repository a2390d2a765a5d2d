package cluster

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

func atVersion(version uint32) Config { return Config{Self: metadata.Node{Supports: version}} }

func TestStandaloneNodeUpgradesAndHostsANewKind(t *testing.T) {
	files, ctx := storage.NewCrashableMem(), testContext(t)
	n := mustOpen(t, files, atVersion(metadata.VersionDense), nil, echoKind(1))
	_, err := n.EnsureGroups(ctx, 1, 2)
	wantCode(t, err, stream.CodeInvalidArgument, "this binary supports only version 3")
	wantCode(t, n.Finalize(ctx, metadata.VersionKinds), stream.CodeInvalidArgument, "supports only format version 3")
	n.stop()

	var running atomic.Int32
	kind := echoKind(1)
	kind.Start = func(ctx context.Context, r *Replica) (func(context.Context) error, error) {
		running.Add(1)
		r.State = "started"
		return func(context.Context) error {
			if ctx.Err() != nil {
				running.Add(-1)
			}
			return nil
		}, nil
	}
	for _, count := range []int{2, 5} { // the second run keeps the groups of the first
		n = mustOpen(t, files, Config{}, nil, kind)
		if v := n.Topology().Version; count == 2 && v != metadata.VersionDense {
			t.Fatalf("opening alone raised the version to %d", v)
		}
		groups, err := n.EnsureGroups(ctx, 1, count)
		if err != nil || !slices.Equal(groups, []uint32{2, 3}) || n.Topology().Version != metadata.VersionKinds {
			t.Fatalf("groups %v at version %d: %v", groups, n.Topology().Version, err)
		}
		r := n.Replica(3)
		if got, err := r.Propose(ctx, []byte("hello")); err != nil || got != "hello" || r.ReadBarrier(ctx) != nil {
			t.Errorf("proposal: %v, %v", got, err)
		}
		if r.Kind != 1 || r.State != "started" || running.Load() != 2 || n.Replica(1).State != nil {
			t.Errorf("%d replicas run; group 3 is %+v", running.Load(), r)
		}
		if err := n.Close(ctx); err != nil {
			t.Error(err)
		}
		n.stop() // closes it a second time
		if running.Load() != 0 {
			t.Errorf("each replica must be canceled and then stopped once, but the balance is %d", running.Load())
		}
	}
	_, err = openNode(t, files, Config{}, nil)
	wantCode(t, err, stream.CodeInvalidArgument, "group 2 is of kind 1, which this binary does not support")
}

func TestOnlyASingleMemberUpgradesByItself(t *testing.T) {
	for _, members := range [][]string{{here}, {here, elsewhere}} {
		files, ctx := storage.NewCrashableMem(), testContext(t)
		mustOpen(t, files, atVersion(metadata.VersionDense), nil).stop()
		n := mustOpen(t, files, Config{Bootstrap: true}, answers{}, echoKind(1))
		wantCode(t, n.RequireVersion(ctx, metadata.VersionKinds, "tables"), stream.CodeUnavailable, "forming")
		n.must(&metadata.Complete{Group: 1, Voters: []string{here}}, &metadata.Formed{})
		if len(members) == 1 {
			if err := n.RequireVersion(ctx, metadata.VersionKinds, "tables"); err != nil || n.Topology().Version != metadata.VersionKinds {
				t.Errorf("version %d: %v", n.Topology().Version, err)
			}
			continue
		}
		n.must(join(elsewhere))
		_, err := n.EnsureGroups(ctx, 1, 1)
		wantCode(t, err, stream.CodeInvalidArgument, "the echo service requires format version 4, but the cluster uses version 3; upgrade every node, then run `runnel cluster finalize`")
		before := n.meta.Index()
		_, err = n.ProposeMetadata(ctx, &metadata.AddGroups{Kind: 1, Count: 1, Homes: []string{here}})
		wantCode(t, err, stream.CodeInvalidArgument, "runnel cluster finalize")
		if n.meta.Index() != before {
			t.Error("a command that older nodes cannot decode reached the log")
		}
	}
}

func TestFailedStartLeavesNoReplica(t *testing.T) {
	failure := errors.New("cannot start")
	kind := echoKind(1)
	kind.Start = func(context.Context, *Replica) (func(context.Context) error, error) { return nil, failure }
	n := mustOpen(t, storage.NewCrashableMem(), Config{}, nil, kind)
	if _, err := n.EnsureGroups(testContext(t), 1, 0); !errors.Is(err, failure) || n.Replica(2) != nil {
		t.Fatalf("got %v", err)
	}
	failure = nil
	if groups, err := n.EnsureGroups(testContext(t), 1, 0); err != nil || len(groups) != 1 {
		t.Errorf("the second attempt: %v, %v", groups, err)
	}
}
