package figures

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

var began = time.Unix(1_800_000_000, 0)

// sample is a report like that of a short load.
func sample() *Report {
	m := NewMeter()
	for i := range 200 {
		at := began.Add(time.Duration(i) * 50 * time.Millisecond)
		m.Add(Sample{
			At: at, Calls: 1, Bytes: 2048, Shards: []Shard{{uint32(i % 4), 1}, {0, 1}},
			Latency: time.Duration(100+i*i) * time.Microsecond, Times: 1,
		})
	}
	m.Add(Sample{At: began.Add(9 * time.Second), Calls: 1, Failed: map[string]int64{"ThroughputExceeded": 3}, Latency: time.Millisecond, Times: 1})
	m.Missed(began.Add(10*time.Second), 250*time.Millisecond, 1, 2)
	m.Cover(began, began.Add(10*time.Second))
	return &Report{
		Format: Format, Load: "verify", Setup: []Setting{{"keys", "zipf"}, {"rate", "40"}}, Began: began, Seconds: 10, Processes: 1,
		Put: m.Flow(),
		Checked: &Checked{
			Rounds: 1, Acknowledged: 400, Refused: 3, Served: 800, Broken: map[string]int{"lost": 1},
			Examples: []string{"lost: s/shardId-000000000001 position 7: put 3"},
		},
	}
}

// golden compares with a file of testdata, which UPDATE_GOLDEN=1 writes anew.
func golden(t *testing.T, name string, got []byte) {
	t.Helper()
	file := filepath.Join("testdata", name)
	if os.Getenv("UPDATE_GOLDEN") != "" {
		if err := os.WriteFile(file, got, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want) {
		t.Errorf("%s has changed; if that is meant, run UPDATE_GOLDEN=1 go test ./bench/figures. Now:\n%.4000s", name, got)
	}
}

func TestForms(t *testing.T) {
	r := sample()
	for name, write := range map[string]func(*bytes.Buffer) error{
		"report.txt":  func(b *bytes.Buffer) error { return r.Text(b) },
		"report.csv":  func(b *bytes.Buffer) error { return r.WriteCSV(b) },
		"report.html": func(b *bytes.Buffer) error { return r.WriteHTML(b) },
		"compare.txt": func(b *bytes.Buffer) error {
			other := sample()
			other.Put.Seconds, other.Setup[1].Value = 5, "80"
			return Compare(b, r, other)
		},
	} {
		var b bytes.Buffer
		if err := write(&b); err != nil {
			t.Fatal(err)
		}
		golden(t, name, b.Bytes())
	}
}

// TestPageEscapes texts that come from a command line and from nodes.
func TestPageEscapes(t *testing.T) {
	r := sample()
	const text = `</dd><script>"a" & 'b'`
	r.Load, r.Setup[0].Value, r.Checked.Examples, r.Checked.Broken = text, text, []string{text}, map[string]int{text: 1}
	var b bytes.Buffer
	if err := r.WriteHTML(&b); err != nil {
		t.Fatal(err)
	}
	const want = 5 // the load is there twice
	if n := strings.Count(b.String(), "&lt;/dd&gt;&lt;script&gt;&#34;a&#34; &amp; &#39;b&#39;"); n != want || strings.Contains(b.String(), "<script") {
		t.Errorf("%d of %d are escaped", n, want)
	}
}

// A report survives its JSON form, and two of the same are twice one.
func TestReadAndMerge(t *testing.T) {
	var b bytes.Buffer
	if err := sample().WriteJSON(&b); err != nil {
		t.Fatal(err)
	}
	text := b.String()
	r, err := Read(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	var again bytes.Buffer
	if err := r.WriteJSON(&again); err != nil || again.String() != text {
		t.Errorf("%v; it came back as another report", err)
	}
	other := sample()
	other.Began = began.Add(5 * time.Second)
	other.Setup[0].Value = "hot"
	both, err := Merge(r, other)
	if err != nil {
		t.Fatal(err)
	}
	if both.Put.Records != 800 || both.Put.Latency.Count() != 402 || both.Put.RejectedLatency.Count() != 2 || both.Seconds != 15 || both.Processes != 2 ||
		both.Checked.Broken["lost"] != 2 || both.Setup[0].Value != "zipf | hot" {
		t.Errorf("merged to %d records, %d times, %v s, %+v", both.Put.Records, both.Put.Latency.Count(), both.Seconds, both.Setup)
	}
	if got, want := both.Put.Latency.At(0.5), r.Put.Latency.At(0.5); got != want {
		t.Errorf("the median is %v, that of each %v", got, want)
	}
	other.Load = "produce"
	if _, err := Merge(r, other); err == nil {
		t.Error("reports of two loads were merged")
	}
}

func TestDamagedReports(t *testing.T) {
	var b bytes.Buffer
	if err := sample().WriteJSON(&b); err != nil {
		t.Fatal(err)
	}
	text := b.String()
	for _, bad := range []string{
		"", "{}", text[:len(text)/2],
		strings.Replace(text, `"span": 1`, `"span": 0`, 1),
		strings.Replace(text, `"format": 1`, `"format": 2`, 1),
		strings.Replace(text, `"latency": "HIST`, `"latency": "HISS`, 1),
	} {
		if _, err := Read(strings.NewReader(bad)); err == nil {
			t.Errorf("%.60q was read", bad)
		}
	}
}

// However long a load is and however many shards it meets, its figures stay small, and nothing is lost from them.
func TestFlowStaysSmall(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		meters := []*Meter{NewMeter(), NewMeter()}
		total, second := int64(0), int64(0)
		for range rapid.IntRange(1, 60).Draw(t, "samples") {
			second += rapid.Int64Range(-1, 5000).Draw(t, "later")
			n := rapid.Int64Range(1, 9).Draw(t, "records")
			shard := rapid.Uint32Range(0, 20_000).Draw(t, "shard")
			total += n
			meters[rapid.IntRange(0, 1).Draw(t, "process")].Add(Sample{
				At: began.Add(time.Duration(second) * time.Second), Shards: []Shard{{shard, n}}, Latency: time.Second, Times: n,
			})
		}
		flow := meters[0].Flow()
		flow.merge(meters[1].Flow())
		if err := flow.check(); err != nil {
			t.Fatal(err)
		}
		var records, heat, times int64
		for _, s := range flow.Spans {
			records += s.Records
			times += s.Latency.Count()
			for _, n := range s.Shards {
				heat += n
			}
		}
		if flow.Records != total || records != total || heat != total || times != total {
			t.Fatalf("of %d records %d are counted, %d in spans, %d in shards, %d times", total, flow.Records, records, heat, times)
		}
	})
}

func TestRates(t *testing.T) {
	m := NewMeter()
	m.Add(Sample{At: began, Calls: 1, Bytes: 1000, Shards: []Shard{{0, 10}}, Latency: time.Millisecond, Times: 1})
	if r := m.Since(began, began.Add(2*time.Second)); r.Records != 5 || r.Bytes != 500 || r.Median < time.Millisecond {
		t.Errorf("%+v", r)
	}
	if r := m.Since(began, began.Add(3*time.Second)); r.Records != 0 || r.Total != 10 || r.Median != 0 {
		t.Errorf("nothing has come since: %+v", r)
	}
}
