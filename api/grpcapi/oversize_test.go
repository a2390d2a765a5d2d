package grpcapi

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/runnel-io/runnel/auth"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// The service has no broker, so a request that reached its handler would panic.
func TestTooManyElementsAreAValidationError(t *testing.T) {
	dial := serving(t, Options(), func(s *grpc.Server) { RegisterGroups(s, nil) })
	_, err := runnelv1.NewGroupServiceClient(dial()).Heartbeat(t.Context(), &runnelv1.HeartbeatRequest{
		Stream: "s", Group: "g", Member: "m", Held: slices.Repeat([]*runnelv1.HeldLease{{}}, 200_000),
	})
	if err = wire.FromStatus(err); stream.CodeOf(err) != stream.CodeValidation || !strings.Contains(err.Error(), "HeartbeatRequest.held has too many elements") {
		t.Errorf("%v", err)
	}
}

// A gRPC signature does not cover the message, so a forged one is rejected before any message is awaited.
func TestForgedSignaturesAreRejectedBeforeTheMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn := guarded(t, auth.Strict)()
		ctx := metadata.AppendToOutgoingContext(t.Context(), "x-amz-date", "20000101T000000Z", "authorization",
			"AWS4-HMAC-SHA256 Credential=KEY/20000101/us-east-1/runnel/aws4_request, SignedHeaders=host;x-amz-date, Signature=00")
		for _, method := range []string{runnelv1.RecordService_PutRecord_FullMethodName, runnelv1.RecordService_PutStream_FullMethodName} {
			s, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
			if err != nil {
				t.Fatal(err)
			}
			wantCode(t, s.RecvMsg(new(runnelv1.PutRecordResponse)), stream.CodeAccessDenied)
		}
	})
}
