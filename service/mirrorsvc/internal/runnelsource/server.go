package runnelsource

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"sync"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/host/supervise"
	mirrorv1 "github.com/runnel-io/runnel/proto/mirror/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/stream"
)

// Standby exports and stops the resources that read a stream.
type Standby interface {
	Export(ctx context.Context, name string) ([]byte, error)
	Stop(ctx context.Context, name string) error
	Resume(ctx context.Context, name string) error
}

// ServerConfig is what the server needs besides the node's environment.
type ServerConfig struct {
	Standby Standby
	// GRPCAddr, which may be nil, returns the address on which this node listens for gRPC.
	GRPCAddr func() string
}

type server struct {
	mirrorv1.UnimplementedSourceServiceServer
	mirrorv1.UnimplementedPromotionServiceServer

	cfg     ServerConfig
	env     *service.Env
	broker  *broker.Broker
	memory  *memory.Share
	process uint64

	mu sync.Mutex
	// identities saves each call a Describe, whose cost grows with the number of shards.
	identities map[stream.StreamID]string
	promotions map[stream.StreamID]promotion
}

const maxCachedIdentities = 10_000

func newServer(env *service.Env, cfg ServerConfig) *server {
	return &server{
		cfg: cfg, env: env, broker: env.Broker, memory: env.Memory.Share(memory.MirrorSources),
		process: rand.Uint64() | 1, identities: map[stream.StreamID]string{}, promotions: map[stream.StreamID]promotion{},
	}
}

// Register lets mirrors in other clusters read this one.
func Register(r *service.Registry, env *service.Env, cfg ServerConfig) {
	s := newServer(env, cfg)
	mirrorv1.RegisterSourceServiceServer(r.GRPC(s.rules()), s)
	mirrorv1.RegisterPromotionServiceServer(r.GRPC(grpcapi.Rules{
		mirrorv1.PromotionService_ReportPromotion_FullMethodName: grpcapi.Allow(s.byStream, "runnel:MirrorStream").Unaudited().Bounded(1 << 10),
	}), s)
	env.Broker.Cluster().Health().Add(s.conditions)
	r.HTTP(awsapi.Operation{Name: "GetMirrorPorts", Route: "GET " + portsPath, Public: true, Serve: s.servePorts})
}

// ClusterID returns the identity of the broker's cluster. A restore from a backup changes it.
func ClusterID(b *broker.Broker) string { return fmt.Sprintf("%x", b.Cluster().Metadata().Cluster()) }

func (s *server) byStream(_ context.Context, req interface{ GetStream() string }) (string, error) {
	if req.GetStream() == "" {
		return "", nil // accepted only after the first message of a call
	}
	return s.env.Home.ARN(req.GetStream()), stream.CheckFullName(req.GetStream())
}

func (s *server) rules() grpcapi.Rules {
	type regional interface{ GetRegion() string }
	list := grpcapi.Allow(func(context.Context, regional) (string, error) { return "*", nil }, "kinesis:ListStreams").
		WithCaller(func(c *auth.Caller, req any) { c.Region = cmp.Or(req.(regional).GetRegion(), c.Region) })
	describe := grpcapi.Allow(s.byStream, "kinesis:DescribeStream", "kinesis:ListTagsForStream", "kinesis:GetResourcePolicy", "kinesis:ListStreamConsumers")
	// These reads are free of quotas, so the right to read is not enough.
	read := grpcapi.AllowStream(s.byStream, "kinesis:GetRecords", "runnel:MirrorStream")
	return grpcapi.Rules{
		mirrorv1.SourceService_Identify_FullMethodName:    list.Unaudited(),
		mirrorv1.SourceService_ListStreams_FullMethodName: list.Unaudited().Bounded(16 << 10),
		mirrorv1.SourceService_Describe_FullMethodName:    describe.Unaudited().Bounded(64 << 10),
		mirrorv1.SourceService_GetProgress_FullMethodName: grpcapi.Allow(s.byStream, "runnel:MirrorStream").Unaudited().Bounded(64 << 10),
		mirrorv1.SourceService_Read_FullMethodName:        read.Unaudited(),
		mirrorv1.SourceService_Watch_FullMethodName:       read.Unaudited(),
		mirrorv1.SourceService_SetWrites_FullMethodName:   grpcapi.Allow(s.byStream, "runnel:SetStreamWrites"),
		// Definitions can hold secrets, and can belong to other users than the stream.
		mirrorv1.SourceService_GetStandby_FullMethodName: grpcapi.ForOperators("runnel:GetStandby").Unaudited().Bounded(64 << 10),
		mirrorv1.SourceService_SetStandby_FullMethodName: grpcapi.ForOperators("runnel:SetStandby"),
	}
}

func (s *server) servePorts(_ context.Context, w http.ResponseWriter, _ *awsapi.Request) error {
	reply, addresses := ports{Cluster: ClusterID(s.broker)}, []string{s.broker.Cluster().Self().GRPC}
	if s.cfg.GRPCAddr != nil {
		addresses = append(addresses, s.cfg.GRPCAddr())
	}
	for _, address := range addresses {
		if _, port, err := net.SplitHostPort(address); err == nil && !slices.Contains(reply.GRPC, port) {
			reply.GRPC = append(reply.GRPC, port)
		}
	}
	w.Header().Set("Content-Type", "application/json")
	return json.NewEncoder(w).Encode(reply)
}

// realm returns the caller's realm in a region, once this node's metadata is current.
func (s *server) realm(ctx context.Context, region string) (stream.Realm, error) {
	realm := stream.Realm{Account: s.env.Home.Account, Region: cmp.Or(region, s.env.Home.Region)}
	if caller, ok := grpcapi.Caller(ctx); ok {
		realm.Account = caller.Account
	}
	if name := s.env.Home.Full(realm, "s"); stream.CheckFullName(name) != nil || stream.Hidden(name) {
		return realm, stream.Errorf(stream.CodeValidation, "%.64q is not a region", region)
	}
	return realm, s.broker.Cluster().ReadBarrier(ctx)
}

func (s *server) Identify(ctx context.Context, req *mirrorv1.IdentifyRequest) (*mirrorv1.IdentifyResponse, error) {
	realm, err := s.realm(ctx, req.GetRegion())
	if err != nil {
		return nil, err
	}
	resp := &mirrorv1.IdentifyResponse{
		Cluster: ClusterID(s.broker), Account: realm.Account, Region: realm.Region, Prefix: s.env.Home.Full(realm, ""), Strict: s.env.Strict,
	}
	for _, n := range s.broker.Topology().Nodes {
		if n.State.String() != "removed" && n.GRPC != "" && !s.broker.Cluster().Standalone() {
			resp.Nodes = append(resp.Nodes, n.GRPC)
		}
	}
	return resp, nil
}

// ListStreams reads the metadata itself, because Broker.ListStreams would charge the account's rate limit.
func (s *server) ListStreams(ctx context.Context, req *mirrorv1.ListStreamsRequest) (*mirrorv1.ListStreamsResponse, error) {
	realm, err := s.realm(ctx, req.GetRegion())
	if err != nil {
		return nil, err
	}
	resp := &mirrorv1.ListStreamsResponse{}
	streams, _ := s.broker.Cluster().Metadata().List(realm, "", math.MaxInt)
	for _, found := range streams {
		_, name := s.env.Home.Split(found.Name)
		resp.Names = append(resp.Names, name)
	}
	return resp, nil
}

func (s *server) Describe(ctx context.Context, req *mirrorv1.DescribeRequest) (*mirrorv1.DescribeResponse, error) {
	local, err := s.broker.Mirrors().Describe(ctx, req.GetStream())
	if err != nil {
		return nil, err
	}
	// Such a target would reject the consumers' checkpoints after a failover. With this code it keeps its copy and asks again.
	if local.NumberPrefix != "" && !req.GetAcceptNumberPrefix() {
		return nil, stream.Errorf(stream.CodeInUse, "stream %s has longer sequence numbers than the standby's version of Runnel accepts; upgrade the standby", req.GetStream())
	}
	description, err := json.Marshal(local.Stream)
	if err != nil {
		return nil, err
	}
	role, err := json.Marshal(local.Role)
	return &mirrorv1.DescribeResponse{Description: description, Role: role}, err
}

type streamRequest interface {
	GetStream() string
	GetIdentity() string
}

func errRecreated(req streamRequest) error {
	return stream.Errorf(stream.CodeNotFound, "stream %s has been deleted, and another stream has its name", req.GetStream())
}

// resolve returns the ID of the stream that a request means. The stream may just have been deleted.
func (s *server) resolve(ctx context.Context, req streamRequest) (stream.StreamID, error) {
	id := s.broker.Incarnation(req.GetStream())
	s.mu.Lock()
	identity, ok := s.identities[id]
	s.mu.Unlock()
	if ok && identity == req.GetIdentity() {
		return id, nil
	}
	local, err := s.resolveLatest(ctx, req)
	return local.ID, err
}

// resolveLatest is resolve without the cache.
func (s *server) resolveLatest(ctx context.Context, req streamRequest) (mirror.Local, error) {
	local, err := s.broker.Mirrors().Describe(ctx, req.GetStream())
	if err != nil {
		return local, err
	}
	if local.Identity != req.GetIdentity() {
		return local, errRecreated(req)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.identities) == maxCachedIdentities {
		clear(s.identities)
	}
	s.identities[local.ID] = local.Identity
	return local, nil
}

func (s *server) GetProgress(ctx context.Context, req *mirrorv1.GetProgressRequest) (*mirrorv1.GetProgressResponse, error) {
	local, err := s.resolveLatest(ctx, req)
	if err != nil {
		return nil, err
	}
	progress, err := s.broker.Mirrors().Progress(ctx, local.ID)
	if err != nil {
		return nil, err
	}
	shards, err := json.Marshal(progress)
	return &mirrorv1.GetProgressResponse{Shards: shards}, err
}

var errOvertaken = stream.Errorf(stream.CodeUnavailable, "another call has stopped or allowed the stream's writes meanwhile")

func (s *server) SetWrites(ctx context.Context, req *mirrorv1.SetWritesRequest) (*mirrorv1.SetWritesResponse, error) {
	local, err := s.resolveLatest(ctx, req)
	if err != nil || local.Role.Epoch != req.GetEpoch() {
		return nil, cmp.Or[error](err, errOvertaken)
	}
	by := cmp.Or(req.GetMirror(), "unnamed") // an empty name would override any other
	if len(by) > mirror.MaxIdentityBytes {
		return nil, stream.Errorf(stream.CodeValidation, "the name of a mirror can have at most %d bytes", mirror.MaxIdentityBytes)
	}
	if req.GetStopped() {
		return &mirrorv1.SetWritesResponse{}, s.broker.Mirrors().StopWrites(ctx, local.ID, by)
	}
	return &mirrorv1.SetWritesResponse{}, s.broker.Mirrors().AllowWrites(ctx, local.ID, by)
}

func (s *server) GetStandby(ctx context.Context, req *mirrorv1.GetStandbyRequest) (*mirrorv1.GetStandbyResponse, error) {
	snapshot, err := s.cfg.Standby.Export(ctx, req.GetStream())
	if err == nil {
		_, err = s.resolveLatest(ctx, req) // afterwards, so that the snapshot cannot be a newer stream's
	}
	return &mirrorv1.GetStandbyResponse{Snapshot: snapshot}, err
}

func (s *server) SetStandby(ctx context.Context, req *mirrorv1.SetStandbyRequest) (*mirrorv1.SetStandbyResponse, error) {
	if local, err := s.resolveLatest(ctx, req); err != nil || (local.Role.State == mirror.Stopped) != req.GetStopped() {
		return nil, cmp.Or[error](err, errOvertaken)
	}
	grpcapi.AuditAs(ctx, s.env.Home.ARN(req.GetStream()))
	if req.GetStopped() {
		return &mirrorv1.SetStandbyResponse{}, s.cfg.Standby.Stop(ctx, req.GetStream())
	}
	return &mirrorv1.SetStandbyResponse{}, s.cfg.Standby.Resume(ctx, req.GetStream())
}

var errStopping = stream.Errorf(stream.CodeUnavailable, "the node is stopping")

// serve passes the requests of a streaming call to handle through a channel, because Recv cannot be
// interrupted. The context of handle ends with the call, or when the node stops.
func serve[Req any](ctx context.Context, stopping <-chan struct{}, recv func() (Req, error), handle func(ctx context.Context, first Req, later <-chan Req) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	requests := make(chan Req)
	supervise.Go(ctx, func() {
		for ctx.Err() == nil {
			req, err := recv()
			if err != nil {
				cancel(wire.FromStatus(err))
				return
			}
			select {
			case requests <- req:
			case <-ctx.Done():
			}
		}
	})
	supervise.Go(ctx, func() {
		select {
		case <-stopping:
			cancel(errStopping)
		case <-ctx.Done():
		}
	})
	var err error
	select {
	case first := <-requests:
		err = handle(ctx, first, requests)
	case <-ctx.Done():
	}
	return wire.Status(cmp.Or(context.Cause(ctx), err))
}
