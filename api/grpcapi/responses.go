package grpcapi

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// responseTimeout is how long a call waits for memory for its response.
const responseTimeout = 10 * time.Second

var errResponseMemory = stream.Errorf(stream.CodeOverloaded, "the node's memory for responses is full; retry with backoff")

// Bounded returns r for a unary method whose responses count against the node's memory budget until
// they are sent. An authorized call first waits for memory for a response of usualBytes. If the
// response turns out larger, the call drops it, waits for more memory and runs again, so the method
// must change nothing. Waiting calls hold no part of the budget and therefore cannot deadlock.
// In a streaming method, each message waits for its own size.
func (r Rule) Bounded(usualBytes int) Rule {
	r.responseBytes = usualBytes
	return r
}

// responseSize is the size of the response that one run of a handler may build, and that it needs.
type responseSize struct {
	reserved, needed int
	memory           *pushMemory
	loan             *loan
}

type responseSizeKey struct{}

// CheckResponseSize lets the handler of a Bounded method ask before it builds a large response.
// If the result is an error, the handler must return it, and runs again when there is enough memory.
func CheckResponseSize(ctx context.Context, bytes int) error {
	if size, ok := ctx.Value(responseSizeKey{}).(*responseSize); ok && bytes > size.reserved {
		size.needed = bytes
		return errResponseMemory
	}
	return nil
}

// ReserveResponse waits for memory for the response of a Bounded method that must not run twice.
// It replaces the call's earlier reservation. The handler must return its error.
func ReserveResponse(ctx context.Context, bytes int) (err error) {
	if size, ok := ctx.Value(responseSizeKey{}).(*responseSize); ok {
		size.loan.back()
		size.reserved = bytes
		size.loan, err = size.memory.borrowResponse(ctx, bytes)
	}
	return err
}

// bounded implements Rule.Bounded.
func (m *pushMemory) bounded(handle grpc.UnaryHandler, usualBytes int) grpc.UnaryHandler {
	return func(ctx context.Context, req any) (any, error) {
		size := &responseSize{reserved: usualBytes, memory: m}
		ctx = context.WithValue(ctx, responseSizeKey{}, size)
		for {
			l, err := m.borrowResponse(ctx, size.reserved)
			if err != nil {
				return nil, wire.Status(err)
			}
			size.loan = l
			resp, err := handle(memory.WithHold(ctx, m.free, l.bytes, nil), req)
			if err == nil {
				resp, err = encodeResponse(ctx, resp.(proto.Message), size.loan)
			}
			if err == nil {
				return resp, nil
			}
			size.loan.back()
			if size.needed <= size.reserved {
				return nil, wire.Status(err)
			}
			size.reserved = size.needed + size.needed/8 // the data may grow before the next run
		}
	}
}

// borrowResponse waits for memory for a message and its encoding. A response that exceeds the
// budget has all of it to itself.
func (m *pushMemory) borrowResponse(ctx context.Context, bytes int) (*loan, error) {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	n := min(2*int64(bytes), m.most)
	if m.free.Acquire(ctx, n) != nil {
		return nil, errResponseMemory
	}
	return m.lend(n, func(error) {}), nil
}

// encodeResponse returns a buffer that repays l when gRPC has sent it.
func encodeResponse(ctx context.Context, resp proto.Message, l *loan) (mem.Buffer, error) {
	if err := CheckResponseSize(ctx, proto.Size(resp)); err != nil {
		return nil, err
	}
	data, err := proto.Marshal(resp)
	if err != nil {
		return nil, err
	}
	if mem.IsBelowBufferPoolingThreshold(len(data)) { // gRPC does not report when it frees such a buffer
		l.back()
		return mem.SliceBuffer(data), nil
	}
	l.shrink(len(data))
	return encodedBuffer(data, l.untilSent(ctx)), nil
}
