package capping

import (
	"context"
	"fmt"
	"maps"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker/internal/meter"
	"github.com/runnel-io/runnel/broker/internal/shardview"
	"github.com/runnel-io/runnel/broker/internal/testnode"
	"github.com/runnel-io/runnel/broker/internal/undo"
	"github.com/runnel-io/runnel/broker/internal/unread"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/storage"
)

// faultyDisk delays or fails scans.
type faultyDisk struct {
	storage.Reader
	slow, broken atomic.Bool
}

func (d *faultyDisk) NewIter(lower, upper []byte) (*storage.Iter, error) {
	if d.slow.Load() {
		time.Sleep(time.Second)
	}
	if d.broken.Load() {
		return nil, storage.ErrCorrupt
	}
	return d.Reader.NewIter(lower, upper)
}

// scraped is a node whose streams each span two groups. One group is measured through disk.
type scraped struct {
	*testnode.Node
	svc     *Service
	streams []*metadata.Stream
	faulty  *replica
	disk    faultyDisk
}

func startScraped(t *testing.T) *scraped {
	n := &scraped{}
	n.Node = testnode.Start(t, testnode.Config{Cluster: cluster.Config{DataGroups: 2}}, func(node *testnode.Node) {
		n.svc = New(node.Groups, node.Control, unread.New(node.Groups, node.Control, shardview.New(node.Groups, node.Keys)), undo.New(node.Groups, node.Control, nil, 100))
	})
	for i := range 8 {
		n.streams = append(n.streams, n.Create(fmt.Sprint("s", i), 2))
	}
	n.disk.Reader, n.faulty = n.Cluster.Store(), n.svc.replica(n.streams[0].OpenShards()[0].Group)
	n.faulty.meter = meter.New(&n.disk, n.faulty.Machine)
	n.putToAll()
	return n
}

func (n *scraped) putToAll() {
	for _, s := range n.streams {
		for _, sh := range s.OpenShards() {
			n.Append(sh, "record")
		}
	}
}

func (n *scraped) trueSizes() map[string]meter.Size {
	byID, byName := n.svc.Sizes(n.T.Context(), n.streams), map[string]meter.Size{}
	for _, s := range n.streams {
		byName[s.Name] = byID[s.ID]
	}
	return byName
}

func (n *scraped) wantScrape(want map[string]meter.Size) {
	n.T.Helper()
	began, got := time.Now(), map[string]meter.Size{}
	for _, s := range n.svc.LedSizes(n.T.Context()) {
		got[s.Stream] = s.Size
	}
	if took := time.Since(began); took > time.Second || !maps.Equal(got, want) {
		n.T.Errorf("got %v after %v, want %v within a second", got, took, want)
	}
}

func TestScrapesDoNotWaitForSlowScans(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startScraped(t)
		n.disk.slow.Store(true)
		n.wantScrape(nil)
		n.wantScrape(nil)
		time.Sleep(time.Minute)
		before := n.trueSizes()
		n.putToAll()
		n.wantScrape(before)
		time.Sleep(time.Minute)
		n.wantScrape(n.trueSizes())
	})
}

func TestScrapesOmitStreamsWithAnUnreadablePart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startScraped(t)
		n.wantScrape(n.trueSizes())
		n.putToAll()
		n.disk.broken.Store(true)
		n.wantScrape(nil)
		n.disk.broken.Store(false)
		n.wantScrape(n.trueSizes())
	})
}

// Caps and shutdown wait for a turn, so its length must not grow with the number of streams.
func TestScrapesCountInShortTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startScraped(t)
		n.disk.slow.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if got := n.faulty.measureAll(ctx).sizes; len(got) != 1 {
			t.Errorf("one turn on a slow disk counted %d streams, want 1", len(got))
		}
	})
}
