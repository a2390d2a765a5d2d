package definition

import (
	"iter"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// Copy is a local stream as this node last knew it. Finding one calls no other node.
type Copy struct {
	ID         stream.StreamID
	Name       string
	Role       mirror.Role
	KeyID      string
	Protected  bool
	OpenShards iter.Seq[Shard]
	Shard      func(index uint32) (Shard, bool)
}

// Shard is a shard of a Copy.
type Shard struct {
	ID                   stream.ShardID
	Group                uint32
	CreatedSec, OpenedMs int64
	Parent, Adjacent     int64
	Closed               bool
}

// Copy returns a mirror's copy of a stream, or nil.
func (s *Store) Copy(m *Mirror, name string) *Copy {
	if c := s.CopyByID(s.env.Broker.Incarnation(s.LocalName(m, name))); c != nil && c.Role.Mirror == m.ID {
		return c
	}
	return nil
}

// Holds reports whether a stream has a copy, or a local stream that "mirror reverse" has kept for the planner to make one of.
func (s *Store) Holds(m *Mirror, st *Stream) bool {
	kept := s.CopyByID(st.Copy)
	return s.Copy(m, st.Name) != nil || kept != nil && kept.Role.State == mirror.Stopped
}

// CopyByID returns nil for a stream that is gone or is being deleted.
func (s *Store) CopyByID(id stream.StreamID) *Copy {
	found, ok := s.env.Broker.Cluster().Metadata().StreamByID(id)
	if !ok || found.Status.String() == string(stream.StatusDeleting) {
		return nil
	}
	c := &Copy{ID: id, Name: found.Name, Role: found.Settings().Mirror, KeyID: found.Settings().KeyID, Protected: found.Settings().Protected}
	c.Shard = func(index uint32) (Shard, bool) {
		sh, ok := found.Shard(index)
		if !ok {
			return Shard{}, false
		}
		return Shard{sh.ID, sh.Group, sh.CreatedSec, sh.OpenedMs, sh.Parent, sh.Adjacent, sh.ClosedMs != 0}, true
	}
	c.OpenShards = func(yield func(Shard) bool) {
		for _, open := range found.OpenShards() {
			if sh, _ := c.Shard(open.ID.Index); !yield(sh) {
				return
			}
		}
	}
	return c
}
