package coordinator

import (
	"context"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
)

// RestoreGroup creates a consumer group of a stream that is being restored, and leaves its
// checkpoints as they are. It is idempotent.
func (svc *Service) RestoreGroup(ctx context.Context, s *metadata.Stream, name, pattern string) error {
	pattern, err := svc.admitFilter(ctx, s.Name, name, pattern)
	if err != nil {
		return err
	}
	of := shardlog.ConsumerGroup{Stream: s.ID, Name: name}
	_, err = svc.groups.Do(ctx, svc.placement(s).groupFor(name), makeGroup(of, pattern), false)
	return asRetryable(err)
}
