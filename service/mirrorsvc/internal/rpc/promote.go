package rpc

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/stream"
)

const minQuiet, defaultQuiet, maxQuiet = time.Second, 10 * time.Second, 24 * time.Hour

func (s *Server) PromoteMirror(ctx context.Context, req *runnelv1.PromoteMirrorRequest) (*runnelv1.PromoteMirrorResponse, error) {
	return &runnelv1.PromoteMirrorResponse{}, s.promote(ctx, req.GetName(), definition.Promotion{Forced: req.GetForce(), QuietMs: req.GetQuietMs()})
}

func (s *Server) PromoteMirrorStreams(ctx context.Context, req *runnelv1.PromoteMirrorStreamsRequest) (*runnelv1.PromoteMirrorStreamsResponse, error) {
	names, err := s.selectAlone(ctx, req.GetName(), req.GetStreams(), "promoting a stream alone")
	if err != nil {
		return nil, err
	}
	want := definition.Promotion{Forced: req.GetForce(), QuietMs: req.GetQuietMs(), Streams: names}
	return &runnelv1.PromoteMirrorStreamsResponse{}, s.promote(ctx, req.GetName(), want)
}

func (s *Server) promote(ctx context.Context, name string, request definition.Promotion) error {
	quietMs := cmp.Or(request.QuietMs, defaultQuiet.Milliseconds())
	if quietMs < minQuiet.Milliseconds() || quietMs > maxQuiet.Milliseconds() {
		return stream.Errorf(stream.CodeValidation, "the quiet time must be between 1 second and 24 hours, not %d ms", quietMs)
	}
	return s.command(ctx, name, func(m *definition.Mirror) (err error) {
		want := definition.Promotion{Forced: request.Forced, QuietMs: quietMs, StartedMs: s.Env.Now().UnixMilli()}
		if want.Streams, err = s.unpromoted(m, request.Streams); err != nil {
			return err
		}
		switch running := m.Phase != definition.Following; {
		case m.Phase.Committed() && m.Promotion.Includes(&want) && !s.Store.Paused(m):
			return resource.ErrUnchanged
		case running && (!want.Includes(&m.Promotion) || !want.Forced && !m.Promotion.Includes(&want)):
			return errOtherPromotion(m)
		case want.Forced:
			want.KeepPaused = want.Partial() && (s.Store.Paused(m) || m.Promotion.KeepPaused)
			s.Store.Unpause(m)
			m.Phase, m.Promotion = definition.Committing, want
			return s.checkNumbers(ctx, m)
		case s.Store.Paused(m):
			return inUse(m, "is paused; resume it, or force the promotion")
		case m.Phase == definition.Aborting:
			return inUse(m, "is still aborting a promotion; wait for that, or force the promotion")
		case running:
			m.Promotion.QuietMs = cmp.Or(request.QuietMs, m.Promotion.QuietMs)
			return nil
		}
		m.Phase, m.Promotion = definition.CatchingUp, want
		for _, st := range m.Promoting().Streams {
			if err := s.Store.Obstacle(m, &st); err != nil {
				return err
			}
		}
		// The source may have the stream again, and must then be stopped and drained.
		restart(m, func(st *definition.Stream) bool {
			return st.DeletedAtSource() && want.Covers(st.Name) && s.Store.Copy(m, st.Name) != nil
		})
		return s.checkNumbers(ctx, m)
	})
}

// checkNumbers rejects a promotion that could never finish. A copy that does not answer must not hold up the others.
func (s *Server) checkNumbers(ctx context.Context, m *definition.Mirror) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	if err := s.Planners.CheckNumbers(ctx, m.Promoting()); definition.HasCode(err, stream.CodeInvalidArgument) {
		return err
	}
	return nil
}

// unpromoted returns the named streams that have yet to be promoted, or resource.ErrUnchanged if all have been.
func (s *Server) unpromoted(m *definition.Mirror, names []string) (rest []string, _ error) {
	streams, err := named(m, names)
	for _, st := range streams {
		switch phase := m.PhaseOf(st); {
		case st.Stopped(definition.PromotedAlone):
		case (st.Stop != nil || phase.Committed()) && s.Store.Copy(m, st.Name) == nil:
			return nil, inUse(m, "has no copy of stream "+st.Name)
		default:
			rest = append(rest, st.Name)
		}
	}
	if err == nil && len(names) > 0 && len(rest) == 0 {
		err = resource.ErrUnchanged
	}
	return rest, err
}

func errOtherPromotion(m *definition.Mirror) error {
	what := cmp.Or(strings.Join(m.Promotion.Streams, ", "), "all its streams")
	return inUse(m, fmt.Sprintf("has an unfinished promotion of %.500s; wait for it, abort it, or name the same streams", what))
}

func (s *Server) AbortMirrorPromotion(ctx context.Context, req *runnelv1.AbortMirrorPromotionRequest) (*runnelv1.AbortMirrorPromotionResponse, error) {
	return &runnelv1.AbortMirrorPromotionResponse{}, s.command(ctx, req.GetName(), s.abort)
}

func (s *Server) AbortMirrorStreamsPromotion(
	ctx context.Context, req *runnelv1.AbortMirrorStreamsPromotionRequest,
) (*runnelv1.AbortMirrorStreamsPromotionResponse, error) {
	names, err := streamNames(req.GetStreams())
	if err != nil {
		return nil, err
	}
	return &runnelv1.AbortMirrorStreamsPromotionResponse{}, s.command(ctx, req.GetName(), func(m *definition.Mirror) error {
		switch streams, err := named(m, names); {
		case err != nil:
			return err
		case slices.ContainsFunc(streams, func(st *definition.Stream) bool { return m.PhaseOf(st).Committed() }):
			return errCommitted(m)
		case m.Phase != definition.Following && !(&definition.Promotion{Streams: names}).Includes(&m.Promotion):
			return errOtherPromotion(m)
		}
		return s.abort(m)
	})
}

func (s *Server) abort(m *definition.Mirror) error {
	switch {
	case m.Phase.Committed():
		return errCommitted(m)
	case m.Phase == definition.CatchingUp || m.Phase == definition.Following:
		m.Phase, m.Promotion = definition.Following, definition.Promotion{}
	default:
		s.Store.Unpause(m)
		m.Phase = definition.Aborting
	}
	return nil
}

func errCommitted(m *definition.Mirror) error {
	return inUse(m, `has made the copies writable, which cannot be undone; use "runnel mirror reverse" to go back`)
}
