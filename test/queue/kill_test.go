//go:build faults

package queue

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/workload"
)

const timeout = 3 * time.Minute

type world struct {
	*client.Client
	t     *testing.T
	nodes processes.Cluster
}

// TestKills kills, freezes and restarts the node that dispatches a queue, kills all nodes at once,
// and splits the stream's shards. Package queuetest has the clients and the checks.
func TestKills(t *testing.T) {
	nodes := processes.StartCluster(t, processes.Runnel(t), 3)
	w := &world{Client: workload.Connect(t, nodes.Endpoint()), t: t, nodes: nodes}
	queue := workload.StartQueue(t, nodes, 8, 150)
	faults := testenv.Size(4, 40)
	for i := range faults {
		workload.Must(t, timeout, queue.AwaitProgress) // so that the fault hits a queue that is working
		if i%10 == 1 {
			w.split(4 + i/5)
		}
		w.inject(i)
	}
	workload.Must(t, timeout, queue.AwaitProgress)
	workload.Must(t, timeout, func(ctx context.Context) error { return errors.Join(queue.Drain(ctx), queue.Check(ctx)) })
	t.Logf("%d faults; records: %v", faults, queue)
}

func (w *world) inject(fault int) {
	victim := w.dispatcher(nil)
	switch fault % 4 {
	case 0: // the node wakes up after it has been replaced, and must be fenced
		victim.Freeze()
		w.dispatcher(victim)
		victim.Thaw()
	case 1:
		restart(victim)
	case 2: // the node hands over its leaderships while it still has requests
		victim.Signal(syscall.SIGTERM)
		w.dispatcher(victim)
		restart(victim)
	case 3:
		restart(w.nodes...)
	}
}

func restart(nodes ...*processes.Node) {
	processes.Cluster(nodes).Kill()
	processes.Cluster(nodes).Start()
}

// split raises the warm throughput until the stream has more than so many open shards.
func (w *world) split(shards int) {
	sdk := kinesis.New(kinesis.Options{
		BaseEndpoint: new(w.nodes[0].URL()), Region: "us-east-1", Credentials: credentials.NewStaticCredentialsProvider("any", "any", ""),
	})
	testenv.Within(w.t, timeout, "warm throughput is allowed", func() error {
		_, err := sdk.UpdateAccountSettings(w.t.Context(), &kinesis.UpdateAccountSettingsInput{
			MinimumThroughputBillingCommitment: &types.MinimumThroughputBillingCommitmentInput{Status: "ENABLED"},
		})
		return err
	})
	testenv.Within(w.t, timeout, "the shards are split", func() error {
		info, err := w.WaitActive(w.t.Context(), workload.QueueName)
		if err != nil || info.OpenShards > shards {
			return err
		}
		return errors.Join(fmt.Errorf("%d shards are open", info.OpenShards), w.SetWarmThroughput(w.t.Context(), workload.QueueName, shards+2))
	})
}

// dispatcher waits until a node reports the queue's metrics.
func (w *world) dispatcher(except *processes.Node) (found *processes.Node) {
	testenv.Within(w.t, timeout, "a node dispatches the queue", func() error {
		for _, found = range w.nodes {
			if found == except {
				continue
			}
			if _, err := found.Metric("runnel_queue_backlog_records", fmt.Sprintf("queue=%q", workload.QueueName)); err == nil {
				return nil
			}
		}
		return errors.New("no node has the queue's metrics")
	})
	return found
}
