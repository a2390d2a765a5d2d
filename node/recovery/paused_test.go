package recovery

import (
	"testing"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/storage"
)

// A trigger that was created just before a crash is only in the log, and must be listed all the same.
func TestReadPartitionIncludesUnappliedEntries(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		disk := storage.NewCrashableMem()
		n := testcluster.Start(t, broker.Config{}, func(cfg *node.Config) { cfg.FS = disk })
		for _, txn := range []kv.Txn{
			{Put: []kv.Put{{Key: []byte("a")}, {Key: []byte("b")}}},
			{Put: []kv.Put{{Key: []byte("c")}}, Delete: [][]byte{[]byte("a")}},
		} {
			if _, err := n.KV().Commit(t.Context(), "p", txn); err != nil {
				t.Fatal(err)
			}
		}
		cfg := Config{Dir: "data", FS: disk.CrashClone(storage.CrashCloneCfg{})}
		store, err := cfg.open(true)
		if err != nil {
			t.Fatal(err)
		}
		defer store.Close()
		keys := func(items []kv.Item, err error) (all string) {
			if err != nil {
				t.Fatal(err)
			}
			for _, item := range items {
				all += string(item.Key)
			}
			return all
		}
		var applied, logged string
		for _, group := range n.Broker().Cluster().Groups(kv.Kind.ID) {
			applied += keys(kv.ReadOffline(store, group, "p"))
			logged += keys(cfg.readPartition(store, group, "p"))
		}
		if applied != "ab" || logged != "bc" {
			t.Errorf("the keys are %q without the log and %q with it", applied, logged)
		}
	})
}
