package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

func TestTargetsCompareWithTheBetterPeerAndWithOtherLoads(t *testing.T) {
	r := results{Samples: []sample{
		{Load: batchJSON.name, System: runnelThree, Bytes: 200, Written: 150, Seconds: 1},
		{Load: batchJSON.name, System: kafkaDefault, Bytes: 100, Written: 100, Seconds: 1},
		{Load: putRecordsJSON.name, System: runnelStrict, Bytes: 100, Seconds: 1},
		{Load: fanOut.name, System: runnelThree, Bytes: 600, Seconds: 1},
		{Load: fanOut.name, System: kafkaDefault, Bytes: 300, Seconds: 1},
		{Load: fanOut.name, System: jetDefault, Bytes: 100, Seconds: 1},
		{Load: fanOutLight.name, System: runnelThree, P99: 3},
		{Load: fanOutLight.name, System: kafkaDefault, P99: 4},
		{Load: fanOutLight.name, System: jetDefault, P99: 2},
	}}
	var got []string
	for _, row := range r.targets().Rows {
		got = append(got, fmt.Sprint(row[0], ": ", row[2], ": ", row[4][:4], " ", row[5]))
	}
	want := []string{
		"batch-json: throughput / Kafka, defaults: 2.00 yes",
		"batch-json: disk bytes / Kafka, defaults: 0.75 no",
		"put-records-json: throughput / that of batch-json: 0.50 no",
		"fanout: throughput / the better peer: 2.00 yes",
		"fanout-light: p99 latency / the better peer: 1.50 no",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// A goal that names a system without its load would silently be missing from the table.
func TestAFullRunMeasuresEveryGoal(t *testing.T) {
	var all []sample
	add := func(l load, system string) {
		all = append(all, sample{Load: l.name, System: system, Records: 1, Bytes: 1, Written: 1, CPU: 1, Seconds: 1, P50: 1, P99: 1})
	}
	for _, l := range besideBareLoop {
		add(l, bareLoop)
	}
	for _, c := range (options{baseline: "old"}).choose() {
		for _, l := range slices.Concat(suites...) {
			if c.runsAny(l) || l == getRecords && c.runsAny(putRecords) {
				add(l, c.name)
			}
		}
	}
	for _, g := range goals {
		if g.result(all).Median == 0 {
			t.Errorf("%s: %s is never measured", g.load.name, g.figure.name)
		}
	}
}

func TestHalfLoadIsTheSameForAllSystemsThatKeepUp(t *testing.T) {
	systems := []string{runnelThree, kafkaDefault, jetDefault}
	for _, c := range []struct {
		load            load
		sustained, want []int
	}{
		{fanOutLatency, []int{100, 60, 10}, []int{30, 30, 0}},
		{fanOutLatency, []int{40, 60, 30}, []int{20, 20, 20}},
		{fanOutLight, []int{100, 60, 10}, []int{5, 5, 5}},
		{fanOutLight, []int{100}, []int{50, 0, 0}},
	} {
		all := []sample{{Load: fanOut.name, System: kafkaDefault, Round: 1, Records: 1e6, Seconds: 1}}
		for i, rate := range c.sustained {
			all = append(all, sample{Load: fanOut.name, System: systems[i], Round: 2, Records: int64(rate * fanOut.subscribers), Seconds: 1})
		}
		for i, system := range systems {
			if got := halfLoad(all, c.load, system, 2); got != float64(c.want[i]) {
				t.Errorf("%s after %v: %s gets %v, want %v", c.load.name, c.sustained, system, got, c.want[i])
			}
		}
	}
}

func TestAServerMustAcceptOnlyTheRightKey(t *testing.T) {
	const accepted, rejected = "ResourceNotFoundException", "InvalidSignatureException"
	for responses, verifies := range map[[2]string]bool{{accepted, rejected}: true, {accepted, accepted}: false, {rejected, rejected}: false} {
		var calls atomic.Int32
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, fmt.Sprintf(`{"__type":%q}`, responses[calls.Add(1)-1]), http.StatusBadRequest)
		}))
		if err := (endpoint{server.Listener.Addr().String(), "id", "secret"}).checkVerifies(t.Context()); (err == nil) != verifies {
			t.Errorf("responses %v: got error %v", responses, err)
		}
		server.Close()
	}
}

func TestBadFlagsAreRejected(t *testing.T) {
	for arg, want := range map[string]string{
		"-only=batch,bach":      `unknown name "bach"`,
		"-systems=Kafka":        `unknown name "Kafka"`,
		"-only=fanout-latency":  "needs a rate",
		"-nats=slow":            "-nats must be",
		"-usual-rate=0":         "must be positive",
		"-sync-delay=-1ms":      "must not be negative",
		"-systems=" + baseThree: "set -baseline",
		"-length=0":             "-length must be",
	} {
		if _, err := parseOptions([]string{arg}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want %q", arg, err, want)
		}
	}
}
