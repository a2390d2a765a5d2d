package rpc_test

import (
	"errors"
	"io"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/queue"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

type (
	request    = runnelv1.ConsumeQueueRequest
	start      = runnelv1.ConsumeQueueRequest_Start
	settlement = runnelv1.QueueSettlement
)

const acknowledge = runnelv1.QueueSettlement_ACTION_ACKNOWLEDGE

// consume opens a stream on a new connection.
func (f *fixture) consume(requests ...*request) runnelv1.QueueService_ConsumeQueueClient {
	call, err := f.dial().Queues().ConsumeQueue(f.ctx)
	f.Must(err)
	for _, req := range requests {
		_ = call.Send(req) // Recv returns the error
	}
	return call
}

func errorOf[T any](_ T, err error) error { return err }

func TestLargeBatchesFailPerHandle(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		f.put(1200)
		handles := queue.Handles(f.receive(1200))
		handles[3], handles[1100] = "forged", strings.Repeat("A", 5000)
		for range 2 {
			partial, ok := errors.AsType[*queue.BatchError](f.q.Ack(f.ctx, handles...))
			if !ok || len(partial.Failures) != 2 || partial.Failures[0].Index != 3 || partial.Failures[1].Index != 1100 {
				t.Fatalf("got %#v", partial)
			}
			f.wantCode(partial, stream.CodeInvalidArgument)
			f.expect(2, 0, 1198)
		}
	})
}

func TestLongPollOutlastsTheAttemptTimeout(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		began := time.Now()
		records, err := f.q.Receive(t.Context(), queue.ReceiveOptions{Wait: queue.MaxWait})
		if took := time.Since(began).Round(time.Second); err != nil || len(records) > 0 || took != queue.MaxWait {
			t.Errorf("got %v, %v after %v", records, err, took)
		}
	})
}

func TestBadRequestsChangeNothing(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		f.put(1)
		api, handles, huge := f.c.Queues(), queue.Handles(f.receive(1)), uint32(math.MaxUint32)
		for _, req := range []*runnelv1.CreateQueueRequest{
			{Stream: "s"},
			{Name: "n"},
			{Name: "a/b", Stream: "s"},
			{Name: "n", Stream: "s", From: &runnelv1.From{Kind: runnelv1.From_KIND_AT_POSITION}},
			{Name: "n", Stream: "s", From: &runnelv1.From{TimestampMs: 1}},
			{Name: "n", Stream: "s", Settings: &runnelv1.QueueSettings{MaxReceiveCount: &huge}},
		} {
			f.wantCode(errorOf(api.CreateQueue(f.ctx, req)), stream.CodeValidation)
		}
		f.wantCode(errorOf(queue.New(f.c, "n").Describe(f.ctx)), stream.CodeNotFound)
		f.wantCode(errorOf(queue.List(f.ctx, f.c, queue.Filter{Region: "a/b"})), stream.CodeValidation)
		for _, req := range []*runnelv1.ReceiveQueueRecordsRequest{
			{}, {Queue: "q", Limit: 1001}, {Queue: "q", WaitMs: huge}, {Queue: "q", VisibilityTimeoutSeconds: &huge},
		} {
			f.wantCode(errorOf(api.ReceiveQueueRecords(f.ctx, req)), stream.CodeValidation)
		}
		for _, m := range []*settlement{
			nil,
			{ReceiptHandles: handles},
			{Action: acknowledge, ReceiptHandles: make([]string, 1001)},
			{Action: acknowledge, ReceiptHandles: handles, VisibilityTimeoutSeconds: 1},
			{Action: runnelv1.QueueSettlement_ACTION_SET_VISIBILITY, ReceiptHandles: handles, VisibilityTimeoutSeconds: huge},
		} {
			f.wantCode(errorOf(api.SettleQueueRecords(f.ctx, &runnelv1.SettleQueueRecordsRequest{Queue: "q", Settlement: m})), stream.CodeValidation)
		}
		for _, requests := range [][]*request{
			{{Start: &start{Queue: "q", Limit: 1001}}},
			{{Start: &start{Queue: "q"}, Settlement: &settlement{Action: acknowledge, DeadLetters: true, ReceiptHandles: handles}}},
			{{Start: &start{Queue: "q"}, Settlement: &settlement{Action: runnelv1.QueueSettlement_ACTION_RESTORE, ReceiptHandles: handles}}},
			{{Start: &start{Queue: "q", VisibilityTimeoutSeconds: new(uint32(0))}}},
			{{Start: &start{Queue: "q"}, Credit: 100_000}, {Credit: 1}},
			{{Start: &start{Queue: "q"}}, {Start: &start{Queue: "q"}}},
		} {
			f.wantCode(errorOf(f.consume(requests...).Recv()), stream.CodeValidation)
		}
		f.wantCode(errorOf(f.consume(&request{Credit: 1}).Recv()), stream.CodeInvalidArgument)
		f.wantCode(errorOf(f.consume(&request{Start: &start{Queue: "n"}}).Recv()), stream.CodeNotFound)
		f.expect(1, 0, 0)
	})
}

func TestStreamFollowsCreditAndSettlesBeforeItEnds(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		f.put(20)
		call := f.consume(&request{Start: &start{Queue: "q", Limit: 3}, Credit: 5}, &request{Credit: 2})
		f.expect(7, 0, 0)
		var records []*runnelv1.QueueRecord
		for len(records) < 7 {
			resp, err := call.Recv()
			if err != nil || len(resp.GetRecords()) > 3 || resp.GetVisibilityTimeoutSeconds() != 30 {
				t.Fatalf("got %v, %v", resp, err)
			}
			records = append(records, resp.GetRecords()...)
		}
		for i, r := range records {
			f.Must(call.Send(&request{SettlementId: uint64(i), Settlement: &settlement{Action: acknowledge, ReceiptHandles: []string{r.GetReceiptHandle(), "forged"}}}))
		}
		f.Must(call.CloseSend())
		seen := map[uint64]bool{}
		for range records {
			resp, err := call.Recv()
			if failures := resp.GetSettled().GetFailures(); err != nil || len(failures) != 1 || failures[0].GetIndex() != 1 {
				t.Fatalf("got %v, %v", resp, err)
			}
			seen[resp.GetSettled().GetSettlementId()] = true
		}
		if _, err := call.Recv(); err != io.EOF || len(seen) != 7 {
			t.Errorf("got %v after settlements %v", err, seen)
		}
		f.expect(0, 0, 7)

		idle := f.consume(&request{Start: &start{Queue: "q"}})
		close(f.stopping)
		f.wantCode(errorOf(idle.Recv()), stream.CodeUnavailable)
	})
}

func TestResponseMemory(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		go func() { _, _ = f.q.Receive(f.ctx, queue.ReceiveOptions{Wait: queue.MaxWait}) }() // must hold no memory
		f.Must(f.Broker.CreateStream(f.ctx, broker.StreamSpec{Name: "large", OnDemand: true, MaxRecordKiB: 4096}))
		for range 3 {
			f.Put("large", strings.Repeat("x", responseBudget*2/3))
		}
		q, err := queue.Create(f.ctx, f.c, "large", queue.Spec{Stream: "large", From: new(client.Horizon())})
		f.Must(err)
		receive := func() time.Duration {
			time.Sleep(time.Second)
			began := time.Now()
			records, err := q.Receive(f.ctx, queue.ReceiveOptions{Wait: queue.MaxWait})
			if err != nil || len(records) != 1 || records[0].Receives != 1 {
				t.Fatalf("got %d records and %v, want one first delivery", len(records), err)
			}
			f.Must(q.Ack(f.ctx, records[0].Handle))
			return time.Since(began)
		}
		if took := receive(); took > time.Second {
			t.Errorf("a response waited %v for a long poll", took)
		}
		// This stream is never read, so it holds the memory until the server closes its connection.
		f.consume(&request{Start: &start{Queue: "large", VisibilityTimeoutSeconds: new(uint32(600))}, Credit: 1})
		if took := receive(); took < 10*time.Second {
			t.Errorf("a response exceeded the budget: it was sent after %v", took)
		}
	})
}
