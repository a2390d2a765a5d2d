package node

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/storage/faultfs"
)

// readiness returns the result of a node's readiness check. It waits through an election of the metadata
// group, but not for the minute after which a starting node gives up on a data group.
func readiness(ctx context.Context, n *Node) error {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	return n.healthy(ctx)
}

// A node that was away is ready when it has what was written meanwhile: until then the next
// one must not be stopped. Load that comes later does not change that.
func TestReadyOnceItHasCaughtUp(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		var stalled atomic.Bool
		stands, goes := make(chan struct{}), make(chan struct{})
		c := startTrio(t, func(i int, cfg *Config) {
			if i == 2 {
				disk := cfg.FS
				cfg.FS = faultfs.Hook(disk, func(path string) error {
					if !strings.HasSuffix(path, ".log") {
						return nil
					}
					// Only the records that the node missed are this large, so it has begun to catch up.
					if size, _ := faultfs.Size(disk, path); size >= 1<<20 && !stalled.Swap(true) {
						close(stands)
						<-goes
					}
					return nil
				})
			}
		})
		ctx := testTime(t)
		c.create(ctx, "s", 3)
		c.close(2)
		for i := range 8 {
			records := []broker.PutRecord{{PartitionKey: string(rune('a' + i)), Data: testenv.Noise("", 1<<20-1)}}
			testenv.Eventually(t, "the others take a record", func() bool {
				r, err := c.nodes[0].Broker().Put(ctx, "s", records)
				return err == nil && r[0].Err == nil
			})
		}
		back := make(chan error, 1)
		go func() { back <- c.start(2, c.listen(2)) }()
		select {
		case <-stands:
		case <-ctx.Done():
			t.Fatal("it does not catch up")
		}
		select {
		case err := <-back:
			t.Errorf("it is ready amid catching up: %v", err)
			back <- err
		case <-time.After(time.Second):
		}
		close(goes)
		if err := <-back; err != nil {
			t.Fatal(err)
		}
		if err := readiness(ctx, c.nodes[2]); err != nil {
			t.Error(err)
		}
	})
}

// A data group that has lost its majority takes no node out of service: they serve the others.
func TestReadyWithoutALostGroup(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		var later atomic.Int64
		c := startTrio(t, func(_ int, cfg *Config) {
			begun := time.Now()
			cfg.Broker = cfg.Broker.WithClock(time.Now, func() time.Duration { return time.Since(begun) + time.Duration(later.Load()) })
		})
		ctx := testTime(t)
		last := c.nodes[2]
		for _, n := range c.nodes[:2] {
			n.Broker().Quarantine(2, errors.New("a block fails its checksum"))
		}
		testenv.Eventually(t, "the group has no leader", func() bool {
			s, err := last.Broker().ClusterStatus(ctx)
			return err == nil && s.Groups[2].Leader == ""
		})
		if err := readiness(ctx, last); err != nil {
			t.Errorf("it served before: %v", err)
		}

		c.close(2)
		back := make(chan error, 1)
		go func() { back <- c.start(2, c.listen(2)) }()
		select {
		case err := <-back:
			t.Errorf("it does not wait for the group: %v", err)
			back <- err
		case <-time.After(time.Second):
		}
		testenv.Eventually(t, "it gives up waiting", func() bool {
			select {
			case err := <-back:
				if err != nil {
					t.Error(err)
				}
				return true
			default: // it may not have begun to wait, so one step of the clock is not enough
				later.Add(int64(time.Minute))
				time.Sleep(time.Second)
				return false
			}
		})
	})
}
