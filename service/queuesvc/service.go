// Package queuesvc serves queues, which deliver a stream's records to competing receivers and track
// each record until it is acknowledged. See docs/streams/queues.md.
package queuesvc

import (
	"cmp"
	"context"

	"github.com/runnel-io/runnel/api/awsapi/kinesis"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/host/supervise"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/standin"
	"github.com/runnel-io/runnel/service/queuesvc/internal/control"
	"github.com/runnel-io/runnel/service/queuesvc/internal/dispatch"
	"github.com/runnel-io/runnel/service/queuesvc/internal/kinesisapi"
	"github.com/runnel-io/runnel/service/queuesvc/internal/rpc"
	"github.com/runnel-io/runnel/stream"
)

// Service is the queue service of one node.
type Service struct {
	env    *service.Env
	queues *control.Manager
}

// New returns the queue service, which holds at most about readAheadBytes of payloads.
// 0 leaves that to the node's memory plan.
func New(env *service.Env, readAheadBytes int64) *Service {
	share := env.Memory.ShareOr(memory.Queues, cmp.Or(readAheadBytes, 32<<20))
	queues := control.New(dispatch.Config{
		Broker: env.Broker, KV: env.KV, Stopping: env.Stopping, ReadAheadBytes: cmp.Or(readAheadBytes, share.Max()), Logger: env.Logger.With("part", "queue"),
	})
	queues.Records.UseShare(share)
	return &Service{env: env, queues: queues}
}

// Register implements service.Service.
func (s *Service) Register(r *service.Registry) error {
	r.AWS(kinesisapi.Service(s.queues, s.env.Broker, s.env.Home, s.env.Memory.Share(memory.QueueResponses)))
	s.env.Mirrored.Add("queue", s.queues.Standbys())
	s.env.Unkept.AddLister(s.malformedPolicies)
	server := &rpc.Server{Queues: s.queues, Home: s.env.Home, Stopping: s.env.Stopping}
	runnelv1.RegisterQueueServiceServer(r.GRPC(server.Rules()), server)
	r.WhileDisabled(standin.WatchUnattended(s.env.Broker, standin.Work{
		Service: supervise.Queues, Kind: health.QueueStalled, Resources: "queues",
		Count: func(context.Context) (int, error) { return len(s.queues.Reading()), nil },
	}))
	monitor := s.env.Broker.Cluster().Supervisor().Service(supervise.Queues)
	s.env.Broker.Caps().AddReaders(func(ctx context.Context) (readers []caps.Reader, err error) {
		monitor.Do(func() { readers, err = s.queues.Readers(ctx) }) // a panic must not reach the broker
		return readers, err
	})
	return r.Metrics().Register(s.queues.Records.Collector())
}

// Run implements service.Service.
func (s *Service) Run(ctx context.Context) error { return s.queues.Run(ctx) }

// Labels returns the tags and policy of a queue, for the Kinesis operations that take any resource.
func (s *Service) Labels(realm stream.Realm, name string) kinesis.ResourceLabels {
	return s.queues.Labels(control.Ref{Realm: realm, Name: name})
}

// Policy returns the resource policy for an ARN from this node's metadata, or "" if there is no
// such queue or it has no policy.
func (s *Service) Policy(arn string) string {
	// The servers also ask from goroutines of their own. After a panic, the guard must deny the call.
	policy := "unreadable"
	s.env.Broker.Cluster().Supervisor().Service(supervise.Queues).Do(func() { policy = s.policy(arn) })
	return policy
}

// StreamOf returns the ARN of the stream of the queue with an ARN, or "" if this node knows no such queue.
func (s *Service) StreamOf(arn string) (streamARN string) {
	// A panic here also occurs in Policy, which makes the guard deny the call.
	s.env.Broker.Cluster().Supervisor().Service(supervise.Queues).Do(func() {
		if q := s.local(arn); q != nil {
			streamARN = s.env.Home.ARN(q.Stream)
		}
	})
	return streamARN
}

func (s *Service) policy(arn string) string {
	if q := s.local(arn); q != nil {
		return q.Policy
	}
	return ""
}

// local returns the queue with an ARN as this node knows it, or nil.
func (s *Service) local(arn string) *control.Queue {
	ref, err := control.ParseARN(arn)
	if err != nil {
		return nil
	}
	q, err := s.queues.Local(ref)
	if err != nil {
		return nil
	}
	return q
}
