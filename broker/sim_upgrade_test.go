package broker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/testkit/blockmix"
)

// simUpgrade is the plan of a world that is founded at the released format version and finalized in
// mid-run, so that its replicas apply, transfer, read and trim the old layouts and the new one.
type simUpgrade struct {
	at       int    // during which partition; 0 if the world starts at the newest version
	supports uint32 // of the nodes that start now; 0 means the newest
}

func planSimUpgrade(seed uint64) simUpgrade {
	if seed%3 == 2 {
		return simUpgrade{}
	}
	return simUpgrade{at: 1 + int(seed/3%(simPartitions/2)), supports: metadata.VersionDense}
}

// upgradeAt restarts all nodes with the newest version if this is the planned partition. The cluster
// is then finalized in the background, while the faults continue.
func (w *simWorld) upgradeAt(partition int) error {
	if partition == 0 || partition != w.upgrade.at {
		return nil
	}
	for id, g := range w.furthest() {
		if tip := g.Machine.Tip(); tip.Indexed() {
			return fmt.Errorf("group %d uses the indexed layout before the cluster is finalized", id)
		}
	}
	if seen := w.register.seenForms(); seen != (simForms{}) {
		return fmt.Errorf("blocks are compressed before the cluster is finalized: %+v", seen)
	}
	if stored := w.states.stored(); stored != (blockmix.Stored{}) {
		return fmt.Errorf("blocks have the forms of version 7 before the cluster is finalized: %+v", stored)
	}
	w.upgrade.supports = metadata.ProgramVersion
	if err := w.cutPower(true); err != nil {
		return err
	}
	rng := w.rand()
	w.load.Go(func() {
		if err := retry("finalize", func(ctx context.Context) error {
			_, b := w.someone(rng)
			if b == nil {
				return errors.New("no node is running")
			}
			ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
			defer cancel()
			return b.Change(ctx, Change{Op: ChangeFinalize, Version: metadata.ProgramVersion})
		}); err != nil {
			w.register.fail("%v", err)
		}
	})
	return nil
}

// upgraded waits until a group has stored records in the indexed layout.
func (w *simWorld) upgraded() error {
	return retry("wait for the indexed layout", func(context.Context) error {
		for _, g := range w.furthest() {
			if tip := g.Machine.Tip(); tip.Indexed() {
				return nil
			}
		}
		return errors.New("no group uses it")
	})
}
