package raftlog

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"reflect"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// The futures that nobody answers any more end with their group.
func TestFuturesEndWithTheGroup(t *testing.T) {
	_, tr := raft.NewInmemTransport("n")
	c := raft.DefaultConfig()
	c.LocalID = "n"
	r, err := raft.NewRaft(c, &raft.MockFSM{}, raft.NewInmemStore(), raft.NewInmemStore(), raft.NewInmemSnapshotStore(), tr)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Shutdown().Error() }()
	gone := make(chan struct{})
	close(gone)
	// Copies of futures that the library has not answered: their channel for that is
	// there, as the library makes it, and empty.
	for what, f := range map[string]raft.Future{"verify": r.VerifyLeader(), "transfer": r.LeadershipTransfer()} {
		unanswered := reflect.New(reflect.TypeOf(f).Elem())
		init := reflect.Indirect(unanswered).FieldByName("ShutdownCh")
		if !init.IsValid() {
			t.Fatalf("%s: the library's %T has no ShutdownCh", what, f)
		}
		ending(unanswered.Interface().(raft.Future), gone)
		if init.IsNil() || init.Interface() != gone {
			t.Errorf("%s: %T does not end with the group", what, f)
		}
	}
	if err := ending(answered{}, gone).Error(); !errors.Is(err, errHalted) {
		t.Errorf("a future of another kind: %v", err)
	}
}

// forgetful is a group whose library has ended: it takes calls by chance, and never answers those.
func forgetful(t *testing.T) *Group {
	_, tr := raft.NewInmemTransport("n")
	c := raft.DefaultConfig()
	c.LocalID, c.LogOutput, c.BatchApplyCh = "n", io.Discard, true
	r, err := raft.NewRaft(c, &raft.MockFSM{}, raft.NewInmemStore(), raft.NewInmemStore(), raft.NewInmemSnapshotStore(), tr)
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Shutdown().Error(); err != nil {
		t.Fatal(err)
	}
	g := newGroup(&Host{cfg: Config{NodeID: "n", Logger: slog.New(slog.DiscardHandler)}}, 7)
	g.raft, g.transport = r, guarded{peers: &progress{}}
	return g
}

// Nobody goes on waiting for a proposal that the library has forgotten: the bubble would not end.
func TestProposalsEndWithTheGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := forgetful(t)
		for range 40 {
			g.Propose(Entry{Command: []byte("x")})
		}
		synctest.Wait()
		g.follower.stop()
		close(g.gone)
	})
}

// A transfer that the library has forgotten ends with the group, which waits for it.
func TestTransferEndsWithTheGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := forgetful(t)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		var calls sync.WaitGroup
		for range 20 { // of which the library takes one, by chance
			calls.Go(func() {
				if err := g.Transfer(ctx, "m"); err == nil {
					t.Error("the lead was handed over by nobody")
				}
			})
		}
		calls.Wait()
		close(g.gone)
		<-g.work.drain()
		g.follower.stop()
	})
}

type answered struct{}

func (answered) Error() error { return errHalted }
