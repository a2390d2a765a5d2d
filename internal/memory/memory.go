// Package memory says how much a node may use, by the limit of the container that it
// runs in, and divides it.
package memory

import "io/fs"

// Plenty is the soft limit of a node's heap where there is enough: the budgets of all rooms
// and some air, under 400 MiB resident.
const Plenty = 330 << 20

// Heap is the soft limit of the heap of so many nodes in this process. root is the machine's
// file system. A fifth of a container's memory is for what is not on the heap, and for the
// moments in which the heap is above its soft limit.
func Heap(root fs.FS, nodes int) int64 {
	heap := int64(nodes) * Plenty
	if limit := containerLimit(root); limit > 0 {
		heap = min(heap, limit/5*4)
	}
	return heap
}

// Budgets are how many bytes parts of a node may hold. Zero stands for their own defaults.
type Budgets struct {
	Memtable   int64 // each of the store's two
	BlockCache int64
	TailCache  int64
	InFlight   int64 // records on their way to a group's log
	Bodies     int64 // of requests of the AWS protocol
	Delivery   int64 // records on their way to destinations
	Responses  int64 // gRPC responses with items and objects
}

// Divide makes the budgets of a node with that heap. Below Plenty all shrink, down to a third: the
// largest record must still get through. Above it only caches grow, for nothing else gains by it.
func Divide(heap, delivery int64) Budgets {
	cache := max(float64(heap)/Plenty, 1.0/3)
	share := min(cache, 1)
	of := func(share float64, bytes int64) int64 { return int64(share * float64(bytes)) }
	return Budgets{
		Memtable:   of(share, 36<<20),
		BlockCache: of(cache, 32<<20),
		TailCache:  of(cache, 64<<20),
		InFlight:   of(share, 64<<20),
		Bodies:     of(share, 64<<20),
		Delivery:   of(share, delivery),
		Responses:  of(share, 16<<20),
	}
}
