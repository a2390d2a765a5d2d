//go:build faults

package faults

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"

	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/workload"
)

// TestDamageOnEveryNode damages 100 records on each of three running nodes, half of them on a second node
// too. Readers that never retry must not notice, and one verification must leave nothing for inspect.
func TestDamageOnEveryNode(t *testing.T) {
	const places, shards = 100, 6
	runnel := processes.Program{Binary: program(t, asItShips), Env: []string{"GOMEMLIMIT=330MiB"}}
	nodes := processes.StartCluster(t, runnel, 3)
	old := workload.Marked{Stream: "old", Records: 600, RecordBytes: 16 << 10}
	unread := workload.Marked{Stream: "unread", Records: 30, RecordBytes: 16 << 10}
	for _, m := range []workload.Marked{old, unread} {
		m.Fill(t, workload.Connect(t, nodes.Endpoint()), shards)
		restart(nodes) // which empties the caches and begins a new journal file
	}

	load := workload.StartStream(t, nodes, streamName, shards)
	check(t, load.AwaitProgress(bounded(t)))
	before := load.Checker.Counts()
	ring := testenv.Rand(t).Perm(old.Records)[:3*places*3/4]
	ring = append(ring, ring...)
	for i, n := range nodes {
		old.Damage(t, n.Dir, ring[i*places*3/4:][:places]...)
		unread.Damage(t, n.Dir, i, 10+i, 20+i) // only the verification can find these
	}
	stopReaders := startReaders(t, nodes, old, shards)
	if total(t, nodes, "runnel_repair_fetched_bytes_total") == 0 {
		t.Error("no reader has met the damage")
	}
	t.Log(nodes.CLI().MustRun(t, "cluster", "verify"))
	check(t, load.AwaitProgress(bounded(t)))
	stopReaders()
	if refused := load.Checker.Counts().Refused - before.Refused; refused > 0 {
		t.Errorf("%d puts were rejected", refused)
	}
	check(t, errors.Join(load.Drain(bounded(t)), load.Check(bounded(t))))

	for i, n := range nodes {
		if repairs := total(t, nodes[i:i+1], "runnel_repairs_total"); repairs < places || strings.Contains(n.Log(), "quarantined") {
			t.Errorf("node %d made %v repairs, want %d and no quarantine", i, repairs, places)
		}
		n.Stop()
		runnel.MustRun(t, "inspect", n.Dir)
	}
}

// startReaders reads the stream through every node again and again. It returns after the first round.
func startReaders(t *testing.T, nodes processes.Cluster, m workload.Marked, shards int) (stop func()) {
	var first, all sync.WaitGroup
	var stopped atomic.Bool
	for _, n := range nodes {
		ctx, sdk := bounded(t), newSDK(t, n)
		first.Add(1)
		all.Go(func() {
			err := readMarked(ctx, sdk, m, shards)
			first.Done()
			for err == nil && !stopped.Load() {
				err = readMarked(ctx, sdk, m, shards)
			}
			if err != nil {
				t.Errorf("a read through %s: %v", n.HTTP, err)
			}
		})
	}
	stop = func() {
		stopped.Store(true)
		all.Wait()
	}
	t.Cleanup(stop)
	first.Wait()
	return stop
}

func readMarked(ctx context.Context, sdk *kinesis.Client, m workload.Marked, shards int) error {
	var got []string
	for shard := range shards {
		it, err := sdk.GetShardIterator(ctx, &kinesis.GetShardIteratorInput{
			StreamName: &m.Stream, ShardId: aws.String(fmt.Sprintf("shardId-%012d", shard)), ShardIteratorType: types.ShardIteratorTypeTrimHorizon,
		})
		if err != nil {
			return err
		}
		for next, more := it.ShardIterator, true; more; {
			page, err := sdk.GetRecords(ctx, &kinesis.GetRecordsInput{ShardIterator: next})
			if err != nil {
				return err
			}
			for _, r := range page.Records {
				got = append(got, string(r.Data))
			}
			next, more = page.NextShardIterator, len(page.Records) > 0 || aws.ToInt64(page.MillisBehindLatest) > 0
		}
	}
	return m.Check(got)
}

func restart(nodes processes.Cluster) {
	for _, n := range nodes {
		n.Stop()
		n.Start()
	}
}

func total(t testing.TB, nodes processes.Cluster, metric string) (sum float64) {
	t.Helper()
	for _, n := range nodes {
		value, err := n.Metric(metric)
		check(t, err)
		sum += value
	}
	return sum
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
