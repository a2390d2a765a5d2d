package broker

import (
	"context"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// watching watches the first shard of a stream. The channel is closed when that is over.
func (n *node) watching(ctx context.Context, name string, next stream.Position) <-chan struct{} {
	woken := make(chan struct{})
	n.Watch(ctx, name, stream.ShardName(0), next, func() { close(woken) })
	return woken
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func TestWatch(t *testing.T) {
	n := startNode(t, storage.NewCrashableMem(), Config{DataGroups: 1})
	ctx := t.Context()
	wakes := func(by string, woken <-chan struct{}) {
		t.Helper()
		testenv.Eventually(t, "woken by "+by, func() bool { return isClosed(woken) })
	}
	for _, name := range []string{"quiet", "busy", "split", "deleted"} {
		n.create(name, 1)
	}
	n.put("quiet", "k", "read already")
	quiet := n.watching(ctx, "quiet", n.groups.Get(1).Machine.NextPosition())
	busy, split, deleted := n.watching(ctx, "busy", 0), n.watching(ctx, "split", 0), n.watching(ctx, "deleted", 0)

	n.put("busy", "k", "new")
	wakes("a record", busy)
	wakes("a record that was there", n.watching(ctx, "busy", 0))
	if isClosed(split) || isClosed(deleted) {
		t.Error("woken by the records of another stream")
	}
	if err := n.SplitShard(ctx, "split", stream.ShardName(0), stream.HashKey{Hi: 1}); err != nil {
		t.Fatal(err)
	}
	wakes("a split", split)
	if err := n.DeleteStream(ctx, "deleted", true); err != nil {
		t.Fatal(err)
	}
	wakes("a deletion", deleted)
	wakes("a stream that is not there", n.watching(ctx, "none", 0))

	brief, cancel := context.WithCancel(ctx)
	given := n.watching(brief, "quiet", stream.MaxPosition)
	cancel()
	wakes("its context", given)
	if isClosed(quiet) {
		t.Error("woken without a reason")
	}
	n.stop()
	wakes("the end of the broker", quiet)
}
