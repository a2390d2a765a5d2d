package harness

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/runnel-io/runnel/bench/figures"
)

// Usage is what processes have used since they started.
type Usage struct {
	CPU           time.Duration // in user and kernel mode
	Read, Written int64         // bytes from and to the disk, in whole pages
	Canceled      int64         // bytes of Written that were deleted while they were only in the page cache
	PeakMemory    int64         // resident bytes of the largest process
}

// Since returns the usage after an earlier reading. PeakMemory still covers the processes' whole life.
func (u Usage) Since(before Usage) Usage {
	return Usage{u.CPU - before.CPU, u.Read - before.Read, u.Written - before.Written, u.Canceled - before.Canceled, u.PeakMemory}
}

// Usage returns the usage of all servers together.
func (s Servers) Usage() (Usage, error) {
	pids := make([]int, len(s))
	for i, p := range s {
		pids[i] = p.cmd.Process.Pid
	}
	return usageOf(pids...)
}

// OwnUsage returns the usage of this process, which generates the load.
func OwnUsage() (Usage, error) { return usageOf(os.Getpid()) }

func usageOf(pids ...int) (all Usage, err error) {
	for _, pid := range pids {
		proc := fmt.Sprint("/proc/", pid)
		cpu, errCPU := cpuTime(pid)
		read, errRead := procNumber(proc+"/io", "read_bytes")
		written, errWritten := procNumber(proc+"/io", "write_bytes")
		canceled, errCanceled := procNumber(proc+"/io", "cancelled_write_bytes")
		peak, errPeak := procNumber(proc+"/status", "VmHWM")
		if err := errors.Join(errCPU, errRead, errWritten, errCanceled, errPeak); err != nil {
			return Usage{}, err
		}
		all = Usage{all.CPU + cpu, all.Read + read, all.Written + written, all.Canceled + canceled, max(all.PeakMemory, peak)}
	}
	return all, nil
}

// procNumber reads a number from a file of lines like "name: 123" or "name: 123 kB". It converts kB to bytes.
func procNumber(path, name string) (int64, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, name+":"); ok {
			digits, inKiB := strings.CutSuffix(strings.TrimSpace(rest), " kB")
			value, err := strconv.ParseInt(digits, 10, 64)
			if inKiB {
				value <<= 10
			}
			return value, err
		}
	}
	return 0, fmt.Errorf("%s has no field %s", path, name)
}

// Evict drops the files below dir from the page cache. It needs no privilege.
func Evict(dir string) error {
	return filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			err = evictFile(path)
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil // A running server has just deleted it.
		}
		return err
	})
}

// Machine describes this machine, and the time that a small synced write takes on the disk of dir.
func Machine(dir string) (string, error) {
	memory, errMemory := procNumber("/proc/meminfo", "MemTotal")
	kernel, errKernel := os.ReadFile("/proc/sys/kernel/osrelease")
	averages, errLoad := os.ReadFile("/proc/loadavg")
	syncs, errSync := timeSyncs(dir)
	if err := errors.Join(errMemory, errKernel, errLoad, errSync); err != nil {
		return "", err
	}
	average, _, _ := strings.Cut(string(averages), " ")
	return fmt.Sprintf("%d cores, %.0f GiB, Linux %s, %s; fdatasync after 4 KiB: median %s, p99 %s; load average before: %s",
		runtime.NumCPU(), float64(memory)/(1<<30), strings.TrimSpace(string(kernel)), runtime.Version(),
		figures.Took(syncs.At(0.5)), figures.Took(syncs.At(0.99)), average), nil
}

func timeSyncs(dir string) (syncs Latencies, err error) {
	f, err := os.CreateTemp(dir, "fsync")
	if err != nil {
		return nil, err
	}
	page := make([]byte, 4096)
	for err == nil && len(syncs) < 300 {
		begun := time.Now()
		err = WriteSynced(f, page)
		syncs = append(syncs, time.Since(begun))
	}
	return syncs, errors.Join(err, f.Close(), os.Remove(f.Name()))
}
