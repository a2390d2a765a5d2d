package raftlog_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
)

// sizedGroup is a group of three voters, led by the first, whose disks the test fills.
type sizedGroup struct {
	threesome

	t     *testing.T
	disks []*faultfs.Sized
	count uint64 // of entries that were put
}

const sizedDiskBytes = 100 << 30

func startSizedGroup(t *testing.T, id raftlog.GroupID, truncation raftlog.Truncation) *sizedGroup {
	s := &sizedGroup{t: t}
	s.net = simnet.New(rand.New(rand.NewPCG(1, 1)))
	for i, name := range simNodes {
		wire, disk := s.net.Node(name), &faultfs.Sized{FS: storage.NewCrashableMem(), TotalBytes: sizedDiskBytes}
		n := startNode(t, nodeConfig{dir: "data", fs: disk, edit: func(cfg *raftlog.Config) {
			cfg.NodeID, cfg.Transport, cfg.Truncation = name, wire, truncation
		}})
		wire.Spool = n.host.Spool
		s.hosts, s.disks = append(s.hosts, n), append(s.disks, disk)
		if i == 0 {
			g, _ := n.ready(id)
			s.groups = append(s.groups, g)
			continue
		}
		g, err := n.host.Open(id, &ledger{group: id})
		if err := errors.Join(err, s.groups[0].AddLearner(t.Context(), name, 0), s.groups[0].Promote(t.Context(), name, 0)); err != nil {
			t.Fatal(err)
		}
		s.groups = append(s.groups, g)
	}
	return s
}

// useReserve fills disks until a share of their reserve is in use.
func (s *sizedGroup) useReserve(share float64, nodes ...int) {
	time.Sleep(time.Second) // for what is on its way
	for _, n := range nodes {
		s.disks[n].UsedBytes.Store(sizedDiskBytes - uint64((1-share)*sizedDiskBytes/20))
	}
	time.Sleep(time.Second) // until the stores look again
}

func (s *sizedGroup) put(entries uint64, rows int) {
	s.t.Helper()
	put(s.t, s.groups[0], s.count, s.count+entries, rows, sentSize)
	s.count += entries
}

// wantFollows checks whether a replica has everything, or else waits for space.
func (s *sizedGroup) wantFollows(node int, follows bool) {
	s.t.Helper()
	time.Sleep(30 * time.Second)
	got, leader := s.groups[node].Status(), s.groups[0].Status()
	_, waits := s.groups[node].WaitsForSpace()
	if (got.Last == leader.Last || got.Applied == leader.Applied) != follows || waits == follows || got.Leader != simNodes[0] {
		s.t.Fatalf("should follow: %t, waits: %t\nthe replica: %+v\nthe leader: %+v", follows, waits, got, leader)
	}
}

func TestFullFollowerWaitsForSpace(t *testing.T) {
	for name, c := range map[string]struct {
		share   float64
		rows    int
		follows bool
	}{
		"records early in the reserve":  {0.3, 1, true},
		"records":                       {0.4, 1, false},
		"commands":                      {0.4, 0, true},
		"commands that stop compaction": {0.6, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := startSizedGroup(t, 7, raftlog.Truncation{})
				defer s.close()
				s.useReserve(c.share, 2)
				for range 3 { // slowly, so that each is uncommitted when the follower first sees it
					s.put(1, c.rows)
					s.wantFollows(2, c.follows)
				}
				s.useReserve(0, 2)
				s.wantFollows(2, true)
			})
		})
	}
}

// The leader keeps no entries for a full follower. That one votes by the log that it has, and takes a
// snapshot once there is space.
func TestFullFollowerVotesAndGetsASnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startSizedGroup(t, 7, raftlog.Truncation{Trailing: 8, Threshold: 16, Interval: time.Second})
		defer s.close()
		s.useReserve(0.4, 2)
		s.put(200, sentRows)
		s.wantFollows(2, false)
		if log := s.groups[0].Status(); log.Last-log.First > 24 {
			t.Errorf("the leader keeps entries %d to %d", log.First, log.Last)
		}

		s.net.Isolate(simNodes[0], simnet.Refused)
		time.Sleep(30 * time.Second)
		_, waits := s.groups[2].WaitsForSpace()
		if got := s.groups[2].Status(); got.Leader != simNodes[1] || got.Applied > 10 || !waits {
			t.Fatalf("after the loss of the leader, the full follower has %+v and waits: %t", got, waits)
		}
		s.useReserve(0.3, 2)
		time.Sleep(30 * time.Second)
		if err := checkSent(s.hosts[2].store, 7, s.count); err != nil {
			t.Error(err)
		}
		if _, waits := s.groups[2].WaitsForSpace(); waits {
			t.Error("the follower still waits for space")
		}
	})
}

// A deletion is of no use if it is stuck behind records that were in flight when the disks filled.
func TestFullFollowersTakeWhatTheQuorumNeeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startSizedGroup(t, 7, raftlog.Truncation{})
		defer s.close()
		commits := func(rows int) bool {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			s.count++
			_, err := s.groups[0].Propose(entryOf(7, s.count, rows, 100)).Wait(ctx)
			return err == nil
		}
		s.useReserve(0.7, 1, 2)
		if !commits(1) || !commits(0) {
			t.Error("records in flight and a command after them were not committed")
		}
		s.useReserve(0.9, 1, 2)
		if !commits(0) {
			t.Error("a command was not committed in the last quarter of the reserve")
		}
		if commits(1) {
			t.Error("records were committed in the last quarter of the reserve")
		}
	})
}

func TestFullFollowerFollowsTheMetadata(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startSizedGroup(t, raftlog.MetadataGroup, raftlog.Truncation{Trailing: 8, Threshold: 16, Interval: time.Second})
		defer s.close()
		s.useReserve(0.8, 2)
		s.net.Isolate(simNodes[2], simnet.Refused) // so that it needs a snapshot too
		s.put(200, 0)
		time.Sleep(5 * time.Second)
		s.net.Heal()
		s.put(1, 0)
		s.wantFollows(2, true)
	})
}
