package trafficsvc

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/supervise"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service/internal/shardscan"
	"github.com/runnel-io/runnel/stream"
)

const callLag broker.ServiceCall[lagRequest, []lag] = "traffic.lag"

const (
	maxCheckpoints = 1000
	maxVerified    = 10               // each costs the read of a block
	maxSearches    = 4                // at a time; a foreign sequence number takes several reads to find
	searchTimeout  = 10 * time.Second // for all checkpoints
)

// lagRequest asks a data group's leader for the lag at some places in its shards.
type lagRequest struct {
	Group  uint32  `json:"group"`
	Places []place `json:"places"`
}

type place struct {
	ID   stream.ShardID  `json:"id"`
	Next stream.Position `json:"next"`
}

type lag struct {
	Records uint64 `json:"records"`
	AgeMs   int64  `json:"ageMs"`
}

func (s *server) GetLag(ctx context.Context, req *runnelv1.GetLagRequest) (*runnelv1.GetLagResponse, error) {
	limit := maxCheckpoints
	if req.GetVerify() {
		limit = maxVerified
	}
	if n := len(req.GetCheckpoints()); n > limit {
		return nil, wire.Status(stream.Errorf(stream.CodeValidation, "the request has %d checkpoints; send at most %d at a time", n, limit))
	}
	found, err := s.find(ctx, req.GetStream())
	if err != nil {
		return nil, wire.Status(err)
	}
	checkpoints := make([]checkpoint, len(req.GetCheckpoints()))
	searching, stop := context.WithTimeout(ctx, searchTimeout)
	defer stop()
	var searches errgroup.Group
	searches.SetLimit(maxSearches)
	for i, c := range req.GetCheckpoints() {
		searches.Go(supervise.ErrFunc(ctx, func() (err error) {
			checkpoints[i], err = s.locate(searching, found, c, req.GetVerify())
			return err
		}))
	}
	if err := searches.Wait(); err != nil {
		return nil, wire.Status(err)
	}
	resp := &runnelv1.GetLagResponse{}
	places, results := map[uint32][]place{}, map[uint32][]*runnelv1.CheckpointLag{}
	for _, c := range checkpoints {
		result := &runnelv1.CheckpointLag{Foreign: c.shard == nil, Problem: c.problem, RecordExists: c.recordExists}
		if resp.Lags = append(resp.Lags, result); c.problem == "" {
			places[c.shard.Group] = append(places[c.shard.Group], place{c.shard.ID, c.next})
			results[c.shard.Group] = append(results[c.shard.Group], result)
		}
	}

	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	var calls sync.WaitGroup
	for group := range places {
		calls.Go(supervise.Func(ctx, func() {
			lags, err := callLag.AtLeader(ctx, s.env.Broker, group, lagRequest{group, places[group]})
			if err != nil {
				s.env.Logger.Debug("cannot measure lag", "group", group, "error", err)
			}
			for i, result := range results[group] {
				if err != nil || i >= len(lags) {
					result.Problem = "the shard is unavailable"
				} else {
					result.Records, result.AgeMs = lags[i].Records, lags[i].AgeMs
				}
			}
		}))
	}
	calls.Wait()
	return resp, nil
}

// checkpoint is where a consumer continues, unless it has a problem.
type checkpoint struct {
	shard        *metadata.Shard // nil if the checkpoint is from another stream
	next         stream.Position
	recordExists bool
	problem      string
}

var notFromShard = checkpoint{problem: "the sequence number is not from this shard"}

// locate resolves a checkpoint. It looks for its record only if verify is set.
func (s *server) locate(ctx context.Context, in *metadata.Stream, c *runnelv1.LagCheckpoint, verify bool) (checkpoint, error) {
	index, err := stream.ParseShardName(c.GetShard())
	shard, ok := in.Shard(index)
	if err != nil || !ok || shard.Phase == metadata.Planned {
		return checkpoint{problem: "the stream has no such shard"}, nil
	}
	number := c.GetSequenceNumber()
	if number == "" { // the trim horizon
		return checkpoint{shard: shard, next: 1}, nil
	}
	seq, err := mirror.ParseOwn(in.Settings().NumberPrefix, number)
	own := err == nil && seq.Shard == index && seq.CreatedSec == shard.CreatedSec
	if shard.OriginStart != "" { // only the broker can tell the source's numbers from the copy's
		if found := s.locateInCopy(ctx, in, shard, number, verify); !own || found.next != seq.Position+1 {
			return found, nil
		}
	}
	if !own {
		return notFromShard, nil
	}
	found := checkpoint{shard: shard, next: seq.Position + 1}
	if verify {
		found.recordExists, err = s.hasRecord(ctx, shard.ID, seq)
	}
	return found, err
}

// locateInCopy resolves a sequence number that the source of a copied stream may have issued.
func (s *server) locateInCopy(ctx context.Context, in *metadata.Stream, shard *metadata.Shard, number string, verify bool) checkpoint {
	position := func(kind stream.FromKind) (stream.Position, error) {
		return shardscan.Locate(ctx, s.env.Broker, in.Name, shard.ID.Index, stream.From{Kind: kind, Sequence: number})
	}
	next, err := position(stream.AfterSequence)
	at := next
	if err == nil && verify {
		at, err = position(stream.AtSequence)
	}
	switch {
	case err == nil:
		return checkpoint{shard: shard, next: next, recordExists: at < next}
	case stream.CodeOf(err) == stream.CodeInvalidArgument:
		return notFromShard
	case stream.CodeOf(err) == stream.CodeOverloaded:
		return checkpoint{shard: shard, problem: "the mirror has not yet copied the record"}
	}
	return checkpoint{shard: shard, problem: "the shard is unavailable"}
}

func (s *server) hasRecord(ctx context.Context, id stream.ShardID, seq stream.Sequence) (bool, error) {
	part, err := s.env.Broker.Peek(ctx, broker.PeekRequest{Shard: id, From: seq.Position, Before: seq.Position + 1})
	if err != nil || len(part.Blocks) == 0 {
		return false, err
	}
	block, err := stream.ParseBlock(part.Blocks[0])
	return err == nil && block.Header().ArrivedMs/1000 == seq.ArrivedSec, err
}

func (s *server) serveLag(_ context.Context, req lagRequest) (_ []lag, err error) {
	lags := make([]lag, len(req.Places))
	for i, at := range req.Places {
		if lags[i].Records, lags[i].AgeMs, err = s.env.Broker.ShardLag(req.Group, at.ID, at.Next); err != nil {
			return nil, err
		}
	}
	return lags, nil
}
