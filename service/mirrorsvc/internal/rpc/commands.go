package rpc

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/internal/core/mirror"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/connect"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/stream"
)

func (s *Server) audit(ctx context.Context, name string) {
	if definition.CheckName(name) == nil {
		grpcapi.AuditAs(ctx, awsarn.New("runnel", s.Env.Home, "mirror/"+name))
	}
}

// command changes a mirror, restarts its planner, and tells the copiers before it returns.
func (s *Server) command(ctx context.Context, name string, edit func(*definition.Mirror) error) error {
	s.audit(ctx, name)
	_, err := s.Store.Update(ctx, name, func(m *definition.Mirror) error {
		m.Version++
		if err := s.Env.Broker.Cluster().ReadBarrier(ctx); err != nil { // edit may look for the copies
			return err
		}
		return edit(m)
	})
	if err == nil {
		s.Board.Refresh(ctx)
	}
	return err
}

func inUse(m *definition.Mirror, problem string) error {
	return stream.Errorf(stream.CodeInUse, "mirror %s %s", m.Name, problem)
}

func errPromoted(m *definition.Mirror) error {
	return inUse(m, "has been promoted, and copies nothing any more")
}

func (s *Server) PauseMirror(ctx context.Context, req *runnelv1.PauseMirrorRequest) (*runnelv1.PauseMirrorResponse, error) {
	return &runnelv1.PauseMirrorResponse{}, s.command(ctx, req.GetName(), func(m *definition.Mirror) error {
		switch {
		case m.Ended():
			return errPromoted(m)
		case m.Phase != definition.Following:
			return inUse(m, "is being promoted; abort the promotion first")
		}
		m.Paused = true
		return nil
	})
}

func (s *Server) ResumeMirror(ctx context.Context, req *runnelv1.ResumeMirrorRequest) (*runnelv1.ResumeMirrorResponse, error) {
	return &runnelv1.ResumeMirrorResponse{}, s.command(ctx, req.GetName(), func(m *definition.Mirror) error {
		if m.Phase == definition.Promoted {
			return errPromoted(m)
		}
		s.Store.Unpause(m)
		if m.Phase == definition.Following || m.Phase == definition.CatchingUp {
			// The planner finds these again if the source has them.
			m.Streams = slices.DeleteFunc(m.Streams, func(st definition.Stream) bool { return !st.Left() && !s.Store.Holds(m, &st) })
			if err := m.Add(slices.DeleteFunc(slices.Clone(m.Spec.Streams), definition.IsPattern)); err != nil {
				return err
			}
		}
		restart(m, func(*definition.Stream) bool { return true })
		return nil
	})
}

// restart tries some stopped streams again. One that a promotion has left out stays out, because an abort
// would not know to restart its source.
func restart(m *definition.Mirror, which func(*definition.Stream) bool) {
	for i, st := range m.Streams {
		if st.Stop != nil && !st.Left() && which(&st) && (m.PhaseOf(&st) != definition.Draining || st.Fenced) {
			m.Streams[i].Stop = nil
		}
	}
}

func (s *Server) AcknowledgeMirrorGaps(ctx context.Context, req *runnelv1.AcknowledgeMirrorGapsRequest) (*runnelv1.AcknowledgeMirrorGapsResponse, error) {
	resp := &runnelv1.AcknowledgeMirrorGapsResponse{}
	return resp, s.command(ctx, req.GetName(), func(m *definition.Mirror) error {
		resp.Gaps = 0
		for i, g := range m.Gaps {
			if !g.Acknowledged {
				m.Gaps[i].Acknowledged = true
				resp.Gaps++
			}
		}
		return nil
	})
}

func (s *Server) AllowStreamWrites(ctx context.Context, req *runnelv1.AllowStreamWritesRequest) (*runnelv1.AllowStreamWritesResponse, error) {
	if err := stream.CheckFullName(req.GetStream()); err != nil {
		return nil, err
	}
	name := s.Env.Home.Full(s.Env.Home.Split(req.GetStream()))
	grpcapi.AuditAs(ctx, s.Env.Home.ARN(name))
	local, err := s.Env.Broker.Mirrors().Describe(ctx, name)
	if err == nil && local.Role.Epoch != 0 {
		err = s.allowWrites(ctx, &local)
	}
	if err != nil {
		return nil, err
	}
	return &runnelv1.AllowStreamWritesResponse{}, s.Standby.Resume(ctx, name)
}

// allowWrites also promotes a copy that has outlived its mirror, as one does that is undeleted late.
func (s *Server) allowWrites(ctx context.Context, local *mirror.Local) error {
	all, err := s.Store.All(ctx)
	if err != nil {
		return err
	}
	owned := slices.ContainsFunc(all, func(m *definition.Mirror) bool { return m.ID == local.Role.Mirror && m.Phase != definition.Promoted })
	if owned || local.Role.State != mirror.Copying {
		return s.Env.Broker.Mirrors().AllowWrites(ctx, local.ID, "")
	}
	if err := s.Env.Broker.Mirrors().Promote(ctx, local.ID); err != nil {
		return err
	}
	return s.Standby.Activate(ctx, local.Name)
}

func (s *Server) DeleteMirror(ctx context.Context, req *runnelv1.DeleteMirrorRequest) (*runnelv1.DeleteMirrorResponse, error) {
	s.audit(ctx, req.GetName())
	m, err := s.Store.Get(ctx, req.GetName())
	if err == nil {
		err = s.Env.Broker.Cluster().ReadBarrier(ctx)
	}
	if err != nil {
		return nil, err
	}
	for _, st := range m.Streams {
		if local := s.Store.Copy(m, st.Name); local != nil && m.PhaseOf(&st) != definition.Promoted {
			return nil, inUse(m, "has the copy "+local.Name+", which could never become writable; promote or drop its streams first")
		}
	}
	if err := s.Store.Delete(ctx, m); err != nil {
		return nil, err
	}
	resp := &runnelv1.DeleteMirrorResponse{}
	if w := s.Store.KnownWatch(m.ID); w != nil {
		resp.Watches = uint32(len(w.Streams))
	}
	if m.Phase == definition.Draining || m.Phase == definition.Aborting {
		resp.Warnings = append(resp.Warnings, `an unfinished promotion may have stopped the source's streams; run "runnel mirror allow-writes" there`)
	}
	resp.Warnings = append(resp.Warnings, s.deregister(ctx, m)...)
	return resp, nil
}

// deregister removes the consumers of m's streams at the source, and returns a warning if it cannot.
func (s *Server) deregister(ctx context.Context, m *definition.Mirror) []string {
	if s.Store.Restored(m) { // the original cluster may be using the consumer
		return nil
	}
	if err := s.Planners.Deregister(ctx, m); err != nil {
		return []string{"consumer " + connect.ConsumerPrefix + m.ID + " may still be registered at the source: " + definition.Text(err)}
	}
	return nil
}

func (s *Server) CopyMirrorLeases(ctx context.Context, req *runnelv1.CopyMirrorLeasesRequest) (*runnelv1.CopyMirrorLeasesResponse, error) {
	s.audit(ctx, req.GetName())
	m, err := s.Store.Get(ctx, req.GetName())
	if err != nil {
		return nil, err
	}
	if len(m.Spec.LeaseTables) == 0 {
		return nil, stream.Errorf(stream.CodeInvalidArgument, "mirror %s was created without a lease table", m.Name)
	}
	resp := &runnelv1.CopyMirrorLeasesResponse{}
	return resp, sourceError(m, s.Sources.With(m, func(source *connect.Source) error {
		tables, _ := s.Planners.CopyLeases(ctx, m, source) // each table has its own error
		for i, t := range tables {
			resp.Tables = append(resp.Tables, t.Message(m.Spec.LeaseTables[i]))
		}
		return nil
	}))
}
