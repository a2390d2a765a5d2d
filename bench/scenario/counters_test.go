package scenario_test

import (
	"context"
	"errors"
	"io"
	"math"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/bench/overaws"
	"github.com/runnel-io/runnel/bench/overgrpc"
	"github.com/runnel-io/runnel/bench/scenario"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
)

// fullService is what both protocols offer.
type fullService interface {
	scenario.Service
	scenario.Queuing
	io.Closer
}

// countedService adds up a node's counters of each stream and queue before they vanish with it.
type countedService struct {
	fullService
	t        *testing.T
	admin    string
	pause    time.Duration // before a deletion
	counters map[string]int64
}

func (s *countedService) Delete(ctx context.Context, name string) error {
	return errors.Join(s.count(`stream="`+name+`"`), s.fullService.Delete(ctx, name))
}

func (s *countedService) CreateQueue(ctx context.Context, stream, name string, visibility time.Duration) (load.Queue, error) {
	q, err := s.fullService.CreateQueue(ctx, stream, name, visibility)
	return countedQueue{q, s, name}, err
}

type countedQueue struct {
	load.Queue
	service *countedService
	name    string
}

func (q countedQueue) Delete(ctx context.Context) error {
	return errors.Join(q.service.count(`queue="`+q.name+`"`), q.Queue.Delete(ctx))
}

func (s *countedService) count(label string) error {
	time.Sleep(s.pause)
	resp, err := testnet.HTTPClient(s.t).Get("http://" + s.admin + "/metrics")
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(text)) {
		if metric, rest, _ := strings.Cut(line, "{"); strings.Contains(rest, label) {
			value, _ := strconv.ParseFloat(strings.Fields(rest)[1], 64)
			s.counters[metric] += int64(value)
		}
	}
	return nil
}

// The loads whose counters outlive them are compared with those in cmd/runnel.
func TestSoakAndQueueMatchTheNodesCounters(t *testing.T) {
	for _, quotas := range []bool{false, true} {
		t.Run("grpc, quotas "+strconv.FormatBool(quotas), func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) { loadAndCount(t, quotas) })
		})
		t.Run("json, quotas "+strconv.FormatBool(quotas), func(t *testing.T) {
			t.Parallel()
			loadAndCount(t, quotas)
		})
	}
}

// loadAndCount uses gRPC and two rounds of soak in simulated time, and otherwise the AWS protocol and one round.
func loadAndCount(t *testing.T, quotas bool) {
	aws, admin := testnet.Listen(t), testnet.Listen(t)
	n := testcluster.Start(t, broker.Config{Quotas: quotas}, func(cfg *node.Config) { cfg.HTTP, cfg.Admin = aws, admin })
	keys, err := load.ParseKeys("uniform")
	if err != nil {
		t.Fatal(err)
	}
	counted := &countedService{t: t, admin: admin.Addr().String(), counters: map[string]int64{}}
	// One batch exceeds the shard's quota, and one is due in each round.
	cfg := scenario.Config{
		Service: counted, Shards: 1, Callers: 1, Batch: 12, Pace: load.Pace{Rate: 0.1}, Duration: 300 * time.Millisecond,
		Keys: keys, Sizes: load.Fixed(100_000), Idle: 250 * time.Millisecond,
	}
	var service fullService
	if testnet.Simulated(t) {
		cfg.Duration, cfg.Idle, counted.pause = 72*time.Second, time.Second, 2*time.Second
		service, err = overgrpc.New(n.Addr(), 1, client.WithDialOptions(testnet.DialOption(t)))
	} else {
		service, err = overaws.New(overaws.Config{Endpoint: "http://" + aws.Addr().String(), Encoding: "json"})
	}
	if err != nil {
		t.Fatal(err)
	}
	defer service.Close()
	counted.fullService = service

	r := runUntilBusy(t.Context(), t, "soak", cfg)
	c := counted.counters
	if p := r.Put; p.Records != c["runnel_shard_in_records_total"] || p.Bytes != c["runnel_shard_in_bytes_total"] ||
		p.Rejected != c["runnel_shard_write_throttled_records_total"] || (p.Rejected > 0) != quotas {
		t.Errorf("%d records of %d bytes and %d rejected; the node counted %v", p.Records, p.Bytes, p.Rejected, c)
	}
	if testnet.Simulated(t) && (r.Checked.Rounds != 2 || r.Seconds-r.Put.Seconds < 2 || math.Abs(r.Read.Seconds-r.Put.Seconds) > 0.01) {
		t.Errorf("%d rounds in %v s: the puts' %v s and the reads' %v s must exclude the pause", r.Checked.Rounds, r.Seconds, r.Put.Seconds, r.Read.Seconds)
	}

	cfg.Duration, cfg.Sizes, cfg.Readers, cfg.ReceiveBatch = 300*time.Millisecond, load.Fixed(100), 2, 10
	r = runUntilBusy(t.Context(), t, "queue", cfg)
	if r.Read.Records != c["runnel_queue_received_records_total"] || r.Put.Records != c["runnel_queue_acknowledged_records_total"] {
		t.Errorf("%d records were put and %d received; the node counted %v", r.Put.Records, r.Read.Records, c)
	}
}
