package main

import (
	"errors"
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
	// delayed returns the delays that were really added since the start.
	delayed() (network, sync delay.Total, err error)
	// stopDelays is called when the servers have ended.
	stopDelays()
}

func (r *runnel) delayed() (network, sync delay.Total, err error) {
	if r.delays == nil {
		return network, sync, nil
	}
	network, errNetwork := r.running.Network.Total()
	sync, errSync := r.running.Disk.Total()
	return network, sync, errors.Join(errNetwork, errSync)
}

func (r *runnel) stopDelays() {
	if r.delays != nil {
		r.running.Network.Close()
		r.running.Disk.Close()
	}
}

// watchDelays returns a function that adds the mean delays since this call to a sample. They exceed the
// configured ones by the time that their helpers wait for a core.
func (t *turn) watchDelays() func(*sample) error {
	d, ok := t.system.(delayer)
	if !ok {
		return func(*sample) error { return nil }
	}
	networkBefore, syncBefore, errBefore := d.delayed()
	return func(s *sample) error {
		network, sync, err := d.delayed()
		s.NetworkDelay, s.SyncDelay = network.MeanSince(networkBefore).Seconds(), sync.MeanSince(syncBefore).Seconds()
		return errors.Join(errBefore, err)
	}
}
