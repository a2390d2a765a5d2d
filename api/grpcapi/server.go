package grpcapi

import (
	"context"
	"math"
	"runtime"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/keepalive"

	"github.com/runnel-io/runnel/api/grpcapi/internal/flow"
	"github.com/runnel-io/runnel/api/internal/pace"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/host/tracing"
	"github.com/runnel-io/runnel/internal/lib/bufpool"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// Streams is what StreamService needs.
type Streams interface {
	CreateStream(ctx context.Context, spec broker.StreamSpec) error
	DeleteStream(ctx context.Context, name string, enforceConsumerDeletion bool) error
	DescribeStream(ctx context.Context, name string) (broker.StreamInfo, error)
	ListStreams(ctx context.Context, realm stream.Realm, after string, limit int) (infos []broker.StreamInfo, more bool, err error)
	ListShards(ctx context.Context, name string, f broker.ShardFilter, after int64, limit int) (shards []broker.ShardInfo, more bool, err error)
	SplitShard(ctx context.Context, name, shard string, at stream.HashKey) error
	MergeShards(ctx context.Context, name, shard, adjacent string) error
	UpdateShardCount(ctx context.Context, name string, target int) (current int, err error)
	SetRetention(ctx context.Context, name string, hours int, dir broker.RetentionChange) error
	SetStreamMode(ctx context.Context, name string, onDemand bool, warmMiBps int) error
	SetMaxRecordSize(ctx context.Context, name string, kib int) error
	SetWarmThroughput(ctx context.Context, name string, mibps int) (broker.StreamInfo, error)
	SetDistribution(ctx context.Context, name string, scatter bool) error
}

// Records is what RecordService needs. S is the broker's subscription.
type Records[S Subscription] interface {
	Putter
	Iterator(ctx context.Context, name, shard string, from broker.From) (token string, err error)
	LeastRead(token string) (bytes int)
	ReadUpTo(ctx context.Context, token string, limit, maxBytes int) (broker.ReadResult, error)
	SubscribeOn(ctx context.Context, name, shard string, from broker.From, t broker.Terms) (S, error)
}

// Subscription is a reader that waits. One goroutine uses it at a time.
type Subscription interface {
	Next(ctx context.Context, maxBytes int) (broker.SubscriptionEvent, error)
	Idle() broker.SubscriptionEvent
	Rest() time.Duration
	Rewind(to stream.Position)
	Close()
}

// Broker is both.
type Broker[S Subscription] interface {
	Streams
	Records[S]
}

// Config is what the services need beside the broker. The zero value serves.
type Config struct {
	// Stopping ends put streams, once what they have under way is answered, and
	// subscriptions. Close it before the server's GracefulStop.
	Stopping <-chan struct{}
	// PutTimeout is the most that a put may take; a longer one has an unknown
	// outcome. 0 means 10 s.
	PutTimeout time.Duration
	// IdleEvery is how often a subscriber hears that there is nothing new. 0 means 5 s.
	IdleEvery time.Duration
	Trace     *tracing.Tracer // nil: nothing is traced
	// Memory limits the records in puts and reads. It may be nil.
	Memory *memory.Plan
	// ForServices says that the callers are the node's own services, which have their own shares of Memory.
	ForServices bool
	// LimitSubscriptions holds each subscription without a registered consumer to 2 MiB/s.
	LimitSubscriptions bool
}

func (c Config) putMemory(use memory.Use) flow.PutMemory {
	waiting := c.Memory.Share(memory.WaitingPuts)
	if use != memory.Puts { // peers and services have few streams, which a crowd of clients must not end
		waiting = memory.NewShare(math.MaxInt64)
	}
	return flow.NewPutMemory(c.Memory.Share(use), waiting, maxReceive)
}

// Register serves the broker's streams and records on s.
func Register[S Subscription](s grpc.ServiceRegistrar, b Broker[S], cfg Config) {
	if cfg.PutTimeout <= 0 {
		cfg.PutTimeout = 10 * time.Second
	}
	if cfg.IdleEvery <= 0 {
		cfg.IdleEvery = 5 * time.Second
	}
	puts, reads, tailReads := memory.Puts, memory.Reads, memory.TailReads
	if cfg.ForServices {
		puts, reads, tailReads = memory.ServicePuts, memory.ServiceReads, memory.ServiceReads
	}
	runnelv1.RegisterStreamServiceServer(s, &streamService{broker: b})
	records := &recordService[S]{
		broker: b, cfg: cfg, pushes: newPushMemory(cfg.Memory.Share(reads)), pace: pace.New(time.Now(), runtime.GOMAXPROCS(0)), putting: cfg.putMemory(puts),
		tailReads: newPushMemory(cfg.Memory.Share(tailReads)),
	}
	runnelv1.RegisterRecordServiceServer(s, records)
	if records, ok := any(records).(*recordService[*broker.Subscription]); ok { // clients of other brokers fall back to Subscribe
		members := cfg.Memory.Share(memory.Subscriptions)
		if cfg.ForServices { // the services count their readers
			members = memory.NewShare(math.MaxInt64)
		}
		runnelv1.RegisterSubscriptionServiceServer(s, &subscriptionService{records: records, members: members})
	}
}

// Sizes of messages, and of what a connection may have under way unread.
const (
	maxReceive   = stream.MaxPutBytes + 1<<20
	streamWindow = 1 << 20
	connWindow   = 4 << 20
	socketBuffer = 64 << 10
	maxStreams   = 10_000
)

// Options are what a server must be made with to serve Register's services at
// speed and in bounded memory.
func Options() []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.ForceServerCodecV2(encodedCodec{CodecV2: oversizeCodec{CodecV2: wire.Codec()}}),
		grpc.ChainUnaryInterceptor(rejectOversize, sendReads),
		grpc.MaxRecvMsgSize(maxReceive),
		grpc.InitialWindowSize(streamWindow),
		grpc.InitialConnWindowSize(connWindow),
		grpc.ReadBufferSize(socketBuffer),
		grpc.WriteBufferSize(socketBuffer),
		experimental.BufferPool(bufpool.Pool{}),
		grpc.MaxConcurrentStreams(maxStreams),
		grpc.ConnectionTimeout(10 * time.Second),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: 30 * time.Second, Timeout: 10 * time.Second}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: 10 * time.Second, PermitWithoutStream: true}),
	}
}
