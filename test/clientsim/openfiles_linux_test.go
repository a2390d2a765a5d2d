package clientsim

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/node"
)

// openFiles returns the files below dir that this process has open, once for each descriptor.
func openFiles(t *testing.T, dir string) (files []string) {
	descriptors, err := filepath.Glob("/proc/self/fd/*")
	check(t, err)
	for _, fd := range descriptors {
		if target, err := os.Readlink(fd); err == nil && strings.HasPrefix(target, dir) {
			files = append(files, strings.TrimPrefix(target, dir))
		}
	}
	return files
}

// The files that a churn of streams opens are those of the store's two caches, so they must be closed
// when they are deleted. Package values tests the limit of its cache.
func TestChurnOfStreamsLeaksNoFiles(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	check(t, err)
	synctest.Test(t, func(t *testing.T) {
		n, err := node.Start(t.Context(), node.Config{DataDir: dir, Logger: slog.New(slog.DiscardHandler), Broker: broker.Config{DataGroups: 1, TailCacheBytes: 1}})
		check(t, err)
		defer func() { check(t, n.Close(context.Background())) }()
		check(t, n.Ready(t.Context()))
		before := openFiles(t, dir)
		for i := range 12 {
			churn(t, n.Broker(), fmt.Sprint("s", i))
		}
		time.Sleep(time.Minute)
		after, tables := openFiles(t, dir), map[string]bool{}
		for _, file := range after {
			if strings.HasSuffix(file, " (deleted)") || tables[file] {
				t.Errorf("%s has leaked", file)
			}
			if strings.HasSuffix(file, ".sst") {
				tables[file] = true
			}
		}
		if len(after)-len(tables) > len(before)+1 { // the current journal file may be open for reading too
			t.Errorf("open before the churn: %v\nand after it: %v", before, after)
		}
	})
	if left := openFiles(t, dir); len(left) > 0 {
		t.Errorf("a closed node has left %v open", left)
	}
}

// churn creates a stream, writes and reads it, and deletes it.
func churn(t *testing.T, b *broker.Broker, name string) {
	ctx, data := t.Context(), make([]byte, 300<<10)
	_, _ = rand.Read(data) // never fails
	check(t, b.CreateStream(ctx, broker.StreamSpec{Name: name, Shards: 1}))
	time.Sleep(time.Second)
	for range 3 {
		results, err := b.Put(ctx, name, []broker.PutRecord{{PartitionKey: "k", Data: data}})
		check(t, err)
		check(t, results[0].Err)
	}
	token, err := b.Iterator(ctx, name, firstShard, broker.From{Kind: broker.TrimHorizon})
	check(t, err)
	if read, err := b.Read(ctx, token, 10); err != nil || len(read.Blocks) == 0 {
		t.Fatalf("read %d blocks: %v", len(read.Blocks), err)
	}
	check(t, b.DeleteStream(ctx, name, true))
	time.Sleep(15 * time.Second)
}
