package shardscan

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/mirror"
)

// caughtUpMs is the lag of a mirror that keeps up. A range that ends "now" tolerates it. With enhanced
// fan-out, an idle shard is known to be complete only up to 10 to 15 seconds ago.
const caughtUpMs = 20_000

// Behind returns a warning if a mirror has yet to copy part of a time range, and otherwise "". The range has the
// shards of from, begins at from.SinceMs and ends before toMs, or now if that is 0. Call Behind before [Take]:
// its result says nothing about an earlier snapshot.
func Behind(ctx context.Context, b *broker.Broker, s *metadata.Stream, from Cursor, toMs int64) (string, error) {
	if s.Settings().Mirror.State != mirror.Copying {
		return "", nil
	}
	var open []uint32
	for _, sh := range s.OpenShards() {
		if from.Shard == AllShards || from.Shard == int64(sh.ID.Index) {
			open = append(open, sh.ID.Index)
		}
	}
	if len(open) == 0 { // a shard of a copy closes when it is complete
		return "", nil
	}
	progress, err := b.Mirrors().Progress(ctx, s.ID, open...)
	if err != nil {
		return "", err
	}
	completeMs := int64(math.MaxInt64)
	for _, p := range progress {
		completeMs = min(completeMs, max(p.CompleteMs, p.Last.ArrivedMs, s.CreatedMs))
	}
	nowMs := b.Cluster().NowMs()
	if toMs = cmp.Or(toMs, math.MaxInt64); toMs > nowMs {
		toMs = max(nowMs-caughtUpMs, min(from.SinceMs, nowMs))
	}
	if completeMs >= toMs {
		return "", nil
	}
	return fmt.Sprintf("Stream %s is a copy that is behind its source. Records that arrived from %s on may be missing.",
		s.Name, time.UnixMilli(completeMs).UTC().Format(time.RFC3339)), nil
}
