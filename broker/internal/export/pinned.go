package export

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/cluster"
)

const pinnedTimeout = 5 * time.Second

var callPinned = cluster.Call[uint32, bool]{Name: "backup.pinned", Idempotent: true}

// Pinned reports whether a backup has pinned a group. The group's objects in tiered storage must
// then stay, because the pinned snapshot may refer to objects that have expired since.
//
// It asks every replica, because a pin stays on its node when leadership moves. A node that does
// not respond counts as having no pin: its backup fails, and never omits an object.
func (svc *Service) Pinned(ctx context.Context, group uint32) bool {
	if svc.pins.has(group) {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, pinnedTimeout)
	defer cancel()
	var pinned atomic.Bool
	var calls sync.WaitGroup
	for _, node := range svc.cluster.Topology().Replicas(group) {
		calls.Go(func() {
			if has, err := cluster.AtNode(ctx, svc.cluster, node, callPinned, group); err == nil && has {
				pinned.Store(true)
			}
		})
	}
	calls.Wait()
	return pinned.Load()
}

func (svc *Service) pinned(_ context.Context, group uint32) (bool, error) {
	return svc.pins.has(group), nil
}
