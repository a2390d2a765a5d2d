//go:build faults && linux

package video

import (
	"encoding/binary"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"github.com/runnel-io/runnel/internal/testkit/mkvtest"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/test/internal/videoclient"
	"github.com/runnel-io/runnel/test/internal/workload"
)

const timeout = 2 * time.Minute

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// together calls f concurrently with the numbers below count.
func together(count int, f func(i int) error) error {
	errs := make([]error, count)
	var calls sync.WaitGroup
	for i := range count {
		calls.Go(func() { errs[i] = f(i) })
	}
	calls.Wait()
	return errors.Join(errs...)
}

func create(t testing.TB, n *processes.Node, name string) videoclient.Stream {
	t.Helper()
	s := videoclient.Stream{URL: n.URL(), Name: name}
	workload.Create(t, name, func() error { return s.Create(t.Context()) })
	return s
}

// footage returns a function that yields the same frames at later and later times. It reuses one
// buffer, which leaves the processor to the nodes.
func footage(frames, frameBytes int) (next func() []byte) {
	ms := time.Now().Add(-36 * time.Hour).UnixMilli()
	cluster := mkvtest.Fragment(ms, frames, frameBytes)
	timestamp := cluster[len(mkvtest.Cluster(0))-8:]
	return func() []byte {
		ms += int64(frames) * frameInterval.Milliseconds()
		binary.BigEndian.PutUint64(timestamp, uint64(ms))
		return cluster
	}
}

// frameInterval is that of mkvtest.Fragment.
const frameInterval = 40 * time.Millisecond

// peakMiB returns the most resident memory that any of the nodes has had.
func peakMiB(t testing.TB, nodes processes.Cluster) (peak float64) {
	for _, n := range nodes {
		process, err := procfs.NewProc(n.PID())
		must(t, err)
		status, err := process.NewStatus()
		must(t, err)
		peak = max(peak, float64(status.VmHWM>>20))
	}
	return peak
}
