package nodeapi

import (
	"context"
	"encoding/json"
	"math"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/compression"
	nodev1 "github.com/runnel-io/runnel/proto/node/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// Broker is what this node can do for others.
type Broker interface {
	Call(ctx context.Context, method string, request []byte) ([]byte, error)
	Read(ctx context.Context, req broker.ReadRequest) (broker.Part, error)
}

// Register serves a broker on s.
func Register(s grpc.ServiceRegistrar, b Broker) {
	nodev1.RegisterBrokerServiceServer(s, &server{broker: b})
}

type server struct {
	nodev1.UnimplementedBrokerServiceServer
	broker Broker
}

func (s *server) Call(ctx context.Context, req *nodev1.CallRequest) (*nodev1.CallResponse, error) {
	body, err := s.broker.Call(ctx, req.GetMethod(), req.GetBody())
	if err != nil {
		return nil, wire.Status(err)
	}
	return &nodev1.CallResponse{Body: body}, nil
}

// chunkBytes bounds one message of a read, unless a single block is larger.
const chunkBytes = 1 << 20

func (s *server) Read(m *nodev1.ReadRequest, to grpc.ServerStreamingServer[nodev1.ReadResponse]) error {
	// Blocks use the vector codec only once every node can expand it.
	p, err := s.broker.Read(compression.AcceptVector(to.Context()), openRequest(m))
	if err != nil {
		return wire.Status(err)
	}
	part, err := json.Marshal(headerOf(p))
	if err != nil {
		return wire.Status(stream.Wrap(stream.CodeInternal, err, "encode the response"))
	}
	out := &nodev1.ReadResponse{Part: part}
	size := 0
	for _, b := range p.Blocks {
		encoded := b.Block.Encoded()
		if size > 0 && size+len(encoded) > chunkBytes {
			if err := to.Send(out); err != nil {
				return err
			}
			out, size = &nodev1.ReadResponse{}, 0
		}
		out.Blocks = append(out.Blocks, &nodev1.ReadBlock{Block: encoded, First: uint64(b.First), Last: uint64(b.Last)})
		size += len(encoded)
	}
	return to.Send(out)
}

func openRequest(m *nodev1.ReadRequest) broker.ReadRequest {
	return broker.ReadRequest{
		Shard: stream.ShardID{Stream: stream.StreamID(m.GetStream()), Index: m.GetShard()}, From: stream.Position(m.GetFrom()),
		MaxRecords: int(min(m.GetMaxRecords(), stream.MaxReadRecords)), MaxBytes: int(min(m.GetMaxBytes(), stream.MaxReadBytes)),
		Whole: m.GetWhole(), Charge: m.GetCharge(), Wait: m.GetWait(), Stale: m.GetStale(),
		ReportExpired: m.GetReportExpired(), UnreadSinceMs: m.GetUnreadSinceMs(), CountFrom: stream.Position(m.GetCountFrom()),
		AcceptCompressed: m.GetAcceptCompressed(),
	}
}

func bounded(n int) uint32 { return uint32(max(0, min(n, math.MaxUint32))) }

func sealRequest(r broker.ReadRequest) *nodev1.ReadRequest {
	return &nodev1.ReadRequest{
		Stream: uint64(r.Shard.Stream), Shard: r.Shard.Index, From: uint64(r.From), MaxRecords: bounded(r.MaxRecords),
		MaxBytes: bounded(r.MaxBytes), Whole: r.Whole, Charge: r.Charge, Wait: r.Wait, Stale: r.Stale,
		ReportExpired: r.ReportExpired, UnreadSinceMs: r.UnreadSinceMs, CountFrom: uint64(r.CountFrom),
		AcceptCompressed: r.AcceptCompressed,
	}
}
