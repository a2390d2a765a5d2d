package ratesearch

import (
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/cmd/runnel/internal/threshold"
	"github.com/runnel-io/runnel/stream"
)

const (
	// saturated is the utilization, of processors or of callers, from which they hold the load back.
	saturated = 0.85
	// unstrained is how much slower than at its best a server may respond and still count as having
	// capacity left.
	unstrained = 1.5
	// Callers are the limit if probeFactor times as many pass, or send probeGain times as fast.
	probeFactor = 4
	probeGain   = 1.2
)

// responseTime returns the mean time from sending a put to its response, in seconds. Unlike the
// latency, it excludes the wait for a caller.
func responseTime(put *figures.Flow) float64 { return put.BusySeconds / float64(max(1, put.Calls)) }

// callersSuspect reports whether the lowest failed step may have failed for lack of callers.
func (s *search) callersSuspect() bool {
	if s.failed == nil || s.failed.throttled() || s.failed.CPU >= saturated {
		return false
	}
	// By Little's law, this is the mean number of calls under way, as a part of the callers.
	put := s.failed.report.Put
	return put.BusySeconds/put.Seconds/float64(s.Load.Callers) >= saturated
}

// limit names and explains what made the lowest failed step fail.
func (s *search) limit() (limit, reason string) {
	if s.failed == nil {
		return "maximum", "No step failed up to --search-max, so a higher rate may pass."
	}
	st, put := s.failed, s.failed.report.Put
	failed := fmt.Sprintf("%s records/s failed %s.", figures.Grouped(st.Rate), strings.Join(threshold.Failed(st.Verdicts), ", "))
	serverUnstrained := s.best != nil && !slices.ContainsFunc(s.steps, func(other *step) bool {
		return other.Passed && responseTime(put) > unstrained*responseTime(other.report.Put)
	})
	switch {
	case st.throttled():
		return "quota", failed + " The shards' quota is the limit: add shards, or run the node with --quotas off."
	case st.CPU >= saturated:
		return "generator", failed + fmt.Sprintf(" The generator is the limit, and the server may take more: it used %.0f %% of its processors. "+
			"Raise --batch, or load from more machines.", 100*st.CPU)
	case st.onlyReadersBehind():
		return "readers", failed + " The reads are the limit: the puts met their thresholds, but the readers fell behind."
	case s.probe != nil && (s.probe.Passed || sentRate(s.probe.report.Put) >= probeGain*sentRate(put)):
		return "callers", failed + fmt.Sprintf(" The generator is the limit, and the server may take more: every caller was busy, "+
			"and %d instead of %d did better at that rate. Raise --callers or --batch.", probeFactor*s.Load.Callers, s.Load.Callers)
	case s.probe != nil:
		return "server", failed + fmt.Sprintf(" The server is the limit: %d callers did no better than %d.", probeFactor*s.Load.Callers, s.Load.Callers)
	case s.callersSuspect():
		return "unknown", failed + " All callers were busy, and a load with more of them could not start."
	case serverUnstrained && !sentInTime(put, st.Rate).Passed:
		return "generator", failed + " The generator is the limit, and the server may take more: it fell behind its schedule, " +
			"but responses were about as fast as at lower rates. Raise --batch, or load from more machines."
	}
	return "server", failed + " The server is the limit."
}

// onlyReadersBehind reports whether the step's drain was too long, although its puts passed.
func (st *step) onlyReadersBehind() bool {
	return st.failedAny(drainVerdict) && !st.failedAny("put.", "sent")
}

// failedAny reports whether the step failed a threshold that starts with one of the prefixes.
func (st *step) failedAny(prefixes ...string) bool {
	return slices.ContainsFunc(st.Verdicts, func(v figures.Verdict) bool {
		return !v.Passed && slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(v.Threshold, p) })
	})
}

// throttled reports whether quotas explain the step's failure.
func (st *step) throttled() bool {
	read := st.report.Read
	return st.failedAny(quotaVerdict) || st.retriedAtQuota() ||
		st.failedAny("put.rejected", "put.failed") && mostlyThrottled(st.report.Put) ||
		st.failedAny("read.", drainVerdict) && mostlyThrottled(read) && 10*read.Rejected > read.Calls // a few are normal
}

// showsQuotas reports whether the step has shown that the quotas are enforced.
func (st *step) showsQuotas() bool {
	return mostlyThrottled(st.report.Put) || mostlyThrottled(st.report.Read) || st.retriedAtQuota()
}

func mostlyThrottled(f *figures.Flow) bool {
	return f != nil && 2*f.Errors[stream.CodeThroughputExceeded.String()] > f.Rejected
}

// retriedAtQuota recognizes a throttled producer, which retries instead of failing: its busiest
// shard took about its quota, plus at most the burst of one second.
func (st *step) retriedAtQuota() bool {
	put := st.report.Put
	return put.Retried > 0 && st.quotaUsed > saturated && st.quotaUsed < 1.1+1/put.Seconds
}
