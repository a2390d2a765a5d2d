// Package rpc serves the services of mirror.proto. Its commands check and store what the operator wants, and
// leave the work to the planner.
package rpc

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/internal/host/supervise"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/connect"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/planner"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/standby"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/status"
)

// Server implements those services. All fields are required.
type Server struct {
	runnelv1.UnimplementedMirrorServiceServer
	runnelv1.UnimplementedMirrorCheckServiceServer
	runnelv1.UnimplementedMirrorStreamServiceServer

	Env      *service.Env
	Store    *definition.Store
	Sources  *connect.Pool
	Board    *status.Board
	Planners *planner.Planners
	Standby  *standby.Standby
}

// Register serves every method to operators only.
func (s *Server) Register(r *service.Registry) {
	rules := s.rules(&runnelv1.MirrorService_ServiceDesc)
	for _, polled := range []string{runnelv1.MirrorService_GetMirror_FullMethodName, runnelv1.MirrorService_ListMirrors_FullMethodName} {
		rules[polled] = rules[polled].Unaudited()
	}
	runnelv1.RegisterMirrorServiceServer(r.GRPC(rules), s)
	runnelv1.RegisterMirrorCheckServiceServer(r.GRPC(s.rules(&runnelv1.MirrorCheckService_ServiceDesc)), s)
	runnelv1.RegisterMirrorStreamServiceServer(r.GRPC(s.rules(&runnelv1.MirrorStreamService_ServiceDesc)), s)
}

func (s *Server) rules(desc *grpc.ServiceDesc) grpcapi.Rules {
	rules := grpcapi.Rules{}
	for _, m := range desc.Methods {
		rules["/"+desc.ServiceName+"/"+m.MethodName] = grpcapi.ForOperators("runnel:" + m.MethodName)
	}
	for _, m := range desc.Streams {
		rules["/"+desc.ServiceName+"/"+m.StreamName] = grpcapi.ForOperatorsStream(s.Env.Home, "runnel:"+m.StreamName)
	}
	return rules
}

func (s *Server) GetMirror(ctx context.Context, req *runnelv1.GetMirrorRequest) (*runnelv1.GetMirrorResponse, error) {
	m, err := s.Store.Get(ctx, req.GetName())
	if err == nil && req.GetStream() != "" {
		_, err = named(m, []string{req.GetStream()})
	}
	if err != nil {
		return nil, err
	}
	out, err := s.Board.Describe(ctx, m)
	if err != nil {
		return nil, err
	}
	inventories, err := s.Store.Inventories(ctx, m)
	out.Streams = slices.DeleteFunc(out.Streams, func(st *runnelv1.MirrorStream) bool { return req.GetStream() != "" && st.GetName() != req.GetStream() })
	var kinds []standby.Item // items without a name, which are the same for all streams
	for _, st := range out.Streams {
		if !req.GetShards() {
			st.Shards = nil
		}
		if st.GetState() == runnelv1.MirrorState_MIRROR_STATE_DROPPED {
			continue
		}
		var own []standby.Item
		for _, item := range inventories[st.Name].NotMirrored {
			if item.Name != "" {
				own = append(own, item)
			} else if !slices.Contains(kinds, item) {
				kinds = append(kinds, item)
			}
		}
		st.Mirrored, st.NotMirrored = items(inventories[st.Name].Mirrored), items(own)
	}
	out.NotMirrored = items(kinds)
	return &runnelv1.GetMirrorResponse{Mirror: out}, err
}

// withStream returns a mirror that has the stream. For "", it shows as dropped the streams that were promoted
// while the mirror went on, because their sources may have been reversed or deleted since.
func (s *Server) withStream(ctx context.Context, name, streamName string) (*definition.Mirror, error) {
	m, err := s.Store.Get(ctx, name)
	switch {
	case err != nil:
	case streamName != "":
		_, err = named(m, []string{streamName})
	default:
		for i, st := range m.Streams {
			if st.Promotion != nil && st.Promotion.StartedMs != m.Promotion.StartedMs {
				m.Streams[i].Stop = definition.ErrDropped
			}
		}
	}
	return m, err
}

func items(all []standby.Item) (out []*runnelv1.MirrorItem) {
	for _, item := range all {
		out = append(out, &runnelv1.MirrorItem{Kind: item.Kind, Name: item.Name, Reason: item.Reason})
	}
	return out
}

func (s *Server) ListMirrors(ctx context.Context, _ *runnelv1.ListMirrorsRequest) (*runnelv1.ListMirrorsResponse, error) {
	all, err := s.Store.All(ctx)
	if err != nil {
		return nil, err
	}
	out := make([]*runnelv1.Mirror, len(all))
	var g errgroup.Group
	for i, m := range all {
		g.Go(supervise.ErrFunc(ctx, func() (err error) {
			if out[i], err = s.Board.Describe(ctx, m); err == nil {
				out[i].Streams = nil
			}
			return err
		}))
	}
	return &runnelv1.ListMirrorsResponse{Mirrors: out}, g.Wait()
}
