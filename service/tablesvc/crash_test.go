//go:build integration

package tablesvc_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/tabletest"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

func reshard(t *testing.T, c *client.Client, shards int) {
	testenv.EventuallyNoError(t, "the stream is resharded", func() error {
		info, err := c.WaitActive(t.Context(), tabletest.Stream)
		if err != nil || info.OpenShards == shards {
			return err
		}
		_, err = c.UpdateShardCount(t.Context(), tabletest.Stream, shards)
		return errors.Join(errors.New("the stream is not resharded yet"), err)
	})
}

// Each of three nodes is killed in turn while the destination is resharded. The calls must be
// linearizable, and the stream must hold each applied write once, in order.
func TestWritesAndChangesSurviveKillsAndReshards(t *testing.T) {
	testenv.Slow(t)
	runnel := processes.Runnel(t)
	t.Parallel()
	nodes := processes.StartCluster(t, runnel, 3)
	streams := connectTo(t, nodes[0])
	testenv.EventuallyNoError(t, "the stream exists", func() error {
		if err := streams.CreateStream(t.Context(), tabletest.Stream, client.StreamSpec{Shards: 2}); stream.CodeOf(err) != stream.CodeInUse {
			return err
		}
		return nil
	})
	bounded := func() context.Context {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		t.Cleanup(cancel)
		return ctx
	}
	registers := tabletest.Start(t, nodes.URLs(), time.Millisecond)
	for round := range testenv.Size(3, 30) {
		victim, survivor := round%3, (round+1)%3
		check(t, registers.AwaitWrites(bounded(), victim, 20))
		nodes[victim].Kill()
		check(t, registers.AwaitWrites(bounded(), survivor, 20))
		nodes[victim].Launch()
		reshard(t, connectTo(t, nodes[survivor]), 4-round%2*2)
		check(t, registers.AwaitWrites(bounded(), victim, 20))
	}
	writes, err := registers.Finish(bounded())
	check(t, err)
	changes := awaitChanges(t, connectTo(t, nodes[0]), tabletest.Stream, writes)
	checkChains(t, changes)
	var records []string
	for _, ch := range changes {
		records = append(records, ch.data)
	}
	check(t, registers.Check(records))
	t.Logf("%v; %d change records", registers, len(changes))
}

func connectTo(t testing.TB, n *processes.Node) *client.Client {
	c, err := client.New(n.GRPC)
	check(t, err)
	t.Cleanup(func() { check(t, c.Close()) })
	return c
}
