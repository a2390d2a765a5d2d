package broker

import (
	"context"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/broker/datakeys"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/fault"
	"github.com/runnel-io/runnel/stream"
)

// sealOf is what new records of a stream are encrypted with, nil if they are not. The
// error tells why its key cannot be used.
func (b *Broker) sealOf(ctx context.Context, s *metadata.Stream) (*stream.Seal, error) {
	newest, ok := s.Settings().NewestKey()
	if !ok {
		return nil, nil //nolint:nilnil // most streams are not encrypted
	}
	key, err := b.dataKeys.Get(ctx, datakeys.Name{Stream: s.ID, Number: newest.Number}, newest.Wrapped)
	if err != nil {
		return nil, err
	}
	return key.Seal()
}

// sealingOf is how the data groups are to have records of a stream.
func sealingOf(s *metadata.Stream) shardlog.Sealing {
	number, plain := s.Sealing()
	return shardlog.Sealing{Key: number, Ended: plain && number > 0}
}

// changeSealing tells the data groups: from then on a leader that has not heard of the
// encryption stores nothing for it.
func (b *Broker) changeSealing(ctx context.Context, s *metadata.Stream) error {
	sealing := sealingOf(s)
	_, err := b.each(ctx, s.OpenShards(), func(shards []*metadata.Shard) shardlog.Command {
		return shardlog.SetSealing{Shards: shardIDs(shards), Sealing: sealing}
	})
	if err != nil {
		return err
	}
	if err := b.fault(fault.SealingSet); err != nil {
		return err
	}
	return b.commit(ctx, fault.SealingRecorded, &metadata.Sealed{Stream: s.ID, Number: sealing.Key})
}

// untilSealing returns when the data groups know how records of a stream have to come.
func (b *Broker) untilSealing(ctx context.Context, name string) error {
	s, ok := b.meta.Stream(name)
	if !ok {
		return nil // deleted meanwhile
	}
	return b.await(ctx, s.ID, func(s *metadata.Stream) bool {
		return s.Op == nil || s.Op.Kind != metadata.OpSeal && s.Op.Kind != metadata.OpUnseal || s.Op.Step == metadata.StepFinish
	})
}

// reseal takes the encryption of the stream as it is now for what was refused because
// this node had not heard of it.
func (p *put) reseal(ctx context.Context, s *metadata.Stream) (*metadata.Stream, error) {
	if err := p.b.freshen(ctx); err != nil {
		return s, err
	}
	now, ok := p.b.meta.StreamByID(s.ID)
	if !ok {
		return s, p.b.account.NoStream(s.Name)
	}
	seal, err := p.b.sealOf(ctx, now)
	if err == nil {
		p.seal = seal
	}
	return now, err
}

// openBlocks makes the blocks of one read readable, and returns those before the first
// that is not. The error tells why there is none.
func (b *Broker) openBlocks(ctx context.Context, r reader, g *dataGroup, blocks []stream.Block) ([]stream.Block, error) {
	var number uint32
	var key *stream.DataKey
	for i, block := range blocks {
		if block.KeyNumber() == 0 {
			continue
		}
		var err error
		if number != block.KeyNumber() {
			number = block.KeyNumber()
			key, err = b.dataKey(ctx, r, number)
		}
		// Another reader may have opened the block already; but its key may have been disabled since.
		if err == nil && block.Sealed() {
			blocks[i], err = b.openBlock(r, g, key, block)
		}
		if err != nil && i > 0 {
			return blocks[:i], nil
		}
		if err != nil {
			return nil, err
		}
	}
	return blocks, nil
}

func (b *Broker) openBlock(r reader, g *dataGroup, key *stream.DataKey, block stream.Block) (stream.Block, error) {
	opened, err := key.Open(block, r.shard.ID)
	if stream.CodeOf(err) == stream.CodeCorrupt { // though its checksum is right
		err = fmt.Errorf("%s of stream %d in group %d: %w", r.shard.ID.Name(), r.stream.ID, g.id, err)
		b.log.Error("stored data is corrupt", "error", err)
		b.corrupt(g.id, err)
		return stream.Block{}, stream.Wrap(stream.CodeCorrupt, err, "stored data is corrupt")
	}
	if err != nil {
		return stream.Block{}, err
	}
	b.cache.Opened(g.id, r.shard.ID, opened)
	return opened, nil
}

// dataKey is the data key of this number. A new one may be in use before this node has
// heard of it.
func (b *Broker) dataKey(ctx context.Context, r reader, number uint32) (*stream.DataKey, error) {
	wrapped, err := b.wrappedKey(r, number)
	if stream.CodeOf(err) == stream.CodeKeyInvalidState && !b.alone() {
		if err := b.freshen(ctx); err != nil {
			return nil, err
		}
		wrapped, err = b.wrappedKey(r, number)
	}
	if err != nil {
		return nil, err
	}
	return b.dataKeys.Get(ctx, datakeys.Name{Stream: r.stream.ID, Number: number}, wrapped)
}

func (b *Broker) wrappedKey(r reader, number uint32) ([]byte, error) {
	s, ok := b.meta.StreamByID(r.stream.ID)
	if !ok {
		return nil, b.account.ShardGone(r.shard.ID.Index, r.stream.Name)
	}
	key, ok := s.Settings().DataKey(number)
	if !ok {
		return nil, stream.Errorf(stream.CodeKeyInvalidState, "The data key for these records was not found.")
	}
	return key.Wrapped, nil
}

// addDataKey gives the start of an encryption the data key that it needs.
func (b Local) addDataKey(ctx context.Context, c *metadata.SetEncryption) (err error) {
	s, err := b.owned(ctx, c.Name)
	if err != nil {
		return err
	}
	c.Stream = s.ID
	c.Wrapped, err = b.dataKeys.Generate(ctx, s.ID, c.KeyID)
	return err
}

const (
	// dataKeyLife is how long new records are encrypted with the same data key.
	dataKeyLife = 30 * 24 * time.Hour
	// renewEvery is how often is looked for those that are older.
	renewEvery = time.Hour
)

func (b *Broker) keepDataKeysNew(ctx context.Context) {
	defer b.dataKeys.Close()
	tick := time.NewTicker(renewEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if leader, _ := b.metaGroup().Leadership(); leader {
			b.renewDataKeys(ctx)
		}
	}
}

func (b *Broker) renewDataKeys(ctx context.Context) {
	b.meta.All(func(s *metadata.Stream) bool {
		newest, ok := s.Settings().NewestKey()
		if !ok || b.metaMs()-newest.SinceMs < dataKeyLife.Milliseconds() {
			return true
		}
		wrapped, err := b.dataKeys.Generate(ctx, s.ID, s.Settings().KeyID)
		if err == nil {
			_, err = b.propose(ctx, &metadata.RenewDataKey{Stream: s.ID, Number: newest.Number, Wrapped: wrapped})
		}
		if err != nil {
			b.log.Warn("cannot rotate a data key; the old key stays in use", "stream", s.Name, "error", err)
		}
		// Who does not answer for one stream does not for the next.
		return ctx.Err() == nil && stream.CodeOf(err) != stream.CodeKeyThrottled
	})
}
