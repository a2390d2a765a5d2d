package clustercmd

import (
	"context"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// BalanceView is the spread of the load as JSON. proto/runnel/v1/balance.proto describes the fields.
type BalanceView struct {
	State        string         `json:"state"`
	Reason       string         `json:"reason"`
	Enabled      *bool          `json:"enabled,omitempty"` // nil if the cluster did not say
	Nodes        []loadView     `json:"nodes"`
	HotShards    []hotShardView `json:"hotShards"`
	Moves        []moveView     `json:"moves"`
	PlannedMoves int            `json:"plannedMoves"`

	pending bool // the state should change by itself
}

type rateView struct {
	BytesPerSecond   float64 `json:"bytesPerSecond"`
	RecordsPerSecond float64 `json:"recordsPerSecond"`
	Share            float64 `json:"share"`
}

type loadView struct {
	Node   string `json:"node"`
	Shards uint32 `json:"shards"`
	rateView
	FairShare    float64 `json:"fairShare"`
	ReplicaShare float64 `json:"replicaShare"`
	StoredBytes  int64   `json:"storedBytes"`
}

type hotShardView struct {
	Stream string `json:"stream"`
	Shard  string `json:"shard"`
	Node   string `json:"node"`
	rateView
}

type moveView struct {
	Kind      string `json:"kind"`
	Stream    string `json:"stream,omitempty"`
	Shard     string `json:"shard,omitempty"`
	Group     uint32 `json:"group"`
	ToGroup   uint32 `json:"toGroup,omitempty"`
	From      string `json:"fromNode"`
	To        string `json:"toNode"`
	CopyBytes int64  `json:"copyBytes"`
}

const balanceTimeout = 5 * time.Second

// balanceOf never fails, because the rest of a status is useful without it.
func balanceOf(ctx context.Context, c *client.Client, s *client.ClusterStatus) *BalanceView {
	unknown := func(reason string, pending bool) *BalanceView {
		v := viewOfBalance(&runnelv1.GetBalanceResponse{State: "unknown", Reason: reason})
		v.Enabled, v.pending = nil, pending
		return v
	}
	if s.Stale {
		return unknown("the metadata group has no leader", true)
	}
	ctx, cancel := context.WithTimeout(ctx, balanceTimeout)
	defer cancel()
	resp, err := balancer(c).GetBalance(ctx, &runnelv1.GetBalanceRequest{})
	switch {
	case err == nil:
		return viewOfBalance(resp)
	case s.Version < metadata.VersionRepair: // older releases lack the call
		return unknown("shards cannot move until every node is upgraded and `runnel cluster finalize` has run", false)
	}
	return unknown(err.Error(), ctx.Err() != nil || retryLater(err))
}

func viewOfBalance(resp *runnelv1.GetBalanceResponse) *BalanceView {
	v := &BalanceView{
		State: resp.GetState(), Reason: resp.GetReason(), Enabled: new(resp.GetEnabled()), PlannedMoves: int(resp.GetPlannedMoves()),
		Nodes: []loadView{}, HotShards: []hotShardView{}, Moves: []moveView{},
	}
	v.pending = v.State == "measuring" || v.State == "balancing"
	rate := func(r *runnelv1.PutRate) rateView {
		return rateView{r.GetBytesPerSecond(), r.GetRecordsPerSecond(), r.GetShare()}
	}
	for _, n := range resp.GetNodes() {
		v.Nodes = append(v.Nodes, loadView{n.GetNode(), n.GetShards(), rate(n.GetLed()), n.GetFairShare(), n.GetReplicaShare(), n.GetStoredBytes()})
	}
	for _, h := range resp.GetHotShards() {
		v.HotShards = append(v.HotShards, hotShardView{h.GetStream(), h.GetShard(), h.GetNode(), rate(h.GetRate())})
	}
	for _, m := range resp.GetMoves() {
		v.Moves = append(v.Moves, moveView{m.GetKind(), m.GetStream(), m.GetShard(), m.GetGroup(), m.GetToGroup(), m.GetFromNode(), m.GetToNode(), m.GetCopyBytes()})
	}
	return v
}

func percent(fraction float64) string { return fmt.Sprintf("%.1f%%", 100*fraction) }

// printBalance prints the state, each node's share and the hot shards.
func (r *clusterCmd) printBalance(v *BalanceView) error {
	state := v.State
	if v.Enabled != nil && !*v.Enabled {
		state += " (balancing is off)"
	}
	if v.Reason != "" {
		state += ": " + v.Reason
	}
	fmt.Fprintln(r.Out, "load:", state)
	if len(v.Nodes) == 0 {
		return nil
	}
	t := cli.NewTable(r.Out, "NODE", "SHARDS", "BYTES/S", "RECORDS/S", "LED", "WRITTEN", "FAIR", "STORED")
	for _, n := range v.Nodes {
		t.Row(n.Node, n.Shards, cli.Size(int64(n.BytesPerSecond)), cli.Number(int64(n.RecordsPerSecond)),
			percent(n.Share), percent(n.ReplicaShare), percent(n.FairShare), cli.Size(n.StoredBytes))
	}
	if err := t.Flush(); err != nil {
		return err
	}
	var hot []string
	for _, h := range v.HotShards {
		hot = append(hot, fmt.Sprintf("%s of stream %s has %s of the load, on node %s", h.Shard, h.Stream, percent(h.Share), h.Node))
	}
	r.printList("too hot for any move to help", hot)
	return nil
}

func (r *clusterCmd) printMoves(v *BalanceView) error {
	fmt.Fprintf(r.Out, "\nplan: %s\n", cli.Plural(v.PlannedMoves, "move"))
	if len(v.Moves) == 0 {
		return nil
	}
	t := cli.NewTable(r.Out, "MOVE", "GROUP", "FROM", "TO", "COPIES")
	for _, m := range v.Moves {
		what, group := m.Kind, fmt.Sprint(m.Group)
		if m.Shard != "" {
			what, group = m.Stream+" "+m.Shard, fmt.Sprintf("%d -> %d", m.Group, m.ToGroup)
		}
		t.Row(what, group, m.From, m.To, cli.Size(m.CopyBytes))
	}
	err := t.Flush()
	if more := v.PlannedMoves - len(v.Moves); more > 0 {
		fmt.Fprintf(r.Out, "and %s more\n", cli.Number(more))
	}
	return err
}
