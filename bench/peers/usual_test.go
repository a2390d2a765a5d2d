package main

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/bench/internal/harness"
	loads "github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

// echo passes what is put to an inbox, except the first record of each batch.
type echo struct {
	to    *inbox
	first error // the result of that record
}

func (e echo) Put(_ context.Context, b *loads.Batch) ([]client.PutResult, error) {
	results := make([]client.PutResult, len(b.Records))
	results[0].Err = e.first
	for _, r := range b.Records[1:] {
		e.to.add(r.Data)
	}
	return results, nil
}

func TestUsualCountsThrottlesAndNoticesLoss(t *testing.T) {
	for first, want := range map[error]string{
		stream.Errorf(stream.CodeThroughputExceeded, "slow down"): "",
		stream.Errorf(stream.CodeUnknownOutcome, "timed out"):     "timed out",
		nil: "were acknowledged, but",
	} {
		synctest.Test(t, func(t *testing.T) {
			u := &usualRun{puts: harness.Offered{Rate: 1000, Callers: 4, Batch: 10}, source: harness.Random(16)}
			u.to = echo{&u.inbox, first}
			o, err := u.putAndRead(t.Context(), time.Second, time.Second)
			if want == "" && (err != nil || o.Records != 900 || u.rejected != 100 || len(u.read.ages) != 900) {
				t.Errorf("%d records were stored and %d rejected: %v", o.Records, u.rejected, err)
			}
			if want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
				t.Errorf("got error %v, want %q", err, want)
			}
		})
	}
}

func TestMatchedLoadsIgnoreWhatSuitsASystem(t *testing.T) {
	for _, l := range []load{waitingJSON, bufferedJSON, usual, usualWide} {
		if l.partitionsOr(shards) != l.partitionsOr(replicas) || l.replays() {
			t.Errorf("%s depends on the system, or is a replay", l.name)
		}
	}
	if batchJSON.partitionsOr(shards) != shards || batchJSON.awaitsBatches() || waitingJSON.callers*waitingJSON.batch != matchedInFlight {
		t.Error("batch-json has changed, or waiting-json has other records in flight than buffered-json")
	}
}

func TestTheBaselineRunsOnlyIfItIsGiven(t *testing.T) {
	for _, binary := range []string{"", "old"} {
		chosen := options{baseline: binary, loads: usual.name}.choose()
		if runs := slices.ContainsFunc(chosen, func(c contender) bool { return c.baseline }); runs != (binary != "") {
			t.Errorf("with -baseline %q, it runs: %v", binary, runs)
		}
	}
}

func TestEveryRowHasAllColumns(t *testing.T) {
	for _, l := range slices.Concat(suites...) {
		r := results{Samples: []sample{{Load: l.name, System: reference(l), Records: 1, Seconds: 1}}}
		table := r.table(l)
		if text := harness.Text(table); len(table.Rows[0]) != len(table.Header) || strings.Contains(text, "NaN") {
			t.Errorf("a sample without bytes gives\n%s", text)
		}
	}
}
