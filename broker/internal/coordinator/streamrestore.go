package coordinator

import (
	"context"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
)

// RestoreGroup creates a consumer group of a stream that is being restored, and leaves its
// checkpoints as they are. It is idempotent.
func (svc *Service) RestoreGroup(ctx context.Context, s *metadata.Stream, name string) error {
	of := shardlog.ConsumerGroup{Stream: s.ID, Name: name}
	_, err := svc.groups.Do(ctx, svc.placement(s).groupFor(name), shardlog.KeepGroup{Of: of, Make: true}, false)
	return asRetryable(err)
}
