package scenario_test

import (
	"context"
	"net"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/bench/overaws"
	"github.com/runnel-io/runnel/bench/overgrpc"
	"github.com/runnel-io/runnel/bench/scenario"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client/producer"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/stream"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// services are the ways to one node.
func services(t *testing.T) map[string]scenario.Service {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n := testcluster.Start(t, broker.Config{}, func(cfg *node.Config) { cfg.HTTP = l })
	native, err := overgrpc.New(n.Addr(), 1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = native.Close() })
	all := map[string]scenario.Service{"grpc": native}
	for name, cfg := range map[string]overaws.Config{
		"json": {Encoding: "json"}, "cbor": {Encoding: "cbor"}, "json over HTTP/2": {Encoding: "json", HTTP2: true},
	} {
		cfg.Endpoint = "http://" + l.Addr().String()
		s, err := overaws.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() })
		all[name] = s
	}
	return all
}

// Every load, over every protocol, on a real node.
func TestOnANode(t *testing.T) {
	for protocol, service := range services(t) {
		for _, name := range []string{"produce", "consume", "fanout", "mixed", "usual", "queue", "verify", "soak"} {
			t.Run(name+" "+protocol, func(t *testing.T) { runOn(t, name, service) })
		}
	}
}

// A producer has the answers of all records that it took.
func TestThroughAProducer(t *testing.T) {
	service := services(t)["grpc"]
	keys, err := load.ParseKeys("uniform")
	if err != nil {
		t.Fatal(err)
	}
	for name, rate := range map[string]float64{"at a rate": 1000, "as fast as it goes": 0} {
		t.Run(name, func(t *testing.T) {
			r := runUntilBusy(t.Context(), t, "produce", scenario.Config{
				Service: service, Shards: 2, Callers: 200, Batch: 1, Pace: load.Pace{Rate: rate}, Duration: 200 * time.Millisecond,
				Keys: keys, Sizes: load.Fixed(100), Producer: &producer.Config{Linger: time.Millisecond, BatchBytes: 2000},
			})
			if r.Put.Records == 0 || r.Put.Latency.Count() != r.Put.Records+r.Put.Missed || len(r.Put.Errors) > 0 {
				t.Errorf("%d records with %d latencies, %d missed, errors %v", r.Put.Records, r.Put.Latency.Count(), r.Put.Missed, r.Put.Errors)
			}
		})
	}
}

// runUntilBusy runs a scenario. On a loaded machine no request may finish within a short duration,
// so a run that counted neither records nor errors is repeated for longer.
func runUntilBusy(ctx context.Context, t *testing.T, name string, cfg scenario.Config) *figures.Report {
	t.Helper()
	for ; ; cfg.Duration *= 4 {
		run, err := scenario.New(name, cfg)
		if err != nil {
			t.Fatal(err)
		}
		r, err := run.Do(ctx)
		if err != nil {
			t.Fatal(err)
		}
		counted := r.Put
		if name == "consume" {
			counted = r.Read
		}
		if counted.Records > 0 || len(counted.Errors) > 0 || cfg.Duration > 5*time.Second {
			return r
		}
	}
}

func runOn(t *testing.T, name string, service scenario.Service) {
	keys, err := load.ParseKeys("zipf")
	if err != nil {
		t.Fatal(err)
	}
	batch := 1
	if name == "mixed" || name == "usual" || name == "verify" {
		batch = 5
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	r := runUntilBusy(ctx, t, name, scenario.Config{
		Service: service, Shards: 2, Callers: 4, Batch: batch, Pace: load.Pace{Rate: 200}, Duration: 100 * time.Millisecond,
		Keys: keys, Sizes: load.Fixed(300), Readers: 2, ReceiveBatch: 10, Push: name == "fanout", Idle: 20 * time.Millisecond, Fill: 50_000,
	})
	if r.Put != nil && (r.Put.Records == 0 || len(r.Put.Errors) > 0 || r.Put.Latency.Count() == 0) {
		t.Errorf("put: %d records, errors %v", r.Put.Records, r.Put.Errors)
	}
	if (name == "fanout" || name == "mixed") && r.Read.Records != 2*r.Put.Records {
		t.Errorf("two readers have %d records of %d", r.Read.Records, r.Put.Records)
	}
	if name == "consume" && r.Read.Records == 0 {
		t.Error("nothing was read")
	}
	if c := r.Checked; c != nil && (c.Acknowledged != r.Put.Records || c.Served < c.Acknowledged) {
		t.Errorf("checked: %+v", c)
	}
	if _, err := service.Shards(ctx, "bench-gone"); stream.CodeOf(err) != stream.CodeNotFound {
		t.Errorf("a stream that is not there: %v", err)
	}
}

// slowListing lists shards only after the run's time is over.
type slowListing struct{ scenario.Service }

func (s slowListing) Shards(ctx context.Context, name string) ([]string, error) {
	select {
	case <-ctx.Done():
	case <-time.After(200 * time.Millisecond):
	}
	return s.Service.Shards(ctx, name)
}

func TestConsumeMayEndWhileItListsShards(t *testing.T) {
	keys, err := load.ParseKeys("uniform")
	if err != nil {
		t.Fatal(err)
	}
	run, err := scenario.New("consume", scenario.Config{
		Service: slowListing{services(t)["grpc"]}, Shards: 1, Callers: 1, Batch: 1, Readers: 1, Duration: time.Millisecond,
		Keys: keys, Sizes: load.Fixed(100), Fill: 1000,
	})
	if err == nil {
		_, err = run.Do(t.Context())
	}
	if err != nil {
		t.Errorf("the end of the duration fails the run: %v", err)
	}
}
