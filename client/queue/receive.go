package queue

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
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
			sleep(ctx, retryDelay(failures))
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
	call, err := w.queue.api.ConsumeQueue(callCtx)
	connected()
	if err != nil {
		return err
	}
	received := w.received
	sender.Go(func() { w.grant(call, received, ctx.Done(), callCtx.Done()) })
	for {
		resp, err := call.Recv()
		if errors.Is(err, io.EOF) {
			return stream.Errorf(stream.CodeUnavailable, "the server ended the stream")
		}
		if err != nil {
			return err
		}
		now, visibility := time.Now(), time.Duration(resp.GetVisibilityTimeoutSeconds())*time.Second
		for _, m := range resp.GetRecords() {
			j := &job{record: recordOf(m), visibility: visibility, extended: now}
			j.ctx, j.cancel = context.WithCancelCause(handling)
			w.hold(j, now)
			w.received++
			w.waiting <- j
		}
	}
}

// grant starts a stream and sends it credit whenever jobs finish. granted begins as the number of
// records that earlier streams delivered, because their unused credit ended with them.
func (w *worker) grant(call runnelv1.QueueService_ConsumeQueueClient, granted int64, stopping, ended <-chan struct{}) {
	start := &runnelv1.ConsumeQueueRequest_Start{Queue: w.queue.name}
	if w.visibility != nil {
		start.VisibilityTimeoutSeconds = new(ceilSeconds(*w.visibility))
	}
	for {
		if credit := int64(cap(w.waiting)) + w.finished.Load() - granted; credit > 0 || start != nil {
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
