package definition

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/service/internal/restorehold"
	"github.com/runnel-io/runnel/stream"
)

const partition = supervise.Mirrors

// MaxMirrors limits the mirrors of a cluster, because every node keeps them in memory.
const MaxMirrors = 50

// ErrTooMany is the error at MaxMirrors.
var ErrTooMany = stream.Errorf(stream.CodeLimitExceeded, "a cluster can have at most %d mirrors; delete one first", MaxMirrors)

// global is the realm of all rows: mirrors belong to the cluster.
var global stream.Realm

var mirrors = resource.Definition[Mirror]{
	Partition: partition, Kind: "mirror", Noun: "Mirror", Watched: true, Layout: resource.Layout[Mirror]{Global: true},
	Quota:    resource.Quota{Limit: MaxMirrors, Exceeded: func(stream.Realm, string) error { return ErrTooMany }},
	NotFound: notFound,
}

var hold = restorehold.Hold[Mirror]{
	Type: "mirror",
	Key:  func(m *Mirror) (stream.Realm, string) { return global, m.Name },
	Cluster: func(m *Mirror) *string {
		if m.Paused || m.Phase == Promoted {
			return nil
		}
		return &m.Cluster
	},
}

func notFound(_ stream.Realm, name string) error {
	return stream.Errorf(stream.CodeNotFound, "mirror %s not found", name)
}

// PausedByRestore lists the paused mirrors in a data directory.
func PausedByRestore(read func(kv.Partition) ([]kv.Item, error), cluster string) ([]health.Paused, error) {
	return hold.In(mirrors, read, cluster)
}

// Store holds the mirrors of a cluster. It is safe for concurrent use.
type Store struct {
	env         *service.Env
	rows        resource.Collection[Mirror]
	inventories resource.Collection[Inventory]
	marks       resource.Collection[Marks]
	watches     resource.Collection[Watch]
}

// NewStore must be called once on each node.
func NewStore(env *service.Env) *Store {
	s := &Store{env, resource.New(env, mirrors), resource.New(env, inventories), resource.New(env, marks), resource.New(env, watches)}
	hold.Register(env, s.rows)
	return s
}

// Watch keeps Cached current, and calls changed with all mirrors after a change.
func (s *Store) Watch(ctx context.Context, changed func([]*Mirror)) { s.rows.Watch(ctx, changed) }

// Cached returns the mirrors that this node knows. They must not be modified.
func (s *Store) Cached() []*Mirror { return s.rows.Cached().All }

// Known returns the element of Cached with an ID, or nil.
func (s *Store) Known(id string) *Mirror {
	all := s.Cached()
	if i := slices.IndexFunc(all, func(m *Mirror) bool { return m.ID == id }); i >= 0 {
		return all[i]
	}
	return nil
}

// All brings Cached up to date and returns it.
func (s *Store) All(ctx context.Context) ([]*Mirror, error) {
	snapshot, err := s.rows.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	return snapshot.All, nil
}

// Get returns a mirror, which the caller may modify.
func (s *Store) Get(ctx context.Context, name string) (*Mirror, error) {
	if err := CheckName(name); err != nil {
		return nil, err
	}
	return s.rows.Get(ctx, global, name)
}

// Create stores a new mirror.
func (s *Store) Create(ctx context.Context, m *Mirror) error {
	m.Cluster = restorehold.Cluster(s.env)
	_, err := s.rows.Create(ctx, global, m.Name, m)
	return err
}

// Update changes a mirror, as resource.Collection.Update does.
func (s *Store) Update(ctx context.Context, name string, edit func(*Mirror) error) (*Mirror, error) {
	if err := CheckName(name); err != nil {
		return nil, err
	}
	return s.rows.Update(ctx, global, name, edit)
}

// Advance is Update for a worker. It returns jobs.ErrFenced unless the mirror still has the version of seen.
func (s *Store) Advance(ctx context.Context, seen *Mirror, edit func(*Mirror) error) error {
	_, err := s.Update(ctx, seen.Name, func(m *Mirror) error {
		if m.ID != seen.ID || m.Version != seen.Version {
			return jobs.ErrFenced
		}
		return edit(m)
	})
	if err == nil {
		_, err = s.All(ctx)
	}
	return err
}

// AdvanceStream is Advance for one stream.
func (s *Store) AdvanceStream(ctx context.Context, seen *Mirror, name string, edit func(*Stream)) error {
	return s.Advance(ctx, seen, func(m *Mirror) error {
		st := m.Stream(name)
		if st == nil {
			return jobs.ErrFenced
		}
		edit(st)
		return nil
	})
}

// Stop records that a stream has stopped.
func (s *Store) Stop(ctx context.Context, seen *Mirror, name string, stop *Stop) error {
	err := s.AdvanceStream(ctx, seen, name, func(st *Stream) { st.Stop = stop })
	if err == nil {
		s.env.Logger.Warn("a mirror has stopped copying a stream", "mirror", seen.Name, "stream", name, "reason", stop.Message)
	}
	return err
}

// requireMirror keeps txn from leaving a row behind a deleted mirror.
func (s *Store) requireMirror(ctx context.Context, txn *kv.Txn, m *Mirror) error {
	stored, err := s.rows.In(txn).Get(ctx, global, m.Name)
	if err == nil && stored.ID != m.ID {
		return jobs.ErrFenced
	}
	return err
}

// AddGap records a gap. That must precede the copying of later records, which erases the evidence.
func (s *Store) AddGap(ctx context.Context, seen *Mirror, name string, shard Shard, gap mirror.Gap) error {
	gap.After, gap.Before = Numbered(shard, gap.After), Numbered(shard, gap.Before)
	return s.Advance(ctx, seen, func(m *Mirror) error {
		if !m.AddGap(Gap{Stream: name, Shard: shard.ID.Name(), Gap: gap}) {
			return resource.ErrUnchanged
		}
		return nil
	})
}

// Delete deletes a mirror unless it has changed since seen was read.
func (s *Store) Delete(ctx context.Context, seen *Mirror) error {
	_, err := s.rows.Change(ctx, global, seen.Name, func(m *Mirror, txn *kv.Txn) (*Mirror, error) {
		if m == nil {
			return nil, notFound(global, seen.Name)
		}
		if m.ID != seen.ID || m.Version != seen.Version {
			return nil, stream.Errorf(stream.CodeUnavailable, "mirror %s has just changed; try again", m.Name)
		}
		if err := s.marks.In(txn).Delete(ctx, global, m.ID); err != nil && !HasCode(err, stream.CodeNotFound) {
			return nil, err
		}
		return nil, s.deleteInventories(ctx, txn, m)
	})
	return err
}

// Restored reports whether a restore or a recovery has paused a mirror.
func (s *Store) Restored(m *Mirror) bool {
	return hold.Cluster(m) != nil && m.Cluster != restorehold.Cluster(s.env)
}

// Paused reports whether a mirror is paused for any reason.
func (s *Store) Paused(m *Mirror) bool { return m.Paused || s.Restored(m) }

// Unpause ends both kinds of pause in m, which the caller then stores.
func (s *Store) Unpause(m *Mirror) { m.Paused, m.Cluster = false, restorehold.Cluster(s.env) }

// Copying reports whether a mirror should be reading its source.
func (s *Store) Copying(m *Mirror) bool {
	return m != nil && !m.Ended() && !s.Paused(m) && !m.Promotion.KeepPaused
}

// CountCopying counts the mirrors that are Copying. It leaves Cached alone, so it needs no Watch.
func (s *Store) CountCopying(ctx context.Context) (n int, _ error) {
	err := s.rows.Visit(ctx, func(m *Mirror) error {
		if s.Copying(m) {
			n++
		}
		return nil
	})
	return n, err
}

// LocalName returns the broker's name for the copy of a stream.
func (s *Store) LocalName(m *Mirror, name string) string {
	return s.env.Home.Full(m.Spec.Realm(), name)
}

// Loops reports whether a source's stream is an unpromoted copy of one in this cluster, in any region.
// A longer loop ends at the original stream, which no mirror overwrites.
func (s *Store) Loops(ctx context.Context, remote *mirror.Local) bool {
	return remote.Role.State == mirror.Copying && slices.ContainsFunc(s.env.Broker.FindName(remote.Name, false), func(name string) bool {
		local, err := s.env.Broker.Mirrors().Describe(ctx, name)
		return err == nil && local.Identity == remote.Role.Source
	})
}

// Obstacle returns an error if a stopped stream rules out a planned promotion, because the source has records
// that its copy lacks. A stream without a copy is left out of the promotion.
func (s *Store) Obstacle(m *Mirror, st *Stream) error {
	if st.Stop == nil || st.DeletedAtSource() || st.Stop.Cause != Encrypted && s.Copy(m, st.Name) == nil {
		return nil
	}
	return stream.Errorf(stream.CodeInUse, "stream %s has stopped, which blocks a planned promotion until it is dropped or forced alone: %s; %s", st.Name, st.Stop.Message, m.Remedy(st))
}
