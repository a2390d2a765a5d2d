package rpc

import (
	"context"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/retry"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/stream"
)

// streamNames sorts the names of a request. An empty list is an error, because it would mean the whole mirror.
func streamNames(names []string) ([]string, error) {
	if len(names) == 0 || len(names) > definition.MaxStreams {
		return nil, stream.Errorf(stream.CodeValidation, "name 1 to %d streams, not %d", definition.MaxStreams, len(names))
	}
	return slices.Compact(slices.Sorted(slices.Values(names))), nil
}

// named returns some streams of a mirror.
func named(m *definition.Mirror, names []string) (streams []*definition.Stream, _ error) {
	for _, name := range names {
		st := m.Stream(name)
		if st == nil {
			return nil, stream.Errorf(stream.CodeNotFound, "mirror %s has no stream %.200q", m.Name, name)
		}
		streams = append(streams, st)
	}
	return streams, nil
}

// selectAlone is streamNames for a command that needs format version 7. It checks the request first, because
// a single node upgrades its format on demand.
func (s *Server) selectAlone(ctx context.Context, name string, names []string, feature string) ([]string, error) {
	s.audit(ctx, name)
	names, err := streamNames(names)
	if err != nil {
		return nil, err
	}
	m, err := s.Store.Get(ctx, name)
	if err == nil {
		_, err = named(m, names)
	}
	if err != nil {
		return nil, err
	}
	return names, s.Store.RequirePartial(ctx, feature)
}

// editStreams is command for streams whose sources no promotion can have stopped.
func (s *Server) editStreams(ctx context.Context, name string, names []string, edit func(*definition.Mirror, *definition.Stream) error) error {
	return s.command(ctx, name, func(m *definition.Mirror) error {
		streams, err := named(m, names)
		for _, st := range streams {
			switch phase := m.PhaseOf(st); {
			case phase.Committed():
				return inUse(m, "has promoted stream "+st.Name+", and no longer copies it")
			case phase != definition.Following && phase != definition.CatchingUp:
				return inUse(m, "is promoting stream "+st.Name+"; abort the promotion first")
			}
			if err := edit(m, st); err != nil {
				return err
			}
		}
		return err
	})
}

func (s *Server) ResumeMirrorStreams(ctx context.Context, req *runnelv1.ResumeMirrorStreamsRequest) (*runnelv1.ResumeMirrorStreamsResponse, error) {
	names, err := streamNames(req.GetStreams())
	if err != nil {
		return nil, err
	}
	return &runnelv1.ResumeMirrorStreamsResponse{}, s.editStreams(ctx, req.GetName(), names, func(m *definition.Mirror, st *definition.Stream) error {
		if s.Store.Paused(m) {
			return inUse(m, "is paused as a whole; first resume it without --stream")
		}
		m.Retry(st, s.Store.Holds(m, st))
		return nil
	})
}

// DropMirrorStreams marks the streams before it deletes their copies, so that the planner creates no new ones.
// The status reports a copy that a failure has left behind.
func (s *Server) DropMirrorStreams(ctx context.Context, req *runnelv1.DropMirrorStreamsRequest) (*runnelv1.DropMirrorStreamsResponse, error) {
	names, err := s.selectAlone(ctx, req.GetName(), req.GetStreams(), "dropping a stream from a mirror")
	if err != nil {
		return nil, err
	}
	var dropped definition.Mirror
	err = s.editStreams(ctx, req.GetName(), names, func(m *definition.Mirror, st *definition.Stream) error {
		if s.Store.Copy(m, st.Name) != nil && !req.GetDeleteCopies() {
			return inUse(m, "has a copy of stream "+st.Name+"; confirm its deletion, or promote the stream to keep it")
		}
		m.Leave(st, definition.ErrDropped)
		m.Gaps = slices.DeleteFunc(m.Gaps, func(g definition.Gap) bool { return g.Stream == st.Name })
		dropped = *m
		return nil
	})
	if err != nil {
		return nil, err
	}
	dropped.Streams = slices.DeleteFunc(slices.Clone(dropped.Streams), func(st definition.Stream) bool { return !slices.Contains(names, st.Name) })
	for _, name := range names {
		if local := s.Store.Copy(&dropped, name); local != nil {
			if err := s.deleteCopy(ctx, local); err != nil {
				return nil, stream.Errorf(stream.CodeOf(err), "stream %s is no longer copied, but repeat the command to delete its copy: %w", name, err)
			}
		}
	}
	return &runnelv1.DropMirrorStreamsResponse{Warnings: s.deregister(ctx, &dropped)}, nil
}

var errPromotedMeanwhile = stream.Errorf(stream.CodeInUse, "it has been promoted meanwhile")

// deleteCopy returns once the copy's name is free.
func (s *Server) deleteCopy(ctx context.Context, local *definition.Copy) error {
	const pollInterval = 100 * time.Millisecond
	if local.Role.State != mirror.Copying {
		return errPromotedMeanwhile
	}
	if local.Protected { // its standbys must stay too
		return stream.Errorf(stream.CodeInvalidArgument, `it is protected; first run "runnel stream unprotect %s"`, local.Name)
	}
	if err := s.Standby.Discard(ctx, local.Name); err != nil {
		return err
	}
	for s.Env.Broker.Incarnation(local.Name) == local.ID {
		if now := s.Store.CopyByID(local.ID); now != nil {
			if now.Role != local.Role {
				return errPromotedMeanwhile
			}
			// An account can delete five streams a second.
			if err := s.Env.Broker.DeleteStream(ctx, local.Name, true); err != nil && !definition.HasCode(err, stream.CodeLimitExceeded) {
				return err
			}
		}
		if err := retry.Wait(ctx, pollInterval); err != nil {
			return err
		}
	}
	return nil
}
