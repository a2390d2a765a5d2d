package metadata

import (
	"bytes"
	"fmt"
	"slices"
	"sort"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// NodeState is where a node is in its life as a member.
type NodeState uint8

// States of a node.
const (
	NodeActive   NodeState = iota + 1
	NodeDraining           // gets no replicas, gives those it has away
	NodeRemoved            // never again a member: its directory is of no use
)

func (s NodeState) String() string {
	switch s {
	case NodeActive:
		return "active"
	case NodeDraining:
		return "draining"
	case NodeRemoved:
		return "removed"
	}
	return fmt.Sprintf("state %d", uint8(s))
}

// Node is a member of the cluster. Addresses are host:port, as clients and other
// nodes reach them; "" is one that it does not serve.
type Node struct {
	ID       string    `json:"ID"`
	State    NodeState `json:"State"`
	Zone     string    `json:"Zone"`
	Peer     string    `json:"Peer"`
	HTTP     string    `json:"HTTP"`
	GRPC     string    `json:"GRPC"`
	Admin    string    `json:"Admin"`
	CertName string    `json:"CertName"` // that its certificate must bear; "" for any
	JoinedMs int64     `json:"JoinedMs"`
	Supports uint32    `json:"Supports"` // the newest version that its program can use
	Start    uint64    `json:"Start"`    // of its process; see Outdates
}

// Outdates tells whether a process that calls itself this node is not the newest that
// the cluster knows: it runs on a copy of the node's data, or the node's own go back
// to before it was last started. The upper half of a start counts them, the lower is
// random. 0 is one that does not tell, of a node that never did.
func (n Node) Outdates(start uint64) bool { return start != n.Start && start>>32 <= n.Start>>32 }

// Topology is what the cluster consists of and what it is to look like. It is
// immutable.
type Topology struct {
	Nodes []Node // by ID, removed ones too
	// Groups are the nodes that are to hold each data group, by group - 1. The
	// first of a group that is not ready yet is the one that bootstraps it.
	Groups [][]string
	// Makers are the nodes that have bootstrapped each data group, by group - 1; ""
	// if none has, or it was not made by one. What any other has bootstrapped is void.
	Makers []string
	// Completed tells of each data group, by group - 1, whether it has once had as
	// many voters as records need. Until then no shard is put into it.
	Completed      []bool
	Replication    uint32 // replicas of a group; 0 before the cluster was set up
	Expect         uint32 // nodes that must have joined before it takes records
	PerNode        uint32 // data groups for each node
	Formed         bool   // every group has once had its replicas
	Version        uint32 // of formats in use
	ReplaceAfterMs int64  // a node lost for longer is replaced; 0 = never

	auth         authState // stored in a row of its own
	undoPeriodMs int64     // stored in a row of its own
	superseded   chan struct{}
}

// Superseded is closed when there is a newer topology.
func (t *Topology) Superseded() <-chan struct{} { return t.superseded }

// Node finds a member, or one that was.
func (t *Topology) Node(id string) (Node, bool) {
	i := sort.Search(len(t.Nodes), func(i int) bool { return t.Nodes[i].ID >= id })
	if i == len(t.Nodes) || t.Nodes[i].ID != id {
		return Node{}, false
	}
	return t.Nodes[i], true
}

// Replicas are the nodes that are to hold a data group.
func (t *Topology) Replicas(group uint32) []string {
	if group < 1 || int(group) > len(t.Groups) {
		return nil
	}
	return t.Groups[group-1]
}

// Maker is the node whose bootstrapped copy of a data group is the group.
func (t *Topology) Maker(group uint32) string {
	if group < 1 || int(group) > len(t.Makers) {
		return ""
	}
	return t.Makers[group-1]
}

// Complete tells whether a data group may take shards and records: it survives the
// loss of a disk, if the cluster is to. It stays so, as voters go only when others
// have come.
func (t *Topology) Complete(group uint32) bool {
	return t.Replication == 0 || // a node that is alone
		group >= 1 && int(group) <= len(t.Completed) && t.Completed[group-1]
}

// Enough is how many voters complete a group: a majority of the replicas that it is
// to have, or of the nodes that there are or are to be if those are fewer.
func (t *Topology) Enough() int {
	active := 0
	for _, n := range t.Nodes {
		if n.State == NodeActive {
			active++
		}
	}
	return min(int(t.Replication), max(active, int(t.Expect)))/2 + 1
}

// Topology is the published one.
func (m *Machine) Topology() *Topology { return m.view.sys.Load().topology }

func (t *Topology) clone() *Topology {
	c := *t
	c.Nodes, c.Groups = slices.Clone(t.Nodes), slices.Clone(t.Groups)
	c.Makers, c.Completed = slices.Clone(t.Makers), slices.Clone(t.Completed)
	c.superseded = make(chan struct{})
	return &c
}

func (m *Machine) setUp(c *SetUp) *stream.Error {
	if c.Replication < 1 || c.Replication > 9 || c.Replication%2 == 0 {
		return stream.Errorf(stream.CodeInvalidArgument, "the replica count must be an odd number up to 9, not %d", c.Replication)
	}
	t := m.topology.clone()
	t.Replication, t.PerNode, t.ReplaceAfterMs = c.Replication, max(1, c.PerNode), c.ReplaceAfterMs
	if !t.Formed {
		t.Expect = c.Expect
	}
	if t.Version == 0 {
		t.Version = 1
	}
	m.setTopology(t)
	return nil
}

// join adds a member, or takes what has changed of one.
func (m *Machine) join(c *Join) *stream.Error {
	n := c.Node
	if len(n.ID) != 16 {
		return stream.Errorf(stream.CodeInvalidArgument, "invalid node %q", n.ID)
	}
	if n.Supports < m.topology.Version {
		return stream.Errorf(stream.CodeInvalidArgument, "node %s supports version %d, but the cluster uses version %d; upgrade the node", n.ID, n.Supports, m.topology.Version)
	}
	t := m.topology.clone()
	i, known := slices.BinarySearchFunc(t.Nodes, n.ID, func(n Node, id string) int { return bytes.Compare([]byte(n.ID), []byte(id)) })
	if !known {
		n.State, n.JoinedMs = NodeActive, m.sys.timeMs
		t.Nodes = slices.Insert(t.Nodes, i, n)
		m.setNode(t, n)
		return nil
	}
	was := t.Nodes[i]
	if was.State == NodeRemoved {
		return stream.Errorf(stream.CodeInvalidArgument, "node %s was removed from the cluster; restart it with an empty data directory", n.ID)
	}
	if was.CertName != "" && n.CertName != was.CertName {
		return stream.Errorf(stream.CodeInvalidArgument, "node %s has a certificate for %q, but is registered with one for %q", n.ID, n.CertName, was.CertName)
	}
	if was.Outdates(n.Start) {
		return stream.Errorf(stream.CodeInvalidArgument, "the data directory of node %s is a stale copy: the node has since run with newer data; restart this process with an empty data directory", n.ID)
	}
	n.State, n.JoinedMs = was.State, was.JoinedMs
	if n == was {
		return nil
	}
	t.Nodes[i] = n
	m.setNode(t, n)
	return nil
}

func (m *Machine) changeNode(c *SetNode) *stream.Error {
	t := m.topology.clone()
	for i := range t.Nodes {
		n := &t.Nodes[i]
		if n.ID != c.ID {
			continue
		}
		if n.State == NodeRemoved && c.State != NodeRemoved {
			return stream.Errorf(stream.CodeInvalidArgument, "node %s was removed from the cluster; restart it with an empty data directory", n.ID)
		}
		if n.State != c.State {
			n.State = c.State
			m.setNode(t, *n)
		}
		return nil
	}
	return stream.Errorf(stream.CodeNotFound, "node %s not found in the cluster", c.ID)
}

// place says where a group is to be, if it is still to be where the command
// was made for.
func (m *Machine) place(c *Place) *stream.Error {
	if !m.hasGroup(c.Group) {
		return stream.Errorf(stream.CodeInvalidArgument, "data group %d does not exist", c.Group)
	}
	if !slices.Equal(m.topology.Replicas(c.Group), c.Was) || len(c.Nodes) == 0 {
		return stream.Errorf(stream.CodeInvalidArgument, "the placement of group %d changed concurrently", c.Group)
	}
	// Its home may have bootstrapped it already. That is void if another is to, and
	// nothing was in it, since only who was taken at its word opens what it has made.
	if len(c.Was) > 0 && !m.sys.ready[c.Group-1] && len(c.Nodes) != 1 {
		return stream.Errorf(stream.CodeInvalidArgument, "group %d has not been created yet and must be assigned to one node, not %d", c.Group, len(c.Nodes))
	}
	if len(c.Nodes) < min(len(c.Was), m.topology.Enough()) {
		return stream.Errorf(stream.CodeInvalidArgument, "group %d must keep %d replicas, not %d", c.Group, m.topology.Enough(), len(c.Nodes))
	}
	for _, id := range c.Nodes {
		if n, ok := m.topology.Node(id); (!ok || n.State == NodeRemoved) && !slices.Contains(c.Was, id) {
			return stream.Errorf(stream.CodeInvalidArgument, "node %s not found in the cluster", id)
		}
	}
	m.setPlacement(m.topology.clone(), c.Group, c.Nodes)
	return nil
}

// grow adds a data group, which its home bootstraps.
func (m *Machine) grow(c *Grow) *stream.Error {
	n, ok := m.topology.Node(c.Home)
	if c.Group != m.sys.groups+1 || c.Group > maxGroups || !ok || n.State != NodeActive {
		return stream.Errorf(stream.CodeInvalidArgument, "cannot add group %d on node %s", c.Group, c.Home)
	}
	m.sys.groups = c.Group
	m.sys.ready = append(slices.Clone(m.sys.ready), false)
	m.setPlacement(m.topology.clone(), c.Group, []string{c.Home})
	return nil
}

// complete lets a group take shards.
func (m *Machine) complete(c *Complete) *stream.Error {
	if !m.hasGroup(c.Group) || !m.sys.ready[c.Group-1] {
		return stream.Errorf(stream.CodeInvalidArgument, "data group %d does not exist", c.Group)
	}
	if m.topology.Complete(c.Group) {
		return nil
	}
	voters := slices.Compact(slices.Sorted(slices.Values(c.Voters)))
	for _, id := range voters {
		if n, _ := m.topology.Node(id); n.State == NodeRemoved || !slices.Contains(m.topology.Replicas(c.Group), id) {
			return stream.Errorf(stream.CodeInvalidArgument, "node %s is not assigned to group %d", id, c.Group)
		}
	}
	if n := m.topology.Enough(); len(voters) < n {
		return stream.Errorf(stream.CodeInvalidArgument, "group %d needs %d voters and has %d", c.Group, n, len(voters))
	}
	m.setComplete(m.topology.clone(), c.Group)
	return nil
}

func (m *Machine) setComplete(t *Topology, group uint32) {
	t.Completed = grown(t.Completed, group)
	t.Completed[group-1] = true
	m.setPlacement(t, group, t.Replicas(group))
}

func (m *Machine) formed(*Formed) *stream.Error {
	for g := uint32(1); g <= m.sys.groups; g++ {
		if !m.topology.Complete(g) {
			return stream.Errorf(stream.CodeInvalidArgument, "group %d has too few replicas yet", g)
		}
	}
	if !m.topology.Formed {
		t := m.topology.clone()
		t.Formed = true
		m.setTopology(t)
	}
	return nil
}

func (m *Machine) finalize(c *Finalize) *stream.Error {
	for _, n := range m.topology.Nodes {
		if n.State != NodeRemoved && n.Supports < c.Version {
			return stream.Errorf(stream.CodeInvalidArgument, "node %s supports only version %d; upgrade it first", n.ID, n.Supports)
		}
	}
	if c.Version <= m.topology.Version {
		return nil // there is no way back
	}
	if m.topology.Version <= 1 && m.sys.nextStream == 1 && c.Version >= VersionStrictAuth { // the cluster is being founded
		m.setUndoPeriodMs(newUndoPeriodMs)
	}
	t := m.topology.clone()
	t.Version = c.Version
	m.setTopology(t)
	return nil
}

// recover leaves the cluster with one node.
func (m *Machine) recover(c *Recover) *stream.Error {
	if n, ok := m.topology.Node(c.Node); !ok || n.State == NodeRemoved {
		return stream.Errorf(stream.CodeInvalidArgument, "node %s not found in the cluster", c.Node)
	}
	m.sys.cluster = c.Cluster
	t := m.topology.clone()
	for i := range t.Nodes {
		n := &t.Nodes[i]
		n.State = NodeRemoved
		if n.ID == c.Node {
			n.State = NodeActive
		}
		m.setNode(t, *n)
	}
	for g := uint32(1); g <= m.sys.groups; g++ {
		m.setPlacement(t, g, []string{c.Node})
		m.setComplete(t, g) // with what there is
	}
	if !t.Formed {
		t.Expect = 1
	}
	m.setTopology(t)
	return nil
}

const clusterRow = "cluster"

func (m *Machine) setTopology(t *Topology) {
	m.topology = t
	m.batch.Set(key.MetaState(clusterRow), t.encode())
}

func (m *Machine) setNode(t *Topology, n Node) {
	m.topology = t
	m.batch.Set(key.MetaNode(n.ID), n.encode())
}

func (m *Machine) setPlacement(t *Topology, group uint32, nodes []string) {
	t.Groups = grown(t.Groups, group)
	t.Groups[group-1] = nodes
	m.topology = t
	row := placementRow{nodes, t.Maker(group), int(group) <= len(t.Completed) && t.Completed[group-1]}
	m.batch.Set(key.MetaGroup(group), encode(row.fields))
}

// placementRow is the stored part of a Topology that describes one data group.
type placementRow struct {
	nodes    []string
	maker    string
	complete bool
}

func (p *placementRow) fields(f *codec) {
	f.Strings(&p.nodes)
	f.String(&p.maker)
	f.Bool(&p.complete)
}

// grown is a list by group - 1 that has a place for a group.
func grown[T any](list []T, group uint32) []T {
	if n := int(group); n > len(list) {
		return append(list, make([]T, n-len(list))...)
	}
	return list
}

func (t *Topology) fields(f *codec) {
	f.Uint32(&t.Replication)
	f.Uint32(&t.Expect)
	f.Uint32(&t.PerNode)
	f.Bool(&t.Formed)
	f.Uint32(&t.Version)
	f.Time(&t.ReplaceAfterMs)
}

func (t *Topology) encode() []byte { return encode(t.fields) }

func (t *Topology) decode(b []byte) error { return decode(b, "metadata cluster row", t.fields) }

func (n *Node) fields(f *codec) {
	f.String(&n.ID)
	f.Byte((*byte)(&n.State))
	f.String(&n.Zone)
	f.String(&n.Peer)
	f.String(&n.HTTP)
	f.String(&n.GRPC)
	f.String(&n.Admin)
	f.String(&n.CertName)
	f.Time(&n.JoinedMs)
	f.Uint32(&n.Supports)
	f.Uint64(&n.Start)
}

func (n Node) encode() []byte { return encode(n.fields) }

func decodeNode(b []byte) (n Node, err error) {
	err = decode(b, "metadata node row", n.fields)
	return n, err
}

// StoredNodes are the nodes of the cluster as a store has them: for who has not
// opened the metadata yet.
func StoredNodes(r storage.Reader) (nodes []Node, err error) {
	lo, hi := key.MetaNodeBounds()
	err = scan(r, lo, hi, func(k, v []byte) error {
		n, err := decodeNode(v)
		if err != nil {
			return err
		}
		if id, err := key.ParseMetaNode(k); err != nil || id != n.ID {
			return fmt.Errorf("row %x is that of node %q", k, n.ID)
		}
		nodes = append(nodes, n)
		return nil
	})
	return nodes, err
}

func (m *Machine) restoreTopology(r storage.Reader) error {
	t := &Topology{superseded: make(chan struct{})}
	err := readRow(r, key.MetaState(clusterRow), clusterRow, t.decode)
	if err != nil {
		return err
	}
	if t.Nodes, err = StoredNodes(r); err != nil {
		return err
	}
	t.Groups, t.Makers, t.Completed = make([][]string, m.sys.groups), make([]string, m.sys.groups), make([]bool, m.sys.groups)
	lo, hi := key.MetaGroupBounds()
	err = scan(r, lo, hi, func(k, v []byte) error {
		g, err := key.ParseMetaGroup(k)
		if err != nil {
			return err
		}
		if !m.hasGroup(g) {
			return fmt.Errorf("group %d is placed, but there are %d", g, m.sys.groups)
		}
		var row placementRow
		err = decode(v, fmt.Sprintf("metadata row of group %d", g), row.fields)
		t.Groups[g-1], t.Makers[g-1], t.Completed[g-1] = row.nodes, row.maker, row.complete
		return err
	})
	m.topology = t
	return err
}
