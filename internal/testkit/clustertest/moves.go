package clustertest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/stream"
)

// Mover is the part of a broker that moves shards.
type Mover interface {
	Cluster() *cluster.Cluster
	MoveShards(context.Context, stream.StreamID, []spans.Move) error
}

// MoveSome moves up to n open shards of a stream to random other groups, and returns how many.
func MoveSome(ctx context.Context, b Mover, rng *rand.Rand, name string, n int) (int, error) {
	s, ok := b.Cluster().Metadata().Stream(name)
	if !ok {
		return 0, fmt.Errorf("this node knows no stream %s", name)
	}
	var moves []spans.Move
	for _, i := range rng.Perm(len(s.OpenShards())) {
		sh := s.OpenShards()[i]
		others := slices.DeleteFunc(slices.Clone(b.Cluster().Groups(metadata.KindShards)), func(group uint32) bool { return group == sh.Group })
		if sh.CanMove() && len(others) > 0 && len(moves) < n {
			moves = append(moves, spans.Move{Shard: sh.ID.Index, To: others[rng.IntN(len(others))]})
		}
	}
	if err := b.MoveShards(ctx, s.ID, moves); err != nil {
		return 0, err
	}
	return len(moves), nil
}
