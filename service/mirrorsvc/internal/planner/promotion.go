package planner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/leases"
	"github.com/runnel-io/runnel/stream"
)

// closeEnoughMs is the lag below which a Runnel source is stopped. Its producers wait for the rest.
const closeEnoughMs = 5000

// wait is an error that passes by itself. It says what for.
type wait string

func (w wait) Error() string { return "waiting for " + string(w) }

func isWait(err error) bool { return errors.As(err, new(wait)) }

const errPendingShards = wait("the copy to reach the source's newest shards")

// errSourceChanged means that a drained stream has been restarted or replaced while others were draining.
var errSourceChanged = errors.New("the source has changed since it was drained")

// advance stores the next phase of a planned promotion, or returns why it cannot yet. m has only the
// streams of the promotion.
func (p *planner) advance(ctx context.Context, m *definition.Mirror, followers map[string]*follower) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	for i, st := range m.Streams {
		if err := p.store.Obstacle(m, &m.Streams[i]); err != nil {
			return err
		}
		if st.Stop != nil {
			continue
		}
		verdict := followers[st.Name].verdict.Load()
		if verdict == nil {
			return wait("the source to describe stream " + st.Name)
		}
		if *verdict != nil {
			return fmt.Errorf("stream %s: %w", st.Name, *verdict)
		}
		if !p.closedChecked(st.Name) {
			return wait("the closed shards of stream " + st.Name + " to be compared with the source's")
		}
	}
	var err error
	next := definition.Committing
	if m.Phase == definition.Draining {
		err = p.finishDraining(ctx, m, followers)
	} else if err = p.finishCatchingUp(ctx, m); m.Runnel != nil {
		next = definition.Draining
	}
	if errors.Is(err, errSourceChanged) {
		return p.enter(ctx, definition.Draining, func(*definition.Mirror) error { return nil })
	}
	if err != nil {
		return err
	}
	return p.enter(ctx, next, func(stored *definition.Mirror) error {
		same := func(a, b definition.Stream) bool { return a.Name == b.Name && (a.Stop == nil) == (b.Stop == nil) }
		if !slices.EqualFunc(stored.Promoting().Streams, m.Streams, same) {
			return wait("a stream that has just changed")
		}
		for i, st := range stored.Streams {
			if next == definition.Draining && st.Stop == nil && stored.Promotion.Covers(st.Name) {
				stored.Streams[i].Fenced, stored.Streams[i].Epoch = true, followers[st.Name].epoch.Load()
			}
		}
		return nil
	})
}

func (p *planner) enter(ctx context.Context, next definition.Phase, edit func(*definition.Mirror) error) error {
	err := p.store.Advance(ctx, p.m, func(m *definition.Mirror) error {
		m.Enter(next)
		return edit(m)
	})
	if err == nil {
		p.env.Logger.Info("a mirror has entered a new phase", "mirror", p.m.Name, "phase", next, "streams", cmp.Or(strings.Join(p.m.Promotion.Streams, ","), "all"))
	}
	return err
}

func (p *planner) finishCatchingUp(ctx context.Context, m *definition.Mirror) error {
	if err := p.checkCaughtUp(ctx, m); err != nil {
		return err
	}
	if err := p.CheckNumbers(ctx, m); err != nil {
		return err
	}
	if err := p.discover(ctx); err != nil && !definition.HasCode(err, stream.CodeLimitExceeded) {
		return err
	}
	if err := p.checkWriters(ctx, p.withRemaining(m)); err != nil {
		return err
	}
	// A table that cannot be copied must show before a source is stopped.
	checkpoints, err := p.copyFinalLeases(ctx, m)
	if err != nil {
		return err
	}
	if err := p.checkCaughtUp(ctx, m); err != nil || m.Runnel != nil { // those calls took time
		return err
	}
	return p.outnumberCheckpoints(ctx, m, checkpoints)
}

// CheckNumbers fails with CodeInvalidArgument if a copy could not issue greater sequence numbers than its source.
// That must show before a promotion commits, because it cannot be undone then. m has only the promotion's streams.
func (ps *Planners) CheckNumbers(ctx context.Context, m *definition.Mirror) error {
	return eachStream(ctx, m, func(ctx context.Context, st *definition.Stream) error {
		if local := ps.store.Copy(m, st.Name); local != nil {
			return ps.env.Broker.Mirrors().(mirror.Numbering).CheckPromotion(ctx, local.ID)
		}
		return nil
	})
}

// withRemaining adds the streams that a partial promotion leaves at the source to its view of the mirror. They
// are marked as stopped, as all streams are that do not switch.
func (p *planner) withRemaining(promoting *definition.Mirror) *definition.Mirror {
	m := *promoting
	m.Streams = slices.Clone(m.Streams)
	for _, st := range p.current().Streams {
		if !st.Left() && !m.Promotion.Covers(st.Name) {
			st.Stop = cmp.Or(st.Stop, &definition.Stop{})
			m.Streams = append(m.Streams, st)
		}
	}
	return &m
}

// copyFinalLeases copies the lease tables of a promotion. A multi-stream table can also name other streams.
func (p *planner) copyFinalLeases(ctx context.Context, promoting *definition.Mirror) ([]leases.Checkpoint, error) {
	m := *promoting
	m.Streams = p.current().Streams
	return p.secureCheckpoints(ctx, &m)
}

func (p *planner) finishDraining(ctx context.Context, m *definition.Mirror, followers map[string]*follower) error {
	if _, err := p.copyFinalLeases(ctx, m); err != nil {
		return err
	}
	if err := p.env.Broker.Cluster().ReadBarrier(ctx); err != nil {
		return err
	}
	return eachStream(ctx, m, func(ctx context.Context, st *definition.Stream) error {
		if p.store.Copy(m, st.Name) == nil { // it would be writable nowhere
			return p.release(ctx, st)
		}
		if st.Stop != nil {
			return p.store.Obstacle(m, st)
		}
		now, err := p.source.Inspect(ctx, st.Name)
		if definition.HasCode(err, stream.CodeNotFound) || err == nil && now.Role != followers[st.Name].remote.Role {
			return errSourceChanged
		}
		return err
	})
}

// checkCaughtUp returns nil if a Runnel source may be stopped, or if any other has been read to its end
// for the quiet time.
func (p *planner) checkCaughtUp(ctx context.Context, m *definition.Mirror) error {
	report, nowMs := p.board.Gather(ctx, m), p.env.Now().UnixMilli()
	for _, st := range m.Streams {
		if st.Stop != nil {
			continue
		}
		local := p.store.Copy(m, st.Name)
		if local == nil {
			return wait("the copy of stream " + st.Name)
		}
		for sh := range local.OpenShards {
			switch s := report.Shards[local.ID][sh.ID.Index]; {
			case s.Problem != "":
				return fmt.Errorf("stream %s: %s: %s", st.Name, sh.ID.Name(), s.Problem)
			case !s.Fresh(nowMs) || !s.CaughtUp && (m.Runnel == nil || nowMs-s.CompleteMs > closeEnoughMs):
				return wait("the copy of stream " + st.Name + " to catch up")
			case m.Runnel == nil && s.CompleteMs-max(s.QuietMs, m.Promotion.StartedMs) < m.Promotion.QuietMs:
				quiet := time.Duration(m.Promotion.QuietMs) * time.Millisecond
				return wait(fmt.Sprintf("stream %s to have no new record for %v; its producers must be stopped", st.Name, quiet))
			}
		}
	}
	return nil
}

// checkSource returns an error if the state of the source does not suit the mirror's phase.
func (f *follower) checkSource() error {
	switch state := f.remote.Role.State; {
	case f.phase != definition.Draining && state == mirror.Stopped:
		return errors.New(`another promotion has stopped the source; mirror the new primary or, if there is none, run "runnel mirror allow-writes" at the source`)
	case f.phase != definition.CatchingUp:
		return nil
	case state == mirror.Copying:
		return errors.New("the source is itself a copy; promote its mirror first, or promote this stream alone with --stream and --force")
	case f.plan.PendingShards > 0:
		return errPendingShards
	}
	return nil
}

// drain stops a Runnel source, and returns nil once the copy has all its records.
func (f *follower) drain(ctx context.Context, st *definition.Stream) error {
	source := f.source.Runnel
	if role := f.remote.Role; role.Epoch != st.Epoch && role.StoppedBy != f.m.Stopper() {
		f.env.Logger.Warn("aborting a promotion, because the source's operator or another mirror has taken over a stream", "mirror", f.m.Name, "stream", f.name)
		return cmp.Or[error](f.enter(ctx, definition.Aborting, func(*definition.Mirror) error { return nil }), wait("the abort"))
	}
	if !f.fenced || f.remote.Role.State != mirror.Stopped {
		f.fenced = false
		if err := f.awaitWriters(ctx); err != nil {
			return err
		}
		if err := source.StopWrites(ctx, f.remote.Stream); err != nil {
			return err
		}
		if err := source.StopStandby(ctx, f.remote.Stream); err != nil {
			return err
		}
		f.fenced = true
		return wait("the source's final state") // f.remote is from before the stop
	}
	if f.plan.PendingShards > 0 {
		return errPendingShards
	}
	progress, err := f.env.Broker.Mirrors().Progress(ctx, f.local.ID)
	if err != nil {
		return err
	}
	drained, err := source.Drained(ctx, f.remote.Stream, progress)
	if err == nil && !drained {
		return wait("the source's last records")
	}
	return err
}
