package node

import (
	"context"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/node/internal/diskspace"
	"github.com/runnel-io/runnel/stream"
)

const (
	diskCheckInterval = 500 * time.Millisecond
	// diskReportValidity outlasts a few lost reports. It also ends the report of a node that has stopped.
	diskReportValidity = 3 * time.Second
	// minSpareBytes makes a disk count as full when the largest put no longer fits. The spare space
	// need never reach zero, because the store rejects the put that would take it there.
	minSpareBytes = stream.MaxPutBytes
)

// diskReport is sent to all other nodes while a disk is full, and once more when it has space again.
type diskReport struct {
	Node string `json:"node"`
	Full bool   `json:"full"`
}

const callDiskReport broker.ServiceCall[diskReport, struct{}] = "doctor.disk"

// registerDisks adds the condition of a full disk, and accepts the reports of other nodes.
func (n *Node) registerDisks() {
	board := n.broker.Cluster().Health()
	board.Add(board.Disks().Conditions)
	callDiskReport.Handle(n.broker, func(_ context.Context, r diskReport) (struct{}, error) {
		var validFor time.Duration
		if r.Full {
			validFor = diskReportValidity
		}
		board.Disks().SetPeerFull(r.Node, validFor)
		return struct{}{}, nil
	})
	diskspace.Register(n.broker)
}

// watchDisk keeps the record of full disks current on this node and its peers, and frees the space
// of outdated replicas, until ctx ends.
func (n *Node) watchDisk(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	var freeing sync.WaitGroup
	defer freeing.Wait()
	defer cancel()
	freeing.Go(supervise.Func(ctx, func() { diskspace.Run(ctx, n.broker, minSpareBytes) }))

	disks := n.broker.Cluster().Health().Disks()
	ticker := time.NewTicker(diskCheckInterval)
	defer ticker.Stop()
	for {
		_, _, spare, err := n.store.Space()
		// A replica may wait although space is spare, if its snapshot is larger than that.
		waiting := len(diskspace.Waiting(n.broker.Cluster()))
		full, wasFull := err == nil && spare < minSpareBytes || waiting > 0, disks.Full()
		disks.SetWaiting(waiting)
		disks.SetFull(full)
		if full != wasFull {
			n.log.Warn("the state of the disk has changed", "full", full, "spareBytes", spare)
		}
		if full || wasFull {
			n.reportDisk(ctx, full)
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

func (n *Node) reportDisk(ctx context.Context, full bool) {
	if n.broker.Cluster().Standalone() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, diskCheckInterval)
	defer cancel()
	var calls sync.WaitGroup
	for _, peer := range n.broker.Topology().Nodes {
		if peer.ID != n.id && peer.State != metadata.NodeRemoved {
			// Errors need no handling: reports are repeated and expire, and older releases lack the call.
			calls.Go(func() { _, _ = callDiskReport.At(ctx, n.broker, peer.ID, diskReport{Node: n.id, Full: full}) })
		}
	}
	calls.Wait()
}
