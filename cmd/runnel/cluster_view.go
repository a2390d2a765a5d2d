package main

import "github.com/runnel-io/runnel/cmd/runnel/internal/doctor"

// clusterView is a cluster as JSON. Its form is kept.
type clusterView struct {
	Cluster  string      `json:"cluster"`
	ToldBy   string      `json:"toldBy"`
	Leader   string      `json:"leader"`
	Stale    bool        `json:"stale"`
	Formed   bool        `json:"formed"`
	Version  uint32      `json:"version"`
	Expected int         `json:"expectedNodes"`
	Nodes    []nodeView  `json:"nodes"`
	Groups   []groupView `json:"groups"`
	Alarms   []string    `json:"alarms"`
	Todo     []string    `json:"todo"`
	Tier     *tierView   `json:"tier,omitempty"`

	Standalone       bool `json:"standalone"`
	AcceptingRecords bool `json:"acceptingRecords"`
	// Findings lists every alarm in the format of "runnel doctor --json". Unlike Alarms, it includes
	// the alarms about users' resources, such as a stalled queue.
	Findings []doctor.Finding `json:"findings"`
}

type nodeView struct {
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
	Replicas    []replicaView `json:"replicas"`
}

type replicaView struct {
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
	Members []memberView `json:"members"`
}

type memberView struct {
	Node  string `json:"node"`
	Voter bool   `json:"voter"`
}

func viewOfCluster(survey *doctor.Survey) clusterView {
	s := &survey.Status
	v := clusterView{
		Cluster: s.Cluster, ToldBy: s.ToldBy, Leader: s.Leader, Stale: s.Stale, Formed: s.Formed, Version: s.Version,
		Expected: s.Expected, Nodes: []nodeView{}, Groups: []groupView{}, Todo: append([]string{}, s.Todo...),
		Tier: viewOfTier(survey.Diagnosis), Standalone: survey.Diagnosis.GetStandalone(), Findings: survey.Alarms(),
	}
	_, v.AcceptingRecords = survey.State()
	_, v.Alarms = survey.AlarmLines()
	for i := range s.Nodes {
		n := &s.Nodes[i]
		nv := nodeView{
			ID: n.ID, State: string(n.State), Zone: n.Zone, Peer: n.Peer, HTTP: n.HTTP, GRPC: n.GRPC, Admin: n.Admin,
			Joined: moment(n.Joined), Supports: n.Supports, Reached: n.Reached, LostSeconds: n.LostFor.Seconds(),
			ClockSkewMs: n.ClockSkew.Milliseconds(), NotReady: n.NotReady, Started: moment(n.Started), Replicas: []replicaView{},
		}
		for _, r := range n.Replicas {
			nv.Replicas = append(nv.Replicas, replicaView(r))
		}
		v.Nodes = append(v.Nodes, nv)
	}
	for i := range s.Groups {
		g := &s.Groups[i]
		gv := groupView{ID: g.ID, Leader: g.Leader, Last: g.Last, Shards: g.Shards, Wanted: append([]string{}, g.Wanted...), Members: []memberView{}}
		for _, m := range g.Members {
			gv.Members = append(gv.Members, memberView(m))
		}
		v.Groups = append(v.Groups, gv)
	}
	return v
}
