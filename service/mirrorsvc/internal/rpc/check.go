package rpc

import (
	"context"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/memory"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/check"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/leases"
	"github.com/runnel-io/runnel/stream"
)

// CheckMirror fails only for a request that is wrong in itself. What is wrong with the source is a finding.
func (s *Server) CheckMirror(req *runnelv1.CheckMirrorRequest, out runnelv1.MirrorCheckService_CheckMirrorServer) error {
	return s.untilStopping(out.Context(), func(ctx context.Context) error {
		d, err := s.draft(ctx, "check", req.GetSpec())
		if err != nil {
			return err
		}
		source, err := s.connect(ctx, d)
		if definition.HasCode(err, stream.CodeValidation) || err != nil && ctx.Err() != nil {
			return err
		} else if err != nil {
			return out.Send(&runnelv1.CheckMirrorResponse{Check: "source", Result: runnelv1.CheckMirrorResponse_RESULT_FAILED, Detail: definition.Text(err)})
		}
		defer source.Close()
		return check.Run(ctx, check.Config{
			Mirror: d.Mirror, Source: source, Warnings: d.warnings, Memory: s.Env.Memory.Share(memory.Mirrors), Disks: s.disks(ctx), Send: out.Send,
			Obstacle: func(ctx context.Context, remote *mirror.Local) error {
				if s.Store.Loops(ctx, remote) {
					return definition.ErrLoop
				}
				one := *d.Mirror
				one.Streams = []definition.Stream{{Name: remote.Name}}
				return s.checkNamesFree(ctx, &one, source)
			},
			Leases: func(table string) leases.Config { return s.Planners.LeaseTable(d.Mirror, source, table) },
		})
	})
}

func (s *Server) disks(ctx context.Context) check.Disks {
	cluster, topology := s.Env.Broker.Cluster(), *s.Env.Broker.Topology()
	if cluster.Standalone() { // which lists no node
		topology.Nodes = append(topology.Nodes[:0:0], cluster.Self())
	}
	const firstDataGroup = 1
	disks := check.Disks{Replicas: max(len(topology.Replicas(firstDataGroup)), 1)}
	for _, node := range cluster.Survey(ctx, &topology) {
		if node.DiskTotalBytes > 0 {
			disks.Nodes = append(disks.Nodes, check.Disk{UsedBytes: node.DiskUsedBytes, TotalBytes: node.DiskTotalBytes})
		}
	}
	return disks
}
