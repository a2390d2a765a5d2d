package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/scrape"
	"github.com/runnel-io/runnel/stream"
)

const (
	// patience is how long a node may take to tell its metrics.
	patience = 5 * time.Second
	// At mostSkew a node does not lead.
	worryingSkew = 250 * time.Millisecond
	mostSkew     = 500 * time.Millisecond
	// farBehind is how many entries of a log a replica may lack in passing.
	farBehind  = 10_000
	littleLeft = 1 << 30
)

// Status tells how a cluster does; client.Client does.
type Status interface {
	ClusterStatus(ctx context.Context) (client.ClusterStatus, error)
}

// Cluster asks a running cluster. alone is the admin address of a node that is in none.
func Cluster(ctx context.Context, c Status, alone string, now func() time.Time) []Finding {
	var f findings
	s, err := c.ClusterStatus(ctx)
	var told *stream.Error
	switch {
	case errors.As(err, &told) && told.Code == stream.CodeInvalidArgument:
		f.ok("cluster", "standalone node: records are not replicated")
		f.metrics("the node", scrape.All(ctx, patience, []string{alone})[0], now())
		return f
	case err != nil:
		f.add("cluster", Fail, err.Error(), "start a node or set --endpoint; add --tls-ca if the node uses TLS, and --key or --tls-cert for operator access")
		return f
	}
	f.nodes(&s)
	f.clocks(&s)
	f.groups(&s)
	f.versions(&s)
	if n, _ := s.Node(s.ToldBy); s.StrictAuth && !s.PeerTLS {
		f.strictWithoutPeerTLS(n.Peer)
	}
	var names, addrs []string
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.Reached {
			names, addrs = append(names, "node "+n.ID), append(addrs, n.Admin)
		}
	}
	for i, a := range scrape.All(ctx, patience, addrs) {
		f.metrics(names[i], a, now())
	}
	return f
}

func (f *findings) nodes(s *client.ClusterStatus) {
	since, members := len(*f), 0
	if s.Stale {
		f.add("nodes", Fail, "the metadata group has no leader: streams cannot be changed, and these findings are one node's view", "start a majority of the nodes")
	}
	if !s.Formed {
		f.add("nodes", Fail, fmt.Sprintf("the cluster is waiting for %d nodes and does not accept records", s.Expected), "start all nodes with the same --join and --bootstrap-expect")
	}
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if n.State == client.NodeRemoved {
			continue
		}
		members++
		switch {
		case !n.Reached:
			f.add("nodes", Fail, fmt.Sprintf("node %s does not respond at %s", n.ID, n.Peer), `restart it, or replace it with "runnel cluster replace `+n.ID+`"`)
		case n.NotReady != "":
			f.add("nodes", Fail, fmt.Sprintf("node %s is not ready: %s", n.ID, n.NotReady), "check the node's log")
		}
	}
	f.sound(since, "nodes", "all %d nodes respond", members)
}

func (f *findings) clocks(s *client.ClusterStatus) {
	since := len(*f)
	var worst time.Duration
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if !n.Reached {
			continue
		}
		skew := n.ClockSkew.Abs()
		worst = max(worst, skew)
		seen := fmt.Sprintf("the clock of node %s is off by %d ms", n.ID, n.ClockSkew.Milliseconds())
		switch {
		case skew >= mostSkew:
			f.add("clocks", Fail, seen+": it cannot lead groups", "fix its time synchronization; see chronyc tracking or timedatectl")
		case skew >= worryingSkew:
			f.add("clocks", Warn, seen, "check its time synchronization with chronyc tracking or timedatectl")
		}
	}
	f.sound(since, "clocks", "clock skew is below %d ms", worryingSkew.Milliseconds())
}

func (f *findings) groups(s *client.ClusterStatus) {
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
				f.add("replicas", Warn, note, addNodes)
			}
		}
	}
	f.sound(since, "replicas", "all %d groups are fully replicated and have a leader", len(s.Groups))
}

// quorum tells whether a group has its majority, and whether it can lose a node.
func (f *findings) quorum(s *client.ClusterStatus, g *client.GroupStatus, name string) {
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
		f.add("quorum", Fail, name+" has no leader and cannot accept writes", "start a majority of the nodes that hold its replicas")
	case voters > 1 && there <= voters/2+1 && there < voters:
		f.add("quorum", Warn, fmt.Sprintf("%s has %d of %d voters: one more failure loses the quorum", name, there, voters), "restart or replace the lost node")
	}
}

const addNodes = `start more nodes, each with an empty data directory and --join`

// replicaCount warns if a group has fewer replicas than the replication factor, or
// than are planned for it. A replica counts only if it votes, its node responds,
// and it is open and not quarantined.
func (f *findings) replicaCount(s *client.ClusterStatus, g *client.GroupStatus, name string) {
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
		f.add("replicas", Warn, seen, fmt.Sprintf("%s: the cluster needs %d active nodes and has %d", addNodes, want, active))
		return
	}
	f.add("replicas", Warn, seen, `"runnel cluster status" shows which replicas are missing or still being copied, and why`)
}

// replicas reports replicas that are quarantined or far behind.
func (f *findings) replicas(s *client.ClusterStatus, g *client.GroupStatus, name string) {
	for i := range s.Nodes {
		n := &s.Nodes[i]
		r, here := n.Replica(g.ID)
		_, counts := g.Member(n.ID)
		switch last := max(r.Last, r.Applied); {
		case !here || !n.Reached:
		case r.Quarantined != "" && g.ID == 0:
			f.add("replicas", Fail, fmt.Sprintf("the metadata replica of node %s is quarantined: %s", n.ID, r.Quarantined), "runnel cluster replace "+n.ID)
		case r.Quarantined != "":
			f.add("replicas", Fail, fmt.Sprintf("%s on node %s is quarantined: %s", name, n.ID, r.Quarantined), fmt.Sprintf("runnel cluster rebuild %d %s", g.ID, n.ID))
		case counts && g.Last > last+farBehind:
			f.add("replicas", Warn, fmt.Sprintf("%s on node %s is %d entries behind", name, n.ID, g.Last-last), "if the lag grows, the node's disk, CPU or network is too slow")
		}
	}
}

func (f *findings) versions(s *client.ClusterStatus) {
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
		f.add("versions", Warn, fmt.Sprintf("some nodes support format version %d and others %d: an upgrade is incomplete", oldest, newest), "upgrade the remaining nodes one at a time")
	case oldest > s.Version:
		f.add("versions", Warn, fmt.Sprintf("the cluster uses format version %d, but every node supports %d", s.Version, oldest), `when you no longer need to downgrade, run "runnel cluster finalize"`)
	default:
		f.ok("versions", "format version %d is in use and is the newest that the nodes support", s.Version)
	}
}

// metrics looks at what only a node itself knows.
func (f *findings) metrics(name string, a scrape.Answer, now time.Time) {
	if a.Err != nil {
		f.add("disks", Warn, fmt.Sprintf("cannot read the metrics of %s: %v", name, a.Err), "run this command on a machine that can reach the admin addresses")
		return
	}
	since := len(*f)
	spare, told := a.Metrics.Value("runnel_store_spare_bytes")
	switch {
	case told && spare <= 0:
		f.add("disks", Fail, "the disk of "+name+" is full: puts are rejected", "free space or enlarge the disk; puts then resume automatically")
	case told && spare < littleLeft:
		f.add("disks", Warn, fmt.Sprintf("%s will reject puts after another %.0f MiB", name, spare/(1<<20)), "free space or enlarge the disk")
	}
	if mean, told := a.Metrics.Mean("runnel_log_sync_seconds"); told && mean > slowSync.Seconds() {
		f.add("disks", Warn, fmt.Sprintf("a disk sync on %s takes %.0f ms on average", name, 1000*mean), "every put waits for a sync: use a dedicated local SSD")
	}
	f.sound(since, "disks", "%s has enough space and fast syncs", name)
	for _, c := range a.Metrics["runnel_certificate_expiry_timestamp_seconds"] {
		f.expires("--"+c.Labels["setting"]+" of "+name, time.Unix(int64(c.Value), 0), now)
	}
}
