// Package status says how mirrors are doing. Copiers and planners post what they see on their node's Board.
// Any node combines all boards with the stored state, for the API, the metrics and the alarms.
package status

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/fanout"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/stream"
)

const (
	callReport  broker.ServiceCall[string, Report]               = "mirrors.report"
	callRefresh broker.ServiceCall[cluster.Empty, cluster.Empty] = "mirrors.refresh"

	askTimeout = time.Second
	// freshMs is how long a read counts as recent. Enhanced fan-out has a heartbeat every 5 seconds.
	freshMs = 12_000
)

// MaxBehind limits the lag of a shard in records, so that no source can make a sum overflow.
const MaxBehind = 1 << 44

// Report is what is known in memory about one mirror.
type Report struct {
	Shards map[stream.StreamID]map[uint32]Shard `json:"shards,omitempty"`
	Plan   *Plan                                `json:"plan,omitempty"`
}

// Shard is what a copier has seen. Its times are those of the copier's node.
type Shard struct {
	Node       string `json:"node,omitempty"`       // empty once the copier has returned
	ReadMs     int64  `json:"readMs,omitempty"`     // of the last page that was stored
	CompleteMs int64  `json:"completeMs,omitempty"` // the copy has all records that arrived earlier
	QuietMs    int64  `json:"quietMs,omitempty"`    // no record has been read since
	Behind     int64  `json:"behind,omitempty"`     // records, or -1
	Estimated  bool   `json:"estimated,omitempty"`  // Behind is
	CaughtUp   bool   `json:"caughtUp,omitempty"`
	Ended      bool   `json:"ended,omitempty"`
	Problem    string `json:"problem,omitempty"`
}

// Fresh reports whether a copier is running and has read recently.
func (s Shard) Fresh(nowMs int64) bool {
	return s.Node != "" && s.Problem == "" && (s.Ended || nowMs-s.ReadMs < freshMs)
}

// Plan is what a planner has seen.
type Plan struct {
	Version int64                 `json:"version"` // of the mirror
	Problem string                `json:"problem,omitempty"`
	Waiting string                `json:"waiting,omitempty"` // what the promotion waits for
	Streams map[string]StreamPlan `json:"streams,omitempty"`
	Leases  map[string]LeaseTable `json:"leases,omitempty"`
}

// StreamPlan is a Plan's part for one stream.
type StreamPlan struct {
	Problem string `json:"problem,omitempty"`
	// PendingShards are those that the copy has yet to open. Only a Runnel can count their records.
	PendingShards  int   `json:"pendingShards,omitempty"`
	PendingRecords int64 `json:"pendingRecords,omitempty"`
}

// LeaseTable is the result of copying a lease table.
type LeaseTable struct {
	Leases   int    `json:"leases"`
	HeldBack int    `json:"heldBack"`
	CopiedMs int64  `json:"copiedMs"`
	Problem  string `json:"problem,omitempty"`
}

// Board holds the reports of one node. It is safe for concurrent use.
type Board struct {
	env   *service.Env
	store *definition.Store

	mu       sync.Mutex
	shards   map[stream.ShardID]Shard
	plans    map[string]*Plan       // by mirror ID
	observed map[string]observation // by mirror ID
}

// NewBoard registers the board's peer calls and conditions.
func NewBoard(env *service.Env, store *definition.Store) *Board {
	b := &Board{env: env, store: store, shards: map[stream.ShardID]Shard{}, plans: map[string]*Plan{}, observed: map[string]observation{}}
	callReport.Handle(env.Broker, func(_ context.Context, id string) (Report, error) { return b.report(id), nil })
	callRefresh.Handle(env.Broker, func(ctx context.Context, none cluster.Empty) (cluster.Empty, error) {
		if !env.Broker.Cluster().Supervisor().Service(supervise.Mirrors).Enabled() {
			return none, nil // nothing would keep the cache, and the alarms from it, current
		}
		_, err := store.All(ctx)
		return none, err
	})
	env.Broker.Cluster().Health().Add(b.conditions)
	return b
}

func (b *Board) locked(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f()
}

// EditShard changes the report of a shard.
func (b *Board) EditShard(id stream.ShardID, edit func(*Shard)) {
	b.locked(func() {
		s := b.shards[id]
		edit(&s)
		b.shards[id] = s
	})
}

// KeepShards drops the reports of the shards that keep rejects.
func (b *Board) KeepShards(keep func(stream.ShardID) bool) {
	b.locked(func() { maps.DeleteFunc(b.shards, func(id stream.ShardID, _ Shard) bool { return !keep(id) }) })
}

// BeginPlan posts an empty plan for a mirror, until end is called.
func (b *Board) BeginPlan(m *definition.Mirror) (end func()) {
	b.locked(func() {
		b.plans[m.ID] = &Plan{Version: m.Version, Streams: map[string]StreamPlan{}, Leases: map[string]LeaseTable{}}
	})
	return func() { b.locked(func() { delete(b.plans, m.ID) }) }
}

// EditPlan changes the plan of a mirror, if this node has posted one.
func (b *Board) EditPlan(m *definition.Mirror, edit func(*Plan)) {
	b.locked(func() {
		if p := b.plans[m.ID]; p != nil {
			edit(p)
		}
	})
}

func (b *Board) report(mirrorID string) Report {
	r := Report{Shards: map[stream.StreamID]map[uint32]Shard{}}
	if m := b.store.Known(mirrorID); m != nil {
		for _, st := range m.Streams {
			r.Shards[st.Copy] = map[uint32]Shard{}
		}
	}
	b.locked(func() {
		for id, s := range b.shards {
			if shards := r.Shards[id.Stream]; shards != nil {
				shards[id.Index] = s
			}
		}
		if p := b.plans[mirrorID]; p != nil {
			r.Plan = new(*p)
			r.Plan.Streams, r.Plan.Leases = maps.Clone(p.Streams), maps.Clone(p.Leases)
		}
	})
	return r
}

// Gather merges the reports of the nodes that respond. The result has a Plan, which may be empty.
func (b *Board) Gather(ctx context.Context, m *definition.Mirror) Report {
	all := Report{Shards: map[stream.StreamID]map[uint32]Shard{}, Plan: new(Plan)}
	for _, r := range askAll(ctx, b.env.Broker, callReport, m.ID) {
		if p := r.Value.Plan; p != nil && p.Version >= m.Version {
			all.Plan = p
		}
		for id, shards := range r.Value.Shards {
			if all.Shards[id] == nil {
				all.Shards[id] = map[uint32]Shard{}
			}
			for index, s := range shards {
				all.Shards[id][index] = merge(all.Shards[id][index], s)
			}
		}
	}
	return all
}

// merge keeps the latest read, and the problem of the copier that is still running.
func merge(older, newer Shard) Shard {
	if newer.ReadMs < older.ReadMs {
		older, newer = newer, older
	}
	if newer.Node == "" {
		newer.Node, newer.Problem, newer.CaughtUp = older.Node, older.Problem, false
	}
	return newer
}

// Refresh returns once the nodes that respond know the stored mirrors.
func (b *Board) Refresh(ctx context.Context) { askAll(ctx, b.env.Broker, callRefresh, cluster.Empty{}) }

func askAll[Req, Resp any](ctx context.Context, b *broker.Broker, call broker.ServiceCall[Req, Resp], req Req) []fanout.Result[Resp] {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	return fanout.Ask(ctx, fanout.Nodes(b.Cluster()), func(node string) (Resp, error) { return call.At(ctx, b, node, req) })
}
