package transport

import (
	"io"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// Three real Raft groups elect a leader over the transport, agree on entries,
// and hand the leadership over.
func TestRaft(t *testing.T) {
	names := []string{"a", "b", "c"}
	c := newCluster(t, nil, names...)
	nodes := map[string]*raft.Raft{}
	var servers []raft.Server
	for _, n := range names {
		servers = append(servers, raft.Server{ID: raft.ServerID(n), Address: raft.ServerAddress(n)})
	}
	leads := make(chan string, 16)
	for _, n := range names {
		cfg := raft.DefaultConfig()
		cfg.LocalID, cfg.Logger = raft.ServerID(n), hclog.NewNullLogger()
		cfg.HeartbeatTimeout, cfg.ElectionTimeout, cfg.LeaderLeaseTimeout = time.Second, time.Second, time.Second
		store := raft.NewInmemStore()
		snaps := raft.NewInmemSnapshotStore()
		trans := c.group(t, n, 1)
		if err := raft.BootstrapCluster(cfg, store, store, snaps, trans, raft.Configuration{Servers: servers}); err != nil {
			t.Fatal(err)
		}
		r, err := raft.NewRaft(cfg, nothing{}, store, store, snaps, trans)
		if err != nil {
			t.Fatal(err)
		}
		nodes[n] = r
		t.Cleanup(func() {
			if err := r.Shutdown().Error(); err != nil {
				t.Error(err)
			}
		})
		go func() {
			for {
				select {
				case l := <-r.LeaderCh():
					if l {
						leads <- n
					}
				case <-t.Context().Done():
					return
				}
			}
		}()
	}
	first := await(t, leads)
	for range 100 {
		if err := nodes[first].Apply(make([]byte, 100<<10), 10*time.Second).Error(); err != nil {
			t.Fatal(err)
		}
	}
	if err := nodes[first].LeadershipTransfer().Error(); err != nil {
		t.Fatal(err)
	}
	second := await(t, leads)
	if second == first {
		t.Fatalf("%s leads still", first)
	}
	if err := nodes[second].Barrier(10 * time.Second).Error(); err != nil {
		t.Fatal(err)
	}
}

func await[T any](t testing.TB, c <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(20 * time.Second):
		t.Fatal("nothing comes")
	}
	return v
}

type nothing struct{}

func (nothing) Apply(*raft.Log) any { return nil }

func (nothing) Snapshot() (raft.FSMSnapshot, error) { return nothing{}, nil }

func (nothing) Restore(r io.ReadCloser) error { return r.Close() }

func (nothing) Persist(s raft.SnapshotSink) error { return s.Close() }

func (nothing) Release() {}
