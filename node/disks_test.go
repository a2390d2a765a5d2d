package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node/internal/diskspace"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
	"github.com/runnel-io/runnel/stream"
)

// sizedTrio is a cluster whose disks report what their files take, plus a filler.
type sizedTrio struct {
	*trio

	sized   [3]*faultfs.Sized
	fillers [3]atomic.Int64
	skipped atomic.Int64 // nanoseconds by which all clocks are ahead
	reserve int64
	kept    int // records in the stream "kept"
}

const sizedDiskBytes = 2 << 30

func startSizedTrio(t *testing.T) *sizedTrio {
	c, elapsed := &sizedTrio{}, testnet.Elapsed(t)
	c.trio = startTrio(t, func(i int, cfg *Config) {
		c.sized[i] = &faultfs.Sized{FS: cfg.FS, TotalBytes: sizedDiskBytes}
		cfg.FS, cfg.Heap = c.sized[i], memory.Plenty/3 // small memtables need a smaller reserve
		cfg.Broker = cfg.Broker.WithClock(
			func() time.Time { return time.Now().Add(time.Duration(c.skipped.Load())) },
			func() time.Duration { return elapsed() + time.Duration(c.skipped.Load()) })
	})
	free, _, spare, err := c.nodes[0].store.Space()
	if err != nil {
		t.Fatal(err)
	}
	c.reserve = int64(free) - spare
	c.create(testTime(t), "kept", 3)
	c.create(testTime(t), "big", 3)
	return c
}

func bytesBelow(files storage.FS, path string) (total int64) {
	info, err := files.Stat(path)
	if err != nil {
		return 0 // it was just removed
	}
	if !info.IsDir() {
		return info.Size()
	}
	names, _ := files.List(path)
	for _, name := range names {
		total += bytesBelow(files, files.PathJoin(path, name))
	}
	return total
}

// measure updates what the disks report.
func (c *sizedTrio) measure() {
	for i, disk := range c.sized {
		disk.UsedBytes.Store(uint64(bytesBelow(c.disks[i], "data") + c.fillers[i].Load()))
	}
}

// leave fills disks until so many bytes are free.
func (c *sizedTrio) leave(freeBytes int64, nodes ...int) {
	for _, i := range nodes {
		c.fillers[i].Store(sizedDiskBytes - bytesBelow(c.disks[i], "data") - freeBytes)
	}
	c.measure()
}

func (c *sizedTrio) await(what string, check func() error) {
	c.t.Helper()
	testenv.Within(c.t, 3*time.Minute, what, func() error {
		c.measure()
		err := check()
		if err != nil {
			time.Sleep(250 * time.Millisecond)
		}
		return err
	})
}

func (c *sizedTrio) put(name string, key int, data []byte) error {
	ctx, cancel := context.WithTimeout(c.t.Context(), 10*time.Second)
	defer cancel()
	results, err := c.nodes[0].Broker().Put(ctx, name, []broker.PutRecord{{PartitionKey: strconv.Itoa(key), Data: data}})
	if err == nil && results[0].Err != nil {
		return results[0].Err
	}
	return err
}

// putMiB puts so many MiB into the stream "big", and as many small records into "kept".
func (c *sizedTrio) putMiB(mib int64) {
	c.t.Helper()
	data := testenv.Noise("", 1<<20-100)
	for range mib {
		c.await("a large record is stored", func() error { return c.put("big", c.kept, data) })
		c.await("a small record is stored", func() error { return c.put("kept", c.kept, []byte(strconv.Itoa(c.kept))) })
		c.kept++
		time.Sleep(50 * time.Millisecond)
	}
}

// replicas returns a node's Raft groups, which are others after a restart or a rebuild.
func (c *sizedTrio) replicas(node int) (groups []*raftlog.Group) {
	for _, r := range c.nodes[node].Broker().Cluster().Replicas() {
		groups = append(groups, r.Raft)
	}
	return groups
}

// awaitRecovery waits until a node has no alarm and serves every kept record from its own replicas.
func (c *sizedTrio) awaitRecovery(node int) {
	c.t.Helper()
	n := c.nodes[node]
	c.await("the node leads every group", func() (err error) {
		if alarms := n.Broker().Cluster().Health().Disks().Conditions(); len(alarms) > 0 {
			return fmt.Errorf("it has the alarms %+v", alarms)
		}
		for group := uint32(1); group <= 3; group++ {
			err = errors.Join(err, n.Broker().Change(c.t.Context(), broker.Change{Op: broker.ChangeTransfer, Group: group, Node: n.ID()}))
		}
		return err
	})
	if got := c.read(testTime(c.t), node, "kept"); len(got) != c.kept {
		c.t.Errorf("the node has %d of %d records", len(got), c.kept)
	}
}

// A full follower never sees the entries that free its space.
func TestFullFollowerComesBack(t *testing.T) {
	t.Parallel()
	for name, free := range map[string]func(*sizedTrio) error{
		"deletion": func(c *sizedTrio) error { return c.nodes[2].Broker().DeleteStream(c.t.Context(), "big", false) },
		"expiry": func(c *sizedTrio) error {
			c.skipped.Add(int64(30 * time.Hour))
			c.kept = 0
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			if name == "expiry" {
				testenv.IntegrationOnly(t)
			}
			testenv.SlowUnderRace(t)
			testnet.Simulate(t, func(t *testing.T) {
				c := startSizedTrio(t)
				c.leave(c.reserve+minSpareBytes+4<<20, 2)
				c.putMiB(c.reserve/2>>20 + 16)
				before := c.replicas(2)
				time.Sleep(35 * time.Second) // longer than the controller waits for a stalled replica
				c.measure()

				full := c.nodes[2]
				if free, _, _, _ := full.store.Space(); int64(free) < c.reserve/2 {
					t.Fatalf("the follower has left %d bytes of its reserve of %d", free, c.reserve)
				}
				if !slices.Equal(c.replicas(2), before) {
					t.Error("a replica that waits for space was restarted or erased")
				}
				if alarms := full.Broker().Cluster().Health().Disks().Conditions(); len(alarms) != 1 || !strings.Contains(alarms[0].Message, "cannot catch up") {
					t.Errorf("the alarms are %+v", alarms)
				}
				if err := errors.Join(readiness(t.Context(), full), free(c)); err != nil {
					t.Fatal(err)
				}
				c.awaitRecovery(2)
			})
		})
	}
}

func TestFullFollowerKeepsItsReplicasWhenSpaceReturns(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startSizedTrio(t)
		c.putMiB(2)
		before := c.replicas(2)
		c.leave(c.reserve/4, 2)
		time.Sleep(3 * time.Second)
		c.putMiB(2)
		c.await("a replica waits", func() error {
			if len(diskspace.Waiting(c.nodes[2].Broker().Cluster())) == 0 {
				return errors.New("none does")
			}
			return nil
		})
		c.leave(1<<30, 2)
		c.awaitRecovery(2)
		if !slices.Equal(c.replicas(2), before) {
			t.Error("a replica was restarted or erased")
		}
	})
}

// A node without a replica remembers a group's leader until a put is rejected as unavailable.
func TestFullFollowerSendsCallersToTheLeader(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startSizedTrio(t)
		c.leave(c.reserve/3, 2)
		time.Sleep(10 * time.Second)
		results, err := c.nodes[2].Broker().Local().Put(testTime(t), "big", []broker.PutRecord{{PartitionKey: "k"}})
		if err != nil || stream.CodeOf(results[0].Err) != stream.CodeUnavailable {
			t.Errorf("a put that was forwarded to a full follower returned %v, %v", results, err)
		}
	})
}

// Without a quorum that has space, puts are rejected at once and a deletion still frees records.
func TestDeletionCommitsOnFullDisks(t *testing.T) {
	t.Parallel()
	for name, s := range map[string]struct {
		full   []int
		down   bool // node 2
		reason string
	}{
		"two full":              {full: []int{1, 2}, reason: "full on 2 of the 3 nodes"},
		"all full":              {full: []int{0, 1, 2}, reason: "the disk is full"},
		"one full and one down": {full: []int{1}, down: true, reason: "and 1 cannot be reached"},
	} {
		t.Run(name, func(t *testing.T) {
			if name == "two full" {
				testenv.IntegrationOnly(t)
			}
			testenv.SlowUnderRace(t)
			testnet.Simulate(t, func(t *testing.T) {
				c := startSizedTrio(t)
				c.putMiB(3)
				if s.down {
					c.close(2)
				}
				c.leave(c.reserve/3, s.full...)
				time.Sleep(10 * time.Second)
				if err := c.put("big", 0, nil); stream.CodeOf(err) != stream.CodeDiskFull || !strings.Contains(err.Error(), s.reason) {
					t.Errorf("a put returned %v, want %q", err, s.reason)
				}
				if err := c.nodes[0].Broker().DeleteStream(testTime(t), "big", false); err != nil {
					t.Fatal(err)
				}
				if !slices.Contains(s.full, 0) {
					c.leave(sizedDiskBytes/6, 0) // with more room, a freed file may stay as a spare for half an hour
				}
				c.await("the records leave the disk", func() error {
					if used := bytesBelow(c.disks[0], "data"); used > 1<<20 {
						return fmt.Errorf("%d bytes are in use", used)
					}
					return nil
				})
			})
		})
	}
}
