package deliverysvc

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/internal/fanout"
	"github.com/runnel-io/runnel/stream"
)

// callAwaitPause returns when a node no longer delivers the paused delivery stream with the given ID.
const callAwaitPause broker.ServiceCall[uint64, cluster.Empty] = "delivery.await-pause"

const (
	// confirmTimeout is below the 10 s that the Go client allows for one attempt.
	confirmTimeout = 8 * time.Second
	// askTimeout limits one call to a node, which leaves time to ask the consumer group instead.
	askTimeout = 2 * time.Second
	// askInterval is the time between such calls.
	askInterval = 200 * time.Millisecond
)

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
	var failures []string
	for _, r := range fanout.Ask(ctx, fanout.Nodes(c), func(node string) (any, error) { return nil, s.confirmNode(ctx, node, id) }) {
		if r.Err != nil {
			failures = append(failures, fmt.Sprintf("node %s: %v", r.Node, r.Err))
		}
	}
	if len(failures) > 0 {
		return errUnconfirmed(strings.Join(failures, "; "))
	}
	return nil
}

// confirmNode returns nil once a node says that it has stopped delivering, or is outside the delivery stream's consumer
// group. The group answers for a node that is down, cut off, or too old to know callAwaitPause: a node stops its
// workers before it leaves or its session expires, and checks for a pause after it joins. The second
// release only stops its workers before it leaves.
func (s *Service) confirmNode(ctx context.Context, node string, id uint64) error {
	for {
		brief, cancel := context.WithTimeout(ctx, askTimeout)
		_, err := callAwaitPause.At(brief, s.broker, node, id)
		cancel()
		if err == nil || s.outsideGroup(ctx, node, id) {
			return nil
		}
		if !retry.Sleep(ctx, askInterval) {
			return err
		}
	}
}

// outsideGroup reports whether a node is known to be no member of a delivery stream's consumer group.
func (s *Service) outsideGroup(ctx context.Context, node string, id uint64) bool {
	active, _ := s.broker.ActiveDeliveries()
	at := slices.IndexFunc(active, func(d broker.Delivery) bool { return d.ID == id })
	if at < 0 {
		return true // only an active delivery stream has a group
	}
	group, err := s.broker.ConsumerGroup(ctx, active[at].Source, stream.DeliveryGroup(active[at].Name, id))
	if err != nil {
		return stream.CodeOf(err) == stream.CodeNotFound
	}
	return !slices.ContainsFunc(group.Members, func(m broker.GroupMember) bool { return m.ID == node })
}

func errUnconfirmed(why string) error {
	return stream.Errorf(stream.CodeUnknownOutcome, "the pause is stored, but not every node has confirmed that it stopped delivering (%s); "+
		"a node that is lost stops within 30 seconds; pause again to check", why)
}

// awaitMetadata returns when this node's metadata is up to date, or ctx ends. A node that was down, or
// that is replaying the log after joining, would otherwise deliver what has since been paused.
func (s *Service) awaitMetadata(ctx context.Context) {
	for s.broker.Cluster().ReadBarrier(ctx) != nil {
		if !retry.Sleep(ctx, cluster.RetryInterval) {
			return
		}
	}
}
