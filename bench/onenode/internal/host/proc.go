// Package host measures the machine and its processes, and runs the servers that benchmarks need.
package host

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

// ProcNumber reads a number from a file of lines like "name: 123 kB".
func ProcNumber(path, name string) (int64, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	for line := range bytes.Lines(b) {
		rest, ok := bytes.CutPrefix(line, []byte(name+":"))
		if !ok {
			continue
		}
		fields := strings.Fields(string(rest))
		if len(fields) == 0 {
			break
		}
		v, err := strconv.ParseInt(fields[0], 10, 64)
		if len(fields) > 1 && fields[1] == "kB" {
			v <<= 10
		}
		return v, err
	}
	return 0, fmt.Errorf("%s has no field %s", path, name)
}

func ProcFile(pid int, name string) string { return fmt.Sprintf("/proc/%d/%s", pid, name) }

// WrittenBytes is what the process has caused to be written to the disk: whole
// pages, a page that is written again counted again.
func WrittenBytes(pid int) (int64, error) { return ProcNumber(ProcFile(pid, "io"), "write_bytes") }

// MemoryWatch samples the resident memory of a process until it ends.
type MemoryWatch struct {
	pid int

	mu   sync.Mutex
	last int64 // bytes
	most int64 // since the last reset
	peak int64 // since the start, as the kernel saw it between samples
}

const memoryEvery = 200 * time.Millisecond

func WatchMemory(pid int, until <-chan struct{}) *MemoryWatch {
	w := &MemoryWatch{pid: pid}
	go func() {
		t := time.NewTicker(memoryEvery)
		defer t.Stop()
		for {
			w.sample()
			select {
			case <-t.C:
			case <-until:
				return
			}
		}
	}()
	return w
}

func (w *MemoryWatch) sample() {
	path := ProcFile(w.pid, "status")
	now, err := ProcNumber(path, "VmRSS")
	peak, errPeak := ProcNumber(path, "VmHWM")
	if err != nil || errPeak != nil {
		return // the process is ending
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.last, w.most, w.peak = now, max(w.most, now), max(w.peak, peak)
}

// Now is the latest sample.
func (w *MemoryWatch) Now() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.last
}

// Highest is the kernel's high-water mark since the process began.
func (w *MemoryWatch) Highest() int64 {
	w.sample()
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.peak
}

// Phase returns the highest sample since its previous call.
func (w *MemoryWatch) Phase() int64 {
	w.sample()
	w.mu.Lock()
	defer w.mu.Unlock()
	most := w.most
	w.most = w.last
	return most
}

// Pause sleeps for d or until ctx ends.
func Pause(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
