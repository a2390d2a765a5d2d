// Package metricsvc serves CloudWatch: the built-in metrics of AWS/Kinesis, AWS/Firehose and
// AWS/KinesisAnalytics, and the custom metrics that users put.
//
// Each node adds the samples that it receives to chunks in its memory. It saves the chunks of custom
// metrics to the key-value store in batches. Built-in metrics are never saved, so stream traffic causes
// no further writes. A query adds up the chunks of all nodes and of the store. Decision 62 has the reasons.
package metricsvc

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/memory"
	"github.com/runnel-io/runnel/internal/supervise"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/standin"
	"github.com/runnel-io/runnel/service/metricsvc/internal/cloudwatch"
	"github.com/runnel-io/runnel/service/metricsvc/internal/series"
	"github.com/runnel-io/runnel/service/metricsvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

const (
	saveEvery       = 5 * time.Second
	saveTimeout     = 30 * time.Second
	lastSaveTimeout = 3 * time.Second // a cluster that stops as a whole may have no quorum left
	// A saved chunk stays in memory for idleMs, so that a metric in regular use has one row an hour.
	idleMs = 10 * series.MinuteMs

	firstExpiry = 5 * time.Minute
	expireEvery = time.Hour
)

type metrics struct {
	env      *service.Env
	log      *slog.Logger
	local    *Recorder
	store    store.Store
	exporter *exporter

	nodeRemovedMs atomic.Int64 // when this node last saw a member removed
	saveFailing   bool         // used only by Run

	admit   sync.Mutex
	stopped bool
}

// New returns the service for a node's Recorder.
func New(env *service.Env, r *Recorder) service.Service {
	env.Memory.OnBalance(supervise.Func(r.monitor.Context(context.Background()), func() { r.balance(env.Memory.Share(memory.Metrics)) }))
	return &metrics{
		env: env, log: env.Logger.With("part", "cloudwatch"), local: r,
		store: store.Store{KV: env.KV, NodeID: env.NodeID}, exporter: newExporter(env.Now),
	}
}

func (s *metrics) Register(r *service.Registry) error {
	for _, protocol := range cloudwatch.Services(s, s.env.Now) {
		r.AWS(protocol)
	}
	return errors.Join(r.Metrics().Register(s.exporter), r.Metrics().Register(s.ownMetrics()))
}

// Put implements cloudwatch.Backend. The table can exceed its limit by one request.
func (s *metrics) Put(data []series.Datum) error {
	s.admit.Lock()
	defer s.admit.Unlock()
	if s.stopped {
		return stream.Errorf(stream.CodeUnavailable, "The node is shutting down. Try again.")
	}
	defer s.local.signal()
	if s.local.custom.Status().Bytes >= s.local.customBytes() {
		return &awsapi.Error{Code: awsapi.CodeThrottling, Message: "The node's buffer for metric data is full. Try again in a few seconds."}
	}
	s.local.custom.Add(s.env.Now().UnixMilli(), data...)
	s.exporter.add(data)
	return nil
}

func (s *metrics) Run(ctx context.Context) error {
	var background sync.WaitGroup
	background.Go(supervise.Func(ctx, func() { supervise.Loop(ctx, s.expireLoop) }))
	background.Go(supervise.Func(ctx, func() { supervise.Loop(ctx, s.watchMembers) }))
	supervise.Loop(ctx, s.saveLoop)
	background.Wait()

	s.admit.Lock()
	s.stopped = true // nothing would save what is put after this
	s.admit.Unlock()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastSaveTimeout)
	defer cancel()
	err := s.store.Save(ctx, &s.local.custom)
	if isConflict(err) { // the transaction that saveLoop abandoned has been applied
		err = s.store.Save(ctx, &s.local.custom)
	}
	if err != nil {
		s.log.Warn("stopping with unsaved custom metrics", "data", s.local.custom.Status().Unsaved, "error", err)
	}
	return nil
}

// saveLoop sleeps until there are samples, and then handles them at most once in saveEvery.
func (s *metrics) saveLoop(ctx context.Context) {
	defer s.local.signal() // after a panic, the next attempt must handle the samples
	for {
		select {
		case <-s.local.wake:
		case <-ctx.Done():
			return
		}
		s.local.collect()
		s.save(ctx)
		if !sleep(ctx, saveEvery) {
			return
		}
	}
}

// save saves the custom metrics and makes room for more.
func (s *metrics) save(ctx context.Context) {
	table, half := &s.local.custom, s.local.customBytes()/2
	bounded, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	err := s.store.Save(bounded, table)
	if err != nil && ctx.Err() == nil {
		if !s.saveFailing {
			s.log.Warn("cannot save custom metrics; keeping them in memory and retrying", "error", err)
		}
		if stream.CodeOf(err) == stream.CodeInvalidArgument {
			// The cluster is not finalized, which can last for days. Puts must keep working meanwhile.
			s.local.dropped.Add(table.Discard(s.firstHour(), half))
		}
		s.local.signal()
	}
	s.saveFailing = err != nil
	if table.Status().Bytes > half {
		table.Release(math.MaxInt64)
	}
}

// firstHour returns the oldest hour within the retention of custom metrics.
func (s *metrics) firstHour() int64 {
	return max(0, s.env.Now().UnixMilli()/series.HourMs-store.RetentionHours)
}

func (s *metrics) expireLoop(ctx context.Context) {
	for wait := firstExpiry; sleep(ctx, wait); wait = expireEvery {
		s.local.collect()
		s.local.custom.Release(s.env.Now().UnixMilli() - idleMs)
		if !standin.LeadsMetadata(s.local.cluster, supervise.Metrics) { // one node is enough
			continue
		}
		if err := s.store.Expire(ctx, s.firstHour()); err != nil && ctx.Err() == nil && !isConflict(err) {
			s.log.Warn("cannot delete expired custom metrics; retrying in an hour", "error", err)
		}
	}
}

// watchMembers notes when a node is removed, because its built-in metrics go with it.
func (s *metrics) watchMembers(ctx context.Context) {
	for known := math.MaxInt; ; {
		topology, removed := s.local.cluster.Topology(), 0
		for _, n := range topology.Nodes {
			if n.State == metadata.NodeRemoved {
				removed++
			}
		}
		if removed > known {
			s.nodeRemovedMs.Store(s.env.Now().UnixMilli())
		}
		known = removed
		select {
		case <-topology.Superseded():
		case <-ctx.Done():
			return
		}
	}
}

func isConflict(err error) bool {
	_, ok := errors.AsType[*kv.ConditionError](err)
	return ok
}

// sleep returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
