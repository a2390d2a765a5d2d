package deliverysvc

import (
	"context"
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

// awaitBucketCheck holds delivery back until the first check has a result. After that, PauseReason decides.
func (s *Service) awaitBucketCheck(ctx context.Context) {
	for s.AwaitSharedBuckets(ctx) != nil {
		if s.foundUnshared() || ctx.Err() != nil {
			return
		}
	}
}
