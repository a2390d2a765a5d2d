package status

import (
	"cmp"
	"context"
	"errors"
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
)

// view is everything that a status is computed from, except the state of the shards.
type view struct {
	*Board
	Report
	m     *definition.Mirror
	marks definition.Marks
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
	// Taking the time first keeps a slow node from adding to the lag of the others.
	return &view{Board: b, m: m, marks: marks, nowMs: b.env.Now().UnixMilli(), Report: b.Gather(ctx, m)}, err
}

func (v *view) mirror(ctx context.Context) *runnelv1.Mirror {
	m := v.m
	out := &runnelv1.Mirror{
		Name: m.Name, Spec: m.Spec.Message(), CreatedMs: m.CreatedMs, State: v.state(), Standby: m.Runnel != nil, PausedByRestore: v.store.Restored(m),
		Problem: v.Plan.Problem, StreamCount: uint32(len(m.Streams)), Streams: v.streams(ctx), Progress: &runnelv1.MirrorProgress{CaughtUp: true},
	}
	running := slices.ContainsFunc(out.Streams, func(s *runnelv1.MirrorStream) bool { return s.GetState() != stopped })
	for _, s := range out.Streams {
		if s.GetState() != stopped || !running { // its lag would hide that of the others
			add(out.Progress, s.GetProgress())
		} else {
			out.Progress.CopiedRecords += s.GetProgress().GetCopiedRecords()
		}
		if out.Problem == "" && s.GetProblem() != "" {
			out.Problem = "stream " + s.GetName() + ": " + s.GetProblem()
		}
	}
	finish(out.Progress)
	if !running && len(m.Streams) > 0 && out.State == runnelv1.MirrorState_MIRROR_STATE_COPYING {
		out.State = stopped
	}
	for _, g := range m.Gaps {
		if !g.Acknowledged {
			out.UnacknowledgedGaps++
		}
	}
	for _, name := range m.Spec.LeaseTables {
		if table, ok := v.Plan.Leases[name]; ok || !m.Phase.Committed() {
			out.LeaseTables = append(out.LeaseTables, table.Message(name))
		}
	}
	if p := m.Promotion; m.Phase != definition.Following {
		out.Promotion = &runnelv1.MirrorPromotion{Forced: p.Forced, StartedMs: p.StartedMs, FinishedMs: p.FinishedMs, WaitingFor: v.Plan.Waiting}
	}
	return out
}

func (v *view) state() runnelv1.MirrorState {
	switch {
	case v.store.Paused(v.m):
		return runnelv1.MirrorState_MIRROR_STATE_PAUSED
	case v.m.Phase == definition.Following:
		return runnelv1.MirrorState_MIRROR_STATE_COPYING
	case v.m.Phase == definition.Aborting:
		return runnelv1.MirrorState_MIRROR_STATE_ABORTING
	case v.m.Phase == definition.Promoted:
		return runnelv1.MirrorState_MIRROR_STATE_PROMOTED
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
	plan, local, committed := v.Plan.Streams[st.Name], v.store.Copy(v.m, st.Name), v.m.Phase.Committed()
	out := &runnelv1.MirrorStream{Name: st.Name, LocalName: v.store.LocalName(v.m, st.Name), State: v.state(), Problem: plan.Problem}
	switch {
	case st.Retired():
		out.State, out.Problem = stopped, "the source has no such stream; resume the mirror once it does"
	case st.Stop != nil && !committed:
		out.State, out.Problem = stopped, st.Stop.Message+"; "+st.Stop.Remedy()
	case committed && local == nil && (st.Stop != nil || st.Copy == 0):
		out.State, out.Problem = stopped, "it had no copy, so the promotion left it out"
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
		out.Problem = cmp.Or(out.Problem, definition.Text(v.addShards(ctx, out, local, plan)))
	}
	if committed || st.Retired() {
		out.Progress = v.final(st.Records)
	}
	finish(out.Progress)
	return out
}

// addShards fills in the shards of a stream and their sum, and returns the first problem.
func (v *view) addShards(ctx context.Context, out *runnelv1.MirrorStream, local *definition.Copy, plan StreamPlan) (problem error) {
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
			s := v.shard(sh, p, succeeded[int64(p.Shard)])
			out.Shards = append(out.Shards, s)
			add(out.Progress, finish(s.Progress))
			if problem == nil && s.Problem != "" {
				problem = errors.New(s.ShardId + ": " + s.Problem)
			}
		}
	}
	return problem
}

func (v *view) shard(sh definition.Shard, p mirror.Progress, succeeded bool) *runnelv1.MirrorShard {
	out := &runnelv1.MirrorShard{ShardId: sh.ID.Name(), Closed: p.Closed, LastCopied: place(definition.Numbered(sh, p.Copied))}
	switch seen := v.Shards[sh.ID.Stream][p.Shard]; {
	case v.m.Phase.Committed():
		out.Progress = v.final(p.CopiedRecords)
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
func (v *view) final(records uint64) *runnelv1.MirrorProgress {
	if v.m.Promotion.Forced {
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
