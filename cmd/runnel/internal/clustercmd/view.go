package clustercmd

import (
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/doctor"
	"github.com/runnel-io/runnel/node/diagnosis"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// View is a cluster as JSON. Its form is kept.
type View struct {
	Cluster  string      `json:"cluster"`
	ToldBy   string      `json:"toldBy"`
	Leader   string      `json:"leader"`
	Stale    bool        `json:"stale"`
	Formed   bool        `json:"formed"`
	Version  uint32      `json:"version"`
	Expected int         `json:"expectedNodes"`
	Nodes    []NodeView  `json:"nodes"`
	Groups   []groupView `json:"groups"`
	Alarms   []string    `json:"alarms"`
	Todo     []string    `json:"todo"`
	Tier     *tierView   `json:"tier,omitempty"`

	Standalone       bool `json:"standalone"`
	AcceptingRecords bool `json:"acceptingRecords"`
	// Findings lists every alarm in the format of "runnel doctor --json". Unlike Alarms, it includes
	// the alarms about users' resources, such as a stalled queue.
	Findings []doctor.Finding `json:"findings"`
	// Balance is nil on a standalone node.
	Balance *BalanceView `json:"balance,omitempty"`
}

// NodeView is a node in a [View].
type NodeView struct {
	ID          string        `json:"id"`
	State       string        `json:"state"`
	Zone        string        `json:"zone"`
	Peer        string        `json:"peer"`
	HTTP        string        `json:"http"`
	GRPC        string        `json:"grpc"`
	Admin       string        `json:"admin"`
	Joined      string        `json:"joined"`
	Supports    uint32        `json:"supports"`
	Reached     bool          `json:"reached"`
	LostSeconds float64       `json:"lostSeconds"`
	ClockSkewMs int64         `json:"clockSkewMs"`
	NotReady    string        `json:"notReady"`
	Started     string        `json:"started"`
	Replicas    []ReplicaView `json:"replicas"`
}

// ReplicaView is a node's replica of a group in a [View].
type ReplicaView struct {
	Group       uint32 `json:"group"`
	State       string `json:"state"`
	Leader      string `json:"leader"`
	Term        uint64 `json:"term"`
	First       uint64 `json:"first"`
	Last        uint64 `json:"last"`
	Applied     uint64 `json:"applied"`
	Quarantined string `json:"quarantined"`
}

type groupView struct {
	ID      uint32       `json:"id"`
	Leader  string       `json:"leader"`
	Last    uint64       `json:"last"`
	Shards  int          `json:"shards"`
	Wanted  []string     `json:"wanted"`
	Members []MemberView `json:"members"`
}

// MemberView is a member of a group in a [View].
type MemberView struct {
	Node  string `json:"node"`
	Voter bool   `json:"voter"`
}

func viewOfCluster(survey *doctor.Survey) View {
	s := &survey.Status
	v := View{
		Cluster: s.Cluster, ToldBy: s.ToldBy, Leader: s.Leader, Stale: s.Stale, Formed: s.Formed, Version: s.Version,
		Expected: s.Expected, Nodes: []NodeView{}, Groups: []groupView{}, Todo: append([]string{}, s.Todo...),
		Tier: viewOfTier(survey.Diagnosis), Standalone: survey.Diagnosis.GetStandalone(), Findings: survey.Alarms(),
	}
	_, v.AcceptingRecords = survey.State()
	_, v.Alarms = survey.AlarmLines()
	for i := range s.Nodes {
		n := &s.Nodes[i]
		nv := NodeView{
			ID: n.ID, State: string(n.State), Zone: n.Zone, Peer: n.Peer, HTTP: n.HTTP, GRPC: n.GRPC, Admin: n.Admin,
			Joined: cli.Moment(n.Joined), Supports: n.Supports, Reached: n.Reached, LostSeconds: n.LostFor.Seconds(),
			ClockSkewMs: n.ClockSkew.Milliseconds(), NotReady: n.NotReady, Started: cli.Moment(n.Started), Replicas: []ReplicaView{},
		}
		for _, r := range n.Replicas {
			nv.Replicas = append(nv.Replicas, ReplicaView(r))
		}
		v.Nodes = append(v.Nodes, nv)
	}
	for i := range s.Groups {
		g := &s.Groups[i]
		gv := groupView{ID: g.ID, Leader: g.Leader, Last: g.Last, Shards: g.Shards, Wanted: append([]string{}, g.Wanted...), Members: []MemberView{}}
		for _, m := range g.Members {
			gv.Members = append(gv.Members, MemberView(m))
		}
		v.Groups = append(v.Groups, gv)
	}
	return v
}

// tierView is the state of tiered storage. Sizes count one replica of each group.
type tierView struct {
	LocalBytes   int64    `json:"localBytes"`
	PendingBytes int64    `json:"pendingBytes"`
	RemoteBytes  int64    `json:"remoteBytes"`
	EvictedBytes int64    `json:"evictedBytes"`
	Alarms       []string `json:"alarms"`
}

// viewOfTier returns nil if the cluster has no tiered storage or does not report it, as nodes of
// the first release do not. The rest of the status is useful without it.
func viewOfTier(resp *runnelv1.DiagnoseResponse) *tierView {
	t := resp.GetTier()
	if t == nil {
		return nil
	}
	v := &tierView{t.GetLocalBytes(), t.GetPendingBytes(), t.GetRemoteBytes(), t.GetEvictedBytes(), []string{}}
	for _, f := range resp.GetFindings() {
		if f.GetCheck() == diagnosis.TierCheck && f.GetResult() != string(diagnosis.OK) {
			v.Alarms = append(v.Alarms, f.GetSeen()+"; "+f.GetRemedy())
		}
	}
	return v
}
