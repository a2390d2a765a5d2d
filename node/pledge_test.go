package node

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/core/parts"
	"github.com/runnel-io/runnel/node/internal/assembly"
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
		n := &Node{cfg: Config{Expect: 3, DataDir: "/replacement"}, id: "b", store: store, log: slog.New(slog.DiscardHandler)}
		if n.member, err = loadMembership(store); err != nil {
			t.Fatal(err)
		}
		_, err = lobby{n: n}.Pledge(t.Context(), &nodev1.PledgeRequest{Node: to})
		if err != nil && !strings.Contains(err.Error(), "empty only the data directory /replacement") {
			t.Errorf("the remedy must spare the other nodes, which may be survivors: %v", err)
		}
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

func TestPlanIsPublishedOnlyAfterItWasApplied(t *testing.T) {
	t.Parallel()
	store, err := storage.Open(storage.Config{Dir: "data", FS: storage.NewCrashableMem()})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	n := &Node{id: "a", store: store, log: slog.New(slog.DiscardHandler)}
	n.assembly.Store(&assembly.State{Part: &parts.Part{Replicas: []parts.Replica{{Group: 1, Kind: 200}}}})
	err = n.adoptPlan(t.Context(), &parts.Plan{Cluster: "c", Founder: n.id})
	if plan := n.partsAnswer().Plan; err == nil || plan != nil {
		t.Errorf("published %+v after %v", plan, err)
	}
}
