package trafficsvc

import (
	"context"
	"errors"
	"sync"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/domain/supervise"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

const callLag broker.ServiceCall[lagRequest, []lag] = "traffic.lag"

const (
	maxCheckpoints = 1000
	maxVerified    = 10 // each costs the read of a block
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
	resp := &runnelv1.GetLagResponse{}
	places, results := map[uint32][]place{}, map[uint32][]*runnelv1.CheckpointLag{}
	for _, checkpoint := range req.GetCheckpoints() {
		result := &runnelv1.CheckpointLag{}
		resp.Lags = append(resp.Lags, result)
		shard, seq, err := locate(found, checkpoint)
		if err != nil {
			result.Foreign, result.Problem = true, err.Error()
			continue
		}
		if req.GetVerify() {
			if result.RecordExists, err = s.hasRecord(ctx, shard.ID, seq); err != nil {
				return nil, wire.Status(err)
			}
		}
		places[shard.Group] = append(places[shard.Group], place{shard.ID, seq.Position + 1})
		results[shard.Group] = append(results[shard.Group], result)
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

// locate returns a checkpoint's shard and sequence number. The trim horizon has position 0.
func locate(in *metadata.Stream, checkpoint *runnelv1.LagCheckpoint) (_ *metadata.Shard, seq stream.Sequence, _ error) {
	index, err := stream.ParseShardName(checkpoint.GetShard())
	shard, ok := in.Shard(index)
	if err != nil || !ok || shard.Phase == metadata.Planned {
		return nil, seq, errors.New("the stream has no such shard")
	}
	if text := checkpoint.GetSequenceNumber(); text != "" {
		if seq, err = stream.ParseSequence(text); err != nil || seq.Shard != index || seq.CreatedSec != shard.CreatedSec {
			return nil, seq, errors.New("the sequence number is not from this shard")
		}
	}
	return shard, seq, nil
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
