// Package encryption finds the data keys with which records are encrypted on the write path, and
// decrypts and expands blocks on the read path. Package control changes a stream's keys.
package encryption

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"runtime"

	"github.com/runnel-io/runnel/broker/datakeys"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/borrow"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/stream"
)

// Service is safe for concurrent use.
type Service struct {
	// DataKeys caches the unwrapped keys.
	DataKeys *datakeys.Keys

	cluster *cluster.Cluster
	meta    *metadata.Machine
	account metadata.Account
	log     *slog.Logger
	groups  *shardgroup.Service

	expanding chan struct{} // has an element for each large block that is being expanded for one reader
}

// New returns a Service whose data keys are wrapped by kms. With a nil kms, streams cannot be encrypted.
func New(groups *shardgroup.Service, kms keyring.KMS) *Service {
	c := groups.Cluster()
	keys := datakeys.New(datakeys.Config{KMS: kms, Elapsed: c.Elapsed, Random: rand.Reader})
	return &Service{
		DataKeys: keys, cluster: c, meta: c.Metadata(), account: groups.Account(), log: c.Logger(), groups: groups,
		expanding: make(chan struct{}, runtime.GOMAXPROCS(0)),
	}
}

// SealFor returns the key for a stream's new records, or nil if it is not encrypted. An error explains
// why the key cannot be used.
func (svc *Service) SealFor(ctx context.Context, s *metadata.Stream) (*stream.Seal, error) {
	newest, ok := s.Settings().NewestKey()
	if !ok {
		return nil, nil //nolint:nilnil // most streams are not encrypted
	}
	key, err := svc.DataKeys.Get(ctx, datakeys.Name{Stream: s.ID, Number: newest.Number}, newest.Wrapped)
	if err != nil {
		return nil, err
	}
	return key.Seal()
}

// OpenBlocks decrypts the blocks of one read, and returns those before the first failure. It returns an
// error only if the first block fails. Compressed blocks stay compressed.
func (svc *Service) OpenBlocks(ctx context.Context, r shardgroup.ShardRef, g *shardgroup.Group, blocks []stream.Block) ([]stream.Block, error) {
	var number uint32
	var key *stream.DataKey
	for i, block := range blocks {
		var err error
		if block.KeyNumber() != 0 && number != block.KeyNumber() {
			number = block.KeyNumber()
			key, err = svc.dataKey(ctx, r, number)
		}
		// Another reader may have decrypted the block already, but its key may have been disabled since.
		if err == nil && block.Sealed() {
			blocks[i], err = svc.openBlock(r, g, key, block)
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

func (svc *Service) openBlock(r shardgroup.ShardRef, g *shardgroup.Group, key *stream.DataKey, block stream.Block) (stream.Block, error) {
	opened, err := key.Open(block, r.Shard.ID)
	if err != nil {
		return stream.Block{}, svc.reportCorrupt(r, g.ID, err)
	}
	svc.groups.Cache.Opened(g.ID, r.Shard.ID, opened)
	return opened, nil
}

// ExpandStored is Expand for a block of this node's replica, which it reports as corrupt on failure.
func (svc *Service) ExpandStored(r shardgroup.ShardRef, group uint32, block stream.Block) (stream.Block, error) {
	return svc.ExpandBorrowed(nil, r, group, block)
}

// ExpandBorrowed is ExpandStored into an arena, which may be nil. A block in the tail cache is shared instead.
func (svc *Service) ExpandBorrowed(a *borrow.Arena, r shardgroup.ShardRef, group uint32, block stream.Block) (stream.Block, error) {
	block, err := svc.expand(a, r, group, block)
	return block, svc.reportCorrupt(r, group, err)
}

// smallBlockBytes is the least memory that a reader reserves, so a block up to this size is accounted for.
const smallBlockBytes = 32 << 10

// Expand returns a decrypted block in the form that yields records. Readers share the result if the
// block is in the tail cache.
func (svc *Service) Expand(r shardgroup.ShardRef, block stream.Block) (stream.Block, error) {
	return svc.expand(nil, r, r.Shard.GroupAt(block.Last()), block)
}

func (svc *Service) expand(a *borrow.Arena, r shardgroup.ShardRef, group uint32, block stream.Block) (stream.Block, error) {
	if !block.Compressed() {
		return block, nil
	}
	if expanded, hit, err := svc.groups.Cache.Expand(group, r.Shard.ID, block); hit {
		return expanded, err
	}
	// A reader learns only afterwards that a block exceeds the memory that it has reserved. Thousands of
	// readers must not allocate such blocks at the same time.
	if block.ExpandedSize() > smallBlockBytes {
		svc.expanding <- struct{}{}
		defer func() { <-svc.expanding }()
	}
	return a.Expand(block)
}

// reportCorrupt reports a block that cannot be decoded despite a valid checksum, and returns the error
// for the reader. It returns other errors unchanged.
func (svc *Service) reportCorrupt(r shardgroup.ShardRef, group uint32, err error) error {
	if err == nil || stream.CodeOf(err) != stream.CodeCorrupt {
		return err
	}
	err = fmt.Errorf("%s of stream %d in group %d: %w", r.Shard.ID.Name(), r.Stream.ID, group, err)
	svc.log.Error("stored data is corrupt", "error", err)
	svc.groups.ReportCorrupt(group, err)
	return stream.Wrap(stream.CodeCorrupt, err, "stored data is corrupt")
}

// dataKey returns a stream's data key by number. A new key may be in use before it reaches this node's
// metadata.
func (svc *Service) dataKey(ctx context.Context, r shardgroup.ShardRef, number uint32) (*stream.DataKey, error) {
	wrapped, err := svc.wrappedKey(r, number)
	if stream.CodeOf(err) == stream.CodeKeyInvalidState && !svc.cluster.Standalone() {
		if err := svc.cluster.ReadBarrier(ctx); err != nil {
			return nil, err
		}
		wrapped, err = svc.wrappedKey(r, number)
	}
	if err != nil {
		return nil, err
	}
	return svc.DataKeys.Get(ctx, datakeys.Name{Stream: r.Stream.ID, Number: number}, wrapped)
}

func (svc *Service) wrappedKey(r shardgroup.ShardRef, number uint32) ([]byte, error) {
	s, ok := svc.meta.StreamByID(r.Stream.ID)
	if !ok {
		return nil, svc.account.ShardGone(r.Shard.ID.Index, r.Stream.Name)
	}
	key, ok := s.Settings().DataKey(number)
	if !ok {
		return nil, stream.Errorf(stream.CodeKeyInvalidState, "The data key for these records was not found.")
	}
	return key.Wrapped, nil
}
