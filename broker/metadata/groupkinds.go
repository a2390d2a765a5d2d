package metadata

import (
	"slices"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// KindShards is the kind of the data groups that hold shards. A group's kind selects its
// state machine and never changes. docs/internals/formats/numbers.md lists the kinds.
const KindShards = 0

// maxGroupsOfKind limits AddGroups.Count.
const maxGroupsOfKind = 256

const kindsRow = "kinds"

// AddGroups adds the initial groups of a kind other than KindShards. That set is fixed, so that
// keys can be hashed onto it: if the kind already has groups, the command succeeds and
// changes nothing. It requires VersionKinds.
type AddGroups struct {
	Kind  uint8
	Count uint32
	// Homes are the active nodes that bootstrap the groups, in rotation. It is empty on a
	// single node, which has no placement.
	Homes []string
}

func (c *AddGroups) fields(f *codec) {
	f.Byte(&c.Kind)
	f.Uint32(&c.Count)
	f.Strings(&c.Homes)
}

// GrowKind is Grow for a kind that AddGroups has created.
type GrowKind struct {
	Grow
	Kind uint8
}

func (c *GrowKind) fields(f *codec) {
	c.Grow.fields(f)
	f.Byte(&c.Kind)
}

// Reroute sets a document that says which group has which data. Unlike SetDocument, it is
// rejected while a backup pins the groups.
type Reroute struct{ Document SetDocument }

func (c *Reroute) fields(f *codec) { c.Document.fields(f) }

func (m *Machine) reroute(c *Reroute) *stream.Error { return m.setDocument(&c.Document) }

// GroupKind returns the kind of a data group. Kinds are published together with the number
// of groups, so the result is final for every group up to a value that Founded has returned.
func (m *Machine) GroupKind(group uint32) uint8 { return m.view.sys.Load().kinds.KindOf(group) }

// GroupsOfKind returns the data groups of a kind in ascending order, including those that
// have not been bootstrapped yet. The caller may modify the slice.
func (m *Machine) GroupsOfKind(kind uint8) []uint32 {
	sys := m.view.sys.Load()
	return sys.kinds.Groups(kind, sys.groups)
}

// InitialGroups returns the consecutive groups that AddGroups gave a kind. count is 0 before that.
func (m *Machine) InitialGroups(kind uint8) (first, count uint32) {
	return m.view.sys.Load().kinds.Initial(kind)
}

func (m *Machine) growKind(c *GrowKind) *stream.Error {
	if !m.sys.kinds.Has(c.Kind) || c.Group != m.sys.groups+1 {
		return stream.Errorf(stream.CodeInvalidArgument, "cannot add group %d to kind %d: the kind must have groups, and the next group is %d", c.Group, c.Kind, m.sys.groups+1)
	}
	return m.appendGroups(&AddGroups{Kind: c.Kind, Count: 1, Homes: []string{c.Home}})
}

func (m *Machine) addGroups(c *AddGroups) *stream.Error {
	if m.sys.kinds.Has(c.Kind) {
		return nil
	}
	return m.appendGroups(c)
}

func (m *Machine) appendGroups(c *AddGroups) *stream.Error {
	if err := m.checkAddGroups(c); err != nil {
		return err
	}
	first := m.sys.groups + 1
	m.sys.groups += c.Count
	// The published state shares these slices, so they are replaced rather than extended.
	m.sys.ready = slices.Concat(m.sys.ready, make([]bool, c.Count))
	m.sys.kinds = slices.Concat(m.sys.kinds, groupSets{{Kind: c.Kind, First: first, Count: c.Count}})
	m.batch.Set(key.MetaState(kindsRow), encodeGroupSets(m.sys.kinds))

	// Even a single node gets a new topology: that is what prompts it to open the groups.
	m.topology = m.topology.clone()
	if len(c.Homes) > 0 {
		for i := range c.Count {
			m.setPlacement(m.topology, first+i, []string{c.Homes[int(i)%len(c.Homes)]})
		}
	}
	return nil
}

func (m *Machine) checkAddGroups(c *AddGroups) *stream.Error {
	t := m.topology
	clustered := len(t.Nodes) > 0 || t.Replication > 0
	switch {
	case c.Kind == KindShards:
		return stream.Errorf(stream.CodeInvalidArgument, "cannot add groups of kind %d: groups for shards are added as nodes join", c.Kind)
	case c.Count < 1 || c.Count > maxGroupsOfKind:
		return stream.Errorf(stream.CodeInvalidArgument, "a kind must have 1 to %d groups, not %d", maxGroupsOfKind, c.Count)
	case m.sys.groups+c.Count > maxGroups:
		return stream.Errorf(stream.CodeLimitExceeded, "cannot add %d groups: the cluster has %d of at most %d", c.Count, m.sys.groups, maxGroups)
	case !m.sys.founded() || clustered && !t.Formed:
		return stream.Errorf(stream.CodeUnavailable, "cannot add groups while the cluster is forming; retry shortly")
	case clustered && len(c.Homes) == 0:
		return stream.Errorf(stream.CodeInvalidArgument, "cannot add groups of kind %d: no node was chosen to create them", c.Kind)
	}
	for _, id := range c.Homes {
		if n, _ := t.Node(id); n.State != NodeActive {
			return stream.Errorf(stream.CodeInvalidArgument, "cannot create a group on node %s: it is not an active member of the cluster", id)
		}
	}
	return nil
}

func encodeGroupSets(sets groupSets) []byte {
	return encode(func(f *codec) { sets.Fields(&f.Codec) })
}

// decodeGroupSets reads the kinds row and checks it against the system row.
func decodeGroupSets(b []byte, sys system) (sets groupSets, err error) {
	if err := decode(b, "metadata kinds row", func(f *codec) { sets.Fields(&f.Codec) }); err != nil {
		return nil, err
	}
	return sets, sets.Check(sys.founding, sys.groups)
}

func (m *Machine) restoreGroupKinds(r storage.Reader) error {
	return readRow(r, key.MetaState(kindsRow), kindsRow, func(v []byte) (err error) {
		m.sys.kinds, err = decodeGroupSets(v, m.sys)
		return err
	})
}
