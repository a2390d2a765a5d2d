package planner

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/wake"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/lineage"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/standby"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/status"
	"github.com/runnel-io/runnel/stream"
)

// follower keeps one copy like its source, apart from the records.
type follower struct {
	*planner
	name    string
	phase   definition.Phase // of this stream, which a partial promotion may leave out
	poke    wake.Signal
	ended   sync.Map              // the indexes of open shards that have been copied to their ends
	verdict atomic.Pointer[error] // of the last step; see step
	epoch   atomic.Uint32         // of the source's role when the stream was last ready

	// Only run uses the rest.
	remote, local mirror.Local
	plan          status.StreamPlan
	brokenSince   time.Time
	rejected      map[string]rejection // by setting
	inventory     *definition.Inventory
	fenced        bool // the source has stopped
}

func (f *follower) shardEnded(index uint32) {
	if _, known := f.ended.LoadOrStore(index, true); !known {
		f.poke.Notify()
	}
}

func (f *follower) run(ctx context.Context) {
	defer func() { f.followers.CompareAndDelete(f.local.ID, f) }()
	for ctx.Err() == nil {
		var err error = wait("the stream to be stored")
		if st := f.current().Stream(f.name); st != nil {
			if st.Stop != nil {
				return
			}
			err = f.step(ctx, st)
		}
		if stop, ok := errors.AsType[*definition.Stop](err); ok {
			err = cmp.Or(f.store.Stop(ctx, f.m, f.name, stop), err)
		}
		if f.plan.Problem = ""; !isWait(err) {
			f.plan.Problem = definition.Text(err)
		}
		f.board.EditPlan(f.m, func(p *status.Plan) { p.Streams[f.name] = f.plan })
		if err == nil {
			f.epoch.Store(f.remote.Role.Epoch)
		}
		f.verdict.Store(&err)
		if err == nil && f.phase == definition.Draining {
			f.wake.Notify()
			return // finishDraining reads f.remote from here on
		}
		select {
		case <-time.After(f.pause(err)):
		case <-f.poke:
		case <-ctx.Done():
		}
	}
}

// pause keeps the cost of following a source about the same, however many streams and shards it has.
func (f *follower) pause(err error) time.Duration {
	streams, shards := time.Duration(len(f.current().Streams)), time.Duration(len(f.remote.Shards))
	switch {
	case f.source.Runnel == nil && err == nil && f.phase == definition.Following:
		return max(10, streams) * time.Second
	case f.source.Runnel == nil:
		return max(3, streams) * time.Second
	case isWait(err) && f.phase != definition.Following:
		return promotionInterval
	}
	return max(time.Second, streams*20*time.Millisecond, shards*2*time.Millisecond)
}

// step looks at both sides and acts on the difference. During a promotion, nil means that the stream is
// ready for the next phase.
func (f *follower) step(ctx context.Context, st *definition.Stream) error {
	if err := f.turns.Acquire(ctx, 1); err != nil {
		return err
	}
	defer f.turns.Release(1)
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if err := f.look(ctx, st); err != nil {
		return err
	}
	if f.remote.KeyID != "" && f.local.KeyID == "" && !f.m.Spec.AcceptsEncrypted() {
		return definition.ErrEncrypted
	}
	if err := f.reshard(ctx); err != nil {
		return err
	}
	if f.phase == definition.Draining {
		if err := f.drain(ctx, st); err != nil {
			return err
		}
	}
	if err := f.followRest(ctx); err != nil {
		return err
	}
	return f.checkSource()
}

// look describes both sides, and creates the copy if there is none yet.
func (f *follower) look(ctx context.Context, st *definition.Stream) (err error) {
	local, err := f.env.Broker.Mirrors().Describe(ctx, f.store.LocalName(f.m, f.name))
	missing := definition.HasCode(err, stream.CodeNotFound)
	switch {
	case err != nil && !missing:
		return err
	case st.Copy != 0 && local.ID != st.Copy:
		return definition.ErrCopyDeleted
	}
	switch f.remote, err = f.source.Inspect(ctx, f.name); {
	case definition.HasCode(err, stream.CodeNotFound):
		return definition.ErrSourceDeleted
	case err != nil:
		return definition.StopIfInvalid(err)
	case st.Copy == 0 && f.store.Loops(ctx, &f.remote):
		return definition.ErrLoop
	case missing:
		if local, err = f.create(ctx); err != nil {
			return err
		}
	case local.Role.Mirror != f.m.ID && st.Copy != 0 && f.source.Runnel != nil:
		if local, err = f.rejoin(ctx, local); err != nil {
			return err
		}
	case local.Role.Mirror != f.m.ID:
		return definition.ErrNameTaken
	}
	f.local = local
	f.followers.Store(local.ID, f)
	if st.Copy == 0 {
		err = f.store.AdvanceStream(ctx, f.m, f.name, func(st *definition.Stream) { st.Copy, st.Identity = local.ID, local.Role.Source })
	}
	if err == nil && f.remote.Identity != local.Role.Source {
		return definition.ErrRecreated
	}
	return err
}

func (f *follower) create(ctx context.Context) (_ mirror.Local, err error) {
	c := mirror.Create{Mirror: f.m.ID, Stream: f.remote.Stream}
	c.Stream.Name, c.Stream.Tags = f.store.LocalName(f.m, f.name), userTags(f.remote.Tags)
	if c.Stream.KeyID = f.m.Spec.KeyID; f.remote.KeyID != "" && !f.m.Spec.AcceptsEncrypted() {
		return mirror.Local{}, definition.ErrEncrypted
	}
	if c.Stream.Shards, err = lineage.First(f.remote.Shards); err != nil {
		return mirror.Local{}, f.broken(err)
	}
	id, err := f.env.Broker.Mirrors().Create(ctx, c)
	if err != nil {
		return mirror.Local{}, definition.StopIfInvalid(err)
	}
	local, err := f.env.Broker.Mirrors().Describe(ctx, c.Stream.Name)
	if err == nil && local.ID != id {
		err = definition.ErrCopyDeleted
	}
	return local, err
}

// followRest applies the source's settings and consumers, and stores what could not be applied.
func (f *follower) followRest(ctx context.Context) error {
	lacking, unsettled := f.followSettings(ctx)
	report, err := f.followConsumers(ctx)
	if err != nil {
		return err
	}
	v := definition.Inventory{Stream: f.name, Mirrored: report.Mirrored, NotMirrored: slices.Concat(lacking, report.NotMirrored)}
	if !v.Equal(f.inventory) {
		if err := f.store.SetInventory(ctx, f.m, v); err != nil {
			return err
		}
		f.inventory = &v
	}
	if f.phase != definition.Following {
		return cmp.Or(unsettled, report.Obstacle)
	}
	return unsettled
}

func (f *follower) followConsumers(ctx context.Context) (standby.Report, error) {
	none := func(reason string) standby.Report {
		return standby.Report{NotMirrored: []standby.Item{{Kind: "consumer groups, queues, triggers and delivery streams", Reason: reason}}}
	}
	if f.source.Runnel == nil {
		return none("the Kinesis API does not show them"), nil
	}
	snapshot, err := f.source.Runnel.Snapshot(ctx, f.remote.Stream)
	if definition.HasCode(err, stream.CodeAccessDenied) {
		const reason = "the mirror's credentials are not those of an operator of the source"
		if f.phase == definition.Following {
			return none(reason), nil
		}
		err = stream.Wrap(stream.CodeAccessDenied, err, reason+", so it cannot be stopped")
	}
	if err != nil {
		return standby.Report{}, err
	}
	return f.standby.Apply(ctx, standby.Target{Stream: f.local.Name, Mirror: f.m.ID, Owner: f.m.Owner}, snapshot)
}
