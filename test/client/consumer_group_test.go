package client_test

import (
	"errors"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/consumer"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node/testcluster"
)

// The same with the cluster's own groups: members come, leave and die, the node starts
// again, the stream is resharded. TestGroups in test/cluster does it a hundred times.
func TestGroup(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		node := testcluster.Start(t, broker.Config{})
		g := &fakeGroup{client: node.Client(t)} // it puts, and coordinates nobody
		testcluster.Create(t, g.client, name, 3)
		const keys, rounds, each = 20, 4, 20
		s := expect(t, keys*rounds*each)
		begin := func() (*running, *client.Client) {
			c := node.Client(t)
			m, err := consumer.New(c, name, "group", consumer.WithSession(3*time.Second))
			if err != nil {
				t.Fatal(err)
			}
			return run(t, m, s.handle), c
		}
		first, _ := begin()
		second, _ := begin()
		third, connection := begin()
		g.put(t, keys, 1, each)
		first.stop(t)
		if _, err := g.client.UpdateShardCount(limited(t), name, 5); err != nil {
			t.Fatal(err)
		}
		g.put(t, keys, 1+each, 2*each)
		node.Stop()
		node.Restart()
		g.put(t, keys, 1+2*each, 3*each)
		s.mu.Lock()
		if s.double != 0 {
			t.Errorf("%d records were handled twice though nobody died", s.double)
		}
		s.mu.Unlock()
		if err := connection.Close(); err != nil { // it says nothing to anybody any more
			t.Error(err)
		}
		if err := third.wait(t); !errors.Is(err, client.ErrClosed) {
			t.Errorf("a member without a connection ended with %v", err)
		}
		fourth, _ := begin()
		g.put(t, keys, 1+3*each, 4*each)
		s.wait()
		second.stop(t)
		fourth.stop(t)
	})
}
