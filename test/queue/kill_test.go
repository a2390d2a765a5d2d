//go:build faults

package queue

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/queuetest"
	"github.com/runnel-io/runnel/internal/testenv"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
	"github.com/runnel-io/runnel/test/internal/processes"
)

const (
	name        = "jobs" // of the stream and its queue
	maxReceives = 3
	timeout     = 3 * time.Minute
)

type world struct {
	grpcClient
	t       *testing.T
	nodes   processes.Cluster
	history *queuetest.Queue
}

// TestKills kills, freezes and restarts the node that dispatches a queue, kills all nodes at once,
// and splits the stream's shards. Package queuetest has the clients and the checks.
func TestKills(t *testing.T) {
	w := start(t)
	records := &queuetest.Stream{Now: time.Now, Retention: 24 * time.Hour, Pause: 60 * time.Millisecond}
	w.history = records.Queue(maxReceives)
	ctx, stop := context.WithCancel(t.Context())
	var load sync.WaitGroup
	defer load.Wait()
	defer stop()
	random := func() *rand.Rand { return rand.New(rand.NewPCG(rand.Uint64(), 0)) }
	for range 2 {
		load.Go(func() { records.Produce(ctx, random(), w.put) })
	}
	for range 8 {
		load.Go(func() { w.history.Consume(ctx, random(), w) })
	}
	faults := testenv.Size(4, 40)
	for i := range faults {
		w.waitForProgress()
		if i%10 == 1 {
			w.split(4 + i/5)
		}
		w.inject(i)
	}
	w.waitForProgress()
	stop()
	load.Wait()

	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	counts := map[string]int{}
	if err := errors.Join(w.history.Drain(ctx, w), w.history.Check(counts)); err != nil {
		t.Error(err)
	}
	t.Logf("%d faults; records: %v", faults, counts)
}

func start(t *testing.T) *world {
	w := &world{t: t, nodes: processes.Start(t, 3, nil)}
	// A retried put could be stored twice.
	c, err := client.New(w.nodes.Addresses(), client.WithRetry(client.RetryPolicy{Attempts: 1, Base: time.Millisecond, Max: time.Millisecond}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	w.Client = c
	w.retry("create the stream", func() error {
		err := c.CreateStream(t.Context(), name, client.StreamSpec{Mode: client.OnDemand})
		if stream.CodeOf(err) == stream.CodeInUse {
			return nil
		}
		return err
	})
	w.retry("create the queue", func() error {
		_, created := c.Queues().CreateQueue(t.Context(), &runnelv1.CreateQueueRequest{
			Name: name, Stream: name, Settings: &runnelv1.QueueSettings{MaxReceiveCount: new(uint32(maxReceives))},
		})
		if _, err := w.Unsettled(t.Context()); err != nil {
			return errors.Join(created, err)
		}
		return nil
	})
	return w
}

func (w *world) inject(fault int) {
	victim := w.dispatcher(nil)
	switch fault % 4 {
	case 0: // the node wakes up after it has been replaced, and must be fenced
		victim.Signal(syscall.SIGSTOP)
		w.dispatcher(victim)
		victim.Signal(syscall.SIGCONT)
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
	for _, step := range []func(*processes.Node){(*processes.Node).Kill, (*processes.Node).Start, (*processes.Node).WaitReady} {
		for _, n := range nodes {
			step(n)
		}
	}
}

// retry repeats f until it succeeds, because any call can meet an election.
func (w *world) retry(what string, f func() error) {
	w.t.Helper()
	deadline := time.Now().Add(timeout)
	for err := f(); err != nil; err = f() {
		if time.Now().After(deadline) {
			w.t.Fatalf("%s: %v", what, err)
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// waitForProgress makes sure that the next fault hits a queue that is working.
func (w *world) waitForProgress() {
	want := w.history.Acknowledged() + 150
	w.retry("wait for progress", func() error {
		if got := w.history.Acknowledged(); got < want {
			return fmt.Errorf("%d records are acknowledged, want %d", got, want)
		}
		return nil
	})
}

// split raises the warm throughput until the stream has more than so many open shards.
func (w *world) split(shards int) {
	sdk := kinesis.New(kinesis.Options{
		BaseEndpoint: new("http://" + w.nodes[0].HTTP), Region: "us-east-1", Credentials: credentials.NewStaticCredentialsProvider("any", "any", ""),
	})
	w.retry("allow warm throughput", func() error {
		_, err := sdk.UpdateAccountSettings(w.t.Context(), &kinesis.UpdateAccountSettingsInput{
			MinimumThroughputBillingCommitment: &types.MinimumThroughputBillingCommitmentInput{Status: "ENABLED"},
		})
		return err
	})
	w.retry("split shards", func() error {
		info, err := w.WaitActive(w.t.Context(), name)
		if err != nil || info.OpenShards > shards {
			return err
		}
		return errors.Join(fmt.Errorf("%d shards are open", info.OpenShards), w.SetWarmThroughput(w.t.Context(), name, shards+2))
	})
}

// dispatcher waits until a node reports the queue's metrics.
func (w *world) dispatcher(except *processes.Node) (found *processes.Node) {
	w.retry("find the dispatcher", func() error {
		for _, found = range w.nodes {
			if found != except && dispatches(found) {
				return nil
			}
		}
		return errors.New("no node has the queue's metrics")
	})
	return found
}

func dispatches(n *processes.Node) bool {
	resp, err := (&http.Client{Timeout: 10 * time.Second}).Get("http://" + n.Admin + "/metrics")
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	page, _ := io.ReadAll(resp.Body)
	return bytes.Contains(page, fmt.Appendf(nil, "queue=%q", name))
}
