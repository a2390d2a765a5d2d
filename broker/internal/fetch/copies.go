package fetch

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/broker/internal/shardview"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

const (
	// copyWait is how long a reader waits for a mirror to reach the time at which it wants to begin.
	copyWait = 3 * time.Second
	// copyPollInterval paces such waits. An idle mirror advances without a log entry, so nothing wakes them.
	copyPollInterval = 100 * time.Millisecond
)

// Views returns the part of the read path that translates copied records.
func (svc *Service) Views() *shardview.Service { return svc.views }

// awaitCopied fails unless a shard has all its records from before ms. A reader that began at the end of a
// copy that is behind would get earlier records than it asked for.
func (svc *Service) awaitCopied(ctx context.Context, r shardgroup.ShardRef, g *shardgroup.Group, ms int64) error {
	for deadline := time.Now().Add(copyWait); ; retry.Sleep(ctx, copyPollInterval) {
		completeMs, copying := svc.views.CompleteMs(g.Machine, r.Shard.ID)
		if !copying || completeMs >= ms || ms > g.Coalescer.NowMs() {
			return nil
		}
		if ctx.Err() != nil || time.Now().After(deadline) {
			return errNotCopied(r, time.UnixMilli(ms).UTC().Format(time.RFC3339)+", only up to "+time.UnixMilli(completeMs).UTC().Format(time.RFC3339))
		}
	}
}

// errNotCopied has a code that clients retry, and that does not make this node look for another leader.
// The Spark connector recognizes it by its text, and reads the time after "only up to".
func errNotCopied(r shardgroup.ShardRef, place string) error {
	return stream.Errorf(stream.CodeOverloaded, "the mirror has not yet copied %s up to %s; retry when it has caught up", r.Shard.ID.Name(), place)
}

// copiedWatermark lowers a group's watermark to what mirrors have copied of some shards.
func (svc *Service) copiedWatermark(g *shardgroup.Group, places []Place, ms int64) int64 {
	var ordinary stream.StreamID
	for _, p := range places {
		if p.Shard.Stream == ordinary {
			continue
		}
		if s, ok := svc.meta.StreamByID(p.Shard.Stream); ok && !s.Settings().Mirror.Copied() {
			ordinary = s.ID
		} else if completeMs, copying := svc.views.CompleteMs(g.Machine, p.Shard); copying {
			ms = min(ms, completeMs)
		}
	}
	return ms
}

// visibleState returns a shard's state in a replica as readers see it.
func visibleState(g *shardgroup.Group, id stream.ShardID) (shardlog.ShardState, bool) {
	st, ok := g.Machine.Shard(id)
	if st.Keep.Hides() { // like an unknown shard, which only the leader may report: it may have been undeleted
		return shardlog.ShardState{}, false
	}
	return shardstate.Visible(st), ok
}

// nearTail is shardlog.Machine.NearTail, which does not know the positions of copied records. It only chooses
// a reader's share of memory, so an estimate is enough.
func nearTail(g *shardgroup.Group, id stream.ShardID, from stream.Position) bool {
	st, _ := g.Machine.Shard(id)
	copies := st.Mirror.Get()
	if from <= copies.Last.Position || copies.Copying() {
		return copies.Copying() && from+stream.MaxReadRecords > copies.Last.Position
	}
	return g.Machine.NearTail(id, max(from, copies.StoredLast+1))
}
