package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/registry"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
	"github.com/runnel-io/runnel/service/internal/bucketclaim"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/internal/restorehold"
)

var errSuperseded = errors.New("the lifecycle rules have changed")

// Expirer applies the rules of all buckets, on one node of the cluster. Objects become due only at
// midnight UTC, so it sweeps a bucket once a day, and after its rules have changed.
type Expirer struct {
	Buckets *registry.Registry

	swept map[string]lastSweep // by bucket; used only by Run
}

type lastSweep struct {
	document string
	next     time.Time
}

// Run works until ctx ends. It reads only this node's memory unless a sweep is due.
func (e *Expirer) Run(ctx context.Context) {
	e.swept = map[string]lastSweep{}
	jobs.Task{
		Schedule: jobs.Every(time.Minute), Run: e.sweepDue,
		Logger: e.Buckets.Env.Logger, Warning: "cannot apply the expiry rules of a bucket; trying again in an hour",
	}.Repeat(ctx)
}

func (e *Expirer) sweepDue(ctx context.Context) (failures error) {
	env := e.Buckets.Env
	if !(jobs.Owner{KV: env.KV, Service: supervise.Buckets}).OwnsMetadata() || e.Buckets.Served(ctx) != nil {
		return nil
	}
	claims := bucketclaim.Expiring(env.Broker.Cluster().Metadata())
	maps.DeleteFunc(e.swept, func(name string, last lastSweep) bool {
		return last.document != claims[name].Settings[bucketclaim.Lifecycle]
	})
	for name, c := range claims {
		now, document := env.Now(), c.Settings[bucketclaim.Lifecycle]
		if c.Settings[bucketclaim.ExpiryCluster] != restorehold.Cluster(env) || now.Before(e.swept[name].next) {
			continue
		}
		switch err := e.sweep(ctx, c.Account, name, document, now); {
		case err == nil, errors.Is(err, store.ErrNoBucket):
			e.swept[name] = lastSweep{document, now.Truncate(day).Add(day)}
		case !errors.Is(err, errSuperseded):
			e.swept[name] = lastSweep{document, now.Add(time.Hour)}
			failures = errors.Join(failures, fmt.Errorf("bucket %s: %w", name, err))
		}
	}
	return failures
}

func (e *Expirer) sweep(ctx context.Context, account, name, document string, now time.Time) error {
	b, err := e.Buckets.Open(ctx, account, name)
	if err != nil {
		return err
	}
	defer b.Close()
	rules, err := Parse(document, b.HasVersions())
	if err != nil {
		return err
	}
	s := sweep{bucket: b, rules: rules, now: now, confirm: func() error {
		c, err := bucketclaim.Get(ctx, e.Buckets.Env.Broker, name)
		if err == nil && c.Settings[bucketclaim.Lifecycle] != document {
			return errSuperseded
		}
		return err
	}}
	if b.HasVersions() {
		s.versions = b.Remote
	}
	if err = s.run(ctx); s.deleted > 0 {
		e.Buckets.Env.Logger.Info("deleted expired objects", "bucket", name, "objects", s.deleted)
	}
	return err
}

func (e *Expirer) paused() []health.Paused {
	env := e.Buckets.Env
	return bucketclaim.PausedByRestore(env.Broker.Cluster().Metadata(), restorehold.Cluster(env))
}

// Conditions reports the buckets whose rules a restore has paused. It is safe for concurrent use.
func (e *Expirer) Conditions() (all []health.Condition) {
	for _, p := range e.paused() {
		all = append(all, p.Condition())
	}
	return all
}

// Resume is a health.Resumer. It is safe for concurrent use.
func (e *Expirer) Resume(ctx context.Context, dryRun bool) (all []health.Paused, err error) {
	env := e.Buckets.Env
	if err := env.Broker.Cluster().ReadBarrier(ctx); err != nil {
		return nil, err
	}
	if all = e.paused(); dryRun {
		return all, nil
	}
	for _, p := range all {
		c, failure := bucketclaim.Get(ctx, env.Broker, p.Name)
		if c.Settings[bucketclaim.ExpiryCluster] != "" {
			c.Settings[bucketclaim.ExpiryCluster] = restorehold.Cluster(env)
			failure = bucketclaim.Set(ctx, env.Broker, p.Name, c)
		}
		err = errors.Join(err, failure)
	}
	return all, err
}
