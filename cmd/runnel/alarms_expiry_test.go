package main

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/scrape"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
)

// sumMetric adds up a metric over the nodes with these admin addresses.
func sumMetric(t *testing.T, name string, admins []string) (sum float64) {
	t.Helper()
	for _, admin := range admins {
		for _, s := range metricsAt(t, admin)[name] {
			sum += s.Value
		}
	}
	return sum
}

func metricsAt(t *testing.T, admin string) map[string][]scrape.Sample {
	t.Helper()
	resp, err := testnet.HTTPClient(t).Get("http://" + admin + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	metrics, err := scrape.Parse(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return metrics
}

// overtakenReaders returns the sorted subjects of the alarms about early expiry, and their remedy.
func overtakenReaders(t *testing.T) (subjects []string, remedy string) {
	t.Helper()
	time.Sleep(3 * time.Second)
	for _, f := range clusterNow(t).Findings {
		if f.Kind == "expired_unread" {
			subjects, remedy = append(subjects, f.Subject), f.Do
		}
	}
	slices.Sort(subjects)
	return subjects, remedy
}

func TestEarlyExpiryAlarms(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		const recordBytes = 256 << 10 // with their framing, four exceed the cap but must stay
		var admins []string
		world := newOutside(t)
		nodes := startTestNodes(t, 3, func(cfg *node.Config) {
			world.connect(cfg)
			cfg.Admin = testnet.Listen(t)
			admins = append(admins, cfg.Admin.Addr().String())
		})
		putSix := func() {
			for range 6 {
				must(t, `{"n":1,"pad":"`+testenv.NoiseText("", recordBytes)+`"}`, words(putOne)...)
				time.Sleep(time.Second)
			}
		}
		mustRun(t, "stream create s --shards 3 --compression none", putOne, "function trigger set f s",
			"delivery create d --from s --to lake --buffer-for 0s", "app create a"+selectAll, "cap stream s --size 1MiB --when-full expire")
		putSix()
		if got, _ := overtakenReaders(t); len(got) > 0 {
			t.Errorf("readers that keep up are reported: %q", got)
		}
		if got := sumMetric(t, "runnel_cap_expired_bytes_total", admins); got < 2*recordBytes || got > 2*recordBytes+1000 {
			t.Errorf("%v bytes have expired, want two large records and a small one", got)
		}

		mustRun(t, "app create unused"+selectAll, "app create stopped"+selectAll, "app stop stopped", "delivery pause d", "function trigger set f s --enabled off")
		for _, n := range nodes {
			n.Stop()
			n.Restart(func(cfg *node.Config) { cfg.Admin, cfg.DisabledServices = nil, []string{"sql"} })
		}
		putSix()
		time.Sleep(3 * time.Second)
		for _, n := range nodes {
			n.Stop()
		}
		var starting sync.WaitGroup // none is ready without a majority
		for _, n := range nodes {
			starting.Go(func() { n.Restart() })
		}
		starting.Wait()
		got, remedy := overtakenReaders(t)
		want := []string{"SQL application a on s", "SQL application unused on s", "delivery stream d on s", "trigger f on s"}
		if !slices.Equal(got, want) {
			t.Fatalf("overtaken readers: %q, want %q", got, want)
		}
		mustRun(t, strings.Replace(recommended(t, remedy), "SIZE", "2MiB", 1))
		if got, _ := overtakenReaders(t); len(got) > 0 {
			t.Errorf("after the remedy: %q", got)
		}
	})
}

func TestTriggerBehindRetentionAlarms(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		var ahead atomic.Int64
		world, began := newOutside(t), time.Now()
		elapsed := func() time.Duration { return time.Since(began) + time.Duration(ahead.Load()) }
		startTestNodes(t, 1, func(cfg *node.Config) {
			world.connect(cfg)
			cfg.Broker = cfg.Broker.WithClock(func() time.Time { return began.Add(elapsed()) }, elapsed)
		})
		mustRun(t, "stream create s", "function trigger set f s", putOne)
		world.awaitCall(t, "f")
		mustRun(t, "function trigger set f s --enabled off")
		time.Sleep(time.Second) // until the trigger has stopped
		mustRun(t, putOne)
		ahead.Add(int64(25 * time.Hour))
		mustRun(t, putOne, "function trigger set f s --enabled on")
		stalled := awaitAlarms(t, health.ExpiredUnread, health.TriggerStalled)[1]
		if !strings.Contains(stalled.Seen, "fell behind the stream's retention") {
			t.Errorf("the alarm is %q", stalled.Seen)
		}
		mustRun(t, recommended(t, stalled.Do))
		time.Sleep(10 * time.Second) // the next check must not raise it again
		awaitAlarm(t, health.ExpiredUnread, "before trigger f had finished them")
	})
}
