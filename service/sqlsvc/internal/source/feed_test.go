package source

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
	"github.com/runnel-io/runnel/stream"
)

// newFeed reads CSV numbers from the stream "in".
func newFeed(n *testbroker.Node, cfg Config) *Feed {
	cfg.Input = &app.Input{
		Source: app.NewResource(app.Stream, testbroker.Home, "in"), Parallelism: 2,
		Schema: format.Schema{Format: format.CSV, Columns: []format.Column{{Name: "N", Type: "INTEGER"}}},
	}
	f, err := Env{Broker: n.Broker, Home: testbroker.Home, Now: time.Now}.NewFeed(cfg)
	n.Must(err)
	return f
}

type seenRow struct {
	time, n int64
	shard   string
}

// collect reads count rows. Before each batch it calls reopen, which may replace the feed.
func collect(t *testing.T, f *Feed, count int, reopen func(*Feed) *Feed) (rows []seenRow) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for len(rows) < count {
		if reopen != nil {
			f = reopen(f)
		}
		b, err := f.Next(ctx, NoTimer)
		if err != nil {
			t.Errorf("after %d rows: %v", len(rows), err)
			break
		}
		for _, r := range b.rows {
			if arrived := r.Values[1].Int(); f.cfg.ArrivalTime && r.Time != arrived {
				t.Errorf("a record that arrived at %d came after the bound %d", arrived, r.Time)
			}
			rows = append(rows, seenRow{r.Time, r.Values[0].Int(), r.Values[3].Text()})
		}
	}
	return rows
}

func compareRows(a, b seenRow) int {
	return cmp.Or(cmp.Compare(a.time, b.time), cmp.Compare(a.shard, b.shard), cmp.Compare(a.n, b.n))
}

func TestArrivalOrderIsTheSameLiveAndReplayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const puts, each = 150, 20
		n, rng := testbroker.Start(t), rand.New(rand.NewPCG(1, 2))
		n.Create("in", 3)
		resume := func(f *Feed) *Feed {
			return newFeed(n, Config{ArrivalTime: f.cfg.ArrivalTime, Cursor: f.Cursor(), TimeMs: f.timeMs})
		}
		live, unordered := make(chan []seenRow), make(chan []seenRow)
		go func() { live <- collect(t, newFeed(n, Config{ArrivalTime: true}), puts*each, nil) }()
		go func() { live <- collect(t, newFeed(n, Config{ArrivalTime: true}), puts*each, resume) }()
		go func() { unordered <- collect(t, newFeed(n, Config{}), puts*each, resume) }()
		for i := range puts {
			var data []string
			for j := range each {
				data = append(data, strconv.Itoa(i*each+j))
			}
			n.Put("in", data[0]) // leaves the other shards idle
			time.Sleep(time.Duration(rng.IntN(2)*rng.IntN(20)) * time.Millisecond)
			n.Put("in", data[1:]...)
			if shards, ok := map[int]int{50: 5, 100: 3}[i]; ok {
				_, err := n.Broker.UpdateShardCount(t.Context(), "in", shards)
				n.Must(err)
			}
		}
		replay := collect(t, newFeed(n, Config{ArrivalTime: true}), puts*each, resume)
		if !slices.IsSortedFunc(replay, compareRows) {
			t.Error("the replay is not ordered by time, shard and position")
		}
		for range 2 {
			if !slices.Equal(<-live, replay) {
				t.Error("a live run differs from the replay")
			}
		}
		for _, rows := range [][]seenRow{replay, <-unordered} {
			slices.SortFunc(rows, func(a, b seenRow) int { return cmp.Compare(a.n, b.n) })
			for i, r := range rows {
				if r.n != int64(i) {
					t.Fatalf("record %d is missing or repeated", i)
				}
			}
		}
	})
}

func TestMergeOfManyLargeShardsDropsBuffersAndLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = 48
		n := testbroker.Start(t)
		n.Create("in", 100)
		for i := range count {
			n.Put("in", fmt.Sprint(i, ",", strings.Repeat("x", 6<<10)))
			time.Sleep(time.Millisecond)
		}
		r := newFeed(n, Config{ArrivalTime: true}).reader
		r.BufferBytes = 8 << 10
		for i := range count {
			records, err := r.Read(t.Context(), 1, NoTimer, time.Time{})
			if n.Must(err); !strings.HasPrefix(records[0].PartitionKey, fmt.Sprint(i, ",")) {
				t.Fatalf("record %d is %s", i, records[0].PartitionKey)
			}
		}
	})
}

func TestTimersFireOnAnIdleSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := testbroker.Start(t)
		n.Create("in", 3)
		n.Put("in", "1")
		time.Sleep(time.Millisecond)
		for _, arrival := range []bool{false, true} {
			now := time.Now().UnixMilli()
			b, err := newFeed(n, Config{ArrivalTime: arrival, Cursor: Cursor{SinceMs: now}}).Next(t.Context(), now+90_000)
			if n.Must(err); b.Records != 0 || b.Bound < now+90_000 || b.Bound > now+90_010 {
				t.Errorf("arrival time %v: %d records and a bound after %d ms", arrival, b.Records, b.Bound-now)
			}
		}
	})
}

func TestExpandingRecordsEndABatchEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := testbroker.Start(t)
		n.Create("in", 1)
		n.Put("in", slices.Repeat([]string{strings.Repeat("1\n", 500)}, 200)...)
		batches := 0
		rows := collect(t, newFeed(n, Config{}), 100_000, func(f *Feed) *Feed {
			batches++
			return newFeed(n, Config{Cursor: f.Cursor()})
		})
		if len(rows) != 100_000 || batches < 4 {
			t.Errorf("%d rows in %d batches", len(rows), batches)
		}
	})
}

func TestSourceIsCreatedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := testbroker.Start(t)
		f := newFeed(n, Config{ArrivalTime: true})
		for i := range int64(2) {
			if _, err := f.Next(t.Context(), NoTimer); stream.CodeOf(err) != stream.CodeNotFound {
				t.Fatalf("a missing source: %v", err)
			}
			n.Create("in", 2)
			n.Put("in", fmt.Sprint(i))
			if rows := collect(t, f, 1, nil); len(rows) != 1 || rows[0].n != i {
				t.Fatalf("rows of stream %d: %v", i, rows)
			}
			n.Must(n.Broker.DeleteStream(t.Context(), "in", true))
		}
	})
}

func TestRetentionOvertakesTheCursor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := testbroker.Start(t)
		n.Create("in", 1)
		var at Cursor
		for _, c := range []struct {
			hour    time.Duration
			expired bool
		}{{30, false}, {53, false}, {78, true}, {79, false}} {
			f := newFeed(n, Config{Cursor: at})
			f.env.Now = func() time.Time { return time.Now().Add(c.hour * time.Hour) }
			b, err := f.Next(t.Context(), 0)
			if n.Must(err); (b.Expired != nil) != c.expired || (len(b.runs) == 1) != c.expired {
				t.Errorf("in hour %d: %v, and %d error rows", c.hour, b.Expired, len(b.runs))
			}
			at = f.Cursor()
		}
	})
}

func TestInvalidResponses(t *testing.T) {
	for body, want := range map[string]string{
		`null`:         "it has 0 records",
		`{"records":1`: "unexpected end",
		`{"records":[{"recordId":"a","result":"Ok"},{"recordId":"a","result":"Ok"}]}`: "recordId b is missing",
		`{"records":[{"recordId":"b","result":"OK"},{"recordId":"a","result":"Ok"}]}`: `record b has result "OK"`,
	} {
		if _, err := matchResponses([]byte(body), []EventRecord{{ID: "a"}, {ID: "b"}}, []string{"Ok"}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", body, err, want)
		}
	}
}

func FuzzParseBatch(f *testing.F) {
	b := &Batch{Bound: 9}
	b.add(1, value.Row{Time: 7, Values: []value.Value{value.OfInt(3), {}, value.OfText("a")}})
	b.Reject(8, &value.RowError{Name: "N", Message: "m"}, []byte("r"))
	const golden = "09" + "010103" + "02" + "0106" + "00" + "020161" + "0001" + "014e" + "016d" + "0172"
	parsed, err := ParseBatch(b.Append(nil))
	if err != nil || hex.EncodeToString(b.Append(nil)) != golden || hex.EncodeToString(parsed.Append(nil)) != golden {
		f.Fatalf("the stored form is %x, want %s; error %v", b.Append(nil), golden, err)
	}
	f.Add(b.Append(nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		if b, err := ParseBatch(data); err == nil && b.Rows() > len(data) {
			t.Errorf("%d bytes expand to %d rows", len(data), b.Rows())
		}
	})
}
