package metadata

import (
	"encoding/hex"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// singleNode returns a world with two groups for shards and no placement.
func singleNode(t *testing.T) *world {
	w := newWorld(t)
	w.init(2)
	w.must(&Finalize{Version: VersionKinds})
	return w
}

// formedCluster returns a world with three nodes and one group for shards.
func formedCluster(t *testing.T, supports uint32) *world {
	w := newWorld(t)
	w.init(1)
	all := []string{nodeA, nodeB, nodeC}
	for _, id := range all {
		w.must(&Join{Node: Node{ID: id, Supports: supports}})
	}
	w.must(&Place{Group: 1, Nodes: all})
	w.must(&SetUp{Replication: 3, Expect: 3})
	w.must(&GroupReady{Group: 1, Home: nodeA})
	w.must(&Complete{Group: 1, Voters: all})
	w.must(&Finalize{Version: supports})
	w.must(&Formed{})
	return w
}

// wantKinds checks the kind of every group, both as published and after a restart.
func (w *world) wantKinds(want ...uint8) {
	w.t.Helper()
	for _, m := range []*Machine{w.m, w.restore()} {
		var got []uint8
		for g := uint32(1); g <= m.Founded(); g++ {
			got = append(got, m.GroupKind(g))
			if !slices.Contains(m.GroupsOfKind(m.GroupKind(g)), g) {
				w.t.Fatalf("group %d is missing from the groups of its kind", g)
			}
		}
		if !slices.Equal(got, want) {
			w.t.Fatalf("kinds by group: %v, want %v", got, want)
		}
	}
}

func TestAddGroupsOnASingleNode(t *testing.T) {
	t.Parallel()
	w := singleNode(t)
	if _, _, err := w.store.Get(key.MetaState(kindsRow)); err == nil {
		t.Fatal("the kinds row exists although every group holds shards")
	}
	before := w.m.Topology()
	w.must(&AddGroups{Kind: 1, Count: 3})
	select {
	case <-before.Superseded():
	default:
		t.Error("watchers of the topology were not woken")
	}
	w.must(&AddGroups{Kind: 1, Count: 5})
	w.must(&AddGroups{Kind: 7, Count: 1})
	w.wantKinds(0, 0, 1, 1, 1, 7)
	if got := w.m.GroupsOfKind(1); !slices.Equal(got, []uint32{3, 4, 5}) || w.m.GroupsOfKind(2) != nil || w.m.Founding() != 2 {
		t.Errorf("kind 1 has groups %v, kind 2 has %v, and %d are founding groups", got, w.m.GroupsOfKind(2), w.m.Founding())
	}
	if w.m.Bootstrapped(3) || w.m.Topology().Replicas(3) != nil {
		t.Error("a new group is bootstrapped or placed")
	}
	w.must(&GroupReady{Group: 3})
	if !w.restore().Bootstrapped(3) {
		t.Error("group 3 is not bootstrapped")
	}
}

func TestAddGroupsInACluster(t *testing.T) {
	t.Parallel()
	w := formedCluster(t, VersionKinds)
	w.must(&AddGroups{Kind: 1, Count: 3, Homes: []string{nodeB, nodeC}})
	w.must(&Grow{Group: 5, Home: nodeA})
	w.must(&AddGroups{Kind: 1, Count: 3, Homes: []string{nodeA}})
	w.wantKinds(0, 1, 1, 1, 0)
	want := [][]string{{nodeB}, {nodeC}, {nodeB}, {nodeA}}
	if got := w.restore().Topology().Groups[1:]; !reflect.DeepEqual(got, want) {
		t.Errorf("placed on %v, want %v", got, want)
	}

	w.refused(&GroupReady{Group: 2, Home: nodeA}, stream.CodeInvalidArgument)
	w.must(&GroupReady{Group: 2, Home: nodeB})
	w.must(&Place{Group: 2, Was: []string{nodeB}, Nodes: []string{nodeA, nodeB}})
	w.must(&Complete{Group: 2, Voters: []string{nodeA, nodeB}})
	if top := w.m.Topology(); !top.Complete(2) || top.Complete(3) {
		t.Errorf("complete groups: %v", top.Completed)
	}

	w.must(&Recover{Cluster: [16]byte{9}, Node: nodeA})
	w.wantKinds(0, 1, 1, 1, 0)
	if got := w.m.Topology().Replicas(3); !slices.Equal(got, []string{nodeA}) {
		t.Errorf("after recovery, group 3 is on %v", got)
	}
}

func TestAddGroupsNeedsFinalize(t *testing.T) {
	t.Parallel()
	w := formedCluster(t, VersionDense)
	add := &AddGroups{Kind: 1, Count: 1, Homes: []string{nodeA}}
	for _, id := range []string{nodeA, nodeB, nodeC} {
		w.refused(&Finalize{Version: VersionKinds}, stream.CodeInvalidArgument)
		w.must(&Join{Node: Node{ID: id, Supports: VersionKinds}})
	}
	if text := w.refused(add, stream.CodeInvalidArgument); !strings.Contains(text, "runnel cluster finalize") || w.m.CheckVersion(add) == nil {
		t.Errorf("rejected with %q; CheckVersion returns %v", text, w.m.CheckVersion(add))
	}
	if err := w.m.CheckVersion(&Grow{}); err != nil {
		t.Errorf("a command of version 1 is rejected: %v", err)
	}
	w.must(&Finalize{Version: VersionKinds})
	if err := w.m.CheckVersion(add); err != nil {
		t.Fatal(err)
	}
	w.must(add)
}

func TestAddGroupsRejectsBadInput(t *testing.T) {
	t.Parallel()
	w := formedCluster(t, VersionKinds)
	w.must(&SetNode{ID: nodeC, State: NodeDraining})
	home := []string{nodeA}
	for _, c := range []*AddGroups{
		{Kind: KindShards, Count: 1, Homes: home},
		{Kind: 1, Count: 0, Homes: home},
		{Kind: 1, Count: maxGroupsOfKind + 1, Homes: home},
		{Kind: 1, Count: 1},
		{Kind: 1, Count: 2, Homes: []string{nodeA, nodeC}},
		{Kind: 1, Count: 1, Homes: []string{"stranger"}},
	} {
		w.refused(c, stream.CodeInvalidArgument)
	}
	w.must(&Freeze{Token: [16]byte{1}, UntilMs: w.ms + 1000})
	w.refused(&AddGroups{Kind: 1, Count: 1, Homes: home}, stream.CodeUnavailable)
	w.wantKinds(0)

	forming := singleNode(t)
	forming.must(&Join{Node: Node{ID: nodeA, Supports: VersionKinds}})
	forming.refused(&AddGroups{Kind: 1, Count: 1, Homes: home}, stream.CodeUnavailable)

	full := newWorld(t)
	full.init(maxGroups)
	full.must(&Finalize{Version: VersionKinds})
	full.refused(&AddGroups{Kind: 1, Count: 1}, stream.CodeLimitExceeded)
}

func TestShardsStayOutOfOtherKinds(t *testing.T) {
	t.Parallel()
	w := singleNode(t)
	w.must(&AddGroups{Kind: 1, Count: 1})
	const other = 3
	s := w.create("s", 2)
	w.must(&CreateStream{Name: "auto", RetentionHours: 24, Groups: []uint32{1}, Settings: Settings{Mode: OnDemand}})
	w.settle("auto")
	auto := w.stream("auto")
	children := func(s *Stream, target int) []Child {
		all := Plan(s.OpenShards(), stream.EvenRanges(target))
		for i := range all {
			all[i].Group = other
		}
		return all
	}
	reject := func(c Command) {
		t.Helper()
		if text := w.refused(c, stream.CodeInvalidArgument); !strings.Contains(text, "cannot hold shards") {
			t.Errorf("%T is rejected with %q", c, text)
		}
	}
	reject(&CreateStream{Name: "t", RetentionHours: 24, Groups: []uint32{1, other}})
	reject(&SplitShard{Name: "s", Shard: 0, At: stream.HashKey{Hi: 1 << 60}, Groups: [2]uint32{1, other}})
	reject(&MergeShards{Name: "s", Shard: 0, Adjacent: 1, Group: other})
	reject(&Rescale{Stream: auto.ID, First: auto.NextShard, Children: children(auto, 2)})
	w.must(&UpdateShardCount{Name: "s", Target: 4})
	reject(&PlanRound{Stream: s.ID, First: s.NextShard, Children: children(s, 4)})
}

func TestKindsSurviveSnapshotsAndBackups(t *testing.T) {
	t.Parallel()
	w := formedCluster(t, VersionKinds)
	w.must(&AddGroups{Kind: 1, Count: 2, Homes: []string{nodeB}})
	w.must(&Grow{Group: 4, Home: nodeA})
	for name, rows := range map[string]func(put func(k, v []byte) error) error{
		"snapshot": func(put func(k, v []byte) error) error { return w.m.Export(w.store, put) },
		"backup": func(put func(k, v []byte) error) error {
			return Rows(w.store, nil, nil, func(k, v []byte) error {
				v, err := Restored(k, v, [16]byte{7}, [32]byte{8})
				if err != nil {
					return err
				}
				return put(k, v)
			})
		},
	} {
		target := newWorld(t)
		b := target.store.NewBatch()
		if err := rows(func(k, v []byte) error { b.Set(k, v); return nil }); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if err := b.Commit(false); err != nil {
			t.Fatal(err)
		}
		b.Close()
		target.m = target.restore()
		target.must(&AddGroups{Kind: 1, Count: 9})
		target.wantKinds(0, 1, 1, 0)
	}
}

func TestKindsRowIsWhatTheFormatSays(t *testing.T) {
	t.Parallel()
	sys := system{groups: 303, founding: 2}
	sets := groupSets{{Kind: 1, First: 3, Count: 4}, {Kind: 7, First: 300, Count: 4}}
	if got, want := hex.EncodeToString(encodeGroupSets(sets)), "01"+"02"+"010304"+"07ac0204"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got, err := decodeGroupSets(encodeGroupSets(sets), sys); err != nil || !slices.Equal(got, sets) {
		t.Errorf("decoded %v, %v", got, err)
	}
	for what, bad := range map[string]groupSets{
		"kind 0":           {{Kind: 0, First: 3, Count: 1}},
		"no groups":        {{Kind: 1, First: 3, Count: 0}},
		"a founding group": {{Kind: 1, First: 2, Count: 1}},
		"a missing group":  {{Kind: 1, First: 303, Count: 2}},
		"a kind twice":     {{Kind: 1, First: 3, Count: 1}, {Kind: 1, First: 4, Count: 2}},
		"an overlap":       {{Kind: 1, First: 3, Count: 2}, {Kind: 2, First: 4, Count: 1}},
	} {
		if _, err := decodeGroupSets(encodeGroupSets(bad), sys); err == nil {
			t.Errorf("a row with %s is accepted", what)
		}
	}
}
