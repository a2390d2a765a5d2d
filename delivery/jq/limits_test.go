package jq

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// A query cannot catch these errors, so each runs inside a try.
func TestLimits(t *testing.T) {
	testenv.IntegrationOnly(t)
	shared := strings.Repeat(`[., .] | `, 60) // 2^60 leaves in 60 arrays
	record := []byte(`{"a": "` + strings.Repeat("a", 100_000) + `", "b": "` + strings.Repeat("b", 100_000) + `"}`)
	for query, want := range map[string]error{
		`(.a | split("")) - (.b | split(""))`:  errSteps,
		`last(repeat(1))`:                      errSteps,
		shared + `. == .`:                      errSteps,
		`.a[:50] | test("(a+)+b")`:             errSteps,
		`.a[:6000] | test("^(?:(?=(.)*).)*b")`: errSteps,
		`[range(1e12)]`:                        errBytes,
		`.a * 1e9`:                             errBytes,
		`[] | .[1e9] = 1`:                      errBytes,
		`.b as $b | .a | gsub("a"; $b)`:        errBytes,
		shared + `tojson`:                      errBytes,
		shared + `.`:                           errBytes,
		strings.Repeat(`@base64 | `, 40) + `.`: errBytes,
		`def f: 1 + f; f`:                      errDepth,
		`"[" * 1e6 | fromjson`:                 errDepth,
		`.a | test("(" * 1e5)`:                 errDepth,
		`.a | gsub(""; "-")`:                   errEndlessGsub,
	} {
		q := compile(t, `{k: [try (`+query+`) catch 1]}`)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := q.Object(t.Context(), record)
		runtime.ReadMemStats(&after)
		if !errors.Is(err, want) {
			t.Errorf("%.60s: %v, want %v", query, err, want)
		}
		// Growing a slice by append allocates about five times its final size.
		if total := after.TotalAlloc - before.TotalAlloc; errors.Is(want, errBytes) && total > 6*maxBytes {
			t.Errorf("%.60s allocates %d MiB", query, total>>20)
		}
	}
	if len(heavySlots) > 0 {
		t.Error("a query has kept its slot")
	}
}

// The result would have a gigabyte. As in jq 1.6, it may be only a little longer than its format.
func TestStrftimeDoesNotExpand(t *testing.T) {
	q := compile(t, `{k: (0 | strftime("%1000Y" * 1e6))}`)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := q.Object(t.Context(), []byte("{}"))
	runtime.ReadMemStats(&after)
	if total := after.TotalAlloc - before.TotalAlloc; err == nil || !strings.Contains(err.Error(), "strftime/1") || total > maxBytes {
		t.Errorf("the query allocates %d MiB, and its error is %v", total>>20, err)
	}
}

// Slow records use up the reserve of their batch, but not the allowance of later records.
func TestBatchBudget(t *testing.T) {
	b := compile(t, `{k: last(range(.))}`).Batch()
	b.reserve = 50_000
	for _, c := range []struct {
		record string
		want   error
	}{{"5000", nil}, {"1e9", errBatchSteps}, {"5000", errBatchSteps}, {"10", nil}} {
		if _, err := b.Object(t.Context(), []byte(c.record), time.Time{}); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", c.record, err, c.want)
		}
	}
}

// endingContext is canceled when it has been checked a few times, which is while a query runs.
type endingContext struct {
	context.Context

	checks int
}

func (c *endingContext) Err() error {
	if c.checks++; c.checks > 10 {
		return context.Canceled
	}
	return nil
}

func TestStopsInsideBuiltins(t *testing.T) {
	record := []byte(`{"a": "` + strings.Repeat("a", 5000) + `", "b": "` + strings.Repeat("b", 5000) + `"}`)
	for _, query := range []string{`(.a | explode) - (.b | explode)`, `.a | test("(a+)+b")`, `last(repeat(1))?`} {
		if _, err := compile(t, query).Object(&endingContext{Context: t.Context()}, record); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v", query, err)
		}
	}
}
