package standin

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/host/health"
)

const unattendedInterval = 10 * time.Second

// callRuns asks whether a node runs the service with a name.
const callRuns broker.ServiceCall[string, bool] = "streams.runs"

// Work describes a service's resources that read streams without being called, so that nobody gets an
// error if no node runs them.
type Work struct {
	Service   string
	Kind      health.Kind
	Resources string // such as "triggers"
	// Count returns how many should be running in the cluster. It must not need the service's Run.
	Count func(context.Context) (int, error)
}

// WatchUnattended reports a condition while a service has work and every node has disabled it. It
// registers the condition, and returns the loop to run if this node has disabled the service.
func WatchUnattended(b *broker.Broker, w Work) func(context.Context) {
	var waiting atomic.Int64
	b.Cluster().Health().Add(func() []health.Condition {
		count := waiting.Load()
		if count == 0 {
			return nil
		}
		return []health.Condition{{
			Kind: w.Kind, Subject: "service " + w.Service,
			Message: fmt.Sprintf("service %s is disabled on every node, so its %s (%d) do not run, and their records can expire unread", w.Service, w.Resources, count),
			Remedy:  fmt.Sprintf("add %s to --services on a node, and restart it", w.Service),
		}}
	})
	return func(ctx context.Context) {
		for tick := time.Tick(unattendedInterval); ; {
			select {
			case <-tick:
			case <-ctx.Done():
				return
			}
			if count, err := w.unattended(ctx, b); err == nil { // a group without a leader has its own alarm
				waiting.Store(int64(count))
			}
		}
	}
}

func (w Work) unattended(ctx context.Context, b *broker.Broker) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.OperationTimeout)
	defer cancel()
	count, err := w.Count(ctx)
	if err != nil || count == 0 || mayRunElsewhere(ctx, b, w.Service) {
		return 0, err
	}
	return count, nil
}

// mayRunElsewhere includes nodes that do not answer: an older release runs all its services, and a
// node that is down has its own alarm.
func mayRunElsewhere(ctx context.Context, b *broker.Broker, service string) bool {
	for _, n := range b.Topology().Nodes {
		if n.ID == b.Cluster().NodeID() || n.State == metadata.NodeRemoved {
			continue
		}
		if runs, err := callRuns.At(ctx, b, n.ID, service); runs || err != nil {
			return true
		}
	}
	return false
}

func (a *Appointer) serveRuns(_ context.Context, service string) (bool, error) {
	return a.broker.Cluster().Supervisor().Service(service).Enabled(), nil
}
