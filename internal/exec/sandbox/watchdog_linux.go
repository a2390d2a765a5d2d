package sandbox

import (
	"io/fs"
	"maps"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/lib/wake"
)

// When a container runs out of memory, Kubernetes has the kernel kill all its processes, including the node.
// The node cannot give its children a control group of their own, because that file system is read-only, and
// resource limits count address space, of which a JVM or DuckDB reserves many times what it uses.
//
// So a watchdog samples the container, the more often the fuller it is. When less than a margin is free, it
// suspends all children, which stops their growth while it measures them. It then kills the largest, waits for
// that one's memory, and repeats this until the margin is free or the children are too small to matter.

const (
	minSampleInterval = 2 * time.Millisecond
	maxSampleInterval = 100 * time.Millisecond
	// While all children are suspended, only the node allocates, and that is much slower.
	suspendedSlowdown = 16
	// releaseTimeout is how long the watchdog waits for the memory of a child that is ending.
	releaseTimeout = 3 * time.Second
)

// children watches all children of this process, because they share its container.
var children = newWatchdog(os.DirFS("/"))

// watchdog is safe for concurrent use. Its goroutine runs only while it has children.
type watchdog struct {
	root    fs.FS
	changed wake.Signal

	// mu is held to signal a group, whose ID stays valid until remove. It is never held for long.
	mu      sync.Mutex
	running bool
	frozen  bool
	watched map[int]*watched // by process group
	ending  []*watched       // killed or removed in the last releaseTimeout
}

// watched is a child with its descendants.
type watched struct {
	group   int
	kind    Kind
	name    string
	scratch string

	inspecting atomic.Bool // see inspectFiles

	// Guarded by watchdog.mu.
	suspended bool // by its owner
	endedAt   time.Time
	kill      *Kill
}

func newWatchdog(root fs.FS) *watchdog {
	return &watchdog{root: root, changed: wake.New(), watched: make(map[int]*watched)}
}

func (p *Process) watch(policy Policy) {
	w, c := children, &watched{group: p.cmd.Process.Pid, kind: policy.Kind, name: policy.Name, scratch: policy.Write}
	if container := w.findContainer(); container != nil {
		w.add(c, container)
		p.unwatch = func() *Kill { return w.remove(c) }
	}
}

func (w *watchdog) findContainer() *memory.Container {
	return memory.FindContainer(w.root, runtime.NumCPU())
}

func (w *watchdog) add(c *watched, container *memory.Container) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.watched[c.group] = c
	if w.frozen {
		signalGroup(c.group, true)
	}
	if !w.running {
		w.running = true
		go w.run(container)
	}
	w.changed.Notify()
}

func (w *watchdog) remove(c *watched) *Kill {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.end(c)
	w.changed.Notify()
	return c.kill
}

// end stops watching a child that has been killed, and reports whether it was still watched. mu must be held.
func (w *watchdog) end(c *watched) bool {
	if w.watched[c.group] != c {
		return false
	}
	delete(w.watched, c.group)
	c.endedAt = time.Now()
	w.ending = append(w.recentlyEnded(), c)
	return true
}

// recentlyEnded requires mu.
func (w *watchdog) recentlyEnded() []*watched {
	for len(w.ending) > 0 && time.Since(w.ending[0].endedAt) > releaseTimeout {
		w.ending = w.ending[1:]
	}
	return w.ending
}

// suspend suspends or resumes a group for its owner. The group need not be watched.
func (w *watchdog) suspend(group int, suspend bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	c := w.watched[group]
	if c != nil && c.suspended != suspend {
		c.suspended = suspend
		w.changed.Notify()
	}
	signalGroup(group, suspend || c != nil && w.frozen)
}

func (w *watchdog) freeze(frozen bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.frozen = frozen
	for _, c := range w.watched {
		signalGroup(c.group, frozen || c.suspended)
	}
}

func signalGroup(group int, suspend bool) {
	signal := unix.SIGCONT
	if suspend {
		signal = unix.SIGSTOP
	}
	_ = unix.Kill(-group, signal)
}

func (w *watchdog) run(container *memory.Container) {
	// The watchdog acts when the headroom falls below floor. That is negative while others than the children use the
	// margin, so that the children are measured again only after more memory has been taken.
	var floor int64
	for foundAt := time.Now(); ; {
		slowdown, ok := w.pace()
		if !ok {
			return
		}
		if time.Since(foundAt) > time.Second { // a limit can change while the container runs
			container, foundAt = w.findContainer(), time.Now()
		}
		interval := maxSampleInterval
		if container != nil {
			headroom := container.Headroom()
			if headroom.Bytes < floor {
				floor = floorBelow(w.relieve(container))
				continue
			}
			floor = max(floor, floorBelow(headroom))
			interval = min(max(headroom.Lasts, minSampleInterval), maxSampleInterval)
		}
		select {
		case <-time.After(interval * slowdown):
		case <-w.changed:
		}
	}
}

func floorBelow(h memory.Headroom) int64 {
	if h.Bytes >= 0 {
		return 0
	}
	return h.Bytes - h.MarginBytes/16
}

// pace returns the factor for the time between samples, or false if the goroutine must end.
func (w *watchdog) pace() (slowdown time.Duration, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.watched {
		if !c.suspended {
			return 1, true
		}
	}
	w.running = len(w.watched) > 0
	return suspendedSlowdown, w.running
}

// relieve kills children until the margin is free or killing cannot help. It returns the last headroom.
func (w *watchdog) relieve(container *memory.Container) memory.Headroom {
	w.freeze(true)
	defer w.freeze(false)
	waitingSince := time.Now()
	for best := container.Headroom().Bytes; ; time.Sleep(minSampleInterval) {
		w.mu.Lock()
		alive, ending := slices.Collect(maps.Values(w.watched)), slices.Clone(w.recentlyEnded())
		w.mu.Unlock()
		// The headroom is read after this check, so that it includes all that has been released.
		members := groups()
		releasing := time.Since(waitingSince) < releaseTimeout && holdMemory(ending, members)
		headroom := container.Headroom()
		if headroom.Bytes >= 0 || len(alive) == 0 {
			return headroom
		}
		// Memory can still grow in the node, or in a long system call, which only SIGKILL interrupts.
		best = max(best, headroom.Bytes)
		if releasing && best-headroom.Bytes < headroom.MarginBytes/4 {
			continue
		}
		// Children that hold less than is still free, or very little, are not what fills the container.
		victim, most, total := largest(alive, members)
		if free := headroom.MarginBytes + headroom.Bytes; total < max(free, headroom.MarginBytes/4) {
			return headroom
		}
		w.kill(victim, most, headroom.LimitBytes)
		best, waitingSince = headroom.Bytes, time.Now()
	}
}

func (w *watchdog) kill(c *watched, bytes, limitBytes int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.end(c) {
		c.kill = &Kill{c.kind, c.name, bytes, limitBytes}
		_, _ = unix.Kill(-c.group, unix.SIGKILL), unix.Kill(c.group, unix.SIGKILL) // in case it has left the group
	}
}
