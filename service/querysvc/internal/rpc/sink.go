package rpc

import (
	"context"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/host/supervise"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/querysvc/internal/execution"
	"github.com/runnel-io/runnel/service/querysvc/internal/executor"
	"github.com/runnel-io/runnel/stream"
)

const (
	// batchBytes is the size at which a response is sent.
	batchBytes = 128 << 10
	// valueOverhead is the memory that a value takes besides its text.
	valueOverhead = 24
	// sendTimeout is how long a client that does not read can keep other queries waiting.
	sendTimeout = 2 * time.Minute
)

// sink sends a result in batches. It must not be used after it has failed to send.
type sink struct {
	ctx      context.Context
	stopping <-chan struct{}
	send     func(*runnelv1.RunQueryResponse) error
	maxRows  uint64 // 0 for no limit

	pending      *runnelv1.RunQueryResponse
	pendingBytes int
	rows         uint64
	truncated    bool
}

func (s *sink) Columns(columns []executor.Column) error {
	for _, c := range columns {
		s.pending.Columns = append(s.pending.Columns, &runnelv1.QueryColumn{Name: validText(c.Name), Type: c.AthenaType, EngineType: validText(c.Type)})
	}
	return nil
}

func (s *sink) Row(values []*string) error {
	if s.maxRows != 0 && s.rows == s.maxRows {
		s.truncated = true
		return execution.ErrEnough
	}
	row := &runnelv1.QueryRow{Values: make([]string, len(values))}
	for i, value := range values {
		if value == nil {
			row.Nulls = append(row.Nulls, uint32(i))
		} else {
			row.Values[i] = validText(*value)
		}
		s.pendingBytes += len(row.Values[i]) + valueOverhead
	}
	s.rows++
	s.pending.Rows = append(s.pending.Rows, row)
	if s.pendingBytes < batchBytes {
		return nil
	}
	return s.flush()
}

// flush sends the pending response. Only the handler's return interrupts a send that waits for the
// client, so the send runs in its own goroutine.
func (s *sink) flush() error {
	resp, sent := s.pending, make(chan error, 1)
	s.pending, s.pendingBytes = &runnelv1.RunQueryResponse{}, 0
	supervise.Go(s.ctx, func() { sent <- s.send(resp) })
	select {
	case err := <-sent:
		return err
	case <-s.ctx.Done():
		return context.Cause(s.ctx)
	case <-s.stopping:
		// The statement may have written something, so the client must not simply repeat it.
		return stream.Errorf(stream.CodeUnknownOutcome, "the node shut down before it had sent the query's result")
	case <-time.After(sendTimeout):
		return stream.Errorf(stream.CodeInvalidArgument, "the query was stopped because the client read no rows for %v; write a large result to a file", sendTimeout)
	}
}

// validText makes text fit for a protobuf string, which must be UTF-8.
func validText(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }
