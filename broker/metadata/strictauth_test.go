package metadata

import (
	"encoding/hex"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

func TestStrictAuthNeedsTheLatestProcessOfEveryMember(t *testing.T) {
	t.Parallel()
	const first, second = 1 << 32, 2 << 32
	w := newWorld(t)
	w.must(&Init{Groups: 1})
	w.must(&SetUp{Replication: 1, Expect: 1, PerNode: 1})
	start := func(id string, start uint64) {
		w.must(&Join{Node: Node{ID: id, Supports: VersionStrictAuth, Start: start}})
	}
	rejected := func() {
		t.Helper()
		if text := w.refused(&RequireStrictAuth{On: true}, stream.CodeInUse); !strings.Contains(text, nodeB) || strings.Contains(text, nodeA) {
			t.Errorf("the error must name only %s: %s", nodeB, text)
		}
	}
	start(nodeA, first)
	start(nodeB, first)
	w.must(&Finalize{Version: VersionRepair})
	w.refused(&ConfirmStrictAuth{nodeA, first}, stream.CodeInvalidArgument)
	w.must(&Finalize{Version: VersionStrictAuth})
	w.must(&ConfirmStrictAuth{nodeA, first})
	rejected()
	w.must(&ConfirmStrictAuth{nodeB, first})
	start(nodeB, second)
	w.refused(&ConfirmStrictAuth{nodeB, first}, stream.CodeInvalidArgument) // a late message of the earlier process
	rejected()
	w.must(&SetNode{ID: nodeB, State: NodeRemoved})
	w.must(&RequireStrictAuth{On: true})
	for _, m := range []*Machine{w.m, w.restore()} {
		if top := m.Topology(); !top.RequiresStrictAuth() || !top.RunsStrictAuth(nodeA) || top.RunsStrictAuth(nodeB) {
			t.Errorf("got %+v", top.auth)
		}
	}

	start(nodeA, second)
	w.must(&RequireStrictAuth{On: true}) // repeating it is safe during a restart
	w.must(&Recover{Cluster: [16]byte{1}, Node: nodeA})
	if !w.restore().Topology().RequiresStrictAuth() {
		t.Error("a recovery has lifted the requirement")
	}
	w.must(&RequireStrictAuth{})
	if w.restore().Topology().RequiresStrictAuth() {
		t.Error("the requirement was not lifted")
	}
}

func TestBackupsKeepTheRequirementOfStrictAuthWithoutTheNodes(t *testing.T) {
	t.Parallel()
	row := encode((&authState{required: true, strict: []ConfirmStrictAuth{{"n", 5}}}).fields)
	kept, taken, err := portable(key.MetaState(authRow), row, nil)
	if hex.EncodeToString(row) != "010101016e05" || hex.EncodeToString(kept) != "010100" || !taken || err != nil {
		t.Errorf("the row %x becomes %x, %v, %v", row, kept, taken, err)
	}
}
