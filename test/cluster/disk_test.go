//go:build faults

package cluster

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/faults/lossyfs"
)

// Of docs/start/command-line.md.
const exitDiskFull = 5

// stopTimeout is twice the time that a node gives itself to stop.
const stopTimeout = 20 * time.Second

// smallDisk is a file system of its own, of so many MiB.
func smallDisk(t *testing.T, size string) string {
	t.Helper()
	program(t)
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+size); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, 0); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// fill makes a file that leaves so many bytes of the disk free.
func fill(t *testing.T, path string, leave uint64) {
	t.Helper()
	var st syscall.Statfs_t
	if err := syscall.Statfs(filepath.Dir(path), &st); err != nil {
		t.Fatal(err)
	}
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Fallocate(int(f.Fd()), 0, 0, int64(st.Bavail*uint64(st.Bsize)-leave)); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
}

// exhaust takes every byte there is, while others write too.
func exhaust(t *testing.T, path string) {
	t.Helper()
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for piece := make([]byte, 1<<20); len(piece) > 0; {
		switch _, err := f.Write(piece); {
		case errors.Is(err, syscall.ENOSPC):
			piece = piece[:len(piece)/2]
		case err != nil:
			t.Fatal(err)
		}
	}
}

// lead makes a node lead at least one data group.
func (c *cluster) lead(n int) {
	c.t.Helper()
	if c.leader(1) == n || c.leader(2) == n || c.leader(3) == n {
		return
	}
	cl := c.operate(n)
	eventually(c.t, 20*time.Second, "a node takes the lead of a group", func() bool {
		return cl.Transfer(c.bounded(), 1, c.id(n)) == nil && c.leader(1) == n
	})
}

// TestFullDisk fills the disk of a leader: first so far that it refuses puts, then to
// the last byte, so that it ends. The others go on.
func TestFullDisk(t *testing.T) {
	disk := smallDisk(t, "512m")
	filler := filepath.Join(disk, "filler")
	c := found(t, map[int]string{1: filepath.Join(disk, "data")})
	c.create(shards)
	l := c.load(pace, 1, 2, 3)

	c.lead(1)
	const lessThanReserve = 160 << 20
	l.outage("the disk of a leader is as good as full", []int{1, 2, 3}, func() {
		fill(t, filler, lessThanReserve)
		id := c.id(1)
		eventually(t, 20*time.Second, "a node with a full disk leads nothing", func() bool {
			s := c.status(2)
			return !slices.ContainsFunc(s.Groups, func(g client.GroupStatus) bool { return g.Leader == id || g.Leader == "" })
		})
	})
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	l.back(1, 2, 3)

	c.lead(1)
	l.outage("the disk of a leader is full to the last byte", []int{2, 3}, func() { exhaust(t, filler) })
	if p := c.nodes[1]; !p.Running() {
		if p.Wait() != exitDiskFull {
			t.Errorf("the node with the full disk ended with code %d\n%s", p.Wait(), p.LogTail())
		}
	} else {
		p.Kill()
	}
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	c.start(1)
	l.back(1, 2, 3)
	l.verify(1, 2, 3)
	c.stop()
}

// overfill creates a stream that is too large for the disk of node 3, and returns its name.
func (c *cluster) overfill(disk string) string {
	c.t.Helper()
	const name, recordBytes = "big", 500_000
	cl := c.connect(1)
	if err := cl.CreateStream(c.bounded(), name, client.StreamSpec{Shards: shards}); err != nil {
		c.t.Fatal(err)
	}
	if _, err := cl.WaitActive(c.bounded(), name); err != nil {
		c.t.Fatal(err)
	}
	total, _ := diskSpace(c.t, disk)
	data := testenv.Noise("", recordBytes)
	for i := range total/recordBytes + 20 {
		testenv.EventuallyNoError(c.t, "the other nodes take a record", func() error {
			_, err := cl.Put(c.bounded(), name, client.Record{PartitionKey: fmt.Sprint(i), Data: data})
			return err
		})
	}
	return name
}

func diskSpace(t *testing.T, disk string) (total, free uint64) {
	t.Helper()
	var st syscall.Statfs_t
	if err := syscall.Statfs(disk, &st); err != nil {
		t.Fatal(err)
	}
	return st.Blocks * uint64(st.Bsize), st.Bavail * uint64(st.Bsize)
}

func (c *cluster) hasFullDiskAlarm(n int) bool {
	c.t.Helper()
	alarms, err := c.nodes[n].Metric("runnel_health_conditions", `kind="disk_full"`)
	return err != nil || alarms > 0
}

// deleteAndRecover deletes a stream, and waits until node 3 can stand in for node 2.
func (c *cluster) deleteAndRecover(name string, l *load) {
	c.t.Helper()
	if err := c.connect(3).DeleteStream(c.bounded(), name); err != nil {
		c.t.Fatal(err)
	}
	deleted, id := time.Now(), c.id(3)
	eventually(c.t, 3*time.Minute, "the node has space and votes in every group", func() bool {
		return !c.hasFullDiskAlarm(3) && !slices.ContainsFunc(c.status(1).Groups, func(g client.GroupStatus) bool {
			return !slices.Contains(g.Members, client.GroupMember{Node: id, Voter: true})
		})
	})
	c.t.Logf("MEASURED a full follower was back %v after the deletion", time.Since(deleted).Round(time.Millisecond))
	c.nodes[2].Stop()
	l.back(1, 3)
	l.verify(1, 3)
	c.stop()
}

// TestFullFollower gives one node a disk that is too small for a stream. The node stays up, starts
// again, and catches up once the stream is deleted.
func TestFullFollower(t *testing.T) {
	disk := smallDisk(t, "384m")
	c := foundWith(t, map[int]string{3: filepath.Join(disk, "data")}, noQuotas())
	c.create(shards)
	big := c.overfill(disk)
	l := c.load(10*pace, 1, 3)
	if _, free := diskSpace(t, disk); !c.nodes[3].Running() || free < 128<<20 || !c.hasFullDiskAlarm(3) {
		t.Fatalf("the follower should run with an alarm and room to compact, but has %d bytes free\n%s", free, c.nodes[3].LogTail())
	}
	c.nodes[3].Kill()
	c.launch(3)
	l.back(1, 3)
	c.deleteAndRecover(big, l)
}

// TestWayBackFromTheLastByte follows docs/operations/full-disk.md for a directory without a free byte,
// as earlier releases left it.
func TestWayBackFromTheLastByte(t *testing.T) {
	disk, elsewhere := smallDisk(t, "512m"), t.TempDir()
	c := foundWith(t, map[int]string{3: filepath.Join(disk, "data")}, noQuotas())
	c.create(shards)
	big := c.overfill(disk)
	c.nodes[3].Kill()
	exhaust(t, filepath.Join(disk, "filler"))
	c.launch(3)
	if code := c.nodes[3].Wait(); code != exitDiskFull {
		t.Fatalf("a node without a free byte ended with code %d\n%s", code, c.nodes[3].LogTail())
	}

	page, err := os.ReadFile("../../docs/operations/full-disk.md")
	if err != nil {
		t.Fatal(err)
	}
	script := regexp.MustCompile("(?s)```sh\nDATA=.*?\n(.*?)```").FindSubmatch(page)
	if script == nil {
		t.Fatal("the manual has no script that sets DATA in its first line")
	}
	move := exec.CommandContext(t.Context(), "sh", "-ec", string(script[1]))
	move.Env = append(os.Environ(), "DATA="+c.dirs[3], "ELSEWHERE="+elsewhere)
	if out, err := move.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	c.launch(3)
	c.deleteAndRecover(big, c.load(10*pace, 1, 3))
}

func noQuotas() map[int][]string {
	off := []string{"--quotas", "off"}
	return map[int][]string{1: off, 2: off, 3: off}
}

// TestHungDisk hangs the disk of a leader: it must be none soon, and end when the
// disk has not answered for twenty seconds.
func TestHungDisk(t *testing.T) {
	program(t)
	disk, err := lossyfs.Mount(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		disk.Resume()
		if err := disk.Unmount(); err != nil {
			t.Error(err)
		}
	})
	c := found(t, map[int]string{1: filepath.Join(disk.Mountpoint(), "data")})
	c.create(shards)
	l := c.load(pace, 1, 2, 3)
	c.lead(1)
	victim := c.nodes[1]
	begun := time.Now()
	l.outage("the disk of a leader hangs", []int{2, 3}, disk.Hang)

	const gone = "no further writes are possible"
	eventually(t, 40*time.Second, "a node whose disk hangs ends", func() bool { return strings.Contains(victim.Log(), gone) || !victim.Running() })
	after := time.Since(begun)
	t.Logf("MEASURED a node whose disk hangs gave up after %v", after.Round(time.Millisecond))
	if after > 30*time.Second {
		t.Errorf("a node whose disk hangs gave up after %v", after)
	}
	disk.Resume() // until then the kernel keeps the process
	eventually(t, stopTimeout, "a node whose disk hung ends", func() bool { return !victim.Running() })
	if victim.Wait() == 0 {
		t.Errorf("a node whose disk hung ended with code 0")
	}
	c.start(1)
	l.back(1, 2, 3)
	l.verify(1, 2, 3)
	c.stop()
}
