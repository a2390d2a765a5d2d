package repair

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/runnel-io/runnel/cluster/controller"
)

// RebuildOutdated erases this node's intact but outdated replica of a group, which the controller then
// adds again. The replica may hold the last intact copy of a record, so another one is verified first.
// That can take long; nothing is erased unless stillWanted returns true afterwards.
func (s *Service) RebuildOutdated(ctx context.Context, group uint32, stillWanted func() bool) (erased bool, err error) {
	if len(s.rebuilds.of(group, nil).erased) >= maxRebuilds {
		return false, fmt.Errorf("it has been rebuilt %d times within %v", maxRebuilds, rebuildWindow)
	}
	if err := s.awaitWholeCopy(ctx, group); err != nil || !stillWanted() {
		return false, err
	}
	if err := s.cfg.Controller.Change(ctx, controller.Change{Op: controller.ChangeRebuild, Node: s.cluster.NodeID(), Group: group}); err != nil {
		return false, err
	}
	s.rebuilds.of(group, func(r *rebuild) { r.erased = append(slices.Clip(r.erased), time.Now()) })
	return true, nil
}
