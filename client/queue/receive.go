package queue

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/internal/lib/retry"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// receive keeps a stream open until ctx ends. The jobs' contexts derive from handling.
func (w *worker) receive(ctx, handling context.Context) {
	for failures := 1; ctx.Err() == nil; failures++ {
		before := w.received
		err := w.consume(ctx, handling)
		if w.received > before {
			failures = 1
		}
		switch {
		case ctx.Err() != nil:
		case transient(err):
			w.report(fmt.Errorf("cannot receive, will retry: %w", err))
			retry.Sleep(ctx, retryDelay(failures))
		default:
			w.fail(err)
		}
	}
}

// consume reads one stream to its end. When ctx ends, it closes its own side and keeps reading, so
// that records on their way are released instead of waiting for their timeout.
func (w *worker) consume(ctx, handling context.Context) error {
	var sender sync.WaitGroup
	defer sender.Wait()
	callCtx, cancel := outlive(ctx, stopTimeout)
	defer cancel()
	connected := context.AfterFunc(ctx, cancel) // there is nothing to release until the stream is open
	if w.queueID != "" {
		callCtx = metadata.AppendToOutgoingContext(callCtx, wire.QueueID, w.queueID)
	}
	call, err := w.queue.api.ConsumeQueue(callCtx)
	connected()
	if err != nil {
		return err
	}
	received, credits := w.received, &creditLog{}
	if planted.On(planted.WorkerLosesCredit) && received > 0 {
		received += int64(cap(w.waiting))
	}
	sender.Go(func() { w.grant(call, received, credits, ctx.Done(), callCtx.Done()) })
	if header, _ := call.Header(); len(header[wire.QueueID]) > 0 { // Recv returns any error
		w.queueID = header[wire.QueueID][0]
	}
	for {
		resp, err := call.Recv()
		if errors.Is(err, io.EOF) {
			return stream.Errorf(stream.CodeUnavailable, "the server ended the stream")
		}
		if err != nil {
			return err
		}
		for _, e := range resp.GetExpired() {
			w.onExpired(client.Expired{
				Stream: e.GetStream(), Shard: e.GetShard(), From: stream.Position(e.GetFrom()), Next: stream.Position(e.GetNext()), Certain: e.GetCertain(),
			})
		}
		visibility := time.Duration(resp.GetVisibilityTimeoutSeconds()) * time.Second
		for _, m := range resp.GetRecords() {
			j := &job{record: recordOf(m), visibility: visibility}
			j.ctx, j.cancel = context.WithCancelCause(handling)
			w.leases.add(j, credits.use())
			w.received++
			w.waiting <- j
		}
	}
}

// grant starts a stream and sends it credit whenever jobs finish. granted begins as the number of
// records that earlier streams delivered, because their unused credit ended with them.
func (w *worker) grant(call runnelv1.QueueService_ConsumeQueueClient, granted int64, credits *creditLog, stopping, ended <-chan struct{}) {
	start := &runnelv1.ConsumeQueueRequest_Start{Queue: w.queue.name, ReportExpired: w.onExpired != nil}
	if w.visibility != nil {
		start.VisibilityTimeoutSeconds = new(ceilSeconds(*w.visibility))
	}
	for {
		if credit := int64(cap(w.waiting)) + w.finished.Load() - granted; credit > 0 || start != nil {
			credits.add(credit)
			if call.Send(&runnelv1.ConsumeQueueRequest{Start: start, Credit: uint32(credit)}) != nil {
				return // Recv returns the reason
			}
			granted, start = granted+credit, nil
		}
		select {
		case <-w.freed:
		case <-stopping:
			_ = call.CloseSend() // it always returns nil
			return
		case <-ended:
			return
		}
	}
}

// creditLog remembers when the unused credit of a stream was sent. A record's visibility timeout
// cannot have begun before its credit was sent, whereas its arrival may have been delayed for any
// time. It is safe for concurrent use.
type creditLog struct {
	mu     sync.Mutex
	grants []creditGrant // oldest first
}

type creditGrant struct {
	records int64
	sent    time.Time
}

// add must be called before the credit is sent.
func (l *creditLog) add(records int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if records > 0 {
		l.grants = append(l.grants, creditGrant{records, time.Now()})
	}
}

// use removes the credit of one record and returns when it was sent, or zero if there is none.
func (l *creditLog) use() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.grants) == 0 {
		return time.Time{}
	}
	oldest := &l.grants[0]
	if oldest.records--; oldest.records == 0 {
		l.grants = l.grants[1:]
	}
	return oldest.sent
}
