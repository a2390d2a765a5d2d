package store

import (
	"cmp"
	"context"
	"errors"

	"github.com/runnel-io/runnel/internal/core/logstore"
	"github.com/runnel-io/runnel/service/internal/hiddenstream"
	"github.com/runnel-io/runnel/stream"
)

// maxRecordKiB has room for the largest request of PutLogEvents, with its header and envelope.
const maxRecordKiB = 1100

func (g *Group) hiddenName() string { return logstore.Name(g.Realm, g.ID) }

// retentionHours adds the two hours by which a timestamp may follow its arrival. That also keeps logs out of
// the segments of one-day streams, which would stay on the disks if the group's retention were raised later.
func (g *Group) retentionHours() int {
	if g.RetentionDays == 0 {
		return logstore.ForeverHours
	}
	return int(g.RetentionDays)*24 + 2
}

// hidden describes the stream of a group, which exists once the group has stored an event.
func (s *Store) hidden(g *Group) hiddenstream.Stream {
	return hiddenstream.Stream{
		Broker: s.env.Broker, Name: g.hiddenName(), RetentionHours: g.retentionHours(), MaxRecordKiB: maxRecordKiB,
		Noun: "log group", Deleted: errNoGroup,
	}
}

// SetRetention sets the days for which a group keeps events. 0 is forever.
func (s *Store) SetRetention(ctx context.Context, of stream.Realm, name string, days int64) error {
	g, err := s.Groups.Update(ctx, of, name, func(g *Group) error {
		g.RetentionDays = days
		return nil
	})
	if err == nil {
		_ = s.reconcile(ctx, g.hiddenName(), g) // Sweep tries again
	}
	return err
}

// Sweep completes the deletions and changes of retention that were interrupted or raced with a put.
func (s *Store) Sweep(ctx context.Context) (failed error) {
	groups, listed := map[string]*Group{}, map[stream.Realm]bool{}
	// A group is stored before its hidden stream. The streams are listed first, so one without a group is garbage.
	for _, name := range s.env.Broker.Caps().LogStores() {
		if of := logstore.Realm(name); !listed[of] {
			all, err := s.ListGroups(ctx, of, "")
			if err != nil {
				return err
			}
			listed[of] = true
			for _, g := range all {
				groups[g.hiddenName()] = g
			}
		}
		failed = errors.Join(failed, s.reconcile(ctx, name, groups[name]))
	}
	return failed
}

// reconcile makes a hidden stream follow its group, which is nil if it has been deleted.
func (s *Store) reconcile(ctx context.Context, name string, g *Group) error {
	if g == nil {
		return hiddenstream.Delete(ctx, s.env.Broker, name)
	}
	return s.hidden(g).Reconcile(ctx, func() (hiddenstream.Stream, error) {
		current, err := s.Groups.Get(ctx, g.Realm, g.Name)
		return s.hidden(cmp.Or(current, g)), err
	})
}

// StoredBytes returns the size that a group had within the last second.
func (s *Store) StoredBytes(g *Group) int64 { return s.env.Broker.Caps().LogBytes(g.hiddenName()) }
