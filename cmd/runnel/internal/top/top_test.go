package top

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/scrape"
	"github.com/runnel-io/runnel/stream"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// shard is what a node told of one.
type shard struct {
	stream             string
	index              uint32
	leads              bool
	in, out, throttled int
	group              string // that is behind
	behind             float64
}

// told are the metrics of a node.
func told(t *testing.T, syncs int, shards ...shard) scrape.Answer {
	t.Helper()
	var b strings.Builder
	families := map[string][]string{}
	add := func(name, labels string, value float64) {
		families[name] = append(families[name], fmt.Sprintf("%s{%s} %g", name, labels, value))
	}
	for _, s := range shards {
		labels := fmt.Sprintf("stream=%q,shard=%q", s.stream, stream.ShardName(s.index))
		leads := 0.0
		if s.leads {
			leads = 1
		}
		add("runnel_shard_leads", labels, leads)
		add("runnel_shard_in_records_total", labels, float64(s.in))
		add("runnel_shard_in_bytes_total", labels, float64(s.in*1024))
		add("runnel_shard_out_records_total", labels, float64(s.out))
		add("runnel_shard_write_throttled_records_total", labels, float64(s.throttled))
		if s.group != "" {
			add("runnel_consumer_group_lag_seconds", labels+fmt.Sprintf(",consumer_group=%q", s.group), s.behind)
		}
	}
	for name, lines := range families {
		fmt.Fprintf(&b, "# TYPE %s gauge\n%s\n", name, strings.Join(lines, "\n"))
	}
	fmt.Fprintf(&b, "# TYPE runnel_log_sync_seconds histogram\nrunnel_log_sync_seconds_sum %g\nrunnel_log_sync_seconds_count %d\n", float64(syncs)*0.004, syncs)
	fmt.Fprintf(&b, "# TYPE runnel_store_spare_bytes gauge\nrunnel_store_spare_bytes %d\n", 50<<30)
	m, err := scrape.Parse(strings.NewReader(b.String()))
	if err != nil {
		t.Fatal(err)
	}
	return scrape.Answer{Metrics: m}
}

// looks are two, ten seconds apart: one node leads what the other has a replica of, a third
// does not answer.
func looks(t *testing.T) (before, now Look) {
	t.Helper()
	begun := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	look := func(at time.Duration, one, two scrape.Answer) Look {
		return Look{At: begun.Add(at), Cluster: "c0ffee0123456789", Nodes: []NodeLook{
			{ID: "aaaaaaaaaaaaaaaa", Address: "10.0.0.1:7071", Answer: one},
			{ID: "bbbbbbbbbbbbbbbb", Address: "10.0.0.2:7071", Draining: true, Answer: two},
			{ID: "cccccccccccccccc", Address: "10.0.0.3:7071", Answer: scrape.Answer{Err: errors.New("connection refused")}},
		}}
	}
	before = look(0,
		told(t, 100, shard{"orders", 0, true, 1000, 0, 0, "", 0}, shard{"orders", 1, false, 500, 0, 0, "", 0}, shard{"clicks", 0, false, 70, 0, 0, "", 0}),
		told(t, 100, shard{"orders", 0, false, 1000, 0, 0, "", 0}, shard{"orders", 1, true, 500, 0, 0, "", 0}, shard{"clicks", 0, false, 70, 0, 0, "", 0}))
	now = look(10*time.Second,
		told(t, 200, shard{"orders", 0, true, 10000, 4000, 50, "billing", 2.5}, shard{"orders", 1, false, 1500, 0, 0, "", 0}, shard{"clicks", 0, false, 70, 0, 0, "", 0}),
		told(t, 100, shard{"orders", 0, false, 10000, 100, 0, "", 0}, shard{"orders", 1, true, 1500, 3000, 0, "billing", 0.5}, shard{"clicks", 0, false, 70, 0, 0, "", 0}))
	return before, now
}

func TestScreen(t *testing.T) {
	before, now := looks(t)
	v := Between(&before, &now, ByUse)
	small := v.Lines(60, 12)
	if len(small) > 12 {
		t.Errorf("%d lines on a terminal of 12", len(small))
	}
	for _, l := range small {
		if len([]rune(l)) > 60 {
			t.Errorf("%q is wider than the terminal", l)
		}
	}
	text := strings.Join(v.Lines(0, 0), "\n") + "\n\n=== 60 x 12\n" + strings.Join(small, "\n") + "\n"
	golden := filepath.Join("testdata", "screen.txt")
	if os.Getenv("UPDATE_GOLDEN") != "" {
		if err := os.WriteFile(golden, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if text != string(want) {
		t.Errorf("the screen has changed; if that is meant, run UPDATE_GOLDEN=1 go test ./cmd/runnel/internal/top. Now:\n%s", text)
	}
}

func TestOrders(t *testing.T) {
	before, now := looks(t)
	for by, want := range map[Order]string{ByUse: "orders/0", ByReads: "orders/0", ByThrottles: "orders/0", ByLag: "orders/0", ByName: "clicks/0"} {
		v := Between(&before, &now, by)
		if got := v.Shards[0].Stream + "/" + number(v.Shards[0].ID); got != want {
			t.Errorf("by %s %s is first, want %s", by, got, want)
		}
	}
}

// A node that was started again counts from zero.
func TestRestartedNode(t *testing.T) {
	before, now := looks(t)
	v := Between(&now, &before, ByUse)
	for _, s := range v.Shards {
		if s.InRecords != 0 {
			t.Errorf("counters that fell make a rate: %+v", s)
		}
	}
}

// keyboard is a screen whose keys a test presses.
type keyboard struct {
	bytes.Buffer
	keys chan byte
}

func (k *keyboard) screen() Screen {
	return Screen{Out: k, Size: func() (int, int) { return 100, 30 }, Keys: k.keys}
}

func TestLive(t *testing.T) {
	before, now := looks(t)
	k := &keyboard{keys: make(chan byte)}
	taken := 0
	failed := make(chan struct{})
	take := func(context.Context) (Look, error) {
		taken++
		switch taken {
		case 1:
			return before, nil
		case 2:
			return now, nil
		case 4:
			close(failed) // the third is shown
		}
		return Look{}, errors.New("it is gone")
	}
	go func() {
		<-failed
		k.keys <- 's'
		k.keys <- 'q'
	}()
	if err := Live(t.Context(), k.screen(), time.Millisecond, ByUse, take); err != nil {
		t.Fatal(err)
	}
	text := k.String()
	for _, want := range []string{"put 1000/s", "sort order (used)", "NO RESPONSE, showing data from 03:04:15: it is gone"} {
		if !strings.Contains(text, want) {
			t.Errorf("never shown: %q", want)
		}
	}
	if !strings.HasPrefix(text, enter) || !strings.HasSuffix(text, leave) {
		t.Error("the terminal is not as it was")
	}
}

func TestLiveEnds(t *testing.T) {
	before, _ := looks(t)
	stop := errors.New("stopped")
	for name, c := range map[string]struct {
		take func(context.Context) (Look, error)
		do   func(context.CancelCauseFunc, *keyboard)
		want error
	}{
		"by Ctrl-C":           {func(context.Context) (Look, error) { return before, nil }, func(_ context.CancelCauseFunc, k *keyboard) { k.keys <- ctrlC }, nil},
		"by a signal":         {func(context.Context) (Look, error) { return before, nil }, func(c context.CancelCauseFunc, k *keyboard) { close(k.keys); c(stop) }, stop},
		"when nobody answers": {func(context.Context) (Look, error) { return Look{}, stop }, func(context.CancelCauseFunc, *keyboard) {}, stop},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancelCause(t.Context())
			defer cancel(nil)
			k := &keyboard{keys: make(chan byte)}
			go c.do(cancel, k)
			if err := Live(ctx, k.screen(), time.Hour, ByUse, c.take); !errors.Is(err, c.want) {
				t.Errorf("ended with %v, want %v", err, c.want)
			}
			if k.Len() > 0 && !strings.HasSuffix(k.String(), leave) {
				t.Error("the terminal is not as it was")
			}
		})
	}
}

type refusing struct{ err error }

func (r refusing) Topology(context.Context) (client.Topology, error) { return client.Topology{}, r.err }

func TestTakeAlone(t *testing.T) {
	l, err := Take(t.Context(), refusing{stream.Errorf(stream.CodeInvalidArgument, "alone")}, "127.0.0.1:1", time.Now)
	if err != nil || len(l.Nodes) != 1 || l.Nodes[0].Address != "127.0.0.1:1" || l.Nodes[0].Err == nil {
		t.Errorf("a node that runs alone: %+v, %v", l, err)
	}
	if _, err := Take(t.Context(), refusing{stream.Errorf(stream.CodeUnavailable, "gone")}, "", time.Now); err == nil {
		t.Error("nobody answers, and that is no error")
	}
}
