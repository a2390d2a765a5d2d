package shardgroup

import (
	"context"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/floordoc"
	"github.com/runnel-io/runnel/stream"
)

// raiseToFloor makes a group that was added after a restore or a recovery skip the positions that the lost
// cluster may have issued. It precedes every Prepare, so it raises only groups that never had a shard.
// This node's metadata has the floor, which was recorded before the group was added.
func (svc *Service) raiseToFloor(ctx context.Context, g *Group) error {
	for _, doc := range svc.meta.Documents(floordoc.Prefix) {
		floor, err := floordoc.Decode(doc.Value)
		if err != nil {
			return stream.Wrap(stream.CodeCorrupt, err, "decode document "+doc.Name)
		}
		if g.Machine.NextPosition() >= stream.Position(floor) {
			continue
		}
		// A new leader may not have applied an earlier Raise yet, and a second would disown its uploads.
		if _, err := g.Coalescer.Do(ctx, shardlog.Prepare{}); err != nil {
			return err
		}
		if g.Machine.NextPosition() < stream.Position(floor) {
			if _, err := g.Coalescer.Do(ctx, shardlog.Raise{To: stream.Position(floor)}); err != nil {
				return err
			}
		}
	}
	return nil
}
