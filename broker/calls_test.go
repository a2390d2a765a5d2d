package broker

import (
	"reflect"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/storage"
)

// The golden messages were encoded by the types of the release with format version 3, except those
// of backup.pinned, cluster.add-groups, group.evict, group.extents, group.progress, shard.peek and
// service.call, which came later.
// Nodes of that release run in one cluster with ours, so the files must never be regenerated.
func TestPeerCallsKeepTheirWireFormat(t *testing.T) {
	store, err := storage.Open(storage.Config{Dir: "data", FS: storage.NewCrashableMem()})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = store.Close() }()
	b := assemble(Config{}.withDefaults(), Deps{Store: store})
	clustertest.CheckCalls(t, b.cluster, "testdata/calls", "")
	// A forwarded read has its own gRPC method, whose response holds a Part as JSON.
	if err := clustertest.CheckMessage("testdata/read.response", reflect.TypeFor[Part]()); err != nil {
		t.Error(err)
	}
}
