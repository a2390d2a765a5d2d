// Package jobs runs the background work of services, and decides which node does it.
//
// A service's Run passes its loops to [Run], which restarts each after a panic. There are three kinds:
//
//   - A [Task] repeats on a [Schedule], on every node. It asks [Owner.Owns] for this node's share.
//   - [Each] keeps one worker for each resource, on the node that owns the resource's partition. It
//     restarts a worker that fails, and stops it when the resource changes or moves.
//   - A [Launcher] executes single runs, such as crawls, on the node that was asked for them. A run
//     holds a lease in its resource's history, and is recorded there instead of being restarted.
//
// Ownership follows Raft's leaders, so it needs no heartbeats, and the owner's commits are usually not
// forwarded. Like leadership, it can overlap for a moment. A job must therefore make each write
// conditional on what it has read, or commit through a [Fence].
package jobs

import (
	"context"
	"sync"

	"github.com/runnel-io/runnel/internal/host/supervise"
)

// Run runs loops concurrently until ctx ends, and waits for them. A panic in one raises the service's
// alarm, and restarts only that loop, with backoff.
func Run(ctx context.Context, loops ...func(context.Context)) {
	var running sync.WaitGroup
	for _, loop := range loops {
		running.Go(supervise.Func(ctx, func() { supervise.Loop(ctx, loop) }))
	}
	running.Wait()
}
