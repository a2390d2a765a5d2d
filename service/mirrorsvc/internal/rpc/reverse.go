package rpc

import (
	"context"

	"github.com/runnel-io/runnel/internal/host/memory"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/connect"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/reverse"
	"github.com/runnel-io/runnel/stream"
)

func (s *Server) ReverseMirror(req *runnelv1.ReverseMirrorRequest, out runnelv1.MirrorService_ReverseMirrorServer) error {
	replace := func(ctx context.Context, m *definition.Mirror, source *connect.Source) error {
		if source.Runnel == nil {
			return stream.Errorf(stream.CodeInvalidArgument, "only a mirror between Runnel clusters can be reversed, and %s offers no such gRPC API", m.Spec.From)
		}
		cfg := reverse.Config{
			Broker: s.Env.Broker, Source: source.Runnel, Standby: s.Standby, Memory: s.Env.Memory.Share(memory.Mirrors),
			Export: req.GetExport(), ClearText: req.GetExportClearText(),
			AcceptsEncrypted: m.Spec.AcceptsEncrypted(), CopiesPolicy: m.Spec.Realm() == stream.Realm{Account: m.SourceAccount, Region: m.Spec.SourceRegion},
		}
		for _, st := range m.Streams {
			if err := reverse.Check(ctx, cfg, s.Store.LocalName(m, st.Name), st.Name); err != nil {
				return err
			}
		}
		if err := s.takeOverLeases(ctx, m, source); err != nil {
			return err
		}
		for _, st := range m.Streams {
			r, err := reverse.Replace(ctx, cfg, s.Store.LocalName(m, st.Name), st.Name)
			if err == nil {
				err = out.Send(&runnelv1.ReverseMirrorResponse{Stream: st.Name, Records: r.Records, Bytes: r.Bytes, Location: r.Location})
			}
			if err != nil {
				return err
			}
		}
		m.CreatedMs = s.Env.Now().UnixMilli() // the export may have taken long
		return s.checkNamesFree(ctx, m, source)
	}
	return s.untilStopping(out.Context(), func(ctx context.Context) error {
		_, err := s.create(ctx, req.GetName(), req.GetSpec(), replace)
		return err
	})
}
