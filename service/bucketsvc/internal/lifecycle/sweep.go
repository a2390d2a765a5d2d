package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/backend"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/s3store"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

// A sweep pauses after each page, because the disk may also hold streams.
const (
	pageSize  = 500
	pagePause = 50 * time.Millisecond
)

// sweep applies rules to a bucket once. It is safe to repeat, also on two nodes at once.
type sweep struct {
	bucket   backend.Bucket
	versions *s3store.Bucket // the same bucket, or nil if it cannot have versions
	rules    Rules
	now      time.Time
	// confirm precedes each batch of deletions, and fails if the rules may no longer be the bucket's.
	confirm func() error

	deleted int
	failure error // the first of an object; one such object must not keep the others from expiring
}

func (s *sweep) run(ctx context.Context) error {
	for _, prefix := range s.rules.Prefixes() {
		if err := s.expireBelow(ctx, prefix); err != nil {
			return err
		}
	}
	if s.versions != nil {
		for _, prefix := range s.rules.VersionPrefixes() {
			if err := s.expireVersions(ctx, prefix); err != nil {
				return err
			}
		}
	}
	return errors.Join(s.abortUploads(ctx), s.failure)
}

func (s *sweep) expireBelow(ctx context.Context, prefix string) error {
	for q := (store.Query{Prefix: prefix, Limit: pageSize, SkipDigests: true}); ; {
		page, err := s.bucket.List(ctx, q)
		if err == nil {
			err = s.expire(ctx, page.Objects)
		}
		if err != nil || page.Next == "" {
			return err
		}
		q.After, q.Epoch = page.Next, page.Epoch
		if err := retry.Wait(ctx, pagePause); err != nil {
			return err
		}
	}
}

func (s *sweep) expire(ctx context.Context, listed []store.Info) error {
	var candidates []store.Deletion
	for i := range listed {
		if s.rules.mayExpire(&listed[i], s.now) {
			candidates = append(candidates, store.Deletion{Key: listed[i].Key})
		}
	}
	if len(candidates) == 0 {
		return nil
	}
	if err := s.confirm(); err != nil {
		return err
	}
	// An object may have been replaced since it was listed, so the decision is made again under the lock.
	for _, err := range s.bucket.DeleteIf(ctx, func(o *store.Info) bool { return s.rules.expire(o, s.now) }, candidates...) {
		if err == nil {
			s.deleted++
		} else if !errors.Is(err, store.ErrPrecondition) {
			s.failure = cmp.Or(s.failure, err)
		}
	}
	return nil
}

func (s *sweep) abortUploads(ctx context.Context) error {
	uploads, err := s.bucket.Uploads(ctx)
	if err != nil {
		return err
	}
	for _, u := range uploads {
		if !s.rules.abort(&u, s.now) {
			continue
		}
		if err := s.confirm(); err != nil {
			return err
		}
		if err := s.bucket.Abort(ctx, u); err != nil && !errors.Is(err, store.ErrNoUpload) {
			return err
		}
	}
	return nil
}
