// Package bucketsvc serves the S3 API over the directory or the object store that delivery writes to.
//
// Package store keeps objects in a directory and internal/s3store in an object store. internal/registry decides
// which buckets exist and who may use them, internal/lifecycle expires objects, and internal/s3api is the
// protocol. Other services use buckets through Service.Lake and Service.OpenObject.
package bucketsvc

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/metric"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/lifecycle"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/registry"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/s3api"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
	"github.com/runnel-io/runnel/service/deliverysvc"
	"github.com/runnel-io/runnel/service/internal/bucketclaim"
	"github.com/runnel-io/runnel/service/internal/jobs"
)

// Service implements service.Service. Open is safe for concurrent use.
type Service struct {
	env     *service.Env
	buckets *registry.Registry
	expirer *lifecycle.Expirer

	silentPeerMinute atomic.Int64 // of the latest warning by peerIsWritingClash, since the Unix epoch
}

// New returns the service for the buckets of delivery.
func New(env *service.Env, delivery *deliverysvc.Service) *Service {
	if env.Guard != nil {
		env.Guard.UseResourcePolicies("s3", func(arn string) (string, error) { return bucketclaim.Policy(env.Broker, arn) })
	}
	buckets := &registry.Registry{Env: env, Delivery: delivery}
	return &Service{env: env, buckets: buckets, expirer: &lifecycle.Expirer{Buckets: buckets}}
}

// Register implements service.Service.
func (s *Service) Register(r *service.Registry) (err error) {
	s.registerGRPC(r)
	s.env.Unkept.AddLister(s.buckets.ListUnkept)
	board := s.env.Broker.Cluster().Health()
	board.Add(s.expirer.Conditions)
	board.AddResumer(s.expirer.Resume)
	place := s.buckets.Delivery.BucketPlace()
	if place == (deliverysvc.Place{}) {
		return nil
	}
	if place.Dir != "" {
		if s.buckets.Store, err = store.Open(place.Dir); err != nil {
			return fmt.Errorf("open the directory of the buckets: %w", err)
		}
		r.Metrics().MustRegister(storeMetrics(s.buckets.Store))
	}
	transferred := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "runnel_bucket_bytes_total", Help: "Bytes of objects and parts that were uploaded (in) and downloaded (out) through the S3 API.",
	}, []string{"direction"})
	r.Metrics().MustRegister(transferred)
	api := &s3api.API{Buckets: s.buckets, BytesIn: transferred.WithLabelValues("in"), BytesOut: transferred.WithLabelValues("out")}
	for _, served := range api.Services() {
		r.AWS(served)
	}
	return nil
}

func storeMetrics(objects *store.Store) prometheus.Collector {
	return metric.Of(func() *store.Store { return objects },
		metric.Gauge("runnel_bucket_available_bytes", "Bytes that can still be uploaded to buckets before the disk's reserve is reached.", nil,
			func(s *store.Store) float64 {
				available, _ := s.Available() // 0 if the disk cannot be asked, and uploads then fail too
				return float64(available)
			}),
		metric.Counter("runnel_bucket_index_builds_total", "Times that a large folder was scanned and sorted for a listing.", nil,
			func(s *store.Store) float64 { return float64(s.IndexBuilds()) }),
	)
}

// Run implements service.Service.
func (s *Service) Run(ctx context.Context) error {
	if objects := s.buckets.Store; objects != nil {
		defer objects.ReleaseIndexes()
		jobs.Run(ctx, s.removeLeftovers, s.expirer.Run)
	} else if s.buckets.Remote != nil {
		sweep := jobs.Task{
			Schedule: jobs.Every(time.Hour), Run: s.sweepStore,
			Logger: s.env.Logger, Warning: "cannot remove expired uploads and query results from the object store; trying again in an hour",
		}
		jobs.Run(ctx, sweep.Repeat, s.expirer.Run)
	}
	return nil
}

func (s *Service) sweepStore(ctx context.Context) error {
	if !(jobs.Owner{KV: s.env.KV, Service: supervise.Buckets}).OwnsMetadata() {
		return nil
	}
	return s.buckets.Remote.Sweep(ctx, time.Now())
}

// removeLeftovers removes what crashes and abandoned uploads leave behind, until ctx ends.
func (s *Service) removeLeftovers(ctx context.Context) {
	objects := s.buckets.Store
	sweep := func(f func(context.Context, time.Time) error) {
		if err := f(ctx, time.Now()); err != nil && ctx.Err() == nil {
			s.env.Logger.Warn("cannot remove leftover files from the directory of the buckets", "error", err)
		}
	}
	for hour := 0; ; hour++ {
		sweep(objects.Sweep)
		if hour%24 == 1 {
			sweep(objects.SweepSidecars)
		}
		if !retry.Sleep(ctx, time.Hour) {
			return
		}
	}
}

// Open opens a bucket in a directory on behalf of an account, and fails if that account may not use it. The caller
// must check the user's policies, with auth.Caller.AsOwner, and close the bucket.
func (s *Service) Open(ctx context.Context, account, bucket string) (*store.Bucket, error) {
	b, err := s.buckets.Open(ctx, account, bucket)
	if err != nil {
		return nil, err
	}
	if b.Directory == nil {
		return nil, fmt.Errorf("%w as directories", registry.ErrNotServed)
	}
	return b.Directory, nil
}
