// Package metricsvc serves CloudWatch: the built-in metrics of AWS/Kinesis, AWS/Firehose, AWS/Lambda and
// AWS/KinesisAnalytics, the custom metrics that users put, and alarms on both.
//
// Each node adds the samples that it receives to chunks in its memory. It saves the chunks of custom
// metrics to the key-value store in batches. Built-in metrics go to files of the node, so that stream traffic
// needs no key-value store. A query adds up the chunks of all nodes and of the store, where markers show what a
// node that is gone may not have saved. See docs/internals/design/services.md#cloudwatch-metrics.
package metricsvc

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/wake"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/formatgate"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/metricsvc/internal/cloudwatch"
	"github.com/runnel-io/runnel/service/metricsvc/internal/series"
	"github.com/runnel-io/runnel/service/metricsvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

const (
	saveEvery       = 5 * time.Second
	saveTimeout     = 30 * time.Second
	lastSaveTimeout = 3 * time.Second // a cluster that stops as a whole may have no quorum left
	// markerWait is how long a put that no marker covers waits for a save.
	markerWait = time.Second
	// A saved chunk stays in memory for idleMs, so that a metric in regular use has one row an hour.
	idleMs = 10 * series.MinuteMs

	archiveEvery = time.Minute

	firstExpiry = 5 * time.Minute
	expireEvery = time.Hour
)

var errStopped = stream.Errorf(stream.CodeUnavailable, "The node is shutting down. Try again.")

type metrics struct {
	env      *service.Env
	log      *slog.Logger
	local    *Recorder
	store    store.Store
	exporter *exporter
	loops    []func(context.Context) // that Register adds to the work of Run
	saveNow  wake.Signal             // signals that a put waits for a save

	absences       absences
	embeddedWarned atomic.Pointer[time.Time]
	listWarned     atomic.Pointer[time.Time]
	saving         sync.Mutex // keeps the calls of store.Save from overlapping

	saveFailing  bool  // used only by Run
	namesSavedMs int64 // likewise

	admit   sync.Mutex
	stopped bool
}

// New returns the service for a node's Recorder, and sets env.ExtractMetrics.
func New(env *service.Env, r *Recorder) service.Service {
	env.Memory.OnBalance(supervise.Func(r.monitor.Context(context.Background()), func() { r.balance(env.Memory.Share(memory.Metrics)) }))
	s := &metrics{
		env: env, log: env.Logger.With("part", "cloudwatch"), local: r,
		store: store.Store{KV: env.KV, NodeID: env.NodeID}, exporter: newExporter(env.Now), saveNow: wake.New(),
	}
	env.ExtractMetrics = s.extractEmbedded
	return s
}

func (s *metrics) Register(r *service.Registry) error {
	alarms := s.newAlarms()
	s.loops = append(s.loops, alarms.Run)
	r.WhileDisabled(s.local.collectLoop)
	states, failures := alarms.Collectors()
	for _, protocol := range cloudwatch.Services(s, alarms, s.env.Now) {
		r.AWS(protocol)
	}
	return errors.Join(r.Metrics().Register(s.exporter), r.Metrics().Register(s.ownMetrics()), r.Metrics().Register(states), r.Metrics().Register(failures))
}

// Put implements cloudwatch.Backend.
func (s *metrics) Put(data []series.Datum) error {
	defer s.local.wake.Notify()
	next, fallBack, err := s.add(data)
	if fallBack != nil && (next == nil || !s.await(next)) {
		fallBack()
	}
	return err
}

// await has a round begin at once, and reports whether it has saved everything within markerWait.
func (s *metrics) await(r *round) bool {
	s.saveNow.Notify()
	s.local.wake.Notify()
	select {
	case <-r.done:
		return r.saved
	case <-time.After(markerWait):
		return false
	}
}

// add adds data to the table, which can exceed its limit by one request. It returns the results of markers.note.
func (s *metrics) add(data []series.Datum) (next *round, fallBack func(), err error) {
	s.admit.Lock()
	defer s.admit.Unlock()
	if s.stopped {
		return nil, nil, errStopped
	}
	if s.local.custom.Status().Bytes >= s.local.customBytes() {
		return nil, nil, &awsapi.Error{Code: awsapi.CodeThrottling, Message: "The node's buffer for metric data is full. Try again in a few seconds."}
	}
	nowMs := s.env.Now().UnixMilli()
	s.local.custom.Add(nowMs, data...)
	s.exporter.add(data)
	next, fallBack = s.local.markers.note(data, nowMs)
	return next, fallBack, nil
}

func (s *metrics) Run(ctx context.Context) error {
	expiry := jobs.Task{
		Schedule: jobs.Every(expireEvery), First: firstExpiry, Run: s.expire,
		Logger: s.log, Warning: "cannot delete expired custom metrics; retrying in an hour",
	}
	if s.local.markers.unreported.Load() {
		s.local.wake.Notify()
	}
	archiving := jobs.Task{
		Schedule: jobs.Every(archiveEvery), Run: s.saveBuiltIn,
		Logger: s.log, Warning: "cannot save the names of the built-in metrics; retrying in a minute",
	}
	watchAbsences := func(ctx context.Context) { s.absences.watch(ctx, s.local.cluster) }
	jobs.Run(ctx, append(slices.Clip(s.loops), s.saveLoop, expiry.Repeat, archiving.Repeat, s.watchMembers, watchAbsences)...)

	s.admit.Lock()
	s.stopped = true // nothing would save what is put after this
	s.admit.Unlock()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastSaveTimeout)
	defer cancel()
	err := s.saveRound(ctx, math.MaxInt64)
	if isConflict(err) { // the transaction that saveLoop abandoned has been applied
		err = s.saveRound(ctx, math.MaxInt64)
	}
	if unsaved := s.local.custom.Status().Unsaved; unsaved > 0 {
		s.log.Warn("stopping with unsaved custom metrics", "data", unsaved, "error", err)
	} else if err != nil {
		s.log.Info("cannot record that all custom metrics are saved; queries of this time will be partial", "error", err)
	}
	return nil
}

// saveLoop sleeps until there are samples, and then handles them at most once in saveEvery, unless
// a put waits.
func (s *metrics) saveLoop(ctx context.Context) {
	defer s.local.wake.Notify() // after a panic, the next attempt must handle the samples
	for {
		select {
		case <-s.local.wake:
		case <-ctx.Done():
			return
		}
		select {
		case <-s.saveNow: // this round serves the put that waits
		default:
		}
		s.local.collect()
		s.save(ctx)
		select {
		case <-time.After(saveEvery):
		case <-s.saveNow:
		case <-ctx.Done():
			return
		}
	}
}

// saveRound saves the custom metrics, and then the markers for those that are put after nowMs.
func (s *metrics) saveRound(ctx context.Context, nowMs int64) error {
	s.saving.Lock()
	defer s.saving.Unlock()
	r, saved := s.local.markers.begin(nowMs), false
	defer func() {
		if s.local.markers.finish(r, saved) {
			s.local.wake.Notify()
		}
	}()
	err := s.store.Save(ctx, &s.local.custom)
	if err == nil {
		err = s.store.SaveMarkers(ctx, r.write, r.remove)
	}
	saved = err == nil
	return err
}

// save saves the custom metrics and makes room for more.
func (s *metrics) save(ctx context.Context) {
	table, half := &s.local.custom, s.local.customBytes()/2
	bounded, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	err := s.saveRound(bounded, s.env.Now().UnixMilli())
	if err != nil && ctx.Err() == nil {
		if !s.saveFailing {
			s.log.Warn("cannot save custom metrics; keeping them in memory and retrying", "error", err)
		}
		if stream.CodeOf(err) == stream.CodeInvalidArgument {
			// The cluster is not finalized, which can last for days. Puts must keep working meanwhile.
			s.local.dropped.Add(table.Discard(s.firstHour(), half))
		}
	}
	s.saveFailing = err != nil
	if table.Status().Bytes > half {
		table.Release(math.MaxInt64)
	}
}

// saveBuiltIn saves the built-in samples to the node's disk. It also saves their names to the store, once
// an hour for each, so that they can be listed while this node is down.
func (s *metrics) saveBuiltIn(ctx context.Context) error {
	s.local.saveBuiltIn(false)
	if !s.savesNames() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	nowMs := s.local.cluster.NowMs()
	err := s.store.SaveNames(ctx, s.local.builtIn.Begun(s.namesSavedMs))
	if err == nil {
		s.namesSavedMs = nowMs
	}
	return err
}

// savesNames is false if saving would create the store's groups, or concern a node of an older release.
func (s *metrics) savesNames() bool {
	return s.env.KV.InUse() && s.local.cluster.Topology().Version >= formatgate.Version7
}

// firstHour returns the oldest hour within the retention of custom metrics.
func (s *metrics) firstHour() int64 {
	return max(0, s.env.Now().UnixMilli()/series.HourMs-store.RetentionHours)
}

func (s *metrics) expire(ctx context.Context) error {
	s.local.collect()
	s.local.custom.Release(s.env.Now().UnixMilli() - idleMs)
	if owner := (jobs.Owner{KV: s.env.KV, Service: supervise.Metrics}); !owner.OwnsMetadata() { // one node is enough
		return nil
	}
	if err := s.store.Expire(ctx, s.firstHour()); !isConflict(err) {
		return err
	}
	return nil
}

// watchMembers notes when a node is removed, because its built-in metrics go with it. It ends markers
// at the start, after a removal, and now and then for a dead process's transaction that arrived late.
func (s *metrics) watchMembers(ctx context.Context) {
	review := time.NewTimer(0)
	defer review.Stop()
	for known := math.MaxInt; ; {
		topology, removed := s.local.cluster.Topology(), 0
		for _, n := range topology.Nodes {
			if n.State == metadata.NodeRemoved {
				removed++
			}
		}
		if removed > known {
			s.local.archive.loseBefore(s.env.Now().UnixMilli())
			review.Reset(0)
		}
		known = removed
		select {
		case <-topology.Superseded():
		case <-review.C:
			review.Reset(expireEvery)
			if err := s.endMarkers(ctx); err != nil {
				s.log.Debug("cannot end the markers of earlier processes yet", "error", err)
				review.Reset(saveEvery)
			}
		case <-ctx.Done():
			return
		}
	}
}

// endMarkers bounds the gaps that were left by this node's earlier processes, and by nodes that are
// not members: removed ones, and those of the cluster that a backup came from.
func (s *metrics) endMarkers(ctx context.Context) error {
	c := s.local.cluster
	ctx, cancel := context.WithTimeout(ctx, cluster.OperationTimeout)
	defer cancel()
	return s.store.EndMarkers(ctx, func(m store.Marker) (int64, error) {
		switch {
		case m.Process == s.local.markers.process:
			return 0, nil
		case m.Node == c.NodeID():
			return s.local.startedMs, nil
		}
		err := c.ReadBarrier(ctx) // the node may just have joined
		if err != nil || slices.ContainsFunc(c.Topology().Nodes, func(n metadata.Node) bool { return n.ID == m.Node && n.State != metadata.NodeRemoved }) {
			return 0, err
		}
		return s.env.Now().UnixMilli(), nil
	})
}

func isConflict(err error) bool {
	_, ok := errors.AsType[*kv.ConditionError](err)
	return ok
}
