// Package memory derives a node's heap limit from the limit of its container, and divides the heap
// among the node's parts. See docs/operations/memory.md.
package memory

import (
	"io/fs"
	"math"
	"os"
	"runtime/debug"
	"sync/atomic"
)

// Plenty is the heap limit of a node whose memory is not limited. It keeps the node under 400 MiB resident.
const Plenty = 330 << 20

// Heap returns the heap limit for that many nodes in this process. root is the machine's file system.
// A fifth of the process's memory is for what is not on the heap, and for the moments in which the
// heap is above its soft limit.
//
// withChildren says that queries or functions can run. The heap then grows beyond Plenty only once they
// have leastForChildren, and leaves them three quarters of the rest.
func Heap(root fs.FS, nodes int, withChildren bool) int64 {
	usual, limit := int64(nodes)*Plenty, containerLimit(root)
	switch {
	case limit == 0:
		return usual
	case withChildren:
		return min(limit/5*4, usual+max(0, limit-resident(usual)-leastForChildren)/5)
	}
	return limit / 5 * 4
}

// resident returns the memory of a process with that heap limit.
func resident(heap int64) int64 { return heap / 4 * 5 }

// ownsLimit is set once LimitHeap has chosen the runtime's limit.
var ownsLimit atomic.Bool

// LimitHeap sets the runtime's heap limit to Heap, unless GOMEMLIMIT is set, and returns each node's part.
func LimitHeap(nodes int, withChildren bool) int64 {
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(Heap(os.DirFS("/"), nodes, withChildren))
		ownsLimit.Store(true)
	}
	return heapLimit(Heap(os.DirFS("/"), nodes, withChildren)) / int64(nodes)
}

// heapLimit returns the runtime's heap limit, or otherwise if it has none.
func heapLimit(otherwise int64) int64 {
	if limit := debug.SetMemoryLimit(-1); limit < math.MaxInt64 { // a negative argument only reads it
		return limit
	}
	return otherwise
}
