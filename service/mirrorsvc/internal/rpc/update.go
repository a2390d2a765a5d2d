package rpc

import (
	"cmp"
	"context"
	"slices"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/stream"
)

func (s *Server) UpdateMirror(ctx context.Context, req *runnelv1.UpdateMirrorRequest) (*runnelv1.UpdateMirrorResponse, error) {
	next, err := s.Store.Get(ctx, req.GetName())
	if err != nil {
		return nil, err
	}
	spec := &next.Spec
	if req.GetKeyId() != "" {
		spec.AllowClearText = false
	}
	replace(&spec.From, req.From)
	replace(&spec.Secret, req.Secret)
	replace(&spec.TLSSecret, req.TlsSecret)
	replace(&spec.KeyID, req.KeyId)
	replace(&spec.AllowClearText, req.AllowClearText)
	replace(&spec.ReadShare, req.ReadShare)
	if err = spec.Check(); err == nil && req.KeyId != nil {
		err = s.checkKey(ctx, spec)
	}
	if err == nil && cmp.Or(req.From, req.Secret, req.TlsSecret) != nil {
		err = s.checkSameSource(ctx, next)
	}
	if err != nil {
		return nil, err
	}
	err = s.command(ctx, next.Name, func(m *definition.Mirror) error {
		if m.ID != next.ID || m.SpecVersion != next.SpecVersion {
			return stream.Errorf(stream.CodeUnavailable, "mirror %s has just changed; try again", m.Name)
		}
		next.Spec.LeaseTables = m.Spec.LeaseTables // a stream may have left with its tables
		m.Spec, m.Runnel, m.SpecVersion = next.Spec, next.Runnel, m.SpecVersion+1
		s.adopt(ctx, m)
		restart(m, func(st *definition.Stream) bool { return st.Stopped(definition.Encrypted) })
		return nil
	})
	if err == nil {
		err = s.Store.EditWatch(ctx, next.ID, func(w *definition.Watch) { w.Connect(next) })
	}
	return &runnelv1.UpdateMirrorResponse{Warnings: next.Warnings()}, err
}

func replace[T any](field, value *T) {
	if value != nil {
		*field = *value
	}
}

// checkSameSource connects with the new spec of m. Another source would look as if every stream had been deleted.
func (s *Server) checkSameSource(ctx context.Context, m *definition.Mirror) error {
	if m.Runnel != nil { // any other source keeps its protocol, on which the identities of its streams depend
		if _, err := s.Sources.Discover(ctx, m); err != nil {
			return sourceError(m, err)
		}
		if m.Runnel == nil {
			return stream.Errorf(stream.CodeInvalidArgument, "mirror %s reads a Runnel over gRPC, which %s does not offer", m.Name, m.Spec.From)
		}
	}
	source, err := s.Sources.Open(m)
	if err != nil {
		return sourceError(m, err)
	}
	defer source.Close()
	i := slices.IndexFunc(m.Streams, func(st definition.Stream) bool { return st.Copy != 0 && st.Stop == nil })
	if i < 0 {
		return nil
	}
	remote, err := source.Describe(ctx, m.Streams[i].Name)
	if err == nil && remote.Identity != m.Streams[i].Identity {
		err = stream.Errorf(stream.CodeInvalidArgument, "its stream %s is not the one that was copied", m.Streams[i].Name)
	}
	return sourceError(m, err)
}
