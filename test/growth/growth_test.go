//go:build faults && linux

package growth

import (
	"context"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/test/internal/workload"
)

const allowAll = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"*","Resource":"*"}]}`

// attached are the streams that the workloads read and write.
var attached = []string{"ledger", "archive", workload.QueueName, "in", "live", "sharded"}

// scenario is a cluster with strict authentication and a memory limit, and the workloads that run on it.
type scenario struct {
	t         *testing.T
	nodes     processes.Cluster // including removed ones
	flags     []string
	client    *client.Client // has a key
	operator  *client.Client
	awsEnv    []string
	ledger    *workload.Stream
	workloads map[string]workload.Workload
	started   time.Time
}

// TestGrowAndShrink adds three nodes, moves every shard, and removes three nodes, all under checked load.
func TestGrowAndShrink(t *testing.T) {
	requireClients(t)
	s := start(t)
	s.endStage("three nodes")

	s.nodes = s.nodes.Grow(3, s.flags...)
	await(t, "all six nodes lead shards", func() error { return allLeadShards(status(t, s.operator)) })
	s.endStage("six nodes")
	check(t, workload.CountMoves(s.nodes).Include("ledger"))

	// The balancer moves only the busiest shards. These moves reach the others, and the last returns each
	// shard to a group that it has left.
	s.nodes[0].CLI().MustRun(t, "cluster", "balance", "off")
	for _, offset := range []int{3, 0, 3} {
		workload.MoveShards(t, s.operator, s.client, offset, attached...)
		s.endStage("moves by the operator")
	}
	check(t, workload.CountMoves(s.nodes).Include(attached...))
	s.nodes[0].CLI().MustRun(t, "cluster", "balance", "on")

	// One of the first nodes leaves too, so records from both before and after the moves are copied.
	for _, n := range s.nodes[2:5] {
		s.nodes[0].CLI().MustRun(t, "cluster", "drain", n.Peer)
		s.nodes[0].CLI().MustRun(t, "cluster", "remove", n.Peer)
		n.Stop()
		s.endStage("one node fewer")
	}

	s.together("drain", time.Minute, workload.Workload.Drain)
	s.together("check", time.Minute, workload.Workload.Check)
	for name, w := range s.workloads {
		t.Logf("%s: %v", name, w)
	}
	for _, n := range s.nodes {
		if n.Running() {
			n.Stop()
			n.MustRun(t, "inspect", n.Dir)
		}
	}
}

func start(t *testing.T) *scenario {
	buckets := t.TempDir()
	s := &scenario{t: t, started: time.Now(), flags: []string{"--auth", "strict", "--delivery-to", buckets}}
	// With two threads, each node leads one group of shards on any machine.
	s.nodes = processes.StartCluster(t, processes.Runnel(t, "GOMEMLIMIT=256MiB", "GOMAXPROCS=2"), 3, s.flags...)
	staying := s.nodes[:2]
	s.operator = workload.Connect(t, staying.Endpoint())
	key, err := s.operator.CreateKey(t.Context(), client.KeySpec{User: "admin", Policies: []string{allowAll}})
	check(t, err)
	signed := client.WithKey(key.ID, key.Secret, "")
	s.client = workload.Connect(t, staying.Endpoint(), signed)
	s.awsEnv = []string{"AWS_ACCESS_KEY_ID=" + key.ID, "AWS_SECRET_ACCESS_KEY=" + key.Secret, "AWS_DEFAULT_REGION=us-east-1"}

	s.ledger = workload.StartStream(t, staying, "ledger", 6, signed)
	s.workloads = map[string]workload.Workload{
		"stream":     s.ledger,
		"queue":      workload.StartQueue(t, staying, 8, 50, signed),
		"SQL":        workload.StartSQL(t, staying, buckets, 1, signed),
		"delivery":   workload.StartDelivery(t, staying, "archive", buckets, signed),
		"poller":     s.startBoto3("archive", "poll"),
		"subscriber": s.startBoto3("archive", "subscribe"),
		"KCL":        s.startKCL("archive"),
	}
	return s
}

// endStage requires that every workload makes progress, and that no put has failed.
func (s *scenario) endStage(name string) {
	s.t.Helper()
	s.together("progress", 3*time.Minute, workload.Workload.AwaitProgress) // the KCL is slow to start
	s.t.Logf("%5.1f s: %s; moved shards: %v", time.Since(s.started).Seconds(), name, workload.CountMoves(s.nodes))
	if err := s.ledger.TakeFailure(); err != nil {
		s.t.Error(err)
	}
}

// together calls a method of all workloads concurrently, and ends the test if any call fails.
func (s *scenario) together(what string, timeout time.Duration, method func(workload.Workload, context.Context) error) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), timeout)
	defer cancel()
	var calls errgroup.Group
	for name, w := range s.workloads {
		calls.Go(func() error {
			err := method(w, ctx)
			if err != nil {
				s.t.Errorf("%s of %s: %v", what, name, err)
			}
			return err
		})
	}
	if calls.Wait() != nil {
		s.t.FailNow()
	}
}
