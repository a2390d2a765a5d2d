package rpc

import (
	"context"
	"slices"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/stream"
)

func (s *Server) ListMirrorWatches(ctx context.Context, _ *runnelv1.ListMirrorWatchesRequest) (*runnelv1.ListMirrorWatchesResponse, error) {
	all, err := s.Store.AllWatches(ctx)
	resp := &runnelv1.ListMirrorWatchesResponse{}
	for _, w := range all {
		for _, st := range w.Streams {
			resp.Watches = append(resp.Watches, &runnelv1.MirrorWatch{
				Mirror: w.Mirror.Name, From: w.Mirror.Spec.From, Stream: st.Name, LocalName: s.Store.LocalName(&w.Mirror, st.Name),
				BothWritableMs: st.AlarmMs, Problem: st.Problem,
			})
		}
	}
	return resp, err
}

func (s *Server) DeleteMirrorWatches(ctx context.Context, req *runnelv1.DeleteMirrorWatchesRequest) (*runnelv1.DeleteMirrorWatchesResponse, error) {
	s.audit(ctx, req.GetName())
	all, err := s.Store.AllWatches(ctx)
	if err != nil {
		return nil, err
	}
	// A name can have been used for several mirrors.
	all = slices.DeleteFunc(slices.Clone(all), func(w *definition.Watch) bool { return w.Mirror.Name != req.GetName() })
	if len(all) == 0 {
		return nil, stream.Errorf(stream.CodeNotFound, "no source of mirror %.100q is watched", req.GetName())
	}
	for _, name := range req.GetStreams() {
		if !slices.ContainsFunc(all, func(w *definition.Watch) bool { return w.Stream(name) != nil }) {
			return nil, stream.Errorf(stream.CodeNotFound, "the source of stream %.200q of mirror %s is not watched", name, req.GetName())
		}
	}
	resp := &runnelv1.DeleteMirrorWatchesResponse{}
	for _, w := range all {
		ended := 0
		err := s.Store.EditWatch(ctx, w.Mirror.ID, func(w *definition.Watch) {
			before := len(w.Streams)
			w.Streams = slices.DeleteFunc(w.Streams, func(st definition.Watched) bool {
				return len(req.GetStreams()) == 0 || slices.Contains(req.GetStreams(), st.Name)
			})
			ended = before - len(w.Streams)
		})
		if err != nil {
			return nil, err
		}
		resp.Watches += uint32(ended)
	}
	return resp, nil
}
