package control

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/stream"
)

// DropExpiredShards drops the expired shards and spans of streams that are not being changed. cappedMs
// is Stream.HorizonMs with the early expiry of storage caps.
func (svc *Service) DropExpiredShards(ctx context.Context, cappedMs func(*metadata.Stream, int64) int64) error {
	if !svc.cluster.LeadsMetadata() || svc.meta.Frozen(svc.cluster.MetadataTimeMs()) {
		return nil
	}
	now := svc.cluster.NowMs() - shardgroup.ExpiryMargin.Milliseconds()
	expired := make(map[stream.StreamID][]*metadata.Shard)
	var moved []*metadata.Stream
	svc.meta.All(func(s *metadata.Stream) bool {
		if s.Status != metadata.Active || s.Op != nil {
			return true
		}
		if slices.ContainsFunc(s.Shards(), func(sh *metadata.Shard) bool { return len(sh.History.Earlier()) > 0 }) {
			moved = append(moved, s)
		}
		for _, sh := range s.Shards() {
			if sh.Phase == metadata.Closed && sh.ClosedMs < s.StoredHorizonMs(now) {
				expired[s.ID] = append(expired[s.ID], sh)
			}
		}
		return true
	})
	for id, shards := range expired {
		if err := svc.Expire(ctx, id, shards, true); err != nil {
			return fmt.Errorf("stream incarnation %d: %w", id, err)
		}
	}
	var errs []error
	for _, s := range moved {
		horizonMs := cappedMs(s, now)
		if s.Settings().Kept.Hours > 0 {
			horizonMs = s.StoredHorizonMs(now)
		}
		errs = append(errs, svc.dropSpans(ctx, s, horizonMs))
	}
	return errors.Join(errs...)
}

// Expire drops shards. If careful is set, it skips them while a leader's clock is unconfirmed.
func (svc *Service) Expire(ctx context.Context, id stream.StreamID, shards []*metadata.Shard, careful bool) error {
	err := svc.DropShards(ctx, shards, careful)
	if careful && stream.CodeOf(err) == shardgroup.ErrClockUnconfirmed.Code {
		return nil // later
	}
	if err != nil {
		return err
	}
	if err := svc.fault(fault.ExpireShards); err != nil {
		return err
	}
	c := &metadata.Forget{Stream: id}
	for _, sh := range shards {
		c.Shards = append(c.Shards, sh.ID.Index)
	}
	return svc.commit(ctx, fault.ExpireRecorded, c)
}

// keyLife is how often the token signing key is rotated.
const keyLife = 24 * time.Hour

// rotateKeys replaces only a key that has been current for a whole period. Each node has its own ticker,
// so a change of leader could otherwise cause two rotations in a row, and end the sessions of roles early.
func (svc *Service) rotateKeys(ctx context.Context) {
	tick := time.NewTicker(keyLife)
	defer tick.Stop()
	for {
		seen := max(svc.meta.Keyring().Current.ID, 1) // a cluster that is still forming will begin with key 1
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if !svc.cluster.LeadsMetadata() || svc.meta.Keyring().Current.ID != seen {
			continue
		}
		if err := svc.RotateKey(ctx); err != nil {
			svc.log.Warn("cannot rotate the token signing key", "error", err)
		}
	}
}

// RotateKey replaces the key that signs tokens.
func (svc *Service) RotateKey(ctx context.Context) error {
	c := &metadata.RotateKey{Key: stream.TokenKey{ID: svc.meta.Keyring().Current.ID + 1}}
	rand.Read(c.Key.Secret[:])
	_, err := svc.propose(ctx, c)
	return err
}
