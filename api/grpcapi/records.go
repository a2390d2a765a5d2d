package grpcapi

import (
	"cmp"
	"context"

	"github.com/runnel-io/runnel/api/grpcapi/internal/flow"
	"github.com/runnel-io/runnel/api/internal/pace"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/lib/lists"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// recordService is runnel.v1.RecordService. Its two streams are in putstream.go
// and subscribe.go.
type recordService[S Subscription] struct {
	runnelv1.UnimplementedRecordServiceServer
	broker    Records[S]
	cfg       Config
	pushes    *pushMemory
	tailReads *pushMemory
	pace      *pace.Pace
	stopping  flow.Signal

	putting flow.PutMemory
}

func (s *recordService[S]) PutRecord(ctx context.Context, req *runnelv1.PutRecordRequest) (*runnelv1.PutRecordResponse, error) {
	results, err := s.putAll(ctx, req.GetStream(), nil, []*runnelv1.PutEntry{req.GetRecord()})
	if err == nil {
		err = results[0].Err
	}
	if err != nil {
		return nil, wire.Status(err)
	}
	return &runnelv1.PutRecordResponse{Sequence: sequenceMessage(results[0].Sequence)}, nil
}

func (s *recordService[S]) PutRecords(ctx context.Context, req *runnelv1.PutRecordsRequest) (*runnelv1.PutRecordsResponse, error) {
	results, err := s.putAll(ctx, req.GetStream(), req.GetOnce(), req.GetRecords())
	if err != nil {
		return nil, wire.Status(err)
	}
	return &runnelv1.PutRecordsResponse{Results: lists.Map(results, resultMessage)}, nil
}

func resultMessage(r broker.PutResult) *runnelv1.PutResult {
	if r.Err != nil {
		return &runnelv1.PutResult{Error: wire.FromError(r.Err)}
	}
	return &runnelv1.PutResult{Sequence: sequenceMessage(r.Sequence)}
}

func (s *recordService[S]) putAll(ctx context.Context, name string, once *runnelv1.Once, entries []*runnelv1.PutEntry) ([]broker.PutResult, error) {
	if err := stream.CheckFullName(name); err != nil {
		return nil, err
	}
	records := make([]broker.PutRecord, len(entries))
	bytes := 0
	for i, e := range entries {
		if err := checkRecord(e.GetPartitionKey(), len(e.GetData())); err != nil {
			return nil, err
		}
		bytes += len(e.GetPartitionKey()) + len(e.GetData())
		records[i] = broker.PutRecord{PartitionKey: e.GetPartitionKey(), Data: e.GetData()}
		if e.GetExplicitHashKey() != nil {
			k := hashKey(e.GetExplicitHashKey())
			records[i].ExplicitHashKey = &k
		}
	}
	if err := checkBatch(len(records), bytes); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.PutTimeout)
	defer cancel()
	if once == nil {
		return s.broker.Put(ctx, name, records)
	}
	o, err := wire.ToOnce(once)
	if err != nil {
		return nil, err
	}
	return s.broker.PutOnce(ctx, name, o, records)
}

func (s *recordService[S]) GetIterator(ctx context.Context, req *runnelv1.GetIteratorRequest) (*runnelv1.GetIteratorResponse, error) {
	place, placeErr := from(req.GetFrom())
	if err := cmp.Or(stream.CheckFullName(req.GetStream()), checkShard(req.GetShard()), placeErr); err != nil {
		return nil, wire.Status(err)
	}
	token, err := s.broker.Iterator(ctx, req.GetStream(), req.GetShard(), place)
	if err != nil {
		return nil, wire.Status(err)
	}
	return &runnelv1.GetIteratorResponse{Iterator: token}, nil
}

func (s *recordService[S]) ReadRecords(ctx context.Context, req *runnelv1.ReadRecordsRequest) (*runnelv1.ReadRecordsResponse, error) {
	limit := cmp.Or(req.GetLimit(), stream.MaxReadRecords)
	err := cmp.Or(checkText("iterator", req.GetIterator(), maxIterator), checkRange("limit", limit, 1, stream.MaxReadRecords))
	if err != nil {
		return nil, wire.Status(err)
	}
	l, forwarding, err := s.borrowRead(ctx, req.GetIterator())
	if err != nil {
		return nil, wire.Status(err)
	}
	defer forwarding.Done()
	defer whenSent(ctx, l)
	res, err := s.readFunc(req)(ctx, req.GetIterator(), int(limit), int(l.bytes))
	if err != nil {
		l.back()
		return nil, wire.Status(err)
	}
	bytes, _ := flow.Sizes(res.Blocks)
	l.shrink(bytes)
	resp := &runnelv1.ReadRecordsResponse{
		Stale: res.Stale, Forwarded: res.Forwarded, NextIterator: res.NextToken, MillisBehind: res.MillisBehind, Children: lists.Map(res.Children, childMessage),
		CreatedSec: res.Shard.Start.CreatedSec, Shard: res.Shard.ID.Index,
		Blocks: blockMessages(res.Blocks),
	}
	return resp, nil
}
