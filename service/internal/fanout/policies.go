package fanout

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

const (
	// policyTimeout is how long a node that is down or cut off delays the response to a change of a policy.
	policyTimeout = 5 * time.Second
	policyRetry   = 100 * time.Millisecond
)

// AwaitPolicies waits until every node enforces the resource policies that have been committed. Call it
// before responding to a change of one. Nodes authorize from their own metadata, so that puts and reads
// need no round trip; the rare change pays instead.
//
// Unlike AwaitMetadata it asks again after an error, because a node that cannot be called at this moment may
// still serve clients. A node that never confirms is only logged: the change is committed, and that node rejects
// all requests once its metadata is a minute old.
func AwaitPolicies(ctx context.Context, b *broker.Broker) {
	if b.Cluster().Standalone() {
		return
	}
	timeout := policyTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/2) // or the caller would retry a change that was made
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	confirm := func(node string) (cluster.Empty, error) {
		for {
			none, err := callBarrier.At(ctx, b, node, cluster.Empty{})
			if err == nil || !retry.Sleep(ctx, policyRetry) {
				return none, err
			}
		}
	}
	for _, r := range Ask(ctx, Nodes(b.Cluster()), confirm) {
		if r.Err != nil {
			b.Cluster().Logger().Warn("a node has not confirmed a policy change; if it is running, it may use the old policy for up to a minute",
				"peer", r.Node, "error", r.Err)
		}
	}
}
