package service

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/auth/policy"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/service/internal/fanout"
	"github.com/runnel-io/runnel/service/internal/formatgate"
)

// This file has the parts of the toolkit that package node needs, which cannot import service/internal.

// ServeMetadata makes a node respond to the AwaitMetadata calls of other nodes.
func ServeMetadata(b *broker.Broker) { fanout.ServeMetadata(b) }

// AwaitMetadata waits until the nodes have applied every committed change of the metadata. It ignores
// nodes that do not respond within the timeout.
func AwaitMetadata(ctx context.Context, b *broker.Broker, timeout time.Duration) {
	fanout.AwaitMetadata(ctx, b, timeout)
}

// AwaitPolicies waits until every node enforces the resource policies that have been committed. It gives up
// on a node that does not confirm that within a few seconds.
func AwaitPolicies(ctx context.Context, b *broker.Broker) { fanout.AwaitPolicies(ctx, b) }

// PolicyGate returns a check that rejects a policy while the cluster may have nodes too old to read it.
func PolicyGate(c *cluster.Cluster) func(context.Context, *policy.Policy) error {
	return formatgate.Policies(c)
}
