package figures

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"io"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func written(t *testing.T, write func(io.Writer) error) string {
	t.Helper()
	var b bytes.Buffer
	if err := write(&b); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func mustMerge(t *testing.T, reports ...*Report) *Report {
	t.Helper()
	r, err := Merge(reports...)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// troubled is a report with every kind of failure, each with a count that appears nowhere else.
func troubled() *Report {
	put, read := NewMeter(), NewMeter()
	put.Add(Sample{At: began, Calls: 1, Shards: []Shard{{0, 900}}, Latency: 50 * time.Millisecond, Times: 1})
	put.Add(Sample{At: began, Calls: 1, Failed: map[string]int64{"ThroughputExceeded": 811}, Latency: 357 * time.Microsecond, Times: 1})
	put.Add(Sample{At: began, Calls: 1, Failed: map[string]int64{"UnknownOutcome": 822}, Latency: time.Second, Times: 1})
	put.Missed(began, time.Millisecond, 1, 833)
	put.Cover(began, began.Add(time.Second))
	read.Add(Sample{At: began, Calls: 1, Shards: []Shard{{0, 45}}, Latency: time.Second, Times: 45})
	read.Add(Sample{At: began, Failed: map[string]int64{"ThroughputExceeded": 844}})
	read.Lag(began, 866)
	read.Lag(began, 855)
	read.Cover(began, began.Add(3*time.Second))
	return &Report{
		Format: Format, Load: "mixed", Began: began, Seconds: 1, Processes: 1, Put: put.Flow(), Read: read.Flow(),
		Totals: []Total{{"checkpoints", 877}},
	}
}

// formats returns a report in every format, and compared with a produce in both orders.
func formats(t *testing.T, r *Report) map[string]string {
	t.Helper()
	return map[string]string{
		"text": written(t, r.Text), "JSON": written(t, r.WriteJSON), "CSV": written(t, r.WriteCSV), "HTML": written(t, r.WriteHTML),
		"compare as A": written(t, func(w io.Writer) error { return Compare(w, r, sample()) }),
		"compare as B": written(t, func(w io.Writer) error { return Compare(w, sample(), r) }),
	}
}

func TestFailuresAppearInEveryFormat(t *testing.T) {
	stored, err := Read(strings.NewReader(written(t, troubled().WriteJSON)))
	if err != nil {
		t.Fatal(err)
	}
	quiet := &Report{Load: "mixed", Began: began, Seconds: 1, Put: NewMeter().Flow(), Read: NewMeter().Flow()}
	for _, r := range []*Report{troubled(), stored, mustMerge(t, quiet, stored)} {
		r.Verdicts = []Verdict{{Threshold: "put.p77<1s"}}
		for format, text := range formats(t, r) {
			wants := []string{"811", "822", "833", "844", "855", "866", "877", "put.p77"}
			if format != "JSON" {
				wants = append(wants, "357", "FAILED")
			}
			for _, want := range wants {
				if !strings.Contains(text, want) {
					t.Errorf("%s lacks %s:\n%s", format, want, text)
				}
			}
		}
	}
}

func TestLatencyOfFailedCallsIsKeptApart(t *testing.T) {
	m := NewMeter()
	for i, s := range []Sample{
		{Shards: []Shard{{0, 2}}},
		{Shards: []Shard{{0, 1}}, Failed: map[string]int64{"ThroughputExceeded": 1}},
		{Failed: map[string]int64{"ThroughputExceeded": 2}},
		{Failed: map[string]int64{"ThroughputExceeded": 1, "Internal": 1}},
	} {
		s.At, s.Calls, s.Times, s.Latency = began, 1, 1, time.Duration(i+1)*time.Microsecond
		m.Add(s)
	}
	f := m.Flow()
	got := []int64{f.Latency.At(1).Microseconds(), f.RejectedLatency.At(1).Microseconds(), f.UnknownLatency.At(1).Microseconds(), f.Rejected, f.Unknown, f.Partial}
	if want := []int64{2, 3, 4, 4, 1, 1}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if r := m.Since(began, began.Add(time.Second)); r.P99 != 2*time.Microsecond || r.Failed != 5 || r.Unknown != 1 {
		t.Errorf("live: %+v", r)
	}
}

// steady returns a report of 100 records per second in each round, given as start and end in
// hundredths of a second.
func steady(rounds ...[2]int) *Report {
	at := func(i int) time.Time { return began.Add(time.Duration(i) * 10 * time.Millisecond) }
	m := NewMeter()
	for _, round := range rounds {
		for i := round[0]; i < round[1]; i++ {
			m.Add(Sample{At: at(i), Calls: 1, Shards: []Shard{{0, 1}}})
		}
		m.Cover(at(round[0]), at(round[1]))
	}
	first, last := at(rounds[0][0]), at(rounds[len(rounds)-1][1])
	return &Report{Format: Format, Load: "soak", Began: first, Seconds: last.Sub(first).Seconds(), Processes: 1, Put: m.Flow()}
}

// A steady load shows its rate in total and in every interval, wherever its rounds start and end.
func TestSteadyLoadHasASteadyRate(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var rounds [][2]int
		for end := 0; len(rounds) == 0 || len(rounds) < 4 && rapid.Bool().Draw(t, "more"); {
			start := end + rapid.OneOf(rapid.IntRange(0, 300), rapid.IntRange(0, 40_000)).Draw(t, "pause")
			end = start + rapid.IntRange(1, 400).Draw(t, "length")
			rounds = append(rounds, [2]int{start, end})
		}
		f := steady(rounds...).Put
		rates := append(f.rates("", func(s *Span) int64 { return s.Records }).values, f.Rate(f.Records))
		for _, s := range f.Spans {
			if s.Records > 0 {
				rates = append(rates, perSecond(s.Records, s.Seconds))
			}
		}
		for _, rate := range rates {
			if math.Abs(rate-100) > 1e-6 { // false for the NaN of a pause
				t.Fatalf("rates %v", rates)
			}
		}
	})
}

func TestPartialIntervalsInCSVAndHeatMap(t *testing.T) {
	r := steady([2]int{70, 240})
	rows, err := csv.NewReader(strings.NewReader(written(t, r.WriteCSV))).ReadAll()
	if err != nil || len(rows) != 4 || rows[1][1] != "0.3" || rows[2][1] != "1" || rows[3][1] != "0.4" {
		t.Errorf("got %q, %v", rows, err)
	}
	if page := written(t, r.WriteHTML); strings.Count(page, "shard 0: 100 records/s") != 3 {
		t.Errorf("the heat map is not even:\n%s", page)
	}
}

func TestMergeCountsSharedTimeOnce(t *testing.T) {
	for want, other := range map[float64][2]int{200: {50, 250}, 400.0 / 3: {150, 350}, 100: {6020, 6220}} {
		if f := mustMerge(t, steady([2]int{50, 250}), steady(other)).Put; math.Abs(f.Rate(f.Records)-want) > 1e-6 {
			t.Errorf("with %v: %v records in %v s, want %v/s", other, f.Records, f.Seconds, want)
		}
	}
}

func TestSettingsOfEitherRun(t *testing.T) {
	a, b := sample(), sample()
	a.Setup, b.Setup = []Setting{{"batch", "7"}, {"rate", "40"}}, []Setting{{"rate", "40"}, {"size", "99"}}
	got := strings.Join(strings.Fields(written(t, func(w io.Writer) error { return Compare(w, a, b) })), " ")
	if !strings.Contains(got, "B / A batch 7 (default) size (default) 99 put") {
		t.Errorf("compared: %s", got)
	}
	want := []Setting{{"batch", "7 | (default)"}, {"rate", "40"}, {"size", "(default) | 99"}}
	if got := mustMerge(t, a, b, b).Setup; !slices.Equal(got, want) {
		t.Errorf("merged: %v", got)
	}
}

// members returns the paths of all members of a JSON value.
func members(prefix string, value any) (paths []string) {
	switch v := value.(type) {
	case map[string]any:
		for name, inner := range v {
			paths = append(append(paths, prefix+name), members(prefix+name+".", inner)...)
		}
	case []any:
		for _, inner := range v {
			paths = append(paths, members(prefix, inner)...)
		}
	}
	return paths
}

// testdata/release.json is from the last release: two seconds of throttled puts and a longer drain.
func TestReportOfTheRelease(t *testing.T) {
	text, err := os.ReadFile("testdata/release.json")
	if err != nil {
		t.Fatal(err)
	}
	old, err := Read(bytes.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	if p := old.Put; p.Rejected == 0 || p.Rejected != p.Errors["ThroughputExceeded"] || old.Read.Seconds < old.Seconds+0.5 {
		t.Errorf("%d rejected of %v; read for %v s", p.Rejected, p.Errors, old.Read.Seconds)
	}
	all := mustMerge(t, old, troubled())
	if all.Put.Rejected != old.Put.Rejected+811 || math.Abs(all.Put.Seconds-old.Put.Seconds-1) > 1e-6 {
		t.Errorf("merged: %d rejected in %v s", all.Put.Rejected, all.Put.Seconds)
	}
	for format, text := range formats(t, all) {
		if format != "JSON" && !strings.Contains(text, "Its latency includes the calls that failed") {
			t.Errorf("%s does not warn:\n%s", format, text)
		}
	}
	var before, after any
	if json.Unmarshal(text, &before) != nil || json.Unmarshal([]byte(written(t, old.WriteJSON)), &after) != nil {
		t.Fatal("not JSON")
	}
	have := members("", after)
	for _, path := range members("", before) {
		if !slices.Contains(have, path) {
			t.Errorf("the member %s is gone", path)
		}
	}
}

func TestSearchInEveryFormat(t *testing.T) {
	r := troubled()
	step := func(rate float64, passed bool) Step {
		return Step{Rate: rate, Put: r.Put.Summary(), Read: new(r.Read.Summary()), Passed: passed, Verdicts: []Verdict{{Threshold: "put.p77<1s", Passed: passed}}}
	}
	r.Verdicts = []Verdict{{Threshold: "put.p77<1s", Limit: 1, Unit: "seconds", Passed: true}}
	r.Search = &Search{
		Rate: 471, Limit: "quota", Reason: "The <reason>.", Steps: []Step{step(471, true), step(942, false)},
		Shards: &Sizing{Needed: 613, Notes: []string{"It needs 613."}},
	}
	for format, text := range formats(t, r) {
		wants := []string{"471", "613"}
		if !strings.HasPrefix(format, "compare") {
			wants = append(wants, "942", "reason")
		}
		for _, want := range wants {
			if !strings.Contains(text, want) {
				t.Errorf("%s lacks %s:\n%s", format, want, text)
			}
		}
	}
	page := written(t, r.WriteHTML)
	if strings.Count(page, "<circle") != 8 || strings.Count(page, `<circle class="failed"`) != 4 || strings.Contains(page, "<reason>") || strings.Contains(page, "NaN") {
		t.Errorf("want two plots of two percentiles at two rates, and escaped text:\n%s", page)
	}
	if _, err := Merge(r, troubled()); err == nil {
		t.Error("a search was merged")
	}
}

func TestNamesStayTextInCSV(t *testing.T) {
	r := &Report{Totals: []Total{{"=1+1", 1}}}
	if text := written(t, r.WriteCSV); !strings.HasSuffix(text, ",'=1+1\n") {
		t.Errorf("got %s", text)
	}
}

func TestViolationsAndInterruptionAppearInEveryFormat(t *testing.T) {
	r := troubled()
	r.Interrupted, r.Checked = true, &Checked{Broken: map[string]int{"lost": 731}}
	for format, text := range formats(t, r) {
		if !strings.Contains(text, "731") || !strings.Contains(strings.ToLower(text), "interrupted") {
			t.Errorf("%s lacks the violations or the interruption:\n%s", format, text)
		}
	}
}

func TestUncountedFailuresAreNotShownAsZero(t *testing.T) {
	r := steady([2]int{0, 2000})
	r.Put, r.Read = nil, r.Put
	r.Read.FailuresUncounted = true
	r = mustMerge(t, r)
	for _, text := range []string{written(t, r.Text), written(t, r.WriteHTML)} {
		if strings.Contains(text, "rejected calls") {
			t.Errorf("the report counts rejected calls:\n%s", text)
		}
	}
	rows, err := csv.NewReader(strings.NewReader(written(t, r.WriteCSV))).ReadAll()
	if err != nil || rows[1][slices.Index(rows[0], "rejected")] != "" {
		t.Errorf("got %v, %v", rows, err)
	}
}
