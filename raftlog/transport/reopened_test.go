package transport

import (
	"context"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"
)

// reopened is a connection whose first stream is like one that was opened on a dying
// connection: gRPC says io.EOF to who sends the first message, opens the stream anew for
// who reads, and sends that message again.
type reopened struct {
	grpc.ClientConnInterface
	once *atomic.Bool
}

func (r reopened) NewStream(ctx context.Context, d *grpc.StreamDesc, method string, o ...grpc.CallOption) (grpc.ClientStream, error) {
	s, err := r.ClientConnInterface.NewStream(ctx, d, method, o...)
	return reopenedStream{s, r.once}, err
}

type reopenedStream struct {
	grpc.ClientStream
	once *atomic.Bool
}

func (r reopenedStream) SendMsg(m any) error {
	err := r.ClientStream.SendMsg(m)
	if r.once.CompareAndSwap(false, true) {
		return io.EOF
	}
	return err
}

// Such a stream was kept though nobody wrote to it any more: a follower heard its
// leader's heartbeats, and never got an entry again.
func TestStreamThatTakesNothingIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newMemoryCluster(t, func(cfg *Config) {
			conn, once := cfg.Conn, new(atomic.Bool)
			cfg.Conn = func(node string) (grpc.ClientConnInterface, error) {
				cc, err := conn(node)
				return reopened{cc, once}, err
			}
		}, "a", "b")
		a := c.group(t, "a", 1)
		answering(t, c.group(t, "b", 1), polite)
		_, _ = appendTo(a, "b", entries(1, 10)) // it may or may not be answered
		synctest.Wait()
		if _, err := appendTo(a, "b", entries(1, 10)); err != nil {
			t.Error(err)
		}
	})
}
