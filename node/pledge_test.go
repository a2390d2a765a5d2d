package node

import (
	"log/slog"
	"testing"

	nodev1 "github.com/runnel-io/runnel/proto/node/v1"
	"github.com/runnel-io/runnel/storage"
)

// A node leaves the founding of a cluster to one other node, once, whatever happens
// to it afterwards: two founders would be two clusters.
func TestPledgeIsKept(t *testing.T) {
	t.Parallel()
	disk := storage.NewCrashableMem()
	pledged := func(to string) bool {
		t.Helper()
		store, err := storage.Open(storage.Config{Dir: "data", FS: disk})
		if err != nil {
			t.Fatal(err)
		}
		defer func() {
			disk = disk.CrashClone(storage.CrashCloneCfg{})
			if err := store.Close(); err != nil {
				t.Error(err)
			}
		}()
		n := &Node{cfg: Config{Expect: 3}, id: "b", store: store, log: slog.New(slog.DiscardHandler)}
		if n.member, err = loadMembership(store); err != nil {
			t.Fatal(err)
		}
		_, err = lobby{n: n}.Pledge(t.Context(), &nodev1.PledgeRequest{Node: to})
		return err == nil
	}
	for _, c := range []struct {
		to    string
		given bool
	}{{"c", true}, {"a", false}, {"c", true}, {"d", false}} {
		if got := pledged(c.to); got != c.given {
			t.Errorf("the founding is left to %s: %v", c.to, got)
		}
	}
}
