package kv

import (
	"context"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/kv/internal/schedule"
)

// Turn schedules a read-modify-write loop so that writers of a hot key, on any node, neither waste their
// commits nor starve. It is advisory: only a transaction's conditions make an update safe. A Turn is
// not safe for concurrent use.
type Turn struct {
	store *Store
	turn  schedule.Turn
}

// TakeTurn waits until this node's earlier turns on any of the keys are done. The caller must call Done.
func (s *Store) TakeTurn(ctx context.Context, p Partition, keys [][]byte) (*Turn, error) {
	turn, err := s.turns.Take(ctx, string(p), keys, s.sendClaim)
	if err != nil {
		return nil, err
	}
	return &Turn{s, turn}, nil
}

// Lookup is [Store.Lookup] of the turn's keys.
func (t *Turn) Lookup(ctx context.Context, unchanged ...Condition) ([]Item, error) {
	return t.store.lookup(ctx, lookupRequest{Partition: Partition(t.turn.Partition), Keys: t.turn.Keys, Unchanged: unchanged, Yield: !t.turn.Claimed()})
}

// Lost records that a commit failed its conditions, and waits until the next attempt has priority.
func (t *Turn) Lost(ctx context.Context) { t.turn.Claim(ctx) }

// Done ends the turn.
func (t *Turn) Done() { t.turn.Done(t.store.cluster.Context()) }

type claimRequest struct {
	Partition string   `json:"partition"`
	ID        uint64   `json:"id"`
	Keys      [][]byte `json:"keys"` // none to release the claim
}

// sendClaim is a schedule.SendClaim, which may ignore errors.
func (s *Store) sendClaim(ctx context.Context, partition string, id uint64, keys [][]byte) {
	if _, group, exists := s.Locate(Partition(partition)); exists {
		_, _ = atLeader(ctx, s, group, callClaim, claimRequest{partition, id, keys})
	}
}

func (s *Store) serveClaim(ctx context.Context, req claimRequest) (cluster.Empty, error) {
	return cluster.Empty{}, s.claims.Set(ctx, req.Partition, req.ID, req.Keys)
}
