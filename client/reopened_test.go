package client

import (
	"context"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// reopened is like a stream that was opened on a dying connection: gRPC says io.EOF to
// who sends the first message, opens the stream anew for who reads, and sends that
// message again.
type reopened struct{ grpc.ClientStream }

func (r reopened) SendMsg(m any) error {
	_ = r.ClientStream.SendMsg(m)
	return io.EOF
}

// Puts waited behind such a stream for as long as an attempt may take.
func TestStreamThatTakesNothingIsReplaced(t *testing.T) {
	var once atomic.Bool
	first := func(ctx context.Context, d *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, o ...grpc.CallOption) (grpc.ClientStream, error) {
		s, err := open(ctx, d, cc, method, o...)
		if strings.HasSuffix(method, "/PutStream") && once.CompareAndSwap(false, true) {
			s = reopened{s}
		}
		return s, err
	}
	s := answering(func(req *runnelv1.PutStreamRequest) *runnelv1.PutStreamResponse { return stored(req, 7) })
	c := clientOf(t, s.run(t), WithAttemptTimeout(time.Hour), WithDialOptions(grpc.WithChainStreamInterceptor(first)))
	for range 2 {
		if _, err := c.Put(limited(t), "s", record); err != nil {
			t.Fatal(err)
		}
	}
}
