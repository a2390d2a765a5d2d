//go:build faults

package services

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/workload"
)

const metadataGroup = 0

var (
	withClients = []string{"stream", "delivery", "queue", "SQL", "trigger", "table", "video"}
	all         = append(withClients, "tier") // which is drained and checked after the others
)

var lightCamera = workload.Camera{Stream: "door", FragmentBytes: 5000, Pause: 250 * time.Millisecond}

// scenario is three nodes and the workloads that run on them.
type scenario struct {
	t         *testing.T
	nodes     processes.Cluster
	client    *client.Client
	workloads map[string]workload.Workload
	buckets   string // the nodes' --delivery-to
	tier      string // the nodes' --tier-to
	started   time.Time
}

// TestKillEachNode kills each node in turn with SIGKILL, and restarts it.
func TestKillEachNode(t *testing.T) {
	s := start(t)
	s.together("progress", workload.Workload.AwaitProgress, all...)
	for i, victim := range s.nodes {
		// These follow the Raft leaders, so they must continue without the victim. Its shards stay with
		// a trigger for 10 s and with a delivery stream for 30 s, or until it returns.
		withoutVictim := []string{"stream", "queue", "SQL", "table"}
		if i == 0 {
			withoutVictim = append(withoutVictim, "trigger")
		}
		if i != 1 { // Node 1 is killed in whatever role it has.
			s.leadMetadata(victim)
		}
		s.step("kill node %d", i)
		victim.Kill()
		s.together("progress", workload.Workload.AwaitProgress, withoutVictim...)
		s.step("restart node %d", i)
		victim.Start()
		s.together("progress", workload.Workload.AwaitProgress, all...)
	}

	s.together("drain", workload.Workload.Drain, withClients...)
	s.together("drain", workload.Workload.Drain, "tier")
	s.step("kill all nodes, so that the checks find only what is durable")
	s.nodes.Kill()
	s.nodes.Start()
	s.together("check", workload.Workload.Check, withClients...)
	s.together("check", workload.Workload.Check, "tier")
	for _, name := range all {
		t.Logf("%s: %v", name, s.workloads[name])
	}
	s.step("tamper")
	s.tamper()
}

func start(t *testing.T) *scenario {
	runnel, function := processes.Runnel(t), workload.NewFunction(t)
	s := &scenario{t: t, buckets: t.TempDir(), tier: t.TempDir(), started: time.Now()}
	s.nodes = processes.StartCluster(t, runnel, 3,
		"--delivery-to", s.buckets, "--functions", installFunction(t, "events", function),
		"--tier-to", s.tier, "--tier-local-age", "1s")
	s.client = workload.Connect(t, s.nodes.Endpoint())
	s.workloads = map[string]workload.Workload{
		"stream":   workload.StartStream(t, s.nodes, "ledger", 6),
		"delivery": workload.StartDelivery(t, s.nodes, "archive", s.buckets),
		"queue":    workload.StartQueue(t, s.nodes, 4, 50),
		"SQL":      workload.StartSQL(t, s.nodes, s.buckets, 1),
		"trigger":  workload.StartTrigger(t, s.nodes, "events", function),
		"table":    workload.StartTable(t, s.nodes),
		"video":    workload.StartVideo(t, s.nodes, lightCamera),
		"tier":     tiering{s.nodes},
	}
	s.step("all workloads run")
	return s
}

func (s *scenario) step(format string, args ...any) {
	s.t.Helper()
	s.t.Logf("%5.1f s: %s", time.Since(s.started).Seconds(), fmt.Sprintf(format, args...))
}

// together calls a method of the named workloads concurrently, and fails the test if any call fails.
func (s *scenario) together(what string, method func(workload.Workload, context.Context) error, names ...string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), testenv.WaitTimeout)
	defer cancel()
	began, took := time.Now(), make([]string, len(names))
	var calls sync.WaitGroup
	for i, name := range names {
		calls.Go(func() {
			if err := method(s.workloads[name], ctx); err != nil {
				s.t.Errorf("%s of %s: %v", what, name, err)
			}
			took[i] = fmt.Sprintf("%s %.1f s", name, time.Since(began).Seconds())
		})
	}
	calls.Wait()
	s.step("%s: %s", what, strings.Join(took, ", "))
	if s.t.Failed() {
		s.t.FailNow()
	}
}

// leadMetadata makes a node the leader of the metadata group.
func (s *scenario) leadMetadata(n *processes.Node) {
	s.t.Helper()
	testenv.EventuallyNoError(s.t, "the victim leads the metadata", func() error {
		status, err := s.client.ClusterStatus(s.t.Context())
		if err != nil {
			return err
		}
		id := status.Nodes[slices.IndexFunc(status.Nodes, func(m client.NodeStatus) bool { return m.Peer == n.Peer })].ID
		if g, _ := status.Group(metadataGroup); g.Leader == id && !status.Stale {
			return nil
		}
		return errors.Join(errors.New("another node leads it"), s.client.Transfer(s.t.Context(), metadataGroup, id))
	})
}
