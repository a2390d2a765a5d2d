package grpcapi

import (
	"context"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"github.com/runnel-io/runnel/api/grpcapi/internal/flow"
	"github.com/runnel-io/runnel/auth"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// serving serves what register registers, until the test ends.
func serving(t *testing.T, options []grpc.ServerOption, register func(*grpc.Server)) (dial func() *grpc.ClientConn) {
	t.Helper()
	l, s, done := bufconn.Listen(1<<20), grpc.NewServer(options...), make(chan struct{})
	register(s)
	go func() {
		defer close(done)
		_ = s.Serve(Listen(l))
	}()
	t.Cleanup(func() {
		s.Stop()
		<-done
	})
	return func() *grpc.ClientConn {
		conn, err := grpc.NewClient("passthrough:", grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithDefaultCallOptions(grpc.ForceCodecV2(wire.Codec()), grpc.MaxCallRecvMsgSize(2*stream.MaxReadBytes)),
			grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return l.DialContext(ctx) }))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		return conn
	}
}

// guarded is a server with a gate.
func guarded(t *testing.T, mode auth.Mode) (dial func() *grpc.ClientConn) {
	t.Helper()
	home := stream.Realm{Account: "000000000000", Region: "us-east-1"}
	options := Guarded(Access{Guard: auth.New(auth.Config{Mode: mode, Home: home, Keys: oneKey{}}), Home: home})
	return serving(t, slices.Concat(Options(), options), func(s *grpc.Server) { registerRecords(s, quickBroker{}, Config{}) })
}

// withhold begins a put whose message does not come, and returns how it ends.
func withhold(t *testing.T, conn *grpc.ClientConn) (ended chan error) {
	t.Helper()
	s, err := conn.NewStream(t.Context(), &grpc.StreamDesc{ClientStreams: true}, runnelv1.RecordService_PutRecord_FullMethodName)
	if err != nil {
		t.Fatal(err)
	}
	ended = make(chan error, 1)
	go func() { ended <- s.RecvMsg(new(runnelv1.PutRecordResponse)) }()
	return ended
}

// Nobody waits for the messages of strangers.
func TestStrangersAreRefusedBeforeTheirMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ended := withhold(t, guarded(t, auth.Strict)())
		synctest.Wait()
		select {
		case err := <-ended:
			wantCode(t, err, stream.CodeAccessDenied)
		default:
			t.Error("the server waits for the message of a call that is not signed")
		}
	})
}

// Few messages may be slow, and none for ever; calls that come whole are served meanwhile.
func TestFewMessagesMayBeSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dial := guarded(t, auth.Form)
		var calls []chan error
		for range 2 * flow.MaxSlow / flow.MaxSlowOfConn {
			conn := dial()
			for range 2 * flow.MaxSlowOfConn {
				calls = append(calls, withhold(t, conn))
			}
		}
		left := func() int {
			synctest.Wait()
			calls = slices.DeleteFunc(calls, func(ended chan error) bool {
				select {
				case err := <-ended:
					if status.Code(err) != codes.DeadlineExceeded {
						t.Errorf("ended with %v", err)
					}
					return true
				default:
					return false
				}
			})
			return len(calls)
		}
		all := len(calls)
		for _, step := range []struct {
			after time.Duration
			left  int
		}{{0, all}, {arrivalGrace, flow.MaxSlowOfHost}, {arrivalPatience - arrivalGrace, 0}} {
			time.Sleep(step.after)
			if got := left(); got != step.left {
				t.Errorf("%d calls wait for their messages, want %d", got, step.left)
			}
			put := &runnelv1.PutRecordRequest{Stream: "s", Record: &runnelv1.PutEntry{PartitionKey: "k"}}
			if _, err := runnelv1.NewRecordServiceClient(dial()).PutRecord(t.Context(), put); err != nil {
				t.Error(wire.FromStatus(err))
			}
		}
	})
}

// A place is free again when its message has come, or its call has ended without.
func TestPlacesAreGivenBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		as := newArrivals()
		for range 3 {
			ctx, end := context.WithCancel(caller("10.0.0.1", nil))
			var calls []*arrival
			for range flow.MaxSlowOfConn + 1 {
				calls = append(calls, as.await(ctx, call{}))
			}
			time.Sleep(arrivalGrace)
			synctest.Wait()
			if taken, _ := as.slowCalls.Counts(); taken != flow.MaxSlowOfConn {
				t.Errorf("%d places are taken", taken)
			}
			calls[0].arrived()
			calls[1].arrived()
			end()
			synctest.Wait()
			if taken, conns := as.slowCalls.Counts(); taken != 0 || conns != 0 {
				t.Errorf("%d places are taken, by %d connections", taken, conns)
			}
		}
	})
}
