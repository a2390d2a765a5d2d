package coordinator

import (
	"context"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
)

// RestoreGroup creates a consumer group of a stream that is being restored, and leaves its
// checkpoints as they are. It is idempotent.
func (svc *Service) RestoreGroup(ctx context.Context, s *metadata.Stream, name, pattern string) error {
	pattern, err := svc.admitFilter(ctx, name, pattern)
	if err != nil {
		return err
	}
	command, err := svc.makeGroup(ctx, shardlog.ConsumerGroup{Stream: s.ID, Name: name}, pattern)
	if err != nil {
		return err
	}
	_, err = svc.groups.Do(ctx, svc.placement(s).groupFor(name), command, false)
	return asRetryable(err)
}
