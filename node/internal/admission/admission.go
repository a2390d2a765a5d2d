// Package admission assigns the calls that reach a node to the shares of its memory plan, so that one
// kind of caller cannot take the memory of another.
package admission

import (
	"net/http"
	"strings"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/internal/host/memory"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// streamBytes is what an idle gRPC stream holds, mostly in the stacks of its two goroutines.
// Go starts goroutines with larger stacks on a busy node, where they take 25 KiB of this.
const streamBytes = 32 << 10

// Streams returns a server option that counts each open stream, and rejects those for which there is no
// memory. It must follow the options that authenticate. Unary calls, and so operators' calls, always pass.
func Streams(plan *memory.Plan) grpc.ServerOption {
	return grpc.ChainStreamInterceptor(func(srv any, ss grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
		use, what := memory.ServiceStreams, "gRPC streams"
		switch info.FullMethod {
		case runnelv1.RecordService_PutStream_FullMethodName:
			use, what = memory.PutStreams, "put streams"
		case runnelv1.RecordService_Subscribe_FullMethodName, runnelv1.SubscriptionService_SubscribeShards_FullMethodName:
			use, what = memory.Subscriptions, "subscriptions"
		}
		share := plan.Share(use)
		if !share.TryAcquire(streamBytes) {
			if use == memory.PutStreams {
				ss.SetTrailer(map[string][]string{wire.PutsRead: {"0"}}) // so that the client may send its batches again
			}
			return wire.Status(stream.Errorf(stream.CodeOverloaded,
				"the node has too many open %s and no memory for more; close some, or %s", what, memory.Remedy))
		}
		defer share.Release(streamBytes)
		return handle(srv, ss)
	})
}

// AWS returns a handler for the AWS port that keeps the bodies of Kinesis requests apart from all others.
func AWS(plan *memory.Plan, cfg awsapi.Config) http.Handler {
	cfg.BodyMemory = plan.Share(memory.AWSRequests)
	streams := awsapi.New(cfg)
	cfg.BodyMemory = plan.Share(memory.ServiceRequests)
	services := awsapi.New(cfg)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.Header.Get("X-Amz-Target"), "Kinesis_20131202.") {
			streams.ServeHTTP(w, r)
		} else {
			services.ServeHTTP(w, r)
		}
	})
}
