package control

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/keyname"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/stream"
)

// sealingOf returns the encryption that the data groups must require of a stream's records.
func sealingOf(s *metadata.Stream) shardlog.Sealing {
	number, plain := s.Sealing()
	return shardlog.Sealing{Key: number, Ended: plain && number > 0}
}

// changeEncryption sends the new encryption setting to the data groups. From then on they reject
// records from a node that has not seen it.
func (svc *Service) changeEncryption(ctx context.Context, s *metadata.Stream) error {
	sealing := sealingOf(s)
	_, err := svc.each(ctx, s.OpenShards(), func(shards []*metadata.Shard) shardlog.Command {
		return shardlog.SetSealing{Shards: shardIDs(shards), Sealing: sealing}
	})
	if err != nil {
		return err
	}
	if err := svc.fault(fault.SealingSet); err != nil {
		return err
	}
	return svc.commit(ctx, fault.SealingRecorded, &metadata.Sealed{Stream: s.ID, Number: sealing.Key})
}

// awaitEncryption waits until the data groups enforce a stream's encryption setting.
func (svc *Service) awaitEncryption(ctx context.Context, name string) error {
	s, ok := svc.meta.Stream(name)
	if !ok {
		return nil // deleted meanwhile
	}
	return svc.Await(ctx, s.ID, func(s *metadata.Stream) bool {
		return s.Op == nil || s.Op.Kind != metadata.OpSeal && s.Op.Kind != metadata.OpUnseal || s.Op.Step == metadata.StepFinish
	})
}

// addDataKey generates the data key for a command that starts encryption.
func (svc *Service) addDataKey(ctx context.Context, c *metadata.SetEncryption) (err error) {
	s, err := svc.streamAtLeader(ctx, c.Name)
	if err != nil {
		return err
	}
	c.Stream = s.ID
	c.Wrapped, err = svc.keys.DataKeys.Generate(keyname.ForStream(ctx, svc.account.Realm(), s.Name, nil), s.ID, c.KeyID)
	return err
}

const (
	// DataKeyLife is how long new records are encrypted with the same data key.
	DataKeyLife = 30 * 24 * time.Hour
	// renewEvery is how often data keys are checked for their age.
	renewEvery = time.Hour
)

func (svc *Service) renewDataKeysLoop(ctx context.Context) {
	defer svc.keys.DataKeys.Close()
	tick := time.NewTicker(renewEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if svc.cluster.LeadsMetadata() {
			svc.RenewDataKeys(ctx)
		}
	}
}

// RenewDataKeys replaces the data keys that are older than DataKeyLife.
func (svc *Service) RenewDataKeys(ctx context.Context) {
	svc.meta.All(func(s *metadata.Stream) bool {
		newest, ok := s.Settings().NewestKey()
		if !ok || svc.cluster.MetadataTimeMs()-newest.SinceMs < DataKeyLife.Milliseconds() {
			return true
		}
		wrapped, err := svc.keys.DataKeys.Generate(keyname.ForStream(ctx, svc.account.Realm(), s.Name, newest.Wrapped), s.ID, s.Settings().KeyID)
		if err == nil {
			_, err = svc.propose(ctx, &metadata.RenewDataKey{Stream: s.ID, Number: newest.Number, Wrapped: wrapped})
		}
		if err != nil {
			svc.log.Warn("cannot rotate a data key; the old key stays in use", "stream", s.Name, "error", err)
		}
		// A key service that throttles one stream will throttle the next.
		return ctx.Err() == nil && stream.CodeOf(err) != stream.CodeKeyThrottled
	})
}
