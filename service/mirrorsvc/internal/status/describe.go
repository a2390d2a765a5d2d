package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/supervise"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/stream"
)

const (
	// progressTimeout keeps a data group without a leader from failing the whole status.
	progressTimeout = 3 * time.Second
	stopped         = runnelv1.MirrorState_MIRROR_STATE_STOPPED
	promoted        = runnelv1.MirrorState_MIRROR_STATE_PROMOTED
	dropped         = runnelv1.MirrorState_MIRROR_STATE_DROPPED
)

// view is everything that a status is computed from, except the state of the shards.
type view struct {
	*Board
	Report
	m     *definition.Mirror
	marks definition.Marks
	watch *definition.Watch // may be nil
	nowMs int64
}

// Describe returns the status of a mirror with all its streams and shards, but without inventories.
func (b *Board) Describe(ctx context.Context, m *definition.Mirror) (*runnelv1.Mirror, error) {
	v, err := b.view(ctx, m)
	if err != nil {
		return nil, err
	}
	return v.mirror(ctx), nil
}

func (b *Board) view(ctx context.Context, m *definition.Mirror) (*view, error) {
	marks, err := b.store.Marks(ctx, m)
	if err == nil {
		err = b.env.Broker.Cluster().ReadBarrier(ctx)
	}
	if err == nil {
		_, err = b.store.AllWatches(ctx)
	}
	// Taking the time first keeps a slow node from adding to the lag of the others.
	return &view{Board: b, m: m, marks: marks, watch: b.store.KnownWatch(m.ID), nowMs: b.env.Now().UnixMilli(), Report: b.Gather(ctx, m)}, err
}

func (v *view) mirror(ctx context.Context) *runnelv1.Mirror {
	m := v.m
	out := &runnelv1.Mirror{
		Name: m.Name, Spec: m.Spec.Message(), CreatedMs: m.CreatedMs, State: v.state(m.Phase), Standby: m.Runnel != nil, PausedByRestore: v.store.Restored(m),
		Problem: v.Plan.Problem, StreamCount: uint32(len(m.Streams)), Streams: v.streams(ctx), Progress: &runnelv1.MirrorProgress{CaughtUp: true},
		Warnings: v.warnings(),
	}
	running := slices.ContainsFunc(out.Streams, func(s *runnelv1.MirrorStream) bool { return s.GetState() != stopped && !left(s) })
	for _, s := range out.Streams {
		if !left(s) && (s.GetState() != stopped || !running) { // its lag would hide the other streams' lag
			add(out.Progress, s.GetProgress())
		} else {
			out.Progress.CopiedRecords += s.GetProgress().GetCopiedRecords()
		}
		if out.Problem == "" && s.GetProblem() != "" {
			out.Problem = "stream " + s.GetName() + ": " + s.GetProblem()
		}
	}
	finish(out.Progress)
	anyStopped := slices.ContainsFunc(out.Streams, func(s *runnelv1.MirrorStream) bool { return s.GetState() == stopped })
	if !running && anyStopped && out.State == runnelv1.MirrorState_MIRROR_STATE_COPYING {
		out.State = stopped
	}
	for _, g := range m.Gaps {
		if !g.Acknowledged {
			out.UnacknowledgedGaps++
		}
	}
	for _, name := range m.Spec.LeaseTables {
		if table, ok := v.Plan.Leases[name]; ok || !m.Ended() {
			out.LeaseTables = append(out.LeaseTables, table.Message(name))
		}
	}
	if m.Phase != definition.Following {
		out.Promotion = promotion(&m.Promotion)
		out.Promotion.WaitingFor = v.Plan.Waiting
	}
	return out
}

func promotion(p *definition.Promotion) *runnelv1.MirrorPromotion {
	return &runnelv1.MirrorPromotion{Forced: p.Forced, StartedMs: p.StartedMs, FinishedMs: p.FinishedMs, Streams: p.Streams}
}

// left reports whether a stream has been promoted alone or dropped.
func left(s *runnelv1.MirrorStream) bool { return s.GetPromotion() != nil || s.GetState() == dropped }

func (v *view) warnings() []string {
	if v.m.Ended() && !v.store.CanWatch() {
		return []string{`no alarm is raised if the source takes puts too, because this cluster's upgrade is not finalized`}
	}
	return v.m.Warnings()
}

func (v *view) state(phase definition.Phase) runnelv1.MirrorState {
	switch {
	case phase == definition.Promoted:
		return promoted
	case v.store.Paused(v.m):
		return runnelv1.MirrorState_MIRROR_STATE_PAUSED
	case phase == definition.Following:
		return runnelv1.MirrorState_MIRROR_STATE_COPYING
	case phase == definition.Aborting:
		return runnelv1.MirrorState_MIRROR_STATE_ABORTING
	}
	return runnelv1.MirrorState_MIRROR_STATE_PROMOTING
}

func (v *view) streams(ctx context.Context) []*runnelv1.MirrorStream {
	ctx, cancel := context.WithTimeout(ctx, progressTimeout)
	defer cancel()
	all := make([]*runnelv1.MirrorStream, len(v.m.Streams))
	var g errgroup.Group
	g.SetLimit(16)
	for i := range all {
		g.Go(supervise.ErrFunc(ctx, func() error {
			all[i] = v.stream(ctx, &v.m.Streams[i])
			return nil
		}))
	}
	_ = g.Wait() // a panic has already failed the caller's scope
	return all
}

func (v *view) stream(ctx context.Context, st *definition.Stream) *runnelv1.MirrorStream {
	plan, local, committed := v.Plan.Streams[st.Name], v.store.Copy(v.m, st.Name), v.m.PhaseOf(st).Committed()
	out := &runnelv1.MirrorStream{Name: st.Name, LocalName: v.store.LocalName(v.m, st.Name), State: v.state(v.m.PhaseOf(st)), Problem: plan.Problem}
	switch {
	case st.Promotion != nil:
		out.Promotion, out.Note = promotion(st.Promotion), st.Stop.Message
	case st.Stopped(definition.Dropped) && local == nil:
		out.State, out.Progress = dropped, finish(&runnelv1.MirrorProgress{CaughtUp: true})
		if !v.m.Ended() {
			out.Note = fmt.Sprintf(`"runnel mirror resume %s --stream %s" copies it again`, v.m.Name, st.Name)
		}
		return out
	case st.Retired():
		out.State, out.Problem = stopped, "the source has no such stream; resume the mirror once it does, or drop the stream"
	case st.Stop != nil && !committed:
		out.State, out.Problem = stopped, st.Stop.Message+"; "+v.m.Remedy(st)
	case committed && local == nil && (st.Stop != nil || st.Copy == 0):
		out.State, out.Problem = stopped, "it had no copy, so the promotion left it out"
	case st.DeletedAtSource():
		out.Note = st.Stop.Message
	}
	if out.Note != "" {
		out.Note += "; its copy was promoted with the records that it had"
		if !cmp.Or(st.Promotion, &v.m.Promotion).Forced {
			out.Note += ", and its mirrored queues, triggers, delivery streams and SQL applications were deleted"
		}
	}
	if watched := v.watch.Stream(st.Name); watched != nil && watched.AlarmMs != 0 {
		problem, remedy := bothWritable(v.watch, watched)
		out.Problem = problem + "; " + remedy
	}
	for _, g := range v.m.Gaps {
		if g.Stream == st.Name {
			out.Gaps = append(out.Gaps, &runnelv1.MirrorGap{
				ShardId: g.Shard, After: place(g.After), Before: place(g.Before), Certain: g.Certain, Acknowledged: g.Acknowledged,
			})
		}
	}
	out.Progress = &runnelv1.MirrorProgress{LagMs: max(0, v.nowMs-cmp.Or(v.marks[st.Copy], v.m.CreatedMs)), LagRecords: -1}
	if local != nil {
		out.Problem = cmp.Or(out.Problem, definition.Text(v.addShards(ctx, out, st, local, plan)))
	}
	if committed || st.Retired() {
		out.Progress = v.final(st, st.Records)
	}
	finish(out.Progress)
	return out
}

// addShards fills in the shards of a stream and their sum, and returns the first problem.
func (v *view) addShards(ctx context.Context, out *runnelv1.MirrorStream, st *definition.Stream, local *definition.Copy, plan StreamPlan) (problem error) {
	progress, err := v.env.Broker.Mirrors().Progress(ctx, local.ID)
	if err != nil {
		return stream.Wrap(stream.CodeUnavailable, err, "cannot read the state of the copy")
	}
	out.Progress = &runnelv1.MirrorProgress{LagRecords: plan.PendingRecords, Estimated: plan.PendingShards > 0, CaughtUp: plan.PendingShards == 0}
	local = cmp.Or(v.store.CopyByID(local.ID), local) // now it has every shard of progress
	succeeded := map[int64]bool{}                     // a closed shard is finished only once its children are in the list
	for _, p := range progress {
		if sh, ok := local.Shard(p.Shard); ok {
			succeeded[sh.Parent], succeeded[sh.Adjacent] = true, true
		}
	}
	for _, p := range progress {
		if sh, ok := local.Shard(p.Shard); ok {
			s := v.shard(st, sh, p, succeeded[int64(p.Shard)])
			out.Shards = append(out.Shards, s)
			add(out.Progress, finish(s.Progress))
			if problem == nil && s.Problem != "" {
				problem = errors.New(s.ShardId + ": " + s.Problem)
			}
		}
	}
	return problem
}

func (v *view) shard(st *definition.Stream, sh definition.Shard, p mirror.Progress, succeeded bool) *runnelv1.MirrorShard {
	out := &runnelv1.MirrorShard{ShardId: sh.ID.Name(), Closed: p.Closed, LastCopied: place(definition.Numbered(sh, p.Copied))}
	switch seen := v.Shards[sh.ID.Stream][p.Shard]; {
	case v.m.PhaseOf(st).Committed():
		out.Progress = v.final(st, p.CopiedRecords)
	case succeeded:
		out.Progress = &runnelv1.MirrorProgress{CopiedRecords: p.Records, CaughtUp: true}
	default:
		fresh := seen.Fresh(v.nowMs) && v.store.Copying(v.m)
		completeMs := max(seen.CompleteMs, v.marks[sh.ID.Stream], p.Copied.ArrivedMs, sh.OpenedMs)
		out.Node, out.Problem, out.Progress = seen.Node, seen.Problem, &runnelv1.MirrorProgress{
			LagMs: max(0, v.nowMs-completeMs), LagRecords: seen.Behind, Estimated: seen.Estimated || !fresh,
			CopiedRecords: p.Records, CaughtUp: fresh && seen.CaughtUp,
		}
		if seen.ReadMs == 0 || seen.Behind == 0 && !fresh {
			out.Progress.LagRecords = -1
		}
	}
	return out
}

// final is the progress after a promotion. Nobody knows what a forced one has left behind.
func (v *view) final(st *definition.Stream, records uint64) *runnelv1.MirrorProgress {
	if cmp.Or(st.Promotion, &v.m.Promotion).Forced {
		return &runnelv1.MirrorProgress{CopiedRecords: records, LagRecords: -1}
	}
	return &runnelv1.MirrorProgress{CopiedRecords: records, CaughtUp: true}
}

func add(sum, part *runnelv1.MirrorProgress) {
	sum.LagMs, sum.CopiedRecords = max(sum.LagMs, part.GetLagMs()), sum.CopiedRecords+part.GetCopiedRecords()
	sum.Estimated, sum.CaughtUp = sum.Estimated || part.GetEstimated(), sum.CaughtUp && part.GetCaughtUp()
	if sum.LagRecords < 0 || part.GetLagRecords() < 0 {
		sum.LagRecords = -1
	} else {
		sum.LagRecords += part.GetLagRecords()
	}
}

// finish sets the fields that follow from the others.
func finish(p *runnelv1.MirrorProgress) *runnelv1.MirrorProgress {
	switch copied := float64(p.CopiedRecords); {
	case p.LagRecords < 0:
		p.Estimated = true
	case p.LagRecords == 0:
		p.BacklogDone = 1
	default:
		p.BacklogDone = copied / (copied + float64(p.LagRecords))
	}
	return p
}

func place(p mirror.Place) *runnelv1.MirrorPlace {
	if p == (mirror.Place{}) {
		return nil
	}
	return &runnelv1.MirrorPlace{SequenceNumber: p.Number, ArrivedMs: p.ArrivedMs}
}

// Message returns the form of the API.
func (t LeaseTable) Message(name string) *runnelv1.MirrorLeaseTable {
	return &runnelv1.MirrorLeaseTable{Name: name, Leases: uint32(t.Leases), HeldBack: uint32(t.HeldBack), CopiedMs: t.CopiedMs, Problem: t.Problem}
}
