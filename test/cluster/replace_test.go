//go:build faults

package cluster

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
)

// status is the cluster as a node tells it.
func (c *cluster) status(n int) client.ClusterStatus {
	c.t.Helper()
	cl := c.operate(n)
	var s client.ClusterStatus
	eventually(c.t, 30*time.Second, "a node tells the status", func() bool {
		var err error
		s, err = cl.ClusterStatus(c.bounded())
		return err == nil && !s.Stale
	})
	return s
}

// id is the identity of the running node.
func (c *cluster) id(n int) string {
	c.t.Helper()
	for _, node := range c.status(n).Nodes {
		if node.GRPC == addr(n, grpcPort) && node.State != client.NodeRemoved && node.Reached {
			return node.ID
		}
	}
	c.t.Fatalf("node %d is no member", n)
	return ""
}

// TestReplace loses a disk under load. A node with an empty directory joins and
// takes the lost one's place.
func TestReplace(t *testing.T) {
	c := found(t, nil)
	c.create(shards)
	l := c.load(pace, 1, 2, 3)
	lost := c.leads()
	lostID := c.id(lost)
	left := c.but(lost)
	l.outage("kill -9 of a leader whose disk is lost", left, func() {
		c.nodes[lost].Kill()
		if err := os.RemoveAll(c.dirs[lost]); err != nil {
			t.Fatal(err)
		}
	})
	delete(c.dirs, lost)

	const fresh = 4
	c.dirs[fresh] = filepath.Join(t.TempDir(), "node-4")
	c.net.plug(fresh)
	c.start(fresh)
	begun := time.Now()
	if err := c.operate(left[0]).ReplaceNode(c.bounded(), lostID, c.id(fresh)); err != nil {
		t.Fatal(err)
	}
	id := c.id(fresh)
	defer func() {
		if t.Failed() {
			t.Logf("%+v", c.status(left[0]))
		}
	}()
	eventually(t, 60*time.Second, "the new node has every group", func() bool {
		s := c.status(left[0])
		for _, g := range s.Groups {
			if m, ok := g.Member(id); !ok || !m.Voter {
				return false
			}
			if m, ok := g.Member(lostID); ok && (m.Voter || g.ID != metadata) || slices.Contains(g.Wanted, lostID) {
				return false
			}
		}
		return true
	})
	t.Logf("MEASURED a lost node was replaced within %v", time.Since(begun).Round(time.Millisecond))
	if err := c.operate(left[0]).RemoveNode(c.bounded(), lostID); err != nil {
		t.Errorf("remove the lost node: %v", err)
	}
	eventually(t, 30*time.Second, "the lost node is no member", func() bool {
		s := c.status(left[0])
		g, _ := s.Group(metadata)
		_, member := g.Member(lostID)
		return !member
	})
	l.outage("after the replacement", left, func() {})
	l.verify(append(left, fresh)...)
	c.stop()
}
