package planner

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/connect"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/stream"
)

// commit makes the copies writable and starts their consumers.
func (p *planner) commit(ctx context.Context) error {
	p.setWaiting(wait("the copies to become writable").Error())
	if err := p.env.Broker.Cluster().ReadBarrier(ctx); err != nil {
		return err
	}
	m := p.m.Promoting()
	if err := eachStream(ctx, m, p.promote); err != nil {
		return err
	}
	err := eachStream(ctx, m, func(ctx context.Context, st *definition.Stream) error {
		if local := p.store.Copy(m, st.Name); local != nil {
			return p.standby.Activate(ctx, local.Name)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if !m.Promotion.Forced {
		if err := p.Deregister(ctx, m); err != nil {
			p.env.Logger.Warn("cannot deregister the consumer of a mirror; deleting the mirror tries again", "mirror", m.Name, "error", err)
		}
	}
	if err := p.store.AddWatch(ctx, m); err != nil {
		return err
	}
	return p.enter(ctx, definition.Promoted, func(stored *definition.Mirror) error {
		stored.Promotion.FinishedMs = p.env.Now().UnixMilli()
		for _, st := range m.Streams {
			*stored.Stream(st.Name) = st
		}
		if stored.Promotion.Partial() {
			p.finishPartial(stored)
		}
		return nil
	})
}

// finishPartial takes the promoted streams out of a mirror, which then follows the rest, if there can be any.
func (p *planner) finishPartial(m *definition.Mirror) {
	names, paused := m.Promotion.Streams, m.Promotion.KeepPaused
	m.Promotion.Streams, m.Promotion.KeepPaused = nil, false
	for _, name := range names {
		if st := m.Stream(name); p.store.Copy(m, name) != nil {
			why := &definition.Stop{Cause: definition.PromotedAlone}
			if st.Stop != nil {
				why.Message = st.Stop.Message
			}
			m.Leave(st, why)
			st.Promotion, st.Fenced = new(m.Promotion), false
		}
	}
	remains := func(st definition.Stream) bool { return !st.Stopped(definition.PromotedAlone) }
	if slices.ContainsFunc(m.Streams, remains) || slices.ContainsFunc(m.Spec.Streams, definition.IsPattern) {
		m.Phase, m.Promotion, m.Paused = definition.Following, definition.Promotion{}, paused
	}
}

// promote finds the copy by its role, because a crash may have kept it from being recorded in st.
func (p *planner) promote(ctx context.Context, st *definition.Stream) error {
	local := p.store.Copy(p.m, st.Name)
	if local == nil {
		return nil
	}
	// Nobody knows how far the consumers of a deleted stream have come, or whether they were deleted with it.
	if st.DeletedAtSource() && !p.m.Promotion.Forced {
		if err := p.standby.Discard(ctx, local.Name); err != nil {
			return err
		}
	}
	if err := p.env.Broker.Mirrors().Promote(ctx, local.ID); err != nil {
		return err
	}
	progress, err := p.env.Broker.Mirrors().Progress(ctx, local.ID)
	if err != nil {
		return err
	}
	if !st.DeletedAtSource() { // which the status keeps saying
		st.Stop = nil
	}
	st.Copy, st.Identity, st.Records = local.ID, local.Role.Source, 0
	for _, shard := range progress {
		st.Records += shard.CopiedRecords
	}
	return nil
}

// abort lets the source take writes again.
func (p *planner) abort(ctx context.Context) error {
	p.setWaiting(wait("the source to accept writes again").Error())
	if err := eachStream(ctx, p.m.Promoting(), p.release); err != nil {
		return err
	}
	return p.enter(ctx, definition.Following, func(m *definition.Mirror) error {
		for i, st := range m.Streams {
			m.Streams[i].Fenced = st.Fenced && !m.Promotion.Covers(st.Name)
		}
		m.Promotion = definition.Promotion{}
		return nil
	})
}

func (p *planner) release(ctx context.Context, st *definition.Stream) error {
	if !st.Fenced {
		return nil
	}
	source, of := p.source.Runnel, mirror.Stream{Name: st.Name, Identity: st.Identity}
	err := source.AllowWrites(ctx, of)
	if err == nil {
		err = source.ResumeStandby(ctx, of)
	}
	if definition.HasCode(err, stream.CodeAccessDenied) { // then the stop may have been denied too
		if remote, err := source.Inspect(ctx, st.Name); err == nil && remote.Role.State != mirror.Stopped {
			return nil
		}
	}
	if definition.HasCode(err, stream.CodeNotFound, stream.CodeFenced) { // it is gone, or another has stopped it
		return nil
	}
	return err
}

// Deregister removes the consumers that a mirror has registered for enhanced fan-out, which AWS charges for.
func (ps *Planners) Deregister(ctx context.Context, m *definition.Mirror) error {
	if !m.Spec.FanOut || m.Runnel != nil {
		return nil
	}
	ps.board.Refresh(ctx) // a copier would register again
	ctx, cancel := context.WithTimeout(ctx, time.Duration(5+len(m.Streams))*time.Second)
	defer cancel()
	return ps.sources.With(m, func(source *connect.Source) error {
		return eachStream(ctx, m, func(ctx context.Context, st *definition.Stream) error { return source.Kinesis.Deregister(ctx, st.Name) })
	})
}

// eachStream calls do for all streams, even if it fails for some.
func eachStream(ctx context.Context, m *definition.Mirror, do func(context.Context, *definition.Stream) error) error {
	var g errgroup.Group
	g.SetLimit(maxParallel)
	for i := range m.Streams {
		g.Go(supervise.ErrFunc(ctx, func() error {
			ctx, cancel := context.WithTimeout(ctx, stepTimeout)
			defer cancel()
			if err := do(ctx, &m.Streams[i]); err != nil {
				return fmt.Errorf("stream %s: %w", m.Streams[i].Name, err)
			}
			return nil
		}))
	}
	return g.Wait()
}
