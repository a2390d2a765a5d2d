package definition

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

// Watch lists the promoted streams of a mirror whose sources can still take puts. It outlives the mirror.
type Watch struct {
	Mirror  Mirror    `json:"mirror"` // only what a connection to the source needs
	Streams []Watched `json:"streams"`
}

// Watched is a stream of a Watch.
type Watched struct {
	Name     string          `json:"name"`
	Copy     stream.StreamID `json:"copy"`
	Identity string          `json:"identity"` // at the source
	// FromMs is for a source with only the Kinesis API: no record that arrived before it raises the alarm.
	FromMs int64 `json:"fromMs,omitempty"`
	// AlarmMs is when both sides were first seen writable. It stays while the source is unreachable.
	AlarmMs int64 `json:"alarmMs,omitempty"`
	// Problem is the first of the errors that have kept the source from being checked since.
	Problem string `json:"problem,omitempty"`
}

var watches = resource.Definition[Watch]{
	Partition: partition, Kind: "watch", Noun: "Watch", Watched: true, Layout: resource.Layout[Watch]{Global: true},
}

// Stream returns the stream that has a name at the source, or nil. w may be nil.
func (w *Watch) Stream(name string) *Watched {
	if w == nil {
		return nil
	}
	if i := slices.IndexFunc(w.Streams, func(st Watched) bool { return st.Name == name }); i >= 0 {
		return &w.Streams[i]
	}
	return nil
}

// Connect makes the watch reach the source as a mirror does, and restarts its worker.
func (w *Watch) Connect(m *Mirror) {
	w.Mirror = Mirror{ID: m.ID, Name: m.Name, CreatedMs: m.CreatedMs, Cluster: m.Cluster, Spec: m.Spec, Runnel: m.Runnel, Version: w.Mirror.Version + 1}
}

// CanWatch reports whether a promotion begins a watch. It does not upgrade a single node's format, because
// that would rule out a rollback without being asked to.
func (s *Store) CanWatch() bool { return s.env.Broker.Cluster().Topology().Version >= partialVersion }

// AddWatch begins to watch the sources of those streams of m that have copies.
func (s *Store) AddWatch(ctx context.Context, m *Mirror) error {
	if !s.CanWatch() {
		return nil
	}
	return s.EditWatch(ctx, m.ID, func(w *Watch) {
		w.Connect(m)
		for _, st := range m.Streams {
			if s.Copy(m, st.Name) == nil || w.Stream(st.Name) != nil {
				continue
			}
			added := Watched{Name: st.Name, Copy: st.Copy, Identity: st.Identity}
			if m.Promotion.Forced { // the operator has accepted the loss of earlier records
				added.FromMs = m.Promotion.StartedMs
			}
			w.Streams = append(w.Streams, added)
		}
	})
}

// EditWatch changes the watch of a mirror, which is empty if there is none. A watch without streams is not stored.
func (s *Store) EditWatch(ctx context.Context, mirrorID string, edit func(*Watch)) error {
	_, err := s.watches.Change(ctx, global, mirrorID, func(w *Watch, _ *kv.Txn) (*Watch, error) {
		if w == nil {
			w = new(Watch)
		}
		if edit(w); len(w.Streams) == 0 {
			return nil, nil
		}
		return w, nil
	})
	if err == nil {
		_, err = s.AllWatches(ctx)
	}
	return err
}

// FollowWatches keeps CachedWatches current, and calls changed with all watches after a change.
func (s *Store) FollowWatches(ctx context.Context, changed func([]*Watch)) {
	s.watches.Watch(ctx, changed)
}

// CachedWatches returns the watches that this node knows. They must not be modified.
func (s *Store) CachedWatches() []*Watch { return s.watches.Cached().All }

// KnownWatch returns the element of CachedWatches for a mirror, or nil.
func (s *Store) KnownWatch(mirrorID string) *Watch {
	all := s.CachedWatches()
	if i := slices.IndexFunc(all, func(w *Watch) bool { return w.Mirror.ID == mirrorID }); i >= 0 {
		return all[i]
	}
	return nil
}

// AllWatches brings CachedWatches up to date and returns it.
func (s *Store) AllWatches(ctx context.Context) ([]*Watch, error) {
	snapshot, err := s.watches.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	return snapshot.All, nil
}
