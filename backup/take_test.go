package backup

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// cluster is a Source of made-up rows.
type cluster struct {
	id       string
	groups   map[uint32]*content
	pending  int
	thaw     error
	failAt   int // the call of Rows that fails
	reads    int
	released int
	pinned   []uint32
	frozen   bool
}

type content struct {
	state    int // rows
	segments []Segment
}

func newCluster() *cluster {
	c := &cluster{id: "c1", groups: map[uint32]*content{0: {state: 10}}}
	for g := uint32(1); g <= 2; g++ {
		c.groups[g] = &content{state: 20}
		c.grow(g, 3)
	}
	return c
}

// grow closes the open segment and adds others, of which the last is open.
func (c *cluster) grow(group uint32, n int) {
	x := c.groups[group]
	for i := range x.segments {
		x.segments[i].Closed = true
	}
	for i := range n {
		number := uint64(len(x.segments) + 1)
		x.segments = append(x.segments, Segment{Segment: number, Last: number * 100, Blocks: 30, Size: 3000, Closed: i < n-1})
	}
}

func (c *cluster) Freeze(context.Context, Token, time.Duration) (Frozen, error) {
	c.frozen = true
	c.pending = max(0, c.pending-1)
	return Frozen{Cluster: c.id, Groups: uint32(len(c.groups) - 1), Pending: c.pending}, nil
}

func (c *cluster) Thaw(context.Context, Token) error {
	c.frozen = false
	return c.thaw
}

func (c *cluster) Pin(_ context.Context, _ Token, group uint32) (Pin, error) {
	if !c.frozen || c.pending > 0 {
		return Pin{}, errors.New("pinned at the wrong time")
	}
	c.pinned = append(c.pinned, group)
	return Pin{Group: group, Node: "n", Index: 7}, nil
}

func (c *cluster) Segments(_ context.Context, _ Token, p Pin, after Segment) ([]Segment, bool, error) {
	all := c.groups[p.Group].segments
	at := int(after.Segment)
	return all[at:min(at+2, len(all))], at+2 < len(all), nil
}

func (c *cluster) Rows(_ context.Context, _ Token, p Pin, of Segment, from []byte) (rows, next []byte, err error) {
	if c.reads++; c.reads == c.failAt {
		return nil, nil, errors.New("the node is gone")
	}
	n := uint64(c.groups[p.Group].state)
	if of.Segment != 0 {
		n = of.Blocks
	}
	at := uint64(0)
	if len(from) > 0 {
		at = binary.BigEndian.Uint64(from)
	}
	for ; at < n; at++ {
		rows = AppendRow(rows, fmt.Appendf(nil, "%d/%d/%04d", p.Group, of.Segment, at), []byte("value"))
		if len(rows) > 200 {
			return rows, binary.BigEndian.AppendUint64(nil, at+1), nil
		}
	}
	return rows, nil, nil
}

func (c *cluster) Release(context.Context, Token, Pin) error {
	c.released++
	return nil
}

// salts keeps apart what begins in one millisecond.
var salts = rand.NewChaCha8([32]byte{1})

func options() Options {
	return Options{Random: salts, Now: time.Now, Program: "test"}
}

func mustTake(t *testing.T, c *cluster, to Place, o Options) *Manifest {
	t.Helper()
	c.released, c.pinned = 0, nil
	m, err := Take(t.Context(), c, to, o)
	if err != nil {
		t.Fatal(err)
	}
	if c.released != len(c.groups) || c.frozen || c.pinned[len(c.pinned)-1] != 0 {
		t.Fatalf("%d groups were released, frozen is %v, pinned were %v", c.released, c.frozen, c.pinned)
	}
	if err := Verify(t.Context(), to, m, nil); err != nil {
		t.Fatal(err)
	}
	return m
}

func TestBackupsShareClosedSegments(t *testing.T) {
	c, to, o := newCluster(), Dir(t.TempDir()), options()
	c.pending = 3
	first := mustTake(t, c, to, o)
	c.grow(1, 2)
	reads := c.reads
	second := mustTake(t, c, to, o)
	// Group 1: its segments 3 (was open, is the same file), 4 and 5; group 2: segment
	// 3, which is open. Every group: its state.
	if got := c.reads - reads; got > 50 || second.Written >= first.Written {
		t.Errorf("the second backup read %d times and wrote %d bytes, the first wrote %d", got, second.Written, first.Written)
	}
	if first.Written != first.Bytes() || second.Bytes() <= first.Bytes() {
		t.Errorf("the first has %d bytes and wrote %d, the second has %d", first.Bytes(), first.Written, second.Bytes())
	}
	again, err := Load(t.Context(), to, "")
	if err != nil || again.Bytes() != second.Bytes() {
		t.Fatalf("loaded %+v, %v", again, err)
	}
	c.id = "c2" // another cluster's segments are not these
	other := mustTake(t, c, to, o)
	if len(other.Groups[1].Segments) != 5 || other.Written != 0 {
		t.Errorf("another cluster: %+v", other)
	}
}

func TestInterruptedBackupGoesOn(t *testing.T) {
	c, to, o := newCluster(), Dir(t.TempDir()), options()
	c.failAt = 20
	if _, err := Take(t.Context(), c, to, o); err == nil || !strings.Contains(err.Error(), "the node is gone") {
		t.Fatalf("it failed with %v", err)
	}
	if _, err := Load(t.Context(), to, ""); !errors.Is(err, ErrNotFound) {
		t.Fatalf("an interrupted backup counts: %v", err)
	}
	complete, interrupted, err := List(t.Context(), to)
	if err != nil || len(complete) != 0 || len(interrupted) != 1 {
		t.Fatalf("listed are %v, %v, %v", complete, interrupted, err)
	}
	whole := newCluster()
	mustTake(t, whole, Dir(t.TempDir()), options())
	reads := c.reads
	mustTake(t, c, to, o)
	if got := c.reads - reads; got >= whole.reads {
		t.Errorf("it read %d times, as without an earlier one", got)
	}
	if _, interrupted, _ = List(t.Context(), to); len(interrupted) != 0 {
		t.Errorf("left are %v", interrupted)
	}
}

func TestFreezeThatDidNotHoldIsNoBackup(t *testing.T) {
	c, to := newCluster(), Dir(t.TempDir())
	c.thaw = errors.New("it has not held")
	if _, err := Take(t.Context(), c, to, options()); !errors.Is(err, c.thaw) {
		t.Fatalf("it ended with %v", err)
	}
	if complete, _, _ := List(t.Context(), to); len(complete) != 0 {
		t.Fatal("there is a backup")
	}
	if c.released != 3*pinAttempts {
		t.Errorf("%d groups were released", c.released)
	}
}

// Every byte of every file is guarded, and damage is told by the file's name.
func TestDamageIsNamed(t *testing.T) {
	c, dir := newCluster(), t.TempDir()
	m := mustTake(t, c, Dir(dir), options())
	files, err := filepath.Glob(filepath.Join(dir, "data/*/*"))
	if err != nil || len(files) == 0 {
		t.Fatalf("%v, %v", files, err)
	}
	for _, file := range append(files, filepath.Join(dir, "backups", m.ID+".json")) {
		good, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, bad := range [][]byte{good[:len(good)-1], append(bytes.Clone(good), 0), flipped(good, 0), flipped(good, len(good)/2), nil} {
			if err := os.WriteFile(file, bad, 0o600); err != nil {
				t.Fatal(err)
			}
			m, err := Load(t.Context(), Dir(dir), "")
			if err == nil {
				err = Verify(t.Context(), Dir(dir), m, nil)
			}
			if !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), filepath.Base(file)) {
				t.Fatalf("%s: %v", file, err)
			}
		}
		if err := os.WriteFile(file, good, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Remove(files[0]); err != nil {
		t.Fatal(err)
	}
	if err := Verify(t.Context(), Dir(dir), m, nil); !errors.Is(err, ErrDamaged) {
		t.Errorf("a missing file: %v", err)
	}
}

func flipped(b []byte, at int) []byte {
	b = bytes.Clone(b)
	b[at] ^= 1
	return b
}

func FuzzEachRow(f *testing.F) {
	f.Add(AppendRow(AppendRow(nil, []byte("k"), []byte("value")), nil, nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		var again []byte
		err := EachRow(b, func(k, v []byte) error {
			again = AppendRow(again, k, v)
			return nil
		})
		if err == nil && len(again) > len(b) {
			t.Errorf("%x reads as %x", b, again)
		}
	})
}

// slowCluster takes a minute for each page, and drops unused pins as a node does.
type slowCluster struct {
	*cluster

	now  time.Duration
	used map[uint32]time.Duration
}

func (c *slowCluster) Segments(ctx context.Context, t Token, p Pin, after Segment) ([]Segment, bool, error) {
	if c.now-c.used[p.Group] < 15*time.Minute {
		c.used[p.Group] = c.now
	}
	return c.cluster.Segments(ctx, t, p, after)
}

func (c *slowCluster) Rows(ctx context.Context, t Token, p Pin, of Segment, from []byte) (rows, next []byte, err error) {
	if c.now += time.Minute; c.now-c.used[p.Group] >= 15*time.Minute {
		return nil, nil, errors.New("the pin has expired")
	}
	c.used[p.Group] = c.now
	return c.cluster.Rows(ctx, t, p, of, from)
}

func TestLongBackupKeepsItsPins(t *testing.T) {
	c, o := &slowCluster{cluster: newCluster(), used: map[uint32]time.Duration{}}, options()
	c.grow(1, 10)
	o.Now = func() time.Time { return time.Unix(0, 0).Add(c.now) }
	if _, err := Take(t.Context(), c, Dir(t.TempDir()), o); err != nil || c.now < 30*time.Minute {
		t.Fatalf("after %v: %v", c.now, err)
	}
}
