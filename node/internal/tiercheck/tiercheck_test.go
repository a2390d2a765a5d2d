package tiercheck

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/internal/core/tier/tiertest"
	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/storage"
)

func failing() *tiertest.Store {
	s := &tiertest.Store{}
	s.SetHook(func(context.Context, tiertest.Op, string) error { return errors.New("access denied") })
	return s
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if (err == nil) != (text == "") || err != nil && !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %q", err, text)
	}
}

func TestProbes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shared, nodes := &tiertest.Store{}, map[string]*cluster.Cluster{}
		for id, store := range map[string]tier.Store{"same": shared, "other": &tiertest.Store{}, "unset": nil, "denied": failing()} {
			nodes[id] = clustertest.Bystander(t, nil)
			NewSharedStore(store).Register(nodes[id])
		}
		s := NewSharedStore(shared)
		s.Register(clustertest.Bystander(t, clustertest.Peers(func(ctx context.Context, node, name string, request []byte) ([]byte, error) {
			if nodes[node] == nil {
				return clustertest.Silent(ctx, node, name, request)
			}
			return nodes[node].Serve(ctx, name, request)
		})))
		clustertest.CheckCalls(t, s.cluster, "testdata", "tier.")
		shared.Set(probePrefix+s.cluster.NodeID()+"-left-by-a-crash", []byte("x"))
		for others, want := range map[string]string{
			"same same":   "",
			"same down":   "",
			"down":        "no response from down",
			"down down":   "no response from down",
			"same other":  "node other does not see",
			"same unset":  "node unset was started without --tier-to",
			"same denied": "node denied cannot read from its location: access denied",
		} {
			wantError(t, s.confirm(t.Context(), strings.Fields(others)), want)
			if left := shared.Names(); len(left) > 0 {
				t.Errorf("%s: left %v", others, left)
			}
			time.Sleep(confirmedFor)
		}
	})
}

func TestLocation(t *testing.T) {
	local, err := storage.Open(storage.Config{Dir: "data", FS: storage.NewCrashableMem()})
	if err != nil {
		t.Fatal(err)
	}
	defer local.Close()
	full, empty := &tiertest.Store{}, &tiertest.Store{}
	ref, err := tier.Upload(t.Context(), full, "object", func(*tier.Writer) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	expired := ref
	expired.Name = "expired"
	some := []tier.Ref{expired, ref}
	for _, start := range []struct {
		store    tier.Store
		location string
		evicted  []tier.Ref
		want     string
	}{
		{nil, "", nil, ""},
		{empty, "/typo", nil, ""},
		{full, "/a", nil, ""},
		{failing(), "/a", some, ""},
		{nil, "", some, `only in tiered storage at "/a"`},
		{empty, "/b", some, `changed from "/a" to "/b"`},
		{failing(), "/b", some, "access denied"},
		{full, "/moved", some, ""},
		{empty, "/a", some, `changed from "/moved" to "/a"`},
		{nil, "", nil, ""},
	} {
		wantError(t, Location(t.Context(), local, start.store, start.location, func() ([]tier.Ref, error) { return start.evicted, nil }), start.want)
	}
}
