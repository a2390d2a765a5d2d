package fetch

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/broker/internal/shardview"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

const (
	// copyWait is how long a reader waits for a mirror to reach the time at which it wants to begin.
	copyWait = 3 * time.Second
	// copyPollInterval paces such waits. An idle mirror advances without a log entry, so nothing wakes them.
	copyPollInterval = 100 * time.Millisecond
	// numberSkewSec is how far the time in a foreign number may precede its record's arrival time.
	numberSkewSec = 10
)

// Views returns the part of the read path that translates copied records.
func (svc *Service) Views() *shardview.Service { return svc.views }

// isForeign reports whether text can be a sequence number that the source of a copied shard has issued.
func isForeign(sh *metadata.Shard, text string) bool {
	if sh.OriginStart == "" || !mirror.ValidNumber(text) || mirror.CompareNumbers(text, sh.OriginStart) < 0 ||
		mirror.CompareNumbers(text, stream.StartingSequence(sh.CreatedSec, sh.ID.Index).String()) >= 0 {
		return false
	}
	// A number in the layout of AWS names its shard.
	seq, err := stream.ParseSequence(text)
	start, startErr := stream.ParseSequence(sh.OriginStart)
	return err != nil || startErr == nil && seq.Shard == start.Shard && seq.CreatedSec == start.CreatedSec
}

// numberCall asks the group that has a shard's oldest records for the position of a foreign number.
type numberCall struct {
	Group  uint32         `json:"Group"`
	Shard  stream.ShardID `json:"Shard"`
	Number string         `json:"Number"`
	After  bool           `json:"After"`
}

var callNumber = cluster.Call[numberCall, stream.Position]{Name: "shard.number", Idempotent: true}

func (svc *Service) foreignPosition(ctx context.Context, r shardgroup.ShardRef, from stream.From) (stream.Position, error) {
	c := numberCall{r.Shard.GroupAt(1), r.Shard.ID, from.Sequence, from.Kind == stream.AfterSequence}
	if c.Number == r.Shard.OriginStart && !c.After {
		return 1, nil
	}
	return cluster.AtLeader(ctx, svc.cluster, c.Group, callNumber, c)
}

func (svc *Service) handleNumber(ctx context.Context, c numberCall) (stream.Position, error) {
	r, err := svc.groups.ShardByID(ctx, c.Shard)
	if err != nil {
		return 0, err
	}
	g, err := svc.ledGroup(c.Group)
	if err != nil {
		return 0, err
	}
	completeMs, _ := svc.views.CompleteMs(g.Machine, c.Shard)
	st, err := svc.confirmedState(ctx, r, g)
	if err != nil {
		return 0, err
	}
	last := st.Mirror.Get().Last
	pending := st.Mirror.Copying() && st.Phase != shardlog.Closed && (last.Number != "" || last.Position == 0)
	if seq, err := stream.ParseSequence(c.Number); err == nil && seq.ArrivedSec+numberSkewSec < completeMs/1000 {
		pending = false // its record had expired, or it is the number of none
	}
	if pending && c.Number != r.Shard.OriginStart && mirror.CompareNumbers(c.Number, last.Number) > 0 {
		return 0, errNotCopied(r, "sequence number "+c.Number)
	}
	view := svc.views.Of(g, &st)
	return view.SeekNumber(ctx, c.Number, c.After, st.HorizonMs(g.Coalescer.ExpiryMs()))
}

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
