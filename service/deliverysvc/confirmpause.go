package deliverysvc

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// callAwaitPause returns when a node no longer delivers the paused delivery stream with the given ID.
const callAwaitPause broker.ServiceCall[uint64, cluster.Empty] = "delivery.await-pause"

// confirmTimeout is below the 10 s that the Go client allows for one attempt.
const confirmTimeout = 8 * time.Second

// awaitPause serves callAwaitPause.
func (s *Service) awaitPause(ctx context.Context, id uint64) (cluster.Empty, error) {
	if s.engine == nil {
		return cluster.Empty{}, nil
	}
	if err := s.broker.Cluster().ReadBarrier(ctx); err != nil {
		return cluster.Empty{}, stream.Wrap(stream.CodeUnavailable, err, "its metadata is not up to date")
	}
	if err := s.engine.AwaitPause(ctx, id); err != nil {
		return cluster.Empty{}, stream.Wrap(stream.CodeUnavailable, err, "it is still stopping")
	}
	return cluster.Empty{}, nil
}

// confirmPause returns nil once every node has stopped delivering a delivery stream whose pause is
// committed. A node that joins later learns of the pause before it delivers; see awaitMetadata.
func (s *Service) confirmPause(ctx context.Context, id uint64) error {
	limit := confirmTimeout
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)*9/10) // the caller must get the error, not a timeout
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	c := s.broker.Cluster()
	if err := c.ReadBarrier(ctx); err != nil { // for the list of nodes
		return errUnconfirmed("the metadata group has no leader")
	}
	nodes := []string{c.NodeID()}
	for _, n := range c.Topology().Nodes {
		if !c.Standalone() && n.State != metadata.NodeRemoved && n.ID != c.NodeID() {
			nodes = append(nodes, n.ID)
		}
	}
	failures := make([]string, len(nodes))
	var calls sync.WaitGroup
	for i, node := range nodes {
		calls.Go(func() {
			if _, err := callAwaitPause.At(ctx, s.broker, node, id); err != nil {
				failures[i] = fmt.Sprintf("node %s: %v", node, err)
			}
		})
	}
	calls.Wait()
	if failures = slices.DeleteFunc(failures, func(f string) bool { return f == "" }); len(failures) > 0 {
		return errUnconfirmed(strings.Join(failures, "; "))
	}
	return nil
}

func errUnconfirmed(why string) error {
	return stream.Errorf(stream.CodeUnknownOutcome, "the pause is stored, but not every node has confirmed that it stopped delivering (%s); "+
		"a node that is down or runs an older version cannot confirm; pause again to check", why)
}

// awaitMetadata returns when this node's metadata is up to date, or ctx ends. A node that was down, or
// that is replaying the log after joining, would otherwise deliver what has since been paused.
func (s *Service) awaitMetadata(ctx context.Context) {
	for s.broker.Cluster().ReadBarrier(ctx) != nil {
		select {
		case <-time.After(cluster.RetryInterval):
		case <-ctx.Done():
			return
		}
	}
}
