package sandbox

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/fstest"

	"github.com/prometheus/procfs"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// fakeContainer has a limit of 1 GiB. It is full while any process in culprits lives.
// test/deploy/test_container.py uses a real one.
type fakeContainer struct {
	culprits atomic.Pointer[[]*Process]
	others   atomic.Int64 // the bytes in use without them
	samples  atomic.Int64
}

func (f *fakeContainer) Open(name string) (fs.File, error) {
	if name == "sys/fs/cgroup/memory.stat" {
		f.samples.Add(1)
	}
	used := f.others.Load()
	if culprits := f.culprits.Load(); culprits != nil && slices.ContainsFunc(*culprits, func(p *Process) bool { return state(p) != "Z" }) {
		used = 1000 << 20
	}
	return fstest.MapFS{
		"proc/self/cgroup":          {Data: []byte("0::/\n")},
		"sys/fs/cgroup/memory.max":  {Data: fmt.Appendln(nil, 1<<30)},
		"sys/fs/cgroup/memory.stat": {Data: fmt.Appendln(nil, "anon", used)},
	}.Open(name)
}

func state(p *Process) string {
	proc, _ := procfs.NewProc(p.cmd.Process.Pid)
	if stat, err := proc.Stat(); err == nil {
		return stat.State
	}
	return "Z"
}

func startHolding(t *testing.T, role string, mib int) *Process {
	cmd := play(role, strconv.Itoa(mib))
	out, _ := cmd.StdoutPipe()
	p, err := Start(cmd, Policy{Unconfined: true, Name: role})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.Stop() })
	if line, _ := bufio.NewReader(out).ReadString('\n'); line != "<nil>\n" {
		t.Fatalf("%s: %q", role, line)
	}
	return p
}

func TestWatchdogKillsTheLargestChildren(t *testing.T) {
	container := new(fakeContainer)
	defer func(original *watchdog) { children = original }(children)
	children = newWatchdog(container)
	var kills []string
	defer ObserveKills(func(k Kill) { kills = append(kills, k.Name) })()
	small, idle, large, file := startHolding(t, "allocate", 16), startHolding(t, "sleep", 0), startHolding(t, "allocate", 36), startHolding(t, "fill-file", 56)
	idle.Suspend(true)
	container.culprits.Store(&[]*Process{large, file})
	for _, p := range []*Process{file, large} {
		testenv.Eventually(t, "the child is killed", func() bool { return state(p) == "Z" })
		if err := p.Stop(); !errors.Is(err, ErrOutOfMemory) {
			t.Errorf("a large child ended with %v", err)
		}
	}
	testenv.Eventually(t, "the others return to their states", func() bool { return state(small) == "S" && state(idle) == "T" })
	if err := errors.Join(small.Stop(), idle.Stop()); errors.Is(err, ErrOutOfMemory) || !slices.Equal(kills, []string{"fill-file", "allocate"}) {
		t.Errorf("the small children ended with %v, and the kills were %v", err, kills)
	}
	testenv.Eventually(t, "the watchdog ends", func() bool {
		children.mu.Lock()
		defer children.mu.Unlock()
		return !children.running
	})
}

func TestWatchdogSparesChildrenThatDoNotMatter(t *testing.T) {
	container := new(fakeContainer)
	defer func(original *watchdog) { children = original }(children)
	children = newWatchdog(container)
	p := startHolding(t, "allocate", 36)
	container.others.Store(900 << 20)
	before := container.samples.Load()
	testenv.Eventually(t, "the child runs in a container whose margin is in use", func() bool {
		return container.samples.Load() > before+20 && state(p) == "S"
	})
	container.others.Store(1000 << 20)
	testenv.Eventually(t, "the child is killed once it holds more than is free", func() bool { return state(p) == "Z" })
}

func TestInspectFilesOutlastsAHungFileSystem(t *testing.T) {
	hung, sound, release := new(watched), new(watched), make(chan struct{})
	defer close(release)
	var hanging atomic.Int64
	for range 2 {
		found := inspectFiles([]*watched{hung, sound}, func(c *watched) bool {
			if c == hung {
				hanging.Add(1)
				<-release
			}
			return true
		})
		if found[hung] || !found[sound] || hanging.Load() != 1 {
			t.Fatalf("found %v, with %d calls hanging", found, hanging.Load())
		}
	}
}
