package bucketsvc

import (
	"context"
	"crypto/x509"
	"path/filepath"

	"github.com/runnel-io/runnel/internal/aws/s3folder"
	"github.com/runnel-io/runnel/internal/config/appconfig"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/s3store"
	"github.com/runnel-io/runnel/service/internal/restorehold"
	"github.com/runnel-io/runnel/stream"
)

// UseStore makes the service serve the buckets of an object store, if cfg names one, and limits delivery and
// queries to the served buckets. It must be called before any other method, even if the service is disabled.
func (s *Service) UseStore(ctx context.Context, cfg appconfig.Buckets, roots *x509.CertPool) (err error) {
	if cfg.Store == "" {
		return nil
	}
	s.buckets.Remote, err = s3store.Open(ctx, s3store.Config{
		URL: cfg.Store, TierTo: cfg.TierTo, Name: s.buckets.Delivery.BucketPlace().Remote, Roots: roots, Logger: s.env.Logger,
		Cluster: func() string { return restorehold.Cluster(s.env) }, PeerIsWritingClash: s.peerIsWritingClash,
	})
	if err == nil {
		callClashing.Handle(s.env.Broker, s.handleClashing)
	}
	s.buckets.Delivery.Served = s.buckets
	return err
}

func (s *bucketServer) DescribeBucketStorage(ctx context.Context, req *runnelv1.DescribeBucketStorageRequest) (resp *runnelv1.DescribeBucketStorageResponse, err error) {
	switch {
	case s.buckets.Remote != nil:
		resp, err = s.describeStore(ctx, req)
	case s.buckets.Store != nil:
		resp, err = s.describeDirectory()
	default:
		resp = &runnelv1.DescribeBucketStorageResponse{}
	}
	if err != nil {
		return nil, s.status(ctx, err)
	}
	return resp, nil
}

func (s *Service) describeDirectory() (*runnelv1.DescribeBucketStorageResponse, error) {
	buckets, err := s.buckets.Store.Buckets()
	if err != nil {
		return nil, err
	}
	dir, err := filepath.Abs(s.buckets.Delivery.BucketPlace().Dir)
	return &runnelv1.DescribeBucketStorageResponse{Directory: dir, Buckets: uint32(len(buckets)), Unshared: s.buckets.Delivery.BucketsUnshared()}, err
}

func (s *Service) describeStore(ctx context.Context, req *runnelv1.DescribeBucketStorageRequest) (_ *runnelv1.DescribeBucketStorageResponse, err error) {
	resp := &runnelv1.DescribeBucketStorageResponse{Store: s.buckets.Remote.Name()}
	if req.GetLocation() != "" {
		at, ok := s3folder.Parse(req.GetLocation())
		if !ok || !bucketInARN.MatchString(at.Bucket) {
			return nil, stream.Errorf(stream.CodeInvalidArgument, "the location must be s3://BUCKET/PREFIX")
		}
		if resp.Exposed, err = s.buckets.Exposes(ctx, at, req.GetMarker()); err != nil {
			return nil, err
		}
	}
	if req.GetProbe() {
		features, err := s.buckets.Remote.Survey(ctx)
		for _, f := range features {
			resp.Features = append(resp.Features, &runnelv1.StoreFeature{Name: f.Name, Lacking: f.Lacking})
		}
		if err != nil {
			resp.Failure = err.Error()
		}
	}
	return resp, nil
}
