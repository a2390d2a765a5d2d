package grpcapi

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/auth"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// sizedObjects returns as many bytes as a request's offset says.
type sizedObjects struct {
	runnelv1.UnimplementedBucketServiceServer
	runs atomic.Int64
}

func (s *sizedObjects) ReadObject(_ context.Context, req *runnelv1.ReadObjectRequest) (*runnelv1.ReadObjectResponse, error) {
	s.runs.Add(1)
	if req.GetOffset() < 0 {
		return nil, wire.Status(stream.Errorf(stream.CodeNotFound, "no such object"))
	}
	return &runnelv1.ReadObjectResponse{Data: make([]byte, req.GetOffset())}, nil
}

func TestBoundedResponses(t *testing.T) {
	const method, usual, budget = runnelv1.BucketService_ReadObject_FullMethodName, 1 << 20, 3 << 20
	synctest.Test(t, func(t *testing.T) {
		objects := &sizedObjects{}
		rule := Allow(func(context.Context, any) (string, error) { return "*", nil }, "s3:GetObject").Unaudited().Bounded(usual)
		access := Access{Guard: auth.New(auth.Config{Mode: auth.Off}), Rules: Rules{method: rule}, ResponseBytes: budget}
		dial := serving(t, slices.Concat(Options(), Guarded(access)), func(s *grpc.Server) { runnelv1.RegisterBucketServiceServer(s, objects) })
		client := runnelv1.NewBucketServiceClient(dial())
		read := func(size int64) error {
			resp, err := client.ReadObject(t.Context(), &runnelv1.ReadObjectRequest{Offset: size})
			if err == nil && int64(len(resp.GetData())) != size {
				t.Errorf("got %d bytes, want %d", len(resp.GetData()), size)
			}
			return wire.FromStatus(err)
		}

		if err := read(-1); stream.CodeOf(err) != stream.CodeNotFound {
			t.Errorf("a failing call: %v", err)
		}
		// The last response needs the whole budget, so it shows that the others have returned theirs.
		if err := errors.Join(read(0), read(10), read(usual/2), read(budget+1)); err != nil {
			t.Fatal(err)
		}

		objects.runs.Store(0)
		for range 5 {
			unread, err := dial().NewStream(t.Context(), &grpc.StreamDesc{ServerStreams: true}, method)
			if err == nil {
				err = unread.SendMsg(&runnelv1.ReadObjectRequest{Offset: usual - 100})
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		if n := objects.runs.Load(); n != 2 {
			t.Errorf("%d unread responses are in memory, want 2", n)
		}
		if err := read(10); stream.CodeOf(err) != stream.CodeOverloaded {
			t.Errorf("while the budget is used up: %v", err)
		}
		time.Sleep(time.Minute)
		if err := read(budget); err != nil {
			t.Errorf("after the stalled connections have timed out: %v", err)
		}
	})
}
