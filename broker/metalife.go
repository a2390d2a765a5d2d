package broker

import (
	"context"
	"fmt"
	"sync"

	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// life is what runs beside the replica of the metadata group, from its opening to its
// end. hosting is held when it changes, or nobody else has the broker yet.
type life struct {
	cancel context.CancelFunc
	tasks  sync.WaitGroup
	ended  bool // the replica was closed, and is to be opened again
}

// metaGroup is this node's replica of the metadata group.
func (b *Broker) metaGroup() *raftlog.Group { return b.metaRaft.Load() }

func (b *Broker) openReplicaOfMetadata() error {
	g, err := b.deps.Host.Open(raftlog.MetadataGroup, b.meta)
	if err == nil {
		b.metaRaft.Store(g)
	}
	return err
}

// followMetadata begins to work by who leads the metadata.
func (b *Broker) followMetadata() {
	ctx, cancel := context.WithCancel(b.ctx)
	b.metaLife.cancel = cancel
	g := b.metaGroup()
	begin := func(f func()) {
		b.metaLife.tasks.Add(1)
		b.tasks.Go(func() {
			defer b.metaLife.tasks.Done()
			f()
		})
	}
	begin(func() { b.reconciler.lead(ctx, g) })
	if !b.alone() {
		begin(func() { b.reigns.follow(ctx, g) })
	}
}

// restartMetadata closes the replica of the metadata group and opens it again. If it
// can not be opened now, keepHosting goes on. Until then this node knows what it knew,
// and asks others for the rest.
func (b *Broker) restartMetadata(ctx context.Context) error {
	if leads, _ := b.metaGroup().Leadership(); leads {
		return stream.Errorf(stream.CodeInvalidArgument, "cannot restart the metadata replica: this node is the metadata leader")
	}
	if !b.metaLife.ended {
		b.metaLife.ended = true
		b.metaLife.cancel()
		b.metaLife.tasks.Wait()
	}
	if err := b.metaGroup().Close(ctx); err != nil {
		return stream.Wrap(stream.CodeUnavailable, err, "close the metadata group")
	}
	if err := b.openMetadataAgain(); err != nil {
		return stream.Wrap(stream.CodeUnavailable, err, "open the metadata group")
	}
	return nil
}

func (b *Broker) openMetadataAgain() error {
	if err := b.openReplicaOfMetadata(); err != nil {
		return fmt.Errorf("open metadata group: %w", err)
	}
	b.metaLife.ended = false
	b.followMetadata()
	return nil
}
