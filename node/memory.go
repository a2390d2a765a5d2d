package node

import (
	"cmp"
	"context"
	"os"

	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/node/internal/admission"
)

func (n *Node) planMemory() {
	heap := cmp.Or(n.cfg.Heap, memory.Plenty)
	if heap < memory.Least {
		n.log.Warn("the heap limit is too low, and the node may exceed it; "+memory.Remedy, "limit_mib", heap>>20, "least_mib", memory.Least>>20)
	}
	n.memory = memory.NewPlan(heap, cmp.Or(n.cfg.Delivery.Memory, delivery.DefaultMemory))
	if heap == memory.Plenty {
		n.memory.AllowGrowth(memory.Spare(os.DirFS("/")))
	}
	n.cfg.Delivery.Memory = n.memory.Share(memory.Delivery).Max() + n.memory.Share(memory.FailingDelivery).Max()
}

// balanceMemory runs the plan until the servers stop.
func (n *Node) balanceMemory(context.Context) error {
	admission.RegisterMetrics(n.registry, n.memory)
	n.broker.Cluster().Health().Add(admission.Conditions(n.memory))
	n.memory.OnBalance(n.resizeCaches)
	stopReports := admission.ReportKills(n.registry, n.log)
	n.servers.running.Go(func() {
		defer stopReports()
		n.memory.Run(n.servers.stopping)
	})
	return nil
}

// resizeCaches lets the caches of records use the part of the pool that nobody has borrowed. Up to half of it
// remembers the puts of AWS SDKs.
func (n *Node) resizeCaches() {
	share := n.memory.Share(memory.RecordCache)
	bytes, tiered := share.Capacity(), int64(0)
	n.broker.ResizeRetryWindow(bytes / 2)
	retries := min(n.broker.RetryStats().Bytes, bytes/2)
	bytes -= retries
	if n.tier.client != nil {
		bytes /= 2
		tiered = n.tier.client.LimitCache(bytes)
	}
	n.broker.ResizeTailCache(cmp.Or(n.cfg.Broker.TailCacheBytes, bytes))
	share.Set(retries + tiered + n.broker.TailCacheStats().Bytes)
}
