package datapipeline

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/batchsvc/internal/datapipeline/definition"
	"github.com/runnel-io/runnel/service/batchsvc/internal/runs"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/restorehold"
)

// A pipeline that polls or fails rests for a multiple of the time of its pass, so that it cannot keep the driver busy.
const restFactor, maxRest = 10, 30 * time.Second

// errStale ends a pass whose pipeline has been changed by a call or by another node.
var errStale = errors.New("the pipeline has changed")

// wait is what a pipeline's last pass was waiting for. Until that happens, the driver reads none of its rows.
type wait struct {
	changes int    // of the pipeline
	cluster string // of the pipeline
	until   time.Time
	runIDs  []string
	checks  map[string]time.Time // when to check preconditions again, by run ID
	behind  bool                 // some checks were put off, and go first in the next pass
}

func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// reconcile is runs.Driver.Reconcile. The error of one pipeline does not hold up the others.
func (s *Service) reconcile(ctx context.Context) (next time.Time, failure error) {
	previous := s.waits
	s.waits = map[string]wait{}
	for _, p := range s.pipelines.Cached().All {
		if p.Cluster == "" {
			continue
		}
		w, known := previous[p.ID]
		if !known || s.isOver(ctx, p, w) {
			var err error
			w, err = s.visit(ctx, p, w)
			failure = cmp.Or(failure, err)
		}
		s.waits[p.ID], next = w, earliest(next, w.until)
	}
	return next, failure
}

// visit makes one pass over a pipeline.
func (s *Service) visit(ctx context.Context, p *pipeline, previous wait) (wait, error) {
	x, began := pass{Service: s, pipeline: p, now: s.now()}, time.Now()
	x.wait = wait{changes: p.Changes, cluster: p.Cluster, checks: map[string]time.Time{}}
	if previous.changes == p.Changes {
		x.previous = previous
	}
	err := x.run(ctx)
	rested := s.env.Now().Add(min(restFactor*time.Since(began), maxRest))
	switch {
	case err == errStale || errors.As(err, new(*kv.ConditionError)):
		x.until, err = x.now, nil
	case err != nil:
		x.until, x.runIDs = rested.Add(time.Second), nil
	case x.until.After(x.now) && x.until.Before(rested):
		x.until = rested
	}
	return x.wait, err
}

func (s *Service) isOver(ctx context.Context, p *pipeline, w wait) bool {
	if w.changes != p.Changes || w.cluster != p.Cluster || !w.until.IsZero() && !s.env.Now().Before(w.until) {
		return true
	}
	return slices.ContainsFunc(w.runIDs, func(id string) bool {
		r, err := s.scheduler.Get(ctx, p.group(), id)
		return err != nil || r.Last().State.Ended()
	})
}

// pass advances one pipeline as far as it can go now.
//
// It submits runs before it records that it has, and only for instances that are stored. If it is interrupted in
// between, the next pass finds the runs by their IDs.
type pass struct {
	*Service
	*pipeline
	wait
	now      time.Time
	previous wait
	checking time.Duration // spent on preconditions
	revision uint64        // of the progress
	active   *version
	graph    *definition.Graph
}

func (x *pass) wakeAt(t time.Time) { x.until = earliest(x.until, t) }

func (x *pass) run(ctx context.Context) error {
	// Every call of the API rewrites the progress, so its revision also covers the definition that is read after it.
	row, err := x.env.KV.Get(ctx, runs.Partition, x.key(rowProgress))
	if err != nil {
		return err
	}
	g, err := kvdoc.Decode[progress](row)
	if g == nil {
		return err
	}
	if x.Cluster != restorehold.Cluster(x.env) {
		return x.stopCancelled(ctx, g)
	}
	if x.active, err = x.version(ctx, nil, x.pipeline, rowActive); err != nil {
		return err
	}
	x.revision, x.graph = row.Revision, x.resolve(x.pipeline, x.active)
	var failure error // such as the limit of runs, which must not keep other instances from ending
	for e, in := range g.instances {
		if before := *in; in.unfinished() {
			if err := x.advance(ctx, e, in); err != nil {
				*in, failure = before, cmp.Or(failure, err)
			}
		}
	}
	if g.Active && len(x.graph.Activities) > 0 {
		x.schedule(g)
	}
	g.trim()
	if value := kvdoc.Encode(g); !bytes.Equal(value, row.Value) {
		_, err = x.env.KV.Commit(ctx, runs.Partition, kv.Txn{If: []kv.Condition{x.unchanged()}, Put: []kv.Put{{Key: x.key(rowProgress), Value: value}}})
	}
	return cmp.Or(err, failure)
}

// stopCancelled is all that happens while a restore holds the pipeline. Otherwise the runs that the operator has
// cancelled could start when the cluster is resumed.
func (x *pass) stopCancelled(ctx context.Context, g *progress) (err error) {
	for e, in := range g.instances {
		if in.Requested != "" {
			err = cmp.Or(err, x.scheduler.Stop(ctx, x.group(), x.runID(e, in)))
		}
	}
	return err
}

func (x *pass) unchanged() kv.Condition {
	return kv.Condition{Key: x.key(rowProgress), Revision: x.revision}
}

// schedule resumes the instances that a deactivation has cancelled, and adds the next execution if it is due and fits.
// The next pass starts them.
func (x *pass) schedule(g *progress) {
	for _, in := range g.instances {
		if in.Resume && in.Status == statusCanceled {
			in.rerun(x.now)
			x.wakeAt(x.now)
		}
	}
	schedule, maxExecutions := x.graph.Schedule(g.FirstActivation)
	e := &execution{Interval: definition.Interval{Start: g.From, End: g.From}}
	if !schedule.OnDemand {
		e.Interval, g.Due = schedule.Next(g.From, 0)
	}
	if g.Due.IsZero() || g.Due.After(x.now) {
		x.wakeAt(g.Due)
		return
	}
	if executions, instances := g.load(); executions >= maxExecutions || instances+len(x.graph.Activities) > maxActiveInstances {
		return
	}
	for _, id := range x.graph.Activities {
		e.Instances = append(e.Instances, &instance{Activity: id, Status: statusWaiting, Started: x.now})
	}
	g.Executions, g.From, g.Due = append(g.Executions, e), e.Start.Add(time.Second), time.Time{}
	x.wakeAt(x.now)
}
