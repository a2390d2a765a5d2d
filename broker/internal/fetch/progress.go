package fetch

import (
	"context"
	"strconv"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/borrow"
	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/stream"
)

// tickGrace is how long a leader waits for a write to advance the group's time before it appends
// an empty entry. Writes queue behind such an entry, so a busy group should not get any.
const tickGrace = 3 * time.Millisecond

// ProgressRequest asks the leader of a group about some of its shards.
type ProgressRequest struct {
	Group  uint32  `json:"Group"`
	Places []Place `json:"Places"`
	// UntilMs, unless it is 0, asks the leader to advance the watermark that far once its clock has.
	UntilMs int64 `json:"UntilMs"`
	// WaitMs is how long to wait for a readable place or for UntilMs.
	WaitMs int64 `json:"WaitMs"`
}

// Progress is the response to a ProgressRequest.
type Progress struct {
	// Readable lists the indexes of the places that have a record, or whose shard is closed, gone, or
	// continued in another group.
	Readable []int `json:"Readable"`
	// WatermarkMs is the least arrival time that a record can ever have at any other place, or in
	// a descendant of its shard. It is the time of an applied log entry, and the state machine
	// rejects entries with an earlier time, so it holds under any later leader and any clock. For the
	// shards of a copy it is no later than what their mirror has copied.
	WatermarkMs int64 `json:"WatermarkMs"`
	// NowMs is the arrival time that the leader would give a record now.
	NowMs int64 `json:"NowMs"`
}

// Progress implements broker.Broker.Progress, which documents it.
func (svc *Service) Progress(ctx context.Context, req ProgressRequest) (p Progress, err error) {
	err = svc.cluster.WithLeader(ctx, req.Group, func(asking context.Context, node string) (err error) {
		if p, err = cluster.AtNode(asking, svc.cluster, node, callProgress, req); ctx.Err() != nil {
			return nil // our own cancellation must not evict the cached leader
		}
		return err
	})
	if ctx.Err() != nil {
		return Progress{}, ctx.Err()
	}
	return p, err
}

func (svc *Service) handleProgress(ctx context.Context, req ProgressRequest) (Progress, error) {
	ctx, cancel := context.WithTimeout(ctx, min(time.Duration(req.WaitMs)*time.Millisecond, watchTimeout))
	defer cancel()
	for {
		g := svc.groups.Get(req.Group)
		if g == nil || !svc.canServe(g, ReadRequest{}) || svc.cluster.Context().Err() != nil {
			return Progress{}, cluster.ErrNoLeader
		}
		changed := g.Machine.Changed()
		groupMs := g.Machine.WatermarkMs() // before the shards are examined
		p := Progress{WatermarkMs: svc.copiedWatermark(g, req.Places, groupMs), NowMs: g.Coalescer.NowMs()}
		p.Readable = readablePlaces(g, req.Places)
		if len(p.Readable) > 0 || req.UntilMs > 0 && p.WatermarkMs >= req.UntilMs || ctx.Err() != nil {
			return p, nil
		}
		pause := leadershipPollInterval
		if req.UntilMs > 0 && groupMs >= req.UntilMs {
			pause = copyPollInterval
		} else if req.UntilMs > 0 {
			pause = time.Duration(min(req.UntilMs-p.NowMs, pause.Milliseconds()))*time.Millisecond + tickGrace
		}
		if pause <= 0 {
			if err := svc.tick(ctx, g); err != nil {
				return Progress{}, err
			}
			continue
		}
		select {
		case <-changed:
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

// tick advances a group's time with an empty entry, which concurrent callers share.
func (svc *Service) tick(ctx context.Context, g *shardgroup.Group) error {
	done := svc.ticks.DoChan(strconv.Itoa(int(g.ID)), func() (any, error) {
		ctx, cancel := context.WithTimeout(svc.cluster.Context(), cluster.OperationTimeout)
		defer cancel()
		return g.Coalescer.Do(ctx, shardlog.Trim{})
	})
	select {
	case result := <-done:
		return result.Err
	case <-ctx.Done():
		return nil
	}
}

// ReadShard implements broker.Broker.ReadShard, which documents it.
func (svc *Service) ReadShard(ctx context.Context, at Place, sinceMs int64, maxBytes int) (Part, error) {
	return svc.readShard(ctx, at, sinceMs, ReadRequest{MaxBytes: maxBytes})
}

// ReadUnread implements broker.Broker.ReadUnread, which documents it.
func (svc *Service) ReadUnread(ctx context.Context, at Place, sinceMs, unreadSinceMs int64, maxBytes int) (Part, error) {
	return svc.readShard(ctx, at, sinceMs, ReadRequest{MaxBytes: maxBytes, ReportExpired: true, UnreadSinceMs: unreadSinceMs})
}

// ReadStored implements broker.Broker.ReadStored, which documents it.
func (svc *Service) ReadStored(ctx context.Context, at Place, unreadSinceMs int64, maxBytes int) (Part, error) {
	return svc.readShard(ctx, at, 0, ReadRequest{MaxBytes: maxBytes, ReportExpired: true, UnreadSinceMs: unreadSinceMs, AcceptCompressed: true})
}

func (svc *Service) readShard(ctx context.Context, at Place, sinceMs int64, req ReadRequest) (Part, error) {
	r, err := svc.groups.ShardByID(ctx, at.Shard)
	if err == nil && at.Next == 0 && sinceMs > 0 {
		// The leader rejects a time that is in its future, as this node's present may be.
		from := stream.From{Kind: stream.AtTimestamp, TimestampMs: min(sinceMs, svc.cluster.NowMs()-time.Second.Milliseconds())}
		at.Next, err = svc.locate(ctx, r, locateCall{From: from})
	}
	if err != nil {
		return Part{}, err
	}
	req.acceptVector, req.memory.Arena = compression.AcceptsVector(ctx), borrow.From(ctx)
	req.From, req.MaxRecords, req.Whole = max(at.Next, 1), stream.MaxReadRecords, true
	p, err := svc.read(ctx, r, req)
	for len(p.Blocks) > 0 && p.Blocks[0].Block.Header().ArrivedMs < sinceMs {
		p.Blocks = p.Blocks[1:]
	}
	return p, err
}
