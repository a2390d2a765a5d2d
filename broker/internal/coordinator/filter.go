package coordinator

import (
	"context"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/filter"
	"github.com/runnel-io/runnel/internal/core/servicegroup"
	"github.com/runnel-io/runnel/stream"
)

// A group's filter is in its row. Members apply it to their own subscriptions, and name it in each heartbeat.
//
// Invariant: a member gets leases only while its filter is the group's. Otherwise a shard's checkpoint could
// pass records that its next owner wants.

var callSetFilter = cluster.Call[groupCall, cluster.Empty]{Name: "consumers.filter", Idempotent: true}

// admitFilter returns a pattern in its canonical form. It must run before a call is forwarded, because an
// older coordinator would ignore the filter.
func (svc *Service) admitFilter(ctx context.Context, group, pattern string) (string, error) {
	pattern, err := filter.Canonical(pattern)
	switch {
	case pattern == "":
		return "", err
	case servicegroup.Is(group):
		return "", stream.Errorf(stream.CodeInvalidArgument, "consumer group %s belongs to a delivery stream or a trigger, and cannot have a filter", group)
	}
	return pattern, svc.groups.CheckFilters(ctx)
}

// makeGroup returns the command that creates a group. For one with a filter, it finalizes a single node.
func (svc *Service) makeGroup(ctx context.Context, of shardlog.ConsumerGroup, pattern string) (shardlog.Command, error) {
	keep := shardlog.KeepGroup{Of: of, Make: true}
	if pattern == "" {
		return keep, nil
	}
	return shardlog.SetGroupFilter{KeepGroup: keep, Filter: pattern}, svc.groups.FinalizeForFilter(ctx)
}

// checkFilter rejects a member whose filter is not the group's.
func (t *session) checkFilter(ctx context.Context, pattern string) error {
	if pattern == t.record.Filter {
		return nil
	}
	// The member will exit, so a deposed coordinator must not reject it for an outdated filter.
	if err := t.verifyLeadership(ctx); err != nil {
		return err
	}
	describe := func(pattern string) string {
		if pattern == "" {
			return "no filter"
		}
		return "the filter " + pattern
	}
	return stream.Errorf(stream.CodeInvalidArgument,
		"consumer group %s has %s, but this member has %s; give the member the group's filter, or stop all members and change the group's with `runnel filter`",
		t.of.Name, describe(t.record.Filter), describe(pattern))
}

// SetFilter changes the filter of a consumer group, or removes it if pattern is empty. It fails with
// CodeInUse if the group has members.
func (svc *Service) SetFilter(ctx context.Context, name, group, pattern string) error {
	pattern, err := svc.admitFilter(ctx, group, pattern)
	if err != nil {
		return err
	}
	if pattern == "" { // an older coordinator lacks the call, and its groups have no filter to remove
		if g, err := svc.ConsumerGroup(ctx, name, group); err != nil || g.Filter == "" {
			return err
		}
	}
	_, err = atCoordinator(ctx, svc, callSetFilter, name, group, groupCall{Beat: Heartbeat{Filter: pattern}})
	return err
}

func (svc *Service) handleSetFilter(ctx context.Context, c groupCall) (none cluster.Empty, _ error) {
	t, err := svc.coordinate(ctx, c, nil)
	if err != nil {
		return none, err
	}
	defer t.unlock()
	if n := t.group.Size(); n > 0 && c.Beat.Filter != t.record.Filter {
		return none, stream.Errorf(stream.CodeInUse, "consumer group %s has %d members, which must all have one filter; stop them first", t.of.Name, n)
	}
	return none, t.setFilter(ctx, c.Beat.Filter)
}

// setFilter changes the filter of a group without members.
func (t *session) setFilter(ctx context.Context, pattern string) error {
	if pattern == t.record.Filter {
		return t.verifyLeadership(ctx)
	}
	// A member whose session has expired could otherwise still store a checkpoint from the old filter.
	if err := t.lease(ctx, shardlog.Owner{}, t.abandoned()); err != nil {
		return err
	}
	if err := t.svc.groups.FinalizeForFilter(ctx); err != nil {
		return err
	}
	a, err := t.data.Coalescer.Do(ctx, shardlog.SetGroupFilter{KeepGroup: shardlog.KeepGroup{Of: t.of}, Filter: pattern})
	if err == nil && a.Refusal != nil {
		err = a.Refusal
	}
	if err != nil {
		t.group = nil // the outcome may be unknown, so the next call loads the row again
		return err
	}
	t.record = a.Group
	return nil
}
