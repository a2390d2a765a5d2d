package control

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/fault"
)

// CreateCopyLocal places the shards of c, generates its data key and proposes it on the metadata leader.
func (svc *Service) CreateCopyLocal(ctx context.Context, c *metadata.CreateCopy) error {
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

// ReshardCopyLocal places the children of c and proposes it on the metadata leader.
func (svc *Service) ReshardCopyLocal(ctx context.Context, c *metadata.ReshardCopy) error {
	if err := svc.placeShards(ctx, c.Children); err != nil {
		return err
	}
	c.Limits = svc.limits()
	_, err := svc.propose(ctx, c)
	return err
}

// SetRoleLocal proposes c on the metadata leader.
func (svc *Service) SetRoleLocal(ctx context.Context, c *metadata.SetRole) error {
	_, err := svc.propose(ctx, c)
	return err
}

// RejoinCopyLocal proposes c on the metadata leader.
func (svc *Service) RejoinCopyLocal(ctx context.Context, c *metadata.RejoinCopy) error {
	_, err := svc.propose(ctx, c)
	return err
}

// RaiseNumberPrefixLocal proposes c on the metadata leader.
func (svc *Service) RaiseNumberPrefixLocal(ctx context.Context, c *metadata.RaiseNumberPrefix) error {
	_, err := svc.propose(ctx, c)
	return err
}

// changeRole is the only step of an OpRole.
func (svc *Service) changeRole(ctx context.Context, s *metadata.Stream) (err error) {
	if role := s.Settings().Mirror; role.State == mirror.Copying { // only RejoinCopy leads there
		_, err = svc.each(ctx, s.Shards(), func(shards []*metadata.Shard) shardlog.Command {
			return shardlog.RejoinShards{Shards: shardIDs(shards), Epoch: role.Epoch}
		})
	} else {
		err = svc.sendRole(ctx, s, s.OpenShards())
	}
	if err != nil {
		return err
	}
	return svc.commit(ctx, fault.Finished, &metadata.Opened{Stream: s.ID, First: s.Op.First})
}

// sendRole tells the data groups who may write to shards. A promoted copy continues from the floor that a
// restore would use, and for the same reason: it does not know which positions were issued after its last.
func (svc *Service) sendRole(ctx context.Context, s *metadata.Stream, shards []*metadata.Shard) error {
	floor, err := shardlog.RaiseTo(0, time.UnixMilli(svc.cluster.NowMs()))
	if err != nil {
		return err
	}
	role := s.Settings().Mirror
	_, err = svc.each(ctx, shards, func(shards []*metadata.Shard) shardlog.Command {
		return shardlog.SetRole{Shards: shardIDs(shards), Change: shardstate.RoleChange{State: role.State, Epoch: role.Epoch, Floor: floor}}
	})
	return err
}
