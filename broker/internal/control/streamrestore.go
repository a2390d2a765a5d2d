package control

import (
	"context"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/keyname"
	"github.com/runnel-io/runnel/stream"
)

// BeginRestoreLocal places the shards of c, generates its data key and proposes it on the metadata
// leader. openShards is how many of the shards will be open.
func (svc *Service) BeginRestoreLocal(ctx context.Context, c *metadata.BeginRestore, openShards int) error {
	if have := svc.meta.ChargedShards(); have+openShards > svc.cfg.ShardLimit {
		return svc.account.ShardLimit(c.Name, have, svc.cfg.ShardLimit, openShards)
	}
	if err := svc.placeShards(ctx, c.Shards); err != nil {
		return err
	}
	c.Stream, c.Limits = svc.meta.NextStream(), svc.limits()
	if err := svc.replaceDataKeys(ctx, c.Name, c.Stream, &c.Settings); err != nil {
		return err
	}
	_, err := svc.propose(ctx, c)
	return err
}

func (svc *Service) placeShards(ctx context.Context, shards []metadata.Shard) error {
	groups, err := svc.place(svc.GroupsWithLeader(ctx), len(shards))
	for i, group := range groups {
		shards[i].Group = group
	}
	return err
}

// replaceDataKeys gives the settings of a new stream a data key of their own, if they name a master key.
func (svc *Service) replaceDataKeys(ctx context.Context, name string, id stream.StreamID, set *metadata.Settings) error {
	original, _ := set.NewestKey() // shows the ring key, even if its KMS name is gone
	if set.DataKeys = nil; set.KeyID == "" {
		return nil
	}
	wrapped, err := svc.keys.DataKeys.Generate(keyname.ForStream(ctx, svc.account.Realm(), name, original.Wrapped), id, set.KeyID)
	set.DataKeys = []metadata.DataKey{{Number: 1, SinceMs: svc.cluster.MetadataTimeMs(), Wrapped: wrapped}}
	return err
}

// FinishRestoreLocal proposes c on the metadata leader.
func (svc *Service) FinishRestoreLocal(ctx context.Context, c *metadata.FinishRestore) error {
	c.Limits = svc.limits()
	_, err := svc.propose(ctx, c)
	return err
}
