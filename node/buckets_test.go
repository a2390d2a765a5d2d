package node

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/stream"
)

// Nodes whose buckets are on their own disks would scatter the objects of a delivery stream.
func TestOwnBucketsOfACluster(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, func(i int, cfg *Config) {
			cfg.Delivery.Buckets = func(string, string) (destination.Store, error) { return nil, nil }
			cfg.Delivery.OwnBuckets = i > 0
		})
		d := &definition.Definition{S3: &definition.S3{Bucket: "b"}}
		if err := c.nodes[0].delivery.Admit("d", d); err != nil {
			t.Errorf("buckets that all nodes share: %v", err)
		}
		if err := c.nodes[1].delivery.Admit("d", d); stream.CodeOf(err) != stream.CodeInvalidArgument || !strings.Contains(err.Error(), "--delivery-to") {
			t.Errorf("buckets of one node: %v", err)
		}
		// Delivery streams from before the cluster grew, or from a backup, are paused instead.
		if reason := c.nodes[0].delivery.PauseReason(1); reason != "" {
			t.Errorf("a node with shared buckets is paused: %s", reason)
		}
		if reason := c.nodes[1].delivery.PauseReason(1); !strings.Contains(reason, "--delivery-to") {
			t.Errorf("a node with its own buckets is paused for %q", reason)
		}
	})
}
