package threshold

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/scenario"
)

var mixed = scenario.TraitsOf("mixed", scenario.Config{})

var faults = []struct {
	load, list string
	column     int
	reason     string
}{
	{"mixed", " ", 2, "expected a threshold"},
	{"mixed", "p99<5ms", 1, `unknown metric "p99"`},
	{"mixed", "put.p99<5µs, pût.max<1s", 14, "unknown metric"},
	{"mixed", "put.p0<5ms", 1, "a percentile must be"},
	{"mixed", "put.p999<5ms", 1, "p99.9"},
	{"mixed", "put.rate", 9, "quote the threshold"},
	{"mixed", "put.p99=5ms", 8, "expected < or <="},
	{"mixed", "put.p99>5ms", 8, "expected < or <="},
	{"mixed", "put.rate<5", 9, "expected > or >="},
	{"mixed", "put.p99<fast", 9, "expected a number"},
	{"mixed", "put.p99<-1ms", 9, "expected a number"},
	{"mixed", "put.rate>" + strings.Repeat("9", 400), 10, "expected a number"},
	{"mixed", "put.p99<50", 11, "unit of time"},
	{"mixed", "put.p99<60m", 9, "one hour"},
	{"mixed", "put.rate>5k", 11, "records per second"},
	{"mixed", "put.rate>5,000", 12, "unknown metric"},
	{"mixed", "put.rejected<101%", 14, "100%"},
	{"mixed", "put.rejected<0", 14, "use <=0"},
	{"mixed", "put.rejected<1s", 15, "a share in %"},
	{"mixed", "read.lag<2s", 11, "read.max"},
	{"mixed", "put.p99<5ms put.max<1s", 13, "expected a comma"},
	{"mixed", "put.p99<5ms,", 13, "expected a threshold"},
	{"mixed", strings.Repeat("put.max<1s,", 65), 64 * 11, "at most 64"},
	{"produce", "put.max<1s, read.p99<1s", 13, "it only puts"},
	{"consume", "put.rate>1", 1, "it only reads"},
	{"consume", "read.lag<1", 1, "does not measure"},
	{"verify", "read.p99<1s", 1, "does not measure"},
	{"soak", "read.unread<=0", 1, "does not measure"},
}

func TestErrorsHaveAPosition(t *testing.T) {
	for _, c := range faults {
		_, err := Parse(c.list, scenario.TraitsOf(c.load, scenario.Config{}))
		if e, ok := errors.AsType[*Error](err); !ok || e.Column != c.column || !strings.Contains(e.Reason, c.reason) {
			t.Errorf("%s, %q: got %v, want column %d and %q", c.load, c.list, err, c.column, c.reason)
		}
	}
	if _, err := Parse(strings.Repeat(" ", maxBytes)+"put.max<1s", mixed); err == nil {
		t.Error("an overlong list was accepted")
	}
}

// report has 10 seconds of puts: 80 stored in 1 ms, 10 rejected, 6 unknown and 4 not sent after 2 ms.
// Of the stored records, 72 were read after 1 ms. One read in five was throttled.
func report() *figures.Report {
	began := time.Unix(1_800_000_000, 0)
	put, read := figures.NewMeter(), figures.NewMeter()
	put.Add(figures.Sample{At: began, Calls: 80, Bytes: 5e6, Shards: []figures.Shard{{Records: 80}}, Latency: time.Millisecond, Times: 80})
	put.Add(figures.Sample{At: began, Calls: 10, Failed: map[string]int64{"ThroughputExceeded": 10}, Latency: time.Microsecond, Times: 1000})
	put.Add(figures.Sample{At: began, Calls: 6, Failed: map[string]int64{"UnknownOutcome": 6}, Latency: time.Minute, Times: 6})
	put.Missed(began, 2*time.Millisecond, 4, 4)
	put.Cover(began, began.Add(10*time.Second))
	read.Add(figures.Sample{At: began, Calls: 4, Shards: []figures.Shard{{Records: 72}}, Latency: time.Millisecond, Times: 72})
	read.Add(figures.Sample{At: began, Failed: map[string]int64{"ThroughputExceeded": 1}})
	read.Lag(began, 30)
	read.Lag(began, 8)
	read.Cover(began, began.Add(12*time.Second))
	return &figures.Report{Seconds: 10, Put: put.Flow(), Read: read.Flow()}
}

func judge(t *testing.T, r *figures.Report, text string) figures.Verdict {
	t.Helper()
	parsed, err := Parse(text, mixed)
	if err != nil {
		t.Fatal(err)
	}
	return Judge(r, parsed)[0]
}

func TestEachMetricAtItsValue(t *testing.T) {
	for _, c := range [][2]string{
		{"put.p50<", "1ms"},
		{"put.p99.9<", "2000us"},
		{"put.max<", "0.002s"},
		{"put.rate>", "8"},
		{"put.rate>", "8/s"},
		{"put.rate>", ".5 MB/s"},
		{"read.rate>", "6"},
		{"put.rejected<", "10"},
		{"put.rejected<", "10%"},
		{"put.unknown<", "6 %"},
		{"put.unsent<", "4"},
		{"put.failed<", "20%"},
		{"read.p50<", "1000µs"},
		{"read.rejected<", "20%"},
		{"read.lag<", "30"},
		{"read.unread<", "8"},
	} {
		if v := judge(t, report(), c[0]+c[1]); v.Passed || v.Value == nil {
			t.Errorf("%+v must fail at its limit", v)
		}
		if v := judge(t, report(), c[0]+"= "+c[1]); !v.Passed {
			t.Errorf("%+v must pass at its limit", v)
		}
	}
	for text, want := range map[string]bool{"put.rate>7": true, "put.rate>=9": false, "read.lag<31": true, "read.lag<=29": false} {
		if v := judge(t, report(), text); v.Passed != want {
			t.Errorf("got %+v", v)
		}
	}
}

func TestUnreadRecordsCountAsSlowest(t *testing.T) {
	if v := judge(t, report(), "read.p95<1m"); v.Passed || v.Observed != "8 records were never read" {
		t.Errorf("got %+v", v)
	}
}

func TestNothingPassesWithoutSamples(t *testing.T) {
	idle := figures.NewMeter()
	idle.Lag(time.Unix(0, 0), 0)
	idle.Cover(time.Unix(0, 0), time.Unix(1, 0))
	legacy := report()
	legacy.Put.Legacy, legacy.Read.Legacy = true, true
	for r, texts := range map[*figures.Report][]string{
		{}:                                    {"put.max<1s", "read.rate>=0"},
		{Put: idle.Flow(), Read: idle.Flow()}: {"put.p99<1s", "put.failed<=0", "read.max<1s", "read.rejected<1%", "read.lag<1", "read.unread<=0"},
		legacy:                                {"put.p50<1m", "read.rejected<=100%", "read.lag<1000"},
	} {
		for _, text := range texts {
			if v := judge(t, r, text); v.Passed || v.Value != nil {
				t.Errorf("got %+v", v)
			}
		}
	}
}

// A list is rejected at a position inside it, or its normal form means the same.
func FuzzParse(f *testing.F) {
	f.Add("put.p99.9 <= 1.5ms,\nread.rate>2MB/s, put.failed<.1%, read.lag<5")
	for _, c := range faults {
		f.Add(c.list)
	}
	f.Fuzz(func(t *testing.T, list string) {
		parsed, err := Parse(list, mixed)
		if err != nil {
			if e, ok := errors.AsType[*Error](err); len(list) <= maxBytes && (!ok || e.Column < 1 || e.Column > utf8.RuneCountInString(list)+1) {
				t.Fatalf("no valid position: %v", err)
			}
			return
		}
		var texts []string
		for _, threshold := range parsed {
			texts = append(texts, fmt.Sprint(threshold))
		}
		again, err := Parse(strings.Join(texts, ","), mixed)
		same := func(a, b Threshold) bool {
			return a.Metric() == b.Metric() && a.orEqual == b.orEqual && a.limit == b.limit && a.unit == b.unit
		}
		if err != nil || !slices.EqualFunc(parsed, again, same) {
			t.Fatalf("%q became %q: %v", list, texts, err)
		}
	})
}
