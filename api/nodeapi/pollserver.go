package nodeapi

import (
	"context"
	"errors"
	"io"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/compression"
	nodev1 "github.com/runnel-io/runnel/proto/node/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

const (
	// maxPolls limits one request.
	maxPolls = 256
	// maxPollBytes limits the records of one poll, and maxPollResponseBytes is the size of a response from which on
	// its remaining polls are declined. Large reads have a stream each, so that they hold up no others.
	maxPollBytes         = 256 << 10
	maxPollResponseBytes = 1 << 20
)

// RegisterPolls serves the polls that other nodes forward to a broker. Their streams end when stopping is closed.
func RegisterPolls(s grpc.ServiceRegistrar, b Broker, stopping <-chan struct{}) {
	nodev1.RegisterPollServiceServer(s, &pollServer{broker: b, stopping: stopping})
}

type pollServer struct {
	nodev1.UnimplementedPollServiceServer
	broker   Broker
	stopping <-chan struct{}
}

func (s *pollServer) Poll(call nodev1.PollService_PollServer) error {
	ended := make(chan error, 1)
	go func() { ended <- s.serve(call) }()
	select {
	case err := <-ended:
		return err
	case <-s.stopping:
		return wire.Status(cluster.ErrStopping) // which ends the call, and so serve
	}
}

// serve handles the polls one after another, without a goroutine for each. No poll may wait for anything, or it
// would delay those of other streams: the broker reads only from memory, and the context has already ended.
func (s *pollServer) serve(call nodev1.PollService_PollServer) error {
	ended, cancel := context.WithCancel(compression.AcceptVector(call.Context()))
	cancel()
	for {
		req, err := call.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if len(req.GetPolls()) > maxPolls {
			return wire.Status(stream.Errorf(stream.CodeInvalidArgument, "a request may have %d polls, not %d", maxPolls, len(req.GetPolls())))
		}
		resp, bytes := &nodev1.PollResponse{Results: make([]*nodev1.PollResult, len(req.GetPolls()))}, 0
		for i, poll := range req.GetPolls() {
			if resp.Results[i] = declined; bytes < maxPollResponseBytes {
				resp.Results[i] = s.read(ended, poll)
			}
			for _, b := range resp.Results[i].GetBlocks() { // which are whole, however few records are taken
				bytes += len(b.GetBlock())
			}
		}
		if err := call.Send(resp); err != nil {
			return err
		}
	}
}

var declined = &nodev1.PollResult{Declined: true}

func (s *pollServer) read(ctx context.Context, m *nodev1.ShardPoll) *nodev1.PollResult {
	p, err := s.broker.Read(ctx, broker.ReadRequest{
		Shard: stream.ShardID{Stream: stream.StreamID(m.GetStream()), Index: m.GetShard()}, From: stream.Position(m.GetFrom()),
		MaxRecords: int(min(m.GetMaxRecords(), stream.MaxReadRecords)), MaxBytes: int(min(m.GetMaxBytes(), maxPollBytes)),
		Charge: true, AcceptCompressed: true, FromMemory: true,
	})
	if e, ok := errors.AsType[*stream.Error](err); ok && e.Code == stream.CodeThroughputExceeded {
		return &nodev1.PollResult{Throttled: e.Message}
	}
	if err != nil || p.Ended {
		return declined
	}
	result := &nodev1.PollResult{
		Next: uint64(p.Next), ArrivedMs: p.ArrivedMs, Records: uint32(p.Records), Bytes: uint32(p.Bytes), MillisBehind: p.MillisBehind,
	}
	for _, b := range p.Blocks {
		result.Blocks = append(result.Blocks, &nodev1.ReadBlock{Block: b.Block.Encoded(), First: uint64(b.First), Last: uint64(b.Last)})
	}
	return result
}
