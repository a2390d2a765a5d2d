package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/internal/harness"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

// sample is one load on one system in one round.
type sample struct {
	Load    string  `json:"load"`
	System  string  `json:"system"`
	Round   int     `json:"round"`
	Records int64   `json:"records"` // for fan-out, deliveries
	Bytes   int64   `json:"bytes"`   // of data
	Seconds float64 `json:"seconds"`
	P50     float64 `json:"p50Seconds,omitempty"` // from put to acknowledgement, or to a receiver or subscriber
	P99     float64 `json:"p99Seconds,omitempty"`
	CPU     float64 `json:"serverCpuSeconds"` // until nothing was left to write
	LoadCPU float64 `json:"loadCpuSeconds"`
	IdleCPU float64 `json:"idleCpuSeconds"`          // of the systems that waited for their turn
	JITCPU  float64 `json:"jitCpuSeconds,omitempty"` // of the servers' compilers, during the load
	Written int64   `json:"writtenBytes"`
	Read    int64   `json:"readBytes"`            // from the disk
	Entry   int     `json:"entryBytes,omitempty"` // the mean size of Runnel's log entries, which the bare loop writes too

	Offered     float64 `json:"offeredRate,omitempty"`    // records per second of the usual workload
	ReadP50     float64 `json:"readP50Seconds,omitempty"` // from its scheduled puts to its readers
	ReadP99     float64 `json:"readP99Seconds,omitempty"`
	Rejected    int64   `json:"rejectedRecords,omitempty"`
	FailedPolls int64   `json:"failedPolls,omitempty"`

	NetworkDelay float64 `json:"networkDelaySeconds,omitempty"` // the mean that was really added
	SyncDelay    float64 `json:"syncDelaySeconds,omitempty"`

	WarmUp float64   `json:"warmUpSeconds,omitempty"`
	Capped bool      `json:"warmUpCapped,omitempty"`
	Steps  []float64 `json:"warmUpSteps,omitempty"` // records per second; at a fixed rate, 1 / median latency
}

func newSample(o harness.Outcome, l load, system string, round int) sample {
	s := sample{Load: l.name, System: system, Round: round, Records: o.Records, Bytes: o.Bytes, Seconds: o.Took.Seconds()}
	if len(o.Latencies) > 0 {
		s.P50, s.P99 = o.Latencies.At(0.5).Seconds(), o.Latencies.At(0.99).Seconds()
	}
	return s
}

// summary returns the main figures, for the progress log.
func (s sample) summary(l load) string {
	text := fmt.Sprintf("%s records/s, %.1f MB/s", figures.Grouped(s.recordRate(l)), s.rate()/1e6)
	if s.System == bareLoop {
		return text
	}
	if s.P99 > 0 {
		text += fmt.Sprintf(", p99 %.1f ms", s.P99*1e3)
	}
	return text + fmt.Sprintf(", CPU µs per record %.2f (servers) + %.2f (client), %.2f disk bytes per byte, warm-up %.0f s",
		s.serverMicros(), s.clientMicros(), s.writtenPerByte(), s.WarmUp)
}

// account measures do. It charges the servers with what they use until they have nothing left to write.
//
// The kernel counts a write when it dirties a page. The page cache is written back before and after, and pages
// that were deleted while dirty are subtracted, so Written is what reached the disk whether or not the system
// syncs. The time of that writeback is not charged, which favors a system that does not sync.
func (t *turn) account(ctx context.Context, l load, do func() (harness.Outcome, error)) (sample, error) {
	if err := t.settle(ctx); err != nil {
		return sample{}, err
	}
	logBefore, err := t.logCounts(ctx) // the servers are not charged for this
	if err != nil {
		return sample{}, err
	}
	before, err := t.servers.Usage()
	if err != nil {
		return sample{}, err
	}
	saveProfiles, err := t.profile(ctx, l)
	if err != nil {
		return sample{}, err
	}
	ownBefore, idleBefore, errBefore := t.otherCPU()
	compiled := t.servers.CompilerCPU()
	noteDelays := t.watchDelays()
	o, err := do()
	compiled = t.servers.CompilerCPU() - compiled
	ownAfter, idleAfter, errAfter := t.otherCPU()
	if err := errors.Join(err, errBefore, errAfter, saveProfiles(), t.settle(ctx)); err != nil {
		return sample{}, err
	}
	after, errUsage := t.servers.Usage()
	logAfter, err := t.logCounts(ctx)
	s, used := newSample(o, l, t.name, t.round), after.Since(before)
	s.CPU, s.LoadCPU, s.IdleCPU = used.CPU.Seconds(), (ownAfter - ownBefore).Seconds(), (idleAfter - idleBefore).Seconds()
	s.JITCPU = compiled.Seconds()
	s.Read, s.Written = used.Read, max(0, used.Written-used.Canceled+logAfter.unflushed-logBefore.unflushed)
	s.WarmUp, s.Capped, s.Steps = t.warmUp.Took.Seconds(), t.warmUp.Capped, t.warmUpSteps
	if entries := logAfter.entries - logBefore.entries; entries > 0 {
		s.Entry = int((logAfter.bytes - logBefore.bytes) / entries)
	}
	err = errors.Join(err, errUsage, noteDelays(&s))
	return s, err
}

func (t *turn) logCounts(ctx context.Context) (logCounts, error) {
	if counter, ok := t.system.(logCounter); ok {
		return counter.logCounts(ctx)
	}
	return logCounts{}, nil
}

// otherCPU returns the CPU time of this process, and of the systems that wait for their turn.
func (t *turn) otherCPU() (own, idle time.Duration, err error) {
	self, errSelf := harness.OwnUsage()
	others, errOthers := t.serversExcept(t.system).Usage()
	return self.CPU, others.CPU, errors.Join(errSelf, errOthers)
}

const (
	quietFor     = 300 * time.Millisecond
	quietBytes   = 1 << 20
	quietCPU     = quietFor / 3
	quietTimeout = 10 * time.Second
)

// settle waits until all servers are idle and the page cache is written back, so that no load pays for another.
func (t *turn) settle(ctx context.Context) error { return t.settleWithin(ctx, quietTimeout) }

func (t *turn) settleWithin(ctx context.Context, timeout time.Duration) error {
	all := t.serversExcept(nil)
	for begun := time.Now(); time.Since(begun) < timeout; {
		if err := harness.WriteBack(t.dataDir); err != nil {
			return err
		}
		before, errBefore := all.Usage()
		errWait := retry.Wait(ctx, quietFor)
		after, errAfter := all.Usage()
		if err := errors.Join(errBefore, errWait, errAfter); err != nil {
			return err
		}
		if used := after.Since(before); used.Written < quietBytes && used.CPU < quietCPU {
			return nil
		}
	}
	harness.Logf("the servers are still busy after %v without load; continuing", timeout)
	return nil
}
