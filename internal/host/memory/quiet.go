package memory

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

const (
	// usualPercent is GOGC as Go has it: there is as much room for garbage as the heap has live.
	usualPercent = 100
	// quietRoom is the room for garbage of a process that is quiet.
	quietRoom = 8 << 20
	// leastPercent bounds what collecting costs where much is live.
	leastPercent = 25
	// A process is quiet that has allocated less than quietBytes in the last quietSeconds.
	quietBytes   = 32 << 20
	quietSeconds = 10
)

// ShrinkWhenQuiet keeps little room for garbage while the process has little to do, until stop is called.
// Memtables and caches are live heap: with the usual room, heartbeats alone fill as much again.
// Under load the collector runs as usual.
func ShrinkWhenQuiet() (stop func()) {
	ctx, stop := context.WithCancel(context.Background())
	go shrink(ctx)
	return stop
}

func shrink(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	samples := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}}
	var q quiet
	for set := usualPercent; ; {
		select {
		case <-tick.C:
		case <-ctx.Done():
			debug.SetGCPercent(usualPercent)
			return
		}
		metrics.Read(samples)
		if percent := q.percent(samples[0].Value.Uint64(), samples[1].Value.Uint64()); percent != set {
			debug.SetGCPercent(percent)
			set = percent
		}
	}
}

// quiet follows how much a process allocates.
type quiet struct {
	allocated []uint64 // bytes ever, at each of the last seconds
}

// percent is told once a second how many bytes were ever allocated and how many are live, and
// answers with GOGC.
func (q *quiet) percent(allocated, live uint64) int {
	if q.allocated = append(q.allocated, allocated); len(q.allocated) <= quietSeconds {
		return usualPercent
	}
	before := q.allocated[0]
	q.allocated = q.allocated[1:]
	if allocated-before >= quietBytes {
		return usualPercent
	}
	return int(min(max(100*quietRoom/max(live, 1), leastPercent), usualPercent))
}
