package rpc

import (
	"context"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/host/supervise"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/connect"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/verify"
	"github.com/runnel-io/runnel/stream"
)

func (s *Server) VerifyMirror(req *runnelv1.VerifyMirrorRequest, out runnelv1.MirrorService_VerifyMirrorServer) error {
	return s.untilStopping(out.Context(), func(ctx context.Context) error {
		m, err := s.withStream(ctx, req.GetName(), req.GetStream())
		if err == nil {
			err = s.Env.Broker.Cluster().ReadBarrier(ctx)
		}
		if err != nil {
			return err
		}
		return sourceError(m, s.Sources.With(m, func(open *connect.Source) error {
			source := open.Source
			if open.Kinesis != nil {
				source = open.Kinesis.ForVerify()
			}
			proof := &checkpointProof{Server: s, m: m, source: open, asked: req.GetCheckpoints(), send: out.Send}
			for _, st := range m.Streams {
				if req.GetStream() != "" && st.Name != req.GetStream() || req.GetStream() == "" && st.Stopped(definition.Dropped) {
					continue
				}
				if err := s.verify(ctx, m, st.Name, source, out.Send); err != nil {
					return err
				}
				proof.streams = append(proof.streams, st.Name)
			}
			return proof.run(ctx)
		}))
	})
}

func (s *Server) verify(ctx context.Context, m *definition.Mirror, name string, source mirror.Source, send func(*runnelv1.VerifyMirrorResponse) error) error {
	local := s.Store.Copy(m, name)
	if local == nil {
		return send(&runnelv1.VerifyMirrorResponse{Stream: name, Problem: "this cluster has no copy of it"})
	}
	report, err := verify.Stream(ctx, s.Env.Broker, local.Name, source, name, s.Env.Memory.Share(memory.Mirrors))
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		return send(&runnelv1.VerifyMirrorResponse{Stream: name, Problem: definition.Text(err)})
	}
	sum := func(s verify.Sum) *runnelv1.VerifyMirrorResponse_Sum {
		return &runnelv1.VerifyMirrorResponse_Sum{Records: s.Records, Bytes: s.Bytes, Checksum: s.Checksum}
	}
	for _, sh := range report.Shards {
		err := send(&runnelv1.VerifyMirrorResponse{
			Stream: name, ShardId: stream.ShardName(sh.Index), Source: sum(sh.Source), Copy: sum(sh.Copy), Pending: sh.Pending, Expired: sh.Expired, Problem: sh.Problem,
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// untilStopping runs a streaming call that has no deadline, and ends it when the node begins to stop.
func (s *Server) untilStopping(ctx context.Context, call func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	supervise.Go(ctx, func() {
		select {
		case <-s.Env.Stopping:
			cancel(stream.Errorf(stream.CodeUnavailable, "the node is shutting down; repeat the command"))
		case <-ctx.Done():
		}
	})
	err := call(ctx)
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return wire.Status(err)
}
