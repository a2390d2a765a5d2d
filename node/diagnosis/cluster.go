package diagnosis

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/client"
)

const (
	worryingSkew = 250 * time.Millisecond
	mostSkew     = 500 * time.Millisecond // a node with this skew does not lead
	// farBehind is how many log entries a replica may lack without a warning.
	farBehind = 10_000
)

// Standalone checks a node that is in no cluster.
func Standalone(r Report, now time.Time) Findings {
	var f Findings
	f.Pass("cluster", "standalone node: records are not replicated")
	f.report("", r, now)
	if UsesTier(r) {
		f.tier("", r)
	}
	return f
}

// Cluster checks a cluster. The reports are in the order of s.Nodes; those of nodes that did not
// respond are ignored.
func Cluster(s *client.ClusterStatus, reports []Report, now time.Time) Findings {
	var f Findings
	f.nodes(s)
	f.clocks(s)
	f.groups(s)
	f.versions(s)
	if UsesTier(reports...) && s.Version < metadata.VersionJournal {
		f.Add(TierCheck, Warn, fmt.Sprintf("nothing is uploaded until the cluster uses format version %d", metadata.VersionJournal), `run "runnel cluster finalize"`)
	}
	if n, _ := s.Node(s.ToldBy); s.StrictAuth && !s.PeerTLS {
		f.WarnOfOpenPeerPort(n.Peer)
	}
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.Reached {
			f.report(n.ID, reports[i], now)
			if reports[i].Err == nil && UsesTier(reports...) {
				f.tier(n.ID, reports[i])
			}
		}
	}
	return f
}

func (f *Findings) nodes(s *client.ClusterStatus) {
	since, members := len(*f), 0
	if s.Stale {
		f.Add("nodes", Fail, "the metadata group has no leader: streams cannot be changed, and these findings are one node's view", "start a majority of the nodes")
	}
	if !s.Formed {
		f.Add("nodes", Fail, fmt.Sprintf("the cluster is waiting for %d nodes and does not accept records", s.Expected), "start all nodes with the same --join and --bootstrap-expect")
	}
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if n.State == client.NodeRemoved {
			continue
		}
		members++
		switch {
		case !n.Reached && s.Stale: // without a majority nothing can be replaced
			f.Add("nodes", Fail, fmt.Sprintf("node %s does not respond at %s", n.ID, n.Peer), "restart it")
		case !n.Reached:
			f.Add("nodes", Fail, fmt.Sprintf("node %s does not respond at %s", n.ID, n.Peer), `restart it, or replace it with "runnel cluster replace `+n.ID+`"`)
		case n.NotReady != "":
			f.Add("nodes", Fail, fmt.Sprintf("node %s is not ready: %s", n.ID, n.NotReady), "check the node's log")
		}
	}
	f.PassIfNone(since, "nodes", "all %d nodes respond", members)
}

func (f *Findings) clocks(s *client.ClusterStatus) {
	since := len(*f)
	median := medianSkew(s)
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if !n.Reached {
			continue
		}
		skew := n.ClockSkew - median
		seen := fmt.Sprintf("the clock of node %s is off by %d ms", n.ID, skew.Milliseconds())
		switch {
		case skew.Abs() >= mostSkew:
			f.Add("clocks", Fail, seen+": it cannot lead groups", "fix its time synchronization; see chronyc tracking or timedatectl")
		case skew.Abs() >= worryingSkew:
			f.Add("clocks", Warn, seen, "check its time synchronization with chronyc tracking or timedatectl")
		}
	}
	f.PassIfNone(since, "clocks", "clock skew is below %d ms", worryingSkew.Milliseconds())
}

// medianSkew is the reference for all clocks, because the reporting node's own may be the wrong one.
// With an even number of nodes, it is the middle value that is closer to that node's clock.
func medianSkew(s *client.ClusterStatus) time.Duration {
	var skews []time.Duration
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.Reached {
			skews = append(skews, n.ClockSkew)
		}
	}
	if len(skews) == 0 {
		return 0
	}
	slices.Sort(skews)
	low, high := skews[(len(skews)-1)/2], skews[len(skews)/2]
	if low.Abs() < high.Abs() {
		return low
	}
	return high
}

func (f *Findings) groups(s *client.ClusterStatus) {
	since := len(*f)
	for i := range s.Groups {
		g := &s.Groups[i]
		name := fmt.Sprintf("group %d", g.ID)
		if g.ID == 0 {
			name = "the metadata group"
		}
		before := len(*f)
		f.quorum(s, g, name)
		if len(*f) == before {
			f.replicaCount(s, g, name)
		}
		f.replicas(s, g, name)
	}
	if s.Replication == 0 { // an older node reports the factor only in these notes
		for _, note := range s.Todo {
			if strings.HasSuffix(note, "replicas: no more active nodes") {
				f.Add("replicas", Warn, note, addNodes)
			}
		}
	}
	f.PassIfNone(since, "replicas", "all %d groups are fully replicated and have a leader", len(s.Groups))
}

// quorum tells whether a group has its majority, and whether it can lose a node.
func (f *Findings) quorum(s *client.ClusterStatus, g *client.GroupStatus, name string) {
	voters, there := 0, 0
	for _, m := range g.Members {
		if !m.Voter {
			continue
		}
		voters++
		if n, _ := s.Node(m.Node); n.Reached {
			there++
		}
	}
	switch {
	case g.Leader == "":
		f.Add("quorum", Fail, name+" has no leader and cannot accept writes", "start a majority of the nodes that hold its replicas")
	case voters > 1 && there <= voters/2+1 && there < voters:
		f.Add("quorum", Warn, fmt.Sprintf("%s has %d of %d voters: one more failure loses the quorum", name, there, voters), "restart or replace the lost node")
	}
}

const addNodes = `start more nodes, each with an empty data directory and --join`

// replicaCount warns if a group has fewer replicas than the replication factor, or
// than are planned for it. A replica counts only if it votes, its node responds,
// and it is open and not quarantined.
func (f *Findings) replicaCount(s *client.ClusterStatus, g *client.GroupStatus, name string) {
	usable, active := 0, 0
	for i := range s.Nodes {
		n := &s.Nodes[i]
		m, _ := g.Member(n.ID)
		if r, open := n.Replica(g.ID); m.Voter && n.Reached && open && r.Quarantined == "" {
			usable++
		}
		if n.State == client.NodeActive {
			active++
		}
	}
	want := max(s.Replication, len(g.Wanted))
	if usable >= want {
		return
	}
	seen := fmt.Sprintf("%s has %d of %d replicas", name, usable, want)
	if usable == 1 {
		seen += ": the loss of one disk loses data"
	}
	if active < want {
		f.Add("replicas", Warn, seen, fmt.Sprintf("%s: the cluster needs %d active nodes and has %d", addNodes, want, active))
		return
	}
	f.Add("replicas", Warn, seen, `"runnel cluster status" shows which replicas are missing or still being copied, and why`)
}

// replicas reports replicas that are quarantined or far behind.
func (f *Findings) replicas(s *client.ClusterStatus, g *client.GroupStatus, name string) {
	for i := range s.Nodes {
		n := &s.Nodes[i]
		r, here := n.Replica(g.ID)
		_, counts := g.Member(n.ID)
		switch last := max(r.Last, r.Applied); {
		case !here || !n.Reached:
		case r.Quarantined != "" && g.ID == 0:
			f.Add("replicas", Fail, fmt.Sprintf("the metadata replica of node %s is quarantined: %s", n.ID, r.Quarantined), `restart the node, which rebuilds a corrupt replica; if that fails, run "runnel cluster replace `+n.ID+`"`)
		case r.Quarantined != "":
			f.Add("replicas", Fail, fmt.Sprintf("%s on node %s is quarantined: %s", name, n.ID, r.Quarantined), `unless it has diverged, it is rebuilt automatically; "runnel cluster verify" waits for that, or says what prevents it`)
		case counts && g.Last > last+farBehind:
			f.Add("replicas", Warn, fmt.Sprintf("%s on node %s is %d entries behind", name, n.ID, g.Last-last), "if the lag grows, the node's disk, CPU or network is too slow")
		}
	}
}

func (f *Findings) versions(s *client.ClusterStatus) {
	var supports []uint32
	for i := range s.Nodes {
		if s.Nodes[i].State != client.NodeRemoved {
			supports = append(supports, s.Nodes[i].Supports)
		}
	}
	if len(supports) == 0 {
		return
	}
	oldest, newest := slices.Min(supports), slices.Max(supports)
	switch {
	case oldest != newest:
		f.Add("versions", Warn, fmt.Sprintf("some nodes support format version %d and others %d: an upgrade is incomplete", oldest, newest), "upgrade the remaining nodes one at a time")
	case oldest > s.Version:
		f.Add("versions", Warn, fmt.Sprintf("the cluster uses format version %d, but every node supports %d", s.Version, oldest), `when you no longer need to downgrade, run "runnel cluster finalize"`)
	default:
		f.Pass("versions", "format version %d is in use and is the newest that the nodes support", s.Version)
	}
}

// SetPeerTLS is the remedy for an unprotected peer port.
const SetPeerTLS = `set --peer-ca, --peer-cert and --peer-key on every node; "runnel cert cluster" creates the files`

// WarnOfOpenPeerPort warns even for a loopback address: access keys and policies
// do not apply to the peer port, so any process that reaches it bypasses them.
func (f *Findings) WarnOfOpenPeerPort(peer string) {
	f.Add("access", Warn, "--auth strict without peer certificates: any client that reaches "+peer+" can act as a node and read or change all data", SetPeerTLS)
}
