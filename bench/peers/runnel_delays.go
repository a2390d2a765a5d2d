package main

import (
	"time"

	"github.com/runnel-io/runnel/bench/internal/delay"
)

// delays make a cluster on one machine behave like one across zones, on cloud disks.
type delays struct {
	network time.Duration // in each direction between two nodes
	sync    time.Duration // added to the time that the disk takes
}

// delayer is a system whose network and disks may be delayed.
type delayer interface {
	// delayed returns the delays that were added since the start.
	delayed() (network, sync delay.Total)
	// stopDelays is called when the servers have ended.
	stopDelays()
}

func (r *runnel) delayed() (network, sync delay.Total) {
	if r.delays == nil {
		return network, sync
	}
	return r.running.Network.Total(), r.running.Disk.Total()
}

func (r *runnel) stopDelays() {
	if r.delays != nil {
		r.running.Network.Close()
		r.running.Disk.Wait()
	}
}

// watchDelays returns a function that reports the mean delays since this call. They exceed the configured
// ones by the time that this process waits for a core.
func (t *turn) watchDelays() func() (network, sync time.Duration) {
	d, ok := t.system.(delayer)
	if !ok {
		return func() (network, sync time.Duration) { return 0, 0 }
	}
	networkBefore, syncBefore := d.delayed()
	return func() (network, sync time.Duration) {
		networkAfter, syncAfter := d.delayed()
		return networkAfter.MeanSince(networkBefore), syncAfter.MeanSince(syncBefore)
	}
}
