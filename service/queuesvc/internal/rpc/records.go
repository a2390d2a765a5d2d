package rpc

import (
	"cmp"
	"context"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/internal/lib/lists"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service/queuesvc/internal/dispatch"
)

const (
	defaultLimit = 100
	// receiveBytes limits the payloads of one receive, unless its first record is larger.
	receiveBytes = 1 << 20
	// settleTimeout limits the calls to the dispatcher that no client's deadline covers.
	settleTimeout = 10 * time.Second
)

// serving returns the queue that a request names, if it delivers records.
func (s *Server) serving(ctx context.Context, req any) (dispatch.Queue, error) {
	ref, err := s.target(req)
	if err != nil {
		return dispatch.Queue{}, err
	}
	q, err := s.Queues.Serving(ctx, ref)
	if err != nil {
		return dispatch.Queue{}, err
	}
	return q.Dispatch(), nil
}

func (s *Server) GetQueueStats(ctx context.Context, req *runnelv1.GetQueueStatsRequest) (*runnelv1.GetQueueStatsResponse, error) {
	q, err := s.serving(ctx, req)
	if err != nil {
		return nil, wire.Status(err)
	}
	st, err := s.Queues.Records.Stats(ctx, q)
	return &runnelv1.GetQueueStatsResponse{
		Backlog: st.Backlog, InFlight: st.InFlight, OldestAgeMs: st.OldestAgeMs, DeadLetters: st.Dead, DeadLettersInFlight: st.DeadInFlight,
		Problem: st.Problem, Received: st.Received, Redelivered: st.Redelivered, Acknowledged: st.Acknowledged,
		DeadLettered: st.DeadLettered, Restored: st.Restored, Discarded: st.Discarded, Expired: st.Expired,
	}, wire.Status(err)
}

func (s *Server) ReceiveQueueRecords(ctx context.Context, req *runnelv1.ReceiveQueueRecordsRequest) (*runnelv1.ReceiveQueueRecordsResponse, error) {
	q, err := s.serving(ctx, req)
	if err != nil {
		return nil, wire.Status(err)
	}
	if err := grpcapi.ReserveResponse(ctx, 0); err != nil { // even a byte would block a response that needs the whole budget
		return nil, wire.Status(err)
	}
	records, err := s.Queues.Records.Receive(ctx, q, dispatch.ReceiveRequest{
		Dead: req.GetDeadLetters(), Limit: int(cmp.Or(req.GetLimit(), defaultLimit)), MaxBytes: receiveBytes,
		Wait: time.Duration(req.GetWaitMs()) * time.Millisecond, Visibility: optionalSeconds(req.VisibilityTimeoutSeconds),
	})
	if err != nil {
		return nil, wire.Status(err)
	}
	s.hintNode(ctx, q)
	resp := &runnelv1.ReceiveQueueRecordsResponse{Records: recordMessages(records)}
	// The caller may have lost its permission during the wait, or this node learned of the queue only now.
	ref, _ := s.target(req) // serving has checked it
	if err := cmp.Or(grpcapi.Authorize(ctx, receiveAction(req), ref.ARN()), grpcapi.ReserveResponse(ctx, proto.Size(resp))); err != nil {
		s.Queues.Records.ReleaseUnsent(ctx, q, req.GetDeadLetters(), records, settleTimeout)
		return nil, wire.Status(err)
	}
	return resp, nil
}

// hintNode names the queue's node in the trailer of a forwarded call.
func (s *Server) hintNode(ctx context.Context, q dispatch.Queue) {
	if node := s.Queues.Records.ForwardsTo(q); node != "" {
		_ = grpc.SetTrailer(ctx, metadata.Pairs(wire.QueueNode, node)) // fails only if the call has ended
	}
}

func (s *Server) SettleQueueRecords(ctx context.Context, req *runnelv1.SettleQueueRecordsRequest) (*runnelv1.SettleQueueRecordsResponse, error) {
	q, err := s.serving(ctx, req)
	if err != nil {
		return nil, wire.Status(err)
	}
	failures, err := s.settle(ctx, q, req.GetSettlement())
	s.hintNode(ctx, q)
	return &runnelv1.SettleQueueRecordsResponse{Failures: failures}, wire.Status(err)
}

func (s *Server) settle(ctx context.Context, q dispatch.Queue, m *runnelv1.QueueSettlement) (failures []*runnelv1.QueueFailure, err error) {
	handles, dead, timeout := m.GetReceiptHandles(), m.GetDeadLetters(), seconds(m.GetVisibilityTimeoutSeconds())
	if len(handles) == 0 || len(handles) > dispatch.MaxBatch {
		return nil, invalid("a settlement needs 1 to %d receipt handles, not %d", dispatch.MaxBatch, len(handles))
	}
	if timeout != 0 && m.GetAction() != runnelv1.QueueSettlement_ACTION_SET_VISIBILITY {
		return nil, invalid("visibility_timeout_seconds is allowed only with ACTION_SET_VISIBILITY")
	}
	var results []error
	switch m.GetAction() {
	case runnelv1.QueueSettlement_ACTION_ACKNOWLEDGE:
		results, err = s.Queues.Records.Acknowledge(ctx, q, dead, handles)
	case runnelv1.QueueSettlement_ACTION_RESTORE:
		results, err = s.Queues.Records.Restore(ctx, q, handles)
	case runnelv1.QueueSettlement_ACTION_RELEASE:
		results, err = s.Queues.Records.Release(ctx, q, dead, handles)
	case runnelv1.QueueSettlement_ACTION_SET_VISIBILITY:
		changes := lists.Map(handles, func(h string) dispatch.VisibilityChange {
			return dispatch.VisibilityChange{Handle: h, Timeout: timeout}
		})
		results, err = s.Queues.Records.ChangeVisibility(ctx, q, dead, changes)
	default:
		err = invalid("unknown settlement action %v", m.GetAction())
	}
	for i, result := range results {
		if result != nil {
			failures = append(failures, &runnelv1.QueueFailure{Index: uint32(i), Error: wire.FromError(result)})
		}
	}
	return failures, err
}

func seconds(n uint32) time.Duration { return time.Duration(n) * time.Second }

func optionalSeconds(n *uint32) *time.Duration {
	if n == nil {
		return nil
	}
	return new(seconds(*n))
}

// recordMessages converts records with three allocations, however many there are.
func recordMessages(records []dispatch.Record) []*runnelv1.QueueRecord {
	n := len(records)
	out, messages, sequences := make([]*runnelv1.QueueRecord, n), make([]runnelv1.QueueRecord, n), make([]runnelv1.Sequence, n)
	for i := range records {
		r := &records[i]
		sequences[i] = runnelv1.Sequence{
			CreatedSec: r.Sequence.CreatedSec, Position: uint64(r.Sequence.Position), ArrivedSec: r.Sequence.ArrivedSec, Shard: r.Sequence.Shard,
		}
		messages[i] = runnelv1.QueueRecord{
			ReceiptHandle: r.Handle, Sequence: &sequences[i], Data: r.Data,
			PartitionKey: strings.ToValidUTF8(r.PartitionKey, "\uFFFD"), // one invalid key would fail the whole response
			ArrivedMs:    r.ArrivedMs, FirstReceivedMs: r.FirstReceivedMs, ReceiveCount: uint32(r.Receives),
		}
		out[i] = &messages[i]
	}
	return out
}
