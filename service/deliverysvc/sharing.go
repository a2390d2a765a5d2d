package deliverysvc

import (
	"context"
	"errors"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/delivery/definition"
)

// BucketCheck knows whether the nodes of a cluster see the same buckets.
type BucketCheck interface {
	// Await returns nil if they do, and otherwise an error that is fit for users. It may wait
	// for a few seconds after the node has started.
	Await(ctx context.Context) error
	// Unshared reports whether they are known not to. It does not block.
	Unshared() bool
}

// AwaitSharedBuckets returns an error while this node may see only a part of the cluster's objects.
// Everything that reads or writes buckets must call it first.
func (s *Service) AwaitSharedBuckets(ctx context.Context) error {
	if s.BucketCheck == nil {
		return nil
	}
	return s.BucketCheck.Await(ctx)
}

func (s *Service) foundUnshared() bool { return s.BucketCheck != nil && s.BucketCheck.Unshared() }

// awaitBucketCheck returns when the first check has a result, and then ends the pause that waits for it.
func (s *Service) awaitBucketCheck(ctx context.Context) {
	for s.AwaitSharedBuckets(ctx) != nil && !s.foundUnshared() {
		if ctx.Err() != nil {
			return
		}
	}
	s.unconfirmed.Store(false)
}

// storageProblem returns why this node must not use buckets, with the remedy, or "". It does not block.
func (s *Service) storageProblem() string {
	switch {
	case s.BucketsUnshared():
		return "the cluster has no bucket storage; restart all nodes with --delivery-to set to a shared directory, s3://, gs:// or azblob://"
	case s.foundUnshared():
		return `the nodes do not share one --delivery-to; "runnel cluster status" names those that differ`
	case s.unconfirmed.Load():
		return "this node has not confirmed yet that the other nodes see the same --delivery-to"
	}
	return ""
}

// storagePause returns why a problem with the buckets pauses the delivery stream with that ID, or "".
func (s *Service) storagePause(id uint64) string {
	problem := s.storageProblem()
	if problem == "" {
		return ""
	}
	switch use, known := s.currentBucketUses().byID[id]; {
	case !known:
		return problem
	case use != "":
		return "it needs a bucket for " + use + ", but " + problem
	case s.BucketsUnshared() && !s.canKeepLetters():
		return `the cluster has no bucket storage (--delivery-to), and its format version cannot keep dead letters; upgrade every node, then run "runnel cluster finalize"`
	}
	return ""
}

// canDeliverAll reports whether this node can take its share of every delivery stream. If no node can,
// the roster chooses them all.
func (s *Service) canDeliverAll() bool {
	return !s.BucketsUnshared() && !s.unconfirmed.Load() || !s.currentBucketUses().any
}

// bucketUses has the Definition.BucketUse of each delivery stream and channel. It is immutable.
type bucketUses struct {
	changed <-chan struct{} // closed when it is outdated
	byID    map[uint64]string
	any     bool
}

func (s *Service) currentBucketUses() *bucketUses {
	all := s.broker.Cluster().Metadata().Deliveries()
	if u := s.bucketUses.Load(); u != nil && u.changed == all.Superseded() {
		return u
	}
	u := &bucketUses{changed: all.Superseded(), byID: map[uint64]string{}}
	for _, stored := range all.All() {
		if d, err := definition.Decode(stored.Definition); err == nil {
			use := d.BucketUse()
			u.byID[stored.ID], u.any = use, u.any || use != ""
		}
	}
	s.bucketUses.Store(u)
	return u
}

// canKeepLetters reports whether this node knows that the cluster's format version has dead letters in the cluster.
func (s *Service) canKeepLetters() bool {
	return s.broker.Topology().Version >= metadata.VersionStrictAuth
}

// guardingBuckets returns routes that use buckets only while they may. A pause does not ensure that:
// it spares a delivery stream that needs a bucket only for dead letters, and it looks only at the
// current version, while a batch keeps the version with which it began.
func (s *Service) guardingBuckets(open delivery.Open) delivery.Open {
	return func(of *delivery.Stream, version int, d *definition.Definition) (*delivery.Route, error) {
		route, err := open(of, version, d)
		if err != nil {
			return nil, err
		}
		route.Aside = errorOutput{s: s, of: of, version: version, definition: d, bucket: route.Aside}
		if authorize := route.Authorize; d.BucketUse() != "" {
			route.Authorize = func() error {
				if problem := s.storageProblem(); problem != "" {
					return errors.New(problem)
				}
				if authorize == nil {
					return nil
				}
				return authorize()
			}
		}
		return route, nil
	}
}
