// Package videosvc serves Kinesis Video Streams. docs/services/video/overview.md is its manual.
package videosvc

import (
	"context"
	"sync/atomic"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/lib/metric"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/videosvc/internal/playback"
	"github.com/runnel-io/runnel/service/videosvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

const signingName = "kinesisvideo"

// Meter records the CloudWatch metrics of AWS/KinesisVideo.
type Meter interface {
	VideoEvent(realm stream.Realm, name, event string, samples ...float64)
}

// Service implements service.Service.
type Service struct {
	env    *service.Env
	store  *store.Store
	player *playback.Player
	meter  Meter
	quotas bool // AWS's rate limits apply

	uploads, readers *connections

	fragmentsIn, bytesIn, uploadErrors, lostFragments atomic.Int64
}

// Config has the settings of the service.
type Config struct {
	Meter  Meter
	Quotas bool // apply AWS's quotas
}

// New returns the service.
func New(env *service.Env, cfg Config) *Service {
	videos := store.New(env)
	env.KeyUses.Add(signingName, videos.KeyUses())
	return &Service{
		env: env, store: videos, player: playback.New(env, videos), meter: cfg.Meter, quotas: cfg.Quotas,
		uploads: newConnections(env, memory.VideoWrites, "uploads"), readers: newConnections(env, memory.VideoReads, "readers"),
	}
}

// Register implements service.Service.
func (s *Service) Register(r *service.Registry) error {
	// Only requests that are signed for this API reach its paths, so they hide no bucket or object.
	r.AWS(awsapi.Service{Protocol: awsapi.RESTJSON, SigningName: signingName, Operations: append(s.operations(), unsupportedOperations()...)})
	r.HTTP(s.hlsRoute(), hlsPreflightRoute())
	value := func(n *atomic.Int64) func(*Service) float64 {
		return func(*Service) float64 { return float64(n.Load()) }
	}
	return r.Metrics().Register(metric.Of(func() *Service { return s },
		metric.Gauge("runnel_video_uploads", "Open PutMedia requests.", nil, value(&s.uploads.open)),
		metric.Gauge("runnel_video_readers", "Open GetMedia, GetMediaForFragmentList and GetClip requests.", nil, value(&s.readers.open)),
		metric.Counter("runnel_video_received_fragments_total", "Video fragments that were uploaded and stored.", nil, value(&s.fragmentsIn)),
		metric.Counter("runnel_video_received_bytes_total", "Bytes of video that were uploaded and stored.", nil, value(&s.bytesIn)),
		metric.Counter("runnel_video_sent_bytes_total", "Bytes of video that were sent to readers and players.", nil, value(&s.readers.sentBytes)),
		metric.Counter("runnel_video_upload_errors_total", "Uploads that failed or lost their connection.", nil, value(&s.uploadErrors)),
		metric.Counter("runnel_video_skipped_fragments_total", "Listed fragments that GetMedia skipped because their data is missing.", nil, value(&s.lostFragments)),
	))
}

// Run implements service.Service.
func (s *Service) Run(ctx context.Context) error {
	s.store.Run(ctx)
	return nil
}
