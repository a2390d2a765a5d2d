// Package trafficsvc serves runnel.v1.TrafficService: the live rates of streams and shards, and the
// lag of checkpoints that clients store themselves.
//
// It adds nothing to the write and read paths and does no background work. When asked, each node
// compares its shards' counters with their values when it was last asked. The node that serves the
// call adds up the responses and shares the result among all callers for a second.
package trafficsvc

import (
	"context"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/broker/metadata"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/stream"
)

const (
	describeStream = "kinesis:DescribeStream"
	// usualResponseBytes covers about 1,000 shards with traffic.
	usualResponseBytes = 64 << 10
)

type server struct {
	runnelv1.UnimplementedTrafficServiceServer
	env     *service.Env
	quotas  bool
	sampler *sampler

	collecting chan struct{} // a lock for cached that waiters can abandon
	cached     *snapshot
}

// New returns the service. quotas is whether the node enforces the rate limits of shards.
func New(env *service.Env, quotas bool) service.Service {
	s := &server{env: env, quotas: quotas, collecting: make(chan struct{}, 1)}
	s.sampler = &sampler{stats: env.Broker.ShardStats, age: s.shardAge}
	return s
}

type streamRequest interface{ GetStream() string }

func (s *server) Register(r *service.Registry) error {
	callRates.Handle(s.env.Broker, func(context.Context, struct{}) ([]shardRates, error) { return s.sampler.rates(), nil })
	callLag.Handle(s.env.Broker, s.serveLag)

	wholeAccount := func(context.Context, *runnelv1.ListTrafficRequest) (string, error) { return "*", nil }
	byStream := func(_ context.Context, req streamRequest) (string, error) {
		if err := stream.CheckFullName(req.GetStream()); err != nil {
			return "", err
		}
		return s.env.Home.ARN(req.GetStream()), nil
	}
	polled := func(rule grpcapi.Rule) grpcapi.Rule { return rule.Unaudited().Bounded(usualResponseBytes) }
	runnelv1.RegisterTrafficServiceServer(r.GRPC(grpcapi.Rules{
		runnelv1.TrafficService_ListTraffic_FullMethodName: polled(grpcapi.Allow(wholeAccount, "kinesis:ListStreams")),
		runnelv1.TrafficService_GetTraffic_FullMethodName:  polled(grpcapi.Allow(byStream, describeStream)),
		runnelv1.TrafficService_GetLag_FullMethodName:      polled(grpcapi.Allow(byStream, "runnel:DescribeGroup")),
	}), s)
	return nil
}

func (s *server) Run(context.Context) error { return nil }

func (s *server) metadata() *metadata.Machine { return s.env.Broker.Cluster().Metadata() }

// find returns the stream with a full name. It asks the metadata leader only if this node does not
// know the name, so that rates stay available during an election.
func (s *server) find(ctx context.Context, name string) (*metadata.Stream, error) {
	if err := stream.CheckFullName(name); err != nil {
		return nil, err
	}
	found, ok := s.metadata().Stream(name)
	if !ok {
		if err := s.env.Broker.Cluster().ReadBarrier(ctx); err != nil {
			return nil, err
		}
		found, ok = s.metadata().Stream(name)
	}
	if !ok || stream.Hidden(name) {
		return nil, stream.Errorf(stream.CodeNotFound, "stream %s not found", name)
	}
	return found, nil
}

func (s *server) ListTraffic(ctx context.Context, _ *runnelv1.ListTrafficRequest) (*runnelv1.ListTrafficResponse, error) {
	snap, err := s.snapshot(ctx)
	if err != nil {
		return nil, wire.Status(err)
	}
	listed := grpcapi.ListRealm(ctx)
	visible := func(all []*runnelv1.StreamTraffic, action string, arn func(string) string) (some []*runnelv1.StreamTraffic) {
		for _, t := range all {
			realm, _ := s.env.Home.Split(t.Name)
			if (listed == stream.Realm{} || listed == realm) && grpcapi.Authorize(ctx, action, arn(t.Name)) == nil {
				some = append(some, t)
			}
		}
		return some
	}
	return &runnelv1.ListTrafficResponse{
		Streams:    visible(snap.streams, describeStream, s.env.Home.ARN),
		Deliveries: visible(snap.deliveries, "firehose:DescribeDeliveryStream", s.env.Home.DeliveryARN),
		TimeMs:     snap.timeMs, MissingNodes: snap.missing, Quotas: s.quotas,
	}, nil
}

func (s *server) GetTraffic(ctx context.Context, req *runnelv1.GetTrafficRequest) (*runnelv1.GetTrafficResponse, error) {
	found, err := s.find(ctx, req.GetStream())
	if err != nil {
		return nil, wire.Status(err)
	}
	snap, err := s.snapshot(ctx)
	if err != nil {
		return nil, wire.Status(err)
	}
	shards := snap.shards[found.ID]
	return &runnelv1.GetTrafficResponse{
		Stream: total(found.Name, shards), Shards: shards, TimeMs: snap.timeMs, MissingNodes: snap.missing, Quotas: s.quotas,
	}, nil
}
