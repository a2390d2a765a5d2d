package memory

import (
	"cmp"
	"io/fs"
	"os"
	"runtime/debug"
	"sync"
)

// assumedMachine stands for the RAM of a machine that does not report it.
const assumedMachine = 4 << 30

// Spare returns by how much a heap of Plenty may grow: up to half of the machine's RAM, or not at all
// if the operator has set a limit.
func Spare(root fs.FS) int64 {
	if limit := os.Getenv("GOMEMLIMIT"); limit != "" && limit != "off" || containerLimit(root) > 0 {
		return 0
	}
	return max(0, cmp.Or(machineMemory(root), assumedMachine)/2-Plenty)
}

// AllowGrowth lets the heap and the pool grow by up to spare bytes for lasting shares. Traffic alone never
// makes them grow. It must be called before the plan is used.
func (p *Plan) AllowGrowth(spare int64) {
	p.spare = spare
	for _, use := range []Use{PutStreams, Subscriptions, ServiceStreams} {
		p.shares[use].max += spare
	}
}

// growth returns how much of spare is in use.
func (p *Plan) growth() int64 { return min(p.spare, max(0, p.lasting-p.pool/16*servicesPart)) }

// runtimeLimit serializes the nodes of a process, which share one heap limit.
var runtimeLimit sync.Mutex

// raiseHeapLimit adds to the runtime's limit if LimitHeap has chosen it. Otherwise a heap that has
// grown would be collected all the time.
func raiseHeapLimit(bytes int64) {
	runtimeLimit.Lock()
	defer runtimeLimit.Unlock()
	if bytes != 0 && ownsLimit.Load() {
		debug.SetMemoryLimit(heapLimit(Plenty) + bytes)
	}
}
