package poller

import (
	"context"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/service/functionsvc/internal/invoker"
	"github.com/runnel-io/runnel/service/functionsvc/internal/mapping"
	"github.com/runnel-io/runnel/stream"
)

func TestBatchSizeAndWindow(t *testing.T) {
	simulate(t, func(w *world) {
		w.start("a")
		m := w.connect(func(s *mapping.Spec) { s.BatchSize, s.WindowSeconds = 3, 10 })
		w.expectProgress(m, false, mapping.ResultNone)
		w.put("abcd")
		w.expect(5, "abc")
		w.put("e")
		w.expect(4, "")
		w.expectProgress(m, true, mapping.ResultOK)
		w.expect(2, "de")
		w.expect(40, "") // the lane now waits in a watch
		w.put("f")
		w.expect(1, "")
		w.put("ghi")
		w.expect(1, "fgh")
		w.expect(10, "i")
		w.expectProgress(m, false, mapping.ResultOK)
	})
}

// reportUppercase names the records in uppercase as failed, the last first.
func reportUppercase(_ context.Context, b batch) (invoker.Result, error) {
	var items []string
	for _, r := range slices.Backward(b) {
		if r.Kinesis.Data[0] < 'a' {
			items = append(items, `{"itemIdentifier":"`+r.Kinesis.SequenceNumber+`"}`)
		}
	}
	return invoker.Result{Payload: []byte(`{"batchItemFailures":[` + strings.Join(items, ",") + `]}`)}, nil
}

// processOne handles one record in each invocation, like a function that runs out of time.
func processOne(_ context.Context, b batch) (invoker.Result, error) {
	if len(b) == 1 {
		return invoker.Result{}, nil
	}
	return invoker.Result{Payload: []byte(`{"batchItemFailures":[{"itemIdentifier":"` + b[1].Kinesis.SequenceNumber + `"}]}`)}, nil
}

func TestProgressSurvivesAHandover(t *testing.T) {
	simulate(t, func(w *world) {
		w.handle(func(ctx context.Context, b batch) (invoker.Result, error) {
			w.handle(hang)
			return reportUppercase(ctx, b)
		})
		w.put("abX")
		w.connect(func(s *mapping.Spec) { s.MaxRetries, s.ReportFailures = 1, true })
		_, stop := w.start("a")
		w.expect(2, "abX X")
		stop()
		w.handle(reportUppercase)
		w.start("b")
		w.expect(3, "X X")
		w.expectReports("X/RetryAttemptsExhausted/2")
	})
}

func TestFailedBatches(t *testing.T) {
	const exhausted = "/RetryAttemptsExhausted/"
	for name, c := range map[string]struct {
		retries          int
		bisect, partial  bool
		handler          handler
		batches, reports string
	}{
		"no retries":          {0, false, false, failOn("X"), "aXbY c", "aXbY" + exhausted + "1"},
		"retries":             {2, false, false, failOn("X"), "aXbY aXbY aXbY c", "aXbY" + exhausted + "3"},
		"bisect":              {1, true, false, failOn("X"), "aXbY aX a X X bY c", "X" + exhausted + "2"},
		"partial":             {1, false, true, reportUppercase, "aXbY XbY XbY c", "XbY" + exhausted + "2"},
		"partial, no retries": {0, false, true, reportUppercase, "aXbY XbY c", "XbY" + exhausted + "1"},
		"steady progress":     {0, false, true, processOne, "aXbY XbY bY Y c", ""},
		"partial is off":      {1, false, false, reportUppercase, "aXbY c", ""},
		"partial and bisect":  {0, true, true, reportUppercase, "aXbY XbY X bY Y c", "X" + exhausted + "1 Y" + exhausted + "1"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.handle(c.handler)
				w.put("aXbYc")
				m := w.connect(func(s *mapping.Spec) {
					s.BatchSize, s.MaxRetries, s.Bisect, s.ReportFailures = 4, c.retries, c.bisect, c.partial
				})
				w.start("a")
				w.expect(3, c.batches)
				w.expectReports(c.reports)
				w.expectProgress(m, false, mapping.ResultOK)
			})
		})
	}
}

func TestFailureBlocksUntilRecordsAreTooOld(t *testing.T) {
	simulate(t, func(w *world) {
		w.handle(failOn("X"))
		w.put("X")
		time.Sleep(30 * time.Second)
		w.put("a")
		m := w.connect(func(s *mapping.Spec) { s.MaxAgeSeconds = 60 })
		w.start("a")
		w.expect(1, "(Xa ?)+")
		w.put("b")
		w.expect(28, "(Xa ?)+")
		w.expectProgress(m, true, resultFailed)
		w.expect(15, "(Xa )?a b")
		w.expectProgress(m, false, mapping.ResultOK)

		m = w.update(m, func(s *mapping.Settings) { s.Enabled = false })
		w.expect(1, "")
		w.Must(os.RemoveAll(w.buckets + "/failures/aws"))
		w.put("cd")
		w.expect(61, "")
		w.update(m, func(s *mapping.Settings) { s.Enabled = true })
		w.expect(1, "")
		w.expectReports("cd/RecordAgeExceeded/1")
	})
}

func TestThrottlingAndShutdownUseNoRetries(t *testing.T) {
	simulate(t, func(w *world) {
		w.handle(func(context.Context, batch) (invoker.Result, error) {
			return invoker.Result{}, stream.Errorf(stream.CodeOverloaded, "Rate exceeded")
		})
		w.put("a")
		m := w.connect(func(s *mapping.Spec) { s.MaxRetries = 0 })
		_, stop := w.start("a")
		w.expect(2, "a( a)+")
		w.expectProgress(m, true, "Rate exceeded")
		w.handle(hang)
		w.expect(15, "a")
		stop()
		w.handle(succeed)
		w.start("b")
		w.expect(1, "a")
		w.expectReports("")
	})
}

func TestCheckpointWaitsForTheFailureReport(t *testing.T) {
	simulate(t, func(w *world) {
		w.handle(failOn("X"))
		w.put("Xa")
		m := w.connect(func(s *mapping.Spec) { s.BatchSize, s.MaxRetries = 1, 0 })
		w.deny("s3:PutObject")
		w.start("a")
		w.expect(3, "X")
		w.expectProgress(m, true, "s3:PutObject")
		w.deny("")
		w.expect(10, "a")
		w.expectReports("X/RetryAttemptsExhausted/1")
	})
}

func TestFilteredRecordsAdvanceTheCheckpoint(t *testing.T) {
	simulate(t, func(w *world) {
		w.Put("s", `{"n":1}`, `{"n":7}`, "x", "k", "y")
		m := w.connect(func(s *mapping.Spec) {
			s.WindowSeconds, s.Filters = 1, []string{`{"data":{"n":[7]}}`, `{"partitionKey":["k"],"awsRegion":["us-east-1"]}`}
		})
		p, stop := w.start("a")
		w.expect(2, `{"n":7}k`)
		w.expectProgress(m, false, mapping.ResultOK)
		if stop(); p.tasks[m.UUID].counters.filtered.Load() != 3 {
			w.t.Error("filtered records were not counted once each")
		}
	})
}

func TestLanesAreIndependentAndResumeSeparately(t *testing.T) {
	simulate(t, func(w *world) {
		w.handle(failOn("a"))
		w.put("abcd") // with two lanes, a and c share one
		m := w.connect(func(s *mapping.Spec) { s.BatchSize, s.Parallelization = 1, 2 })
		_, stop := w.start("a")
		w.expect(1, "(a )?b (a )?d( a)+")
		stop()
		w.start("b")
		w.expect(1, "a( a)+")
		w.expectProgress(m, true, resultFailed)
		w.update(m, func(s *mapping.Settings) { s.Parallelization = 1 })
		w.expect(1, "a( a)+")
		w.handle(succeed)
		w.expect(5, "a c")
		w.expectProgress(m, false, mapping.ResultOK)
	})
}

func TestPayloadLimit(t *testing.T) {
	if testenv.Race() {
		t.Skip("decodes 20 MB of JSON")
	}
	simulate(t, func(w *world) {
		w.Must(w.Broker.SetMaxRecordSize(w.t.Context(), "s", 5<<10))
		for i, kib := range []int{2000, 2000, 700, 4700, 1} {
			w.Put("s", strings.Repeat(strconv.Itoa(i), kib<<10))
		}
		w.connect(nil)
		w.start("a")
		w.expect(5, "0+1+ 2+ 4+")
		w.expectReports("33333333/MaximumPayloadSizeExceeded/1")
	})
}

func TestPartialBatchResponses(t *testing.T) {
	var records []record
	for at := range stream.Position(3) {
		records = append(records, encoder{}.record(stream.Stamp{Sequence: stream.Sequence{Position: at}}, stream.Record{}))
	}
	list := func(items string) string {
		return strings.ReplaceAll(`{"batchItemFailures":[`+items+`]}`, "SECOND", records[1].sequence())
	}
	for want, responses := range map[int][]string{
		3: {``, `null`, `{}`, `""`, `[]`, `{"batchItemFailures":null}`, list(``), `{"statusCode":200}`},
		1: {list(`{"itemIdentifier":"SECOND"}`)},
		0: {`{`, `"done"`, `{"batchItemFailures":1}`, list(`null`), list(`{"id":"SECOND"}`), list(`{"itemIdentifier":SECOND}`), list(`{"itemIdentifier":"SECOND"},{"itemIdentifier":"7"}`)},
	} {
		for _, response := range responses {
			if got, err := firstFailure([]byte(response), records); got != want || (err != nil) != (want == 0) {
				t.Errorf("%s: got %d, %v; want %d", response, got, err, want)
			}
		}
	}
}

func TestLaneAssignmentIsStable(t *testing.T) {
	if got := [2]int{laneOf("foobar", 1, 7), laneOf("", 13, 10)}; got != [2]int{0xbf9cf968 % 7, 3} {
		t.Errorf("got lanes %v", got)
	}
}
