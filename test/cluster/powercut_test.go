//go:build faults

package cluster

import (
	"context"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/blockmix"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
	"github.com/runnel-io/runnel/test/faults/lossyfs"
	"github.com/runnel-io/runnel/test/internal/workload"
)

// TestPowerCuts cuts the power of one node, of two and of all three at once, whose disks
// lose whatever was not synced, while records are put and streams are made. So it tries also the
// file with the log of the metadata, which no disk in memory has.
func TestPowerCuts(t *testing.T) {
	program(t)
	rng, disks, dirs := testenv.Rand(t), map[int]*lossyfs.Disk{}, map[int]string{}
	for n := 1; n <= founders; n++ {
		disks[n] = lossyDisk(t)
		dirs[n] = filepath.Join(disks[n].Mountpoint(), "data")
	}
	c := found(t, dirs)
	c.create(shards)
	l, made := c.load(pace, 1, 2, 3), 0
	cut := func(victims []int) {
		for _, n := range victims {
			c.nodes[n].Kill()
		}
		for _, n := range victims {
			if err := disks[n].Cut(rng); err != nil {
				t.Fatal(err)
			}
		}
		for _, n := range victims {
			c.launch(n)
		}
	}
	rounds := size(t, "RUNNEL_FUSE_CUTS", 6)
	for i := range rounds {
		victims := rng.Perm(founders)[:1+i%founders]
		for v := range victims {
			victims[v]++
		}
		more := c.makeStreams(made, 1+rng.IntN(5), func() { cut(victims) })
		if i%2 == 1 {
			time.Sleep(time.Duration(rng.IntN(500)) * time.Millisecond) // amid the start
			cut(victims)
		}
		c.ready(victims...)
		l.back(1, 2, 3)
		c.hasStreams(made, more)
		made = more
	}
	t.Logf("%d rounds of power cuts, %d streams made", rounds, made)
	l.verify(1, 2, 3)
	if err := workload.CountBlocks(t, addr(1, grpcPort), streamName).Want(blockmix.Plain, blockmix.Fast); err != nil {
		t.Error(err)
	}
	c.stop()
}

func lossyDisk(t *testing.T) *lossyfs.Disk {
	t.Helper()
	disk, err := lossyfs.Mount(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := disk.Unmount(); err != nil {
			t.Error(err)
		}
	})
	return disk
}

// makeStreams makes one stream after the other, has something done when there are so many
// more, amid the making of the next, and tells the number of the first that was not acknowledged.
func (c *cluster) makeStreams(from, more int, then func()) (next int) {
	c.t.Helper()
	ctx, cancel := context.WithCancel(c.t.Context())
	cl, made, ended := c.connect(anyNode), atomic.Int64{}, make(chan struct{})
	go func() {
		defer close(ended)
		for ctx.Err() == nil {
			err := cl.CreateStream(ctx, madeName(from+int(made.Load())), client.StreamSpec{Shards: 1})
			if err == nil || stream.CodeOf(err) == stream.CodeInUse { // stored by a call whose outcome was unknown
				made.Add(1)
				continue
			}
			time.Sleep(5 * time.Millisecond)
		}
	}()
	eventually(c.t, time.Minute, "streams are made", func() bool { return made.Load() >= int64(more) })
	then()
	cancel()
	<-ended
	return from + int(made.Load())
}

func madeName(n int) string { return fmt.Sprintf("made-%d", n) }

// hasStreams looks for streams whose making was acknowledged.
func (c *cluster) hasStreams(from, to int) {
	c.t.Helper()
	cl := c.connect(1)
	for n := from; n < to; n++ {
		var err error
		eventually(c.t, 30*time.Second, "the metadata are served", func() bool {
			_, err = cl.DescribeStream(c.bounded(), madeName(n))
			return stream.CodeOf(err) != stream.CodeUnavailable
		})
		if err != nil {
			c.t.Fatalf("stream %s, which was acknowledged: %v", madeName(n), err)
		}
	}
}
