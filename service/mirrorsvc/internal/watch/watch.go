// Package watch raises an alarm when a promoted stream and its former source both take puts. It never stops
// either side, because only an operator knows which one the applications use.
package watch

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/connect"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/stream"
)

const (
	runnelInterval = 5 * time.Second
	// kinesisInterval is longer, because each shard takes a call that counts against the source's quotas.
	kinesisInterval = time.Minute
	checkTimeout    = 5 * time.Minute
)

// errEnded means that the two sides can no longer diverge, or that the watch cannot detect whether they do.
var errEnded = errors.New("the watch has ended")

// Watcher creates the workers of one node. All fields are required.
type Watcher struct {
	Env     *service.Env
	Store   *definition.Store
	Network *connect.Network
}

// Job returns the work for a version of a watch.
func (w Watcher) Job(stored *definition.Watch) *jobs.Job {
	m := &stored.Mirror
	return &jobs.Job{ID: "watch/" + m.ID, Version: m.Version, Partition: m.JobPartition(), Run: func(ctx context.Context) error {
		(&worker{Watcher: w, m: m, probes: map[string]*probe{}}).run(ctx)
		return nil
	}}
}

// worker checks the streams of one watch in turn.
type worker struct {
	Watcher
	m      *definition.Mirror
	source *connect.Source   // nil until its secrets have been read
	probes map[string]*probe // by stream name
}

func (w *worker) run(ctx context.Context) {
	defer func() {
		if w.source != nil {
			_ = w.source.Close() // it has only read
		}
	}()
	interval := runnelInterval
	if w.m.Runnel == nil {
		interval = kinesisInterval
	}
	for ; ctx.Err() == nil; retry.Sleep(ctx, interval) {
		if stored := w.Store.KnownWatch(w.m.ID); stored != nil && w.Env.Broker.Cluster().ReadBarrier(ctx) == nil {
			w.round(ctx, stored.Streams)
		}
	}
}

// round stores what has changed. The next round makes up for a write that fails.
func (w *worker) round(ctx context.Context, streams []definition.Watched) {
	for _, before := range streams {
		st := before
		err := w.check(ctx, &st)
		if ctx.Err() != nil {
			return
		}
		if err == nil || st.Problem == "" { // errors vary, and each would be a write
			st.Problem = definition.Text(err)
		}
		ended := errors.Is(err, errEnded)
		if st == before && !ended {
			continue
		}
		err = w.Store.EditWatch(ctx, w.m.ID, func(stored *definition.Watch) {
			if old := stored.Stream(st.Name); old != nil && ended {
				stored.Streams = slices.DeleteFunc(stored.Streams, func(other definition.Watched) bool { return other.Name == st.Name })
			} else if old != nil {
				*old = st
			}
		})
		if err == nil && before.AlarmMs == 0 && st.AlarmMs != 0 {
			w.Env.Logger.Warn("a stream that a mirror has promoted also takes puts at its source", "mirror", w.m.Name, "stream", st.Name)
		}
	}
}

// check updates st.
func (w *worker) check(ctx context.Context, st *definition.Watched) (err error) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	local := w.Store.CopyByID(st.Copy)
	if local == nil || local.Role.Mirror != w.m.ID { // it has been deleted, or has become the copy of another
		return errEnded
	}
	if w.source == nil {
		source, err := w.Network.Open(w.m)
		if err != nil {
			return err
		}
		w.source = source
	}
	if w.source.Runnel == nil {
		return w.checkKinesis(ctx, st, local)
	}
	return w.checkRunnel(ctx, st, local)
}

// inspect returns errEnded if the source's stream is gone.
func (w *worker) inspect(ctx context.Context, st *definition.Watched) (mirror.Local, error) {
	remote, err := w.source.Inspect(ctx, st.Name)
	if definition.HasCode(err, stream.CodeNotFound) || err == nil && remote.Identity != st.Identity {
		err = errEnded
	}
	return remote, err
}

// checkRunnel keeps watching a stopped source, because its operator can restart it.
func (w *worker) checkRunnel(ctx context.Context, st *definition.Watched, local *definition.Copy) error {
	remote, err := w.inspect(ctx, st)
	if err != nil {
		return err
	}
	if w.Store.Loops(ctx, &remote) {
		return errEnded
	}
	// A switch back stops this side before it starts the other, so this side must be read last.
	if remote.Role.State == mirror.Writable {
		if err := w.Env.Broker.Cluster().ReadBarrier(ctx); err != nil {
			return err
		}
		local = w.Store.CopyByID(local.ID)
	}
	if remote.Role.State != mirror.Writable || local == nil || local.Role.State != mirror.Writable {
		st.AlarmMs = 0
		return nil
	}
	if st.AlarmMs == 0 {
		st.AlarmMs = w.Env.Now().UnixMilli()
	}
	_ = w.source.Runnel.ReportPromotion(ctx, remote.Stream, w.m.Name) // an older source lacks the call
	return nil
}
