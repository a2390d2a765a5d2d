package broker

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
)

// SetQueue creates, replaces or removes the definition of a queue. It returns CodeFenced if the
// stored definition is not c.Old.
func (b *Broker) SetQueue(ctx context.Context, c metadata.SetQueue) error {
	_, err := b.control.ProposeSetting(ctx, &c)
	return err
}

// LifecycleDelay returns Config.LifecycleDelay, for services whose resources have lifecycle states.
func (b *Broker) LifecycleDelay() time.Duration { return b.cfg.LifecycleDelay }
