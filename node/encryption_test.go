package node

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/stream"
)

// Whoever leads seals, and whoever is asked gets the records: over changes of leaders, the loss of a node
// and its return. It does not matter which of them have heard of the encryption when it has begun.
func TestEncryptionOutlivesLeaders(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		ring := &keyring.Ring{}
		if _, err := ring.Create(keyring.DefaultAlias, time.Now()); err != nil {
			t.Fatal(err)
		}
		c := startTrio(t, func(_ int, cfg *Config) { cfg.Keys = ring })
		ctx, cancel := context.WithTimeout(t.Context(), 2*clusterPatience)
		defer cancel()
		c.create(ctx, "s", 1)
		if err := c.nodes[1].Broker().StartEncryption(ctx, "s", keyring.DefaultAlias); err != nil {
			t.Fatal(err)
		}
		var want []string
		put := func(at int) {
			t.Helper()
			want = append(want, fmt.Sprintf("record %d by node %d", len(want), at))
			records := []broker.PutRecord{{PartitionKey: "k", Data: []byte(want[len(want)-1])}}
			testenv.Eventually(t, "a put", func() bool {
				results, err := c.nodes[at].Broker().Put(ctx, "s", records)
				if err == nil {
					err = results[0].Err
				}
				if err != nil && stream.CodeOf(err) != stream.CodeUnavailable {
					t.Fatal(err)
				}
				return err == nil
			})
		}
		for heir := range c.nodes {
			for group := range uint32(3) {
				// It may lead the group already.
				_ = c.nodes[0].Broker().Change(ctx, broker.Change{Op: broker.ChangeTransfer, Group: group + 1, Node: c.nodes[heir].ID()})
			}
			for at := range c.nodes {
				put(at)
			}
		}
		c.close(2) // which led last
		put(0)
		c.readsEncrypted(ctx, 1, want)
		if err := c.start(2, c.listen(2)); err != nil {
			t.Fatal(err)
		}
		put(2)
		for at := range c.nodes {
			c.readsEncrypted(ctx, at, want)
		}
	})
}

// readsEncrypted reads the shard at a node from the start.
func (c *trio) readsEncrypted(ctx context.Context, at int, want []string) {
	c.t.Helper()
	s, err := c.nodes[at].Broker().Subscribe(ctx, "s", stream.ShardName(0), broker.From{Kind: broker.TrimHorizon})
	if err != nil {
		c.t.Fatal(err)
	}
	defer s.Close()
	for n := 0; n < len(want); {
		e, err := s.Next(ctx, 1<<20)
		if err != nil {
			c.t.Fatal(err)
		}
		for stamp, r := range e.Records() {
			if n >= len(want) || string(r.Data) != want[n] || !stamp.Encrypted {
				c.t.Fatalf("node %d reads %q, encrypted %v, as record %d", at, r.Data, stamp.Encrypted, n)
			}
			n++
		}
	}
}
