package balance

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/broker/internal/balance/planner"
	"github.com/runnel-io/runnel/broker/placement"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// State summarizes a Report.
type State string

// The states. Measuring and Balancing end by themselves.
const (
	Balanced  State = "balanced"
	Measuring State = "measuring"
	Balancing State = "balancing"
	Uneven    State = "uneven"
	Unknown   State = "unknown" // load is not measured before the upgrade is finalized
)

// A Report lists at most this many moves and hot shards.
const maxMoves, maxHot = 1000, 20

// Report says how the load is spread, and what would spread it better. proto/runnel/v1/balance.proto
// describes the fields.
type Report struct {
	State        State      `json:"State"`
	Reason       string     `json:"Reason"`
	Enabled      bool       `json:"Enabled"`
	Nodes        []NodeLoad `json:"Nodes"`
	Hot          []HotShard `json:"Hot"`
	Moves        []Move     `json:"Moves"`
	PlannedMoves int        `json:"PlannedMoves"`
}

// Rate is the traffic of puts over the samples of a plan, and its fraction of the cluster's.
type Rate struct {
	Bytes   float64 `json:"Bytes"`
	Records float64 `json:"Records"`
	Share   float64 `json:"Share"`
}

func (r Rate) plus(o Rate) Rate {
	return Rate{r.Bytes + o.Bytes, r.Records + o.Records, r.Share + o.Share}
}

// NodeLoad is a node's part of the work.
type NodeLoad struct {
	Node         string  `json:"Node"`
	Shards       int     `json:"Shards"`
	Led          Rate    `json:"Led"`
	FairShare    float64 `json:"FairShare"`
	ReplicaShare float64 `json:"ReplicaShare"`
	StoredBytes  int64   `json:"StoredBytes"`
}

// HotShard is a shard that overloads any node that leads it.
type HotShard struct {
	Stream string `json:"Stream"`
	Shard  string `json:"Shard"`
	Node   string `json:"Node"`
	Rate   Rate   `json:"Rate"`
}

// Move is a planned move of a "shard", "leader" or "replica".
type Move struct {
	Kind      string `json:"Kind"`
	Stream    string `json:"Stream"`
	Shard     string `json:"Shard"`
	Group     uint32 `json:"Group"`
	ToGroup   uint32 `json:"ToGroup"`
	From      string `json:"From"`
	To        string `json:"To"`
	CopyBytes int64  `json:"CopyBytes"`
}

var callReport = cluster.Call[cluster.Empty, Report]{Name: "balance.report", Idempotent: true}

// Report returns the metadata leader's assessment of the cluster as it is now. It changes nothing.
func (svc *Service) Report(ctx context.Context) (Report, error) {
	if !svc.finalized() {
		if err := svc.cluster.ReadBarrier(ctx); err != nil {
			return Report{}, err
		}
	}
	if !svc.finalized() {
		const reason = "shards cannot move until the upgrade is finalized; upgrade every node, then run `runnel cluster finalize`"
		return Report{State: Unknown, Reason: reason, Enabled: svc.enabled()}, nil
	}
	return cluster.AtLeaderUntilStale(ctx, svc.cluster, raftlog.MetadataGroup, callReport, cluster.Empty{})
}

func (svc *Service) handleReport(context.Context, cluster.Empty) (Report, error) {
	if !svc.cluster.LeadsMetadata() {
		return Report{}, cluster.ErrNoLeader
	}
	r, _, _ := svc.assess()
	return r, nil
}

// Latest returns the report of the last sample, or nil unless this node leads the metadata. It does not
// block. The caller must not change it.
func (svc *Service) Latest() *Report { return svc.latest.Load() }

// describe returns a report without its state.
func (svc *Service) describe(in planner.Input, plan planner.Plan) Report {
	rates := svc.rates(in)
	r := Report{
		Enabled: svc.enabled(), Nodes: nodeLoads(in, rates), Moves: svc.moves(in, plan),
		PlannedMoves: len(plan.Expected) + len(plan.Steps) + len(plan.Shards),
	}
	for _, id := range plan.Hot[:min(len(plan.Hot), maxHot)] {
		i := slices.IndexFunc(in.Shards, func(s planner.Shard) bool { return s.ID == id })
		r.Hot = append(r.Hot, HotShard{svc.streamName(id), id.Name(), in.Layout.Leaders[in.Shards[i].Group], rates[i]})
	}
	return r
}

// streamName returns "" if the stream has just been deleted.
func (svc *Service) streamName(id stream.ShardID) string {
	if s, ok := svc.meta.StreamByID(id.Stream); ok {
		return s.Name
	}
	return ""
}

// rates returns the rate of each shard of the input.
func (svc *Service) rates(in planner.Input) []Rate {
	svc.mu.Lock()
	shards := svc.histories.best().shards
	svc.mu.Unlock()
	rates, total := make([]Rate, len(in.Shards)), 0.0
	for i := range rates {
		t := shards[in.Shards[i].ID]
		rates[i] = Rate{Bytes: t.bytes.Mean(in.Samples), Records: t.records.Mean(in.Samples)}
		total += planner.Cost(rates[i].Bytes, rates[i].Records)
	}
	for i, r := range rates {
		rates[i].Share = fraction(planner.Cost(r.Bytes, r.Records), total)
	}
	return rates
}

func fraction(part, whole float64) float64 {
	if whole == 0 {
		return 0
	}
	return part / whole
}

func nodeLoads(in planner.Input, rates []Rate) (loads []NodeLoad) {
	l, byNode, groupShares := in.Layout, map[string]NodeLoad{}, map[uint32]float64{}
	for i, s := range in.Shards {
		n := byNode[l.Leaders[s.Group]]
		n.Shards, n.Led = n.Shards+1, n.Led.plus(rates[i])
		byNode[l.Leaders[s.Group]] = n
		groupShares[s.Group] += rates[i].Share
	}
	for _, g := range l.Groups {
		for _, id := range g.Nodes {
			n := byNode[id]
			n.ReplicaShare += groupShares[g.Group] / float64(len(g.Nodes))
			n.StoredBytes += l.Sizes.Bytes[g.Group]
			byNode[id] = n
		}
	}
	weight := 0.0
	for _, node := range l.Nodes {
		n := byNode[node.ID]
		n.Node = node.ID
		if node.State == placement.Active {
			n.FairShare = float64(l.Sizes.Weight(node.ID))
		}
		if node.State != placement.Removed {
			loads, weight = append(loads, n), weight+n.FairShare
		}
	}
	for i := range loads {
		loads[i].FairShare = fraction(loads[i].FairShare, weight)
	}
	return loads
}

func (svc *Service) moves(in planner.Input, plan planner.Plan) (moves []Move) {
	l := in.Layout
	for _, s := range slices.Concat(plan.Expected, plan.Steps) {
		m := Move{Kind: "leader", Group: s.Group, From: s.From, To: s.To}
		if s.Replica {
			m.Kind, m.CopyBytes = "replica", l.Sizes.Bytes[s.Group]
		}
		moves, l = append(moves, m), l.After(s)
	}
	for _, s := range plan.Shards[:min(len(plan.Shards), maxMoves-len(moves))] {
		moves = append(moves, Move{
			Kind: "shard", Stream: svc.streamName(s.Shard), Shard: s.Shard.Name(),
			Group: s.From, ToGroup: s.To, From: l.Leaders[s.From], To: l.Leaders[s.To],
		})
	}
	return moves
}
