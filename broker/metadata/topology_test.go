package metadata

import (
	"reflect"
	"testing"

	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

const (
	nodeA = "aaaaaaaaaaaaaaaa"
	nodeB = "bbbbbbbbbbbbbbbb"
	nodeC = "cccccccccccccccc"
)

func code(answer any) stream.Code {
	if e, ok := answer.(*stream.Error); ok && e != nil {
		return e.Code
	}
	return 0
}

func TestTopology(t *testing.T) {
	w := newWorld(t)
	join := func(id string, supports uint32) any {
		return w.do(&Join{Node: Node{ID: id, Peer: "at " + id, Supports: supports}})[0]
	}
	for _, a := range w.do(&Init{Groups: 1, Cluster: [16]byte{1}}, &SetUp{Replication: 3, Expect: 2, PerNode: 1}) {
		if code(a) != 0 {
			t.Fatal(a)
		}
	}
	for _, id := range []string{nodeC, nodeA, nodeB} {
		if a := join(id, 1); code(a) != 0 {
			t.Fatal(a)
		}
	}
	before := w.m.Topology()
	refused := map[string]Command{
		"an even number of replicas":    &SetUp{Replication: 2},
		"a node without an id":          &Join{Node: Node{ID: "x", Supports: 1}},
		"a program that is too old":     &Join{Node: Node{ID: nodeA}},
		"a node that is none":           &SetNode{ID: "dddddddddddddddd", State: NodeDraining},
		"a group that is none":          &Place{Group: 2, Nodes: []string{nodeA}},
		"a placement that has changed":  &Place{Group: 1, Was: []string{nodeB}, Nodes: []string{nodeA}},
		"a placement nowhere":           &Place{Group: 1},
		"a placement on nobody we know": &Place{Group: 1, Nodes: []string{"dddddddddddddddd"}},
		"a group that does not follow":  &Grow{Group: 3, Home: nodeA},
		"formats that not all support":  &Finalize{Version: 2},
	}
	for what, c := range refused {
		if a := w.do(c)[0]; code(a) == 0 {
			t.Errorf("%s: %v", what, a)
		}
	}
	if w.m.Topology() != before {
		t.Error("what was refused has changed something")
	}
	for _, a := range w.do(
		&Place{Group: 1, Nodes: []string{nodeA}}, &GroupReady{Group: 1, Home: nodeA}, &Place{Group: 1, Was: []string{nodeA}, Nodes: []string{nodeA, nodeB}},
		&Complete{Group: 1, Voters: []string{nodeB, nodeA}}, &Formed{}, &Grow{Group: 2, Home: nodeC}, &SetNode{ID: nodeC, State: NodeDraining},
	) {
		if code(a) != 0 {
			t.Fatal(a)
		}
	}
	select {
	case <-before.Superseded():
	default:
		t.Error("who waits for a change is not woken")
	}
	now := w.m.Topology()
	if !now.Formed || !reflect.DeepEqual(now.Groups, [][]string{{nodeA, nodeB}, {nodeC}}) || w.m.Founded() != 2 || w.m.Bootstrapped(2) {
		t.Errorf("%+v", now)
	}
	if n, _ := now.Node(nodeC); n.State != NodeDraining || n.Peer != "at "+nodeC {
		t.Errorf("%+v", n)
	}
	if again := w.restore().Topology(); !reflect.DeepEqual(again.Nodes, now.Nodes) || !reflect.DeepEqual(again.Groups, now.Groups) || again.PerNode != 1 {
		t.Errorf("restored: %+v", again)
	}
}

// A group is bootstrapped by its home, which may have done so before the metadata
// say it. It may get another home nevertheless: the first that says so of those that
// were its home at that moment has made it, and what others have is void.
func TestGroupHasOneMaker(t *testing.T) {
	w := newWorld(t)
	w.do(&Init{Groups: 1}, &SetUp{Replication: 1, Expect: 1}, &Join{Node: Node{ID: nodeA, Supports: 1}}, &Join{Node: Node{ID: nodeB, Supports: 1}},
		&Place{Group: 1, Nodes: []string{nodeA}})
	move := &Place{Group: 1, Was: []string{nodeA}, Nodes: []string{nodeB}}
	two := &Place{Group: 1, Was: []string{nodeA}, Nodes: []string{nodeA, nodeB}}
	if a := w.do(two)[0]; code(a) != stream.CodeInvalidArgument {
		t.Errorf("two are to make it: %v", a)
	}
	if a := w.do(move)[0]; code(a) != 0 {
		t.Errorf("moved before it is made: %v", a)
	}
	if a := w.do(&GroupReady{Group: 1, Home: nodeA})[0]; code(a) != stream.CodeInvalidArgument || w.m.Bootstrapped(1) {
		t.Errorf("made by a node that was its home: %v", a)
	}
	back := &Place{Group: 1, Was: []string{nodeB}, Nodes: []string{nodeA}}
	for _, a := range w.do(&GroupReady{Group: 1, Home: nodeB}, back, &GroupReady{Group: 1, Home: nodeA}) {
		if code(a) != 0 {
			t.Error(a)
		}
	}
	for _, m := range []*Machine{w.m, w.restore()} {
		if maker := m.Topology().Maker(1); maker != nodeB {
			t.Errorf("made by %q", maker)
		}
	}
}

// Formats are raised once all members that are left support them, and never
// lowered; who can not use them can not join.
func TestFinalize(t *testing.T) {
	w := newWorld(t)
	w.do(&Init{Groups: 1}, &SetUp{Replication: 1, Expect: 1},
		&Join{Node: Node{ID: nodeA, Supports: 2}}, &Join{Node: Node{ID: nodeB, Supports: 1}}, &SetNode{ID: nodeB, State: NodeRemoved})
	for _, a := range w.do(&Finalize{Version: 2}, &Finalize{Version: 1}) {
		if code(a) != 0 {
			t.Fatal(a)
		}
	}
	if v := w.m.Topology().Version; v != 2 {
		t.Errorf("version %d", v)
	}
	for _, n := range []Node{{ID: nodeC, Supports: 1}, {ID: nodeB, Supports: 2}} {
		if a := w.do(&Join{Node: n})[0]; code(a) != stream.CodeInvalidArgument {
			t.Errorf("node %s joins: %v", n.ID, a)
		}
	}
}

// A certificate is part of a node's identity.
func TestNodeKeepsItsCertificate(t *testing.T) {
	w := newWorld(t)
	w.do(&Init{Groups: 1}, &SetUp{Replication: 1, Expect: 1}, &Join{Node: Node{ID: nodeA, CertName: "a", Supports: 1}})
	if a := w.do(&Join{Node: Node{ID: nodeA, CertName: "b", Supports: 1}})[0]; code(a) != stream.CodeInvalidArgument {
		t.Errorf("%v", a)
	}
	if a := w.do(&Join{Node: Node{ID: nodeA, CertName: "a", Peer: "elsewhere", Supports: 1}})[0]; code(a) != 0 {
		t.Errorf("%v", a)
	}
	if n, _ := w.m.Topology().Node(nodeA); n.Peer != "elsewhere" {
		t.Errorf("%+v", n)
	}
}

// No shard is put into a group before as many nodes vote in it as records need, and
// afterwards it never has fewer.
func TestIncompleteGroupTakesNoShards(t *testing.T) {
	w := newWorld(t)
	w.must(&Init{Groups: 1})
	w.must(&SetUp{Replication: 3, Expect: 3, PerNode: 1})
	for _, id := range []string{nodeA, nodeB, nodeC} {
		w.must(&Join{Node: Node{ID: id, Supports: 1}})
	}
	w.must(&Place{Group: 1, Nodes: []string{nodeA}})
	stream1 := &CreateStream{Name: "s", RetentionHours: 24, Groups: []uint32{1}}
	incomplete := func() {
		t.Helper()
		w.refused(stream1, stream.CodeUnavailable)
		w.refused(&Formed{}, stream.CodeInvalidArgument)
		for _, m := range []*Machine{w.m, w.restore()} {
			if m.Topology().Complete(1) {
				t.Fatal("the group is complete")
			}
		}
	}
	w.refused(&Complete{Group: 1, Voters: []string{nodeA, nodeB}}, stream.CodeInvalidArgument) // nobody has made it
	w.must(&GroupReady{Group: 1, Home: nodeA})
	incomplete()
	for _, voters := range [][]string{nil, {nodeA}, {nodeA, nodeA}, {nodeA, nodeB}, {nodeA, "dddddddddddddddd"}} {
		w.refused(&Complete{Group: 1, Voters: voters}, stream.CodeInvalidArgument)
	}
	w.must(&Place{Group: 1, Was: []string{nodeA}, Nodes: []string{nodeA, nodeB, nodeC}})
	w.refused(&Complete{Group: 1, Voters: []string{nodeC}}, stream.CodeInvalidArgument)
	incomplete()
	w.must(&Complete{Group: 1, Voters: []string{nodeA, nodeC}})
	w.must(&Complete{Group: 1, Voters: []string{nodeA}}) // said twice
	w.must(&Formed{})
	w.refused(&Place{Group: 1, Was: []string{nodeA, nodeB, nodeC}, Nodes: []string{nodeA}}, stream.CodeInvalidArgument)
	w.must(&Place{Group: 1, Was: []string{nodeA, nodeB, nodeC}, Nodes: []string{nodeA, nodeC}})
	w.must(stream1)
	w.must(&Grow{Group: 2, Home: nodeB})
	if all, first := w.m.Founded(), w.m.Founding(); all != 2 || first != 1 {
		t.Errorf("%d data groups, %d of them from the beginning", all, first)
	}
	w.must(&GroupReady{Group: 2, Home: nodeB})
	for _, m := range []*Machine{w.m, w.restore()} {
		if top := m.Topology(); !top.Complete(1) || top.Complete(2) || top.Complete(3) {
			t.Errorf("complete: %v", top.Completed)
		}
	}
	w.refused(&CreateStream{Name: "t", RetentionHours: 24, Groups: []uint32{1, 2}}, stream.CodeUnavailable)
}

// How many voters a group needs follows from the replicas it is to have and from the
// nodes there are or are to be.
func TestEnough(t *testing.T) {
	nodes := []Node{{State: NodeActive}, {State: NodeRemoved}, {State: NodeActive}, {State: NodeDraining}, {State: NodeActive}}
	for _, c := range []struct {
		replication, expect uint32
		active, want        int
	}{{1, 1, 1, 1}, {3, 1, 1, 1}, {3, 1, 2, 2}, {3, 3, 1, 2}, {3, 2, 1, 2}, {3, 1, 3, 2}, {5, 5, 3, 3}, {5, 3, 3, 2}, {1, 3, 3, 1}} {
		top := &Topology{Replication: c.replication, Expect: c.expect}
		for _, n := range nodes {
			if n.State != NodeActive || c.active > 0 {
				top.Nodes = append(top.Nodes, n)
			}
			if n.State == NodeActive {
				c.active--
			}
		}
		if got := top.Enough(); got != c.want {
			t.Errorf("%+v: %d voters are enough", c, got)
		}
	}
}

func TestNewerFormatsAreNotRestored(t *testing.T) {
	for _, version := range []uint32{1, ProgramVersion, ProgramVersion + 1} {
		_, err := Restored(key.MetaState(clusterRow), (&Topology{Version: version}).encode(), [16]byte{}, [32]byte{})
		if (err != nil) != (version > ProgramVersion) {
			t.Errorf("a backup of version %d: %v", version, err)
		}
	}
}

// A home that saw its group bootstrapped, but not yet by whom, would erase the only copy. A node that
// saw the topology before the number of groups would miss a new group.
func TestGroupsAndTopologyArePublishedTogether(t *testing.T) {
	const last = 200_000 // so that the publisher is also interrupted on a single core
	m := New(Config{})
	go func() {
		for n := uint32(1); n <= last && t.Context().Err() == nil; n++ {
			m.topology = m.topology.clone()
			m.sys.groups, m.topology.Expect = n, n
			m.Published(uint64(n))
		}
	}()
	for m.Index() < last {
		before, topology, after := m.Founded(), m.Topology().Expect, m.Founded()
		if topology < before || topology > after {
			t.Fatalf("read topology %d between system states %d and %d", topology, before, after)
		}
	}
}
