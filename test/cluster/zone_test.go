//go:build faults

package cluster

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
)

// TestSpare has four nodes in three zones and kills one for good, under load. Nobody says
// so to the cluster: after --replace-after the other node of its zone has its replicas.
func TestSpare(t *testing.T) {
	const lost, spare = 1, 4
	settings := map[int][]string{}
	for n, zone := range map[int]string{lost: "a", 2: "b", 3: "c", spare: "a"} {
		settings[n] = []string{"--zone", zone, "--replace-after", "5s"}
	}
	c := foundWith(t, nil, settings)
	c.dirs[spare] = filepath.Join(t.TempDir(), "node-4")
	c.net.plug(spare)
	c.start(spare)
	c.create(shards)
	l := c.load(pace, 1, 2, 3)
	defer func() {
		if t.Failed() {
			t.Logf("%+v", c.status(2))
		}
	}()
	lostID, spareID := c.id(lost), c.id(spare)
	eventually(t, 60*time.Second, "the nodes of one zone share its replicas", func() bool {
		s := c.status(2)
		return spread(t, s) && len(held(s, lostID)) > 0 && len(held(s, spareID)) > 0
	})

	l.outage("kill -9 for good, with a spare", []int{2, 3}, c.nodes[lost].Kill)
	killed := time.Now()
	eventually(t, 60*time.Second, "the spare has the replicas of the node that is lost", func() bool {
		s := c.status(2)
		return spread(t, s) && len(held(s, lostID)) == 0 && len(held(s, spareID)) == len(s.Groups)
	})
	t.Logf("MEASURED a spare had the replicas of a node that was killed for good after %v", time.Since(killed).Round(time.Millisecond))
	l.back(2, 3)
	l.verify(2, 3, spare)
	c.stop()
}

// held are the groups in which a node votes.
func held(s client.ClusterStatus, node string) (groups []uint32) {
	for _, g := range s.Groups {
		if m, ok := g.Member(node); ok && m.Voter {
			groups = append(groups, g.ID)
		}
	}
	return groups
}

// spread tells whether every data group has its replicas where they are to be, in three zones. That
// they are to be in fewer is an error at any time.
func spread(t *testing.T, s client.ClusterStatus) bool {
	t.Helper()
	zones := map[string]string{}
	for _, n := range s.Nodes {
		zones[n.ID] = n.Zone
	}
	settled := true
	for _, g := range s.Groups {
		if g.ID == metadata {
			continue
		}
		in := map[string]bool{}
		for _, n := range g.Wanted {
			in[zones[n]] = true
			m, ok := g.Member(n)
			settled = settled && ok && m.Voter
		}
		if len(in) != len(g.Wanted) {
			t.Fatalf("group %d is to be on %v, which is in %d zones", g.ID, g.Wanted, len(in))
		}
		settled = settled && len(in) == 3 && !slices.ContainsFunc(g.Members, func(m client.GroupMember) bool { return !slices.Contains(g.Wanted, m.Node) })
	}
	return settled
}
