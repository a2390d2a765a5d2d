package grpcapi

import (
	"context"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/memory"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// Putter takes records.
type Putter interface {
	Put(ctx context.Context, name string, records []broker.PutRecord) ([]broker.PutResult, error)
	PutOnce(ctx context.Context, name string, once stream.Once, records []broker.PutRecord) ([]broker.PutResult, error)
}

// codecFinder is implemented by brokers that can store the frames of a client.
type codecFinder interface{ PutCodec(name string) uint32 }

// RegisterPuts serves puts only, of RecordService: what nodes forward to each
// other.
func RegisterPuts(s grpc.ServiceRegistrar, p Putter, cfg Config) {
	if cfg.PutTimeout <= 0 {
		cfg.PutTimeout = 10 * time.Second
	}
	runnelv1.RegisterRecordServiceServer(s, &recordService[*broker.Subscription]{
		broker: putsOnly{p}, cfg: cfg, pushes: newPushMemory(cfg.Memory.Share(memory.Reads)), putting: cfg.putMemory(memory.ForwardedPuts),
	})
}

// putsOnly refuses everything else.
type putsOnly struct{ Putter }

var errPutsOnly = stream.Errorf(stream.CodeInvalidArgument, "the peer port accepts only forwarded puts for this service")

func (putsOnly) Iterator(context.Context, string, string, broker.From) (string, error) {
	return "", errPutsOnly
}

func (putsOnly) LeastRead(string) int { return 0 }

func (putsOnly) ReadUpTo(context.Context, string, int, int) (broker.ReadResult, error) {
	return broker.ReadResult{}, errPutsOnly
}

func (putsOnly) SubscribeOn(context.Context, string, string, broker.From, broker.Terms) (*broker.Subscription, error) {
	return nil, errPutsOnly
}
