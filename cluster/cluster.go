package cluster

import (
	"cmp"
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
)

// Config describes this node and, if it bootstraps one, the new cluster. Zero fields take the
// defaults that are given.
type Config struct {
	// Self is this node as it joins the cluster. Its ID may be empty on a standalone node, and
	// Supports defaults to metadata.ProgramVersion.
	Self metadata.Node

	// Bootstrap is set on the node that creates the cluster, or that created it.
	Bootstrap    bool
	ClusterID    [16]byte      // random if zero
	DataGroups   int           // initial groups, all of kind metadata.KindShards; 1
	Replication  int           // replicas of each group; 3
	Expect       int           // nodes to wait for before the cluster forms, or ExpectUnknown; 1
	ReplaceAfter time.Duration // a node that is unreachable for longer is replaced; never

	// GroupsPerNode is how many groups of shards this node should lead; as many as a founding node.
	GroupsPerNode int
	// Tiered says that the node frees space by evicting records, so a well-filled disk is normal.
	Tiered bool

	// LeaderTimeout is how long a call waits for its group to have a leader; 8 s. See Retry.
	LeaderTimeout time.Duration
	// Now is the wall clock; time.Now.
	Now func() time.Time
	// Elapsed is a monotonic clock; the time since New.
	Elapsed func() time.Duration
}

// ExpectUnknown is Config.Expect when the operator has not repeated the number after a restart.
// An interrupted bootstrap cannot be finished with it.
const ExpectUnknown = -1

// Deps are the components that a Cluster uses. They must outlive it.
type Deps struct {
	Store    *storage.Store
	Host     *raftlog.Host
	Metadata *metadata.Machine // the state machine of group 0, not yet opened
	Peers    Peers             // nil on a standalone node
	Logger   *slog.Logger      // nil discards the log

	// Exited reports whether another node's process has certainly exited. It may be nil.
	Exited func(ctx context.Context, node string) bool
	// OnErased is called after this node's replica of a group was removed. It may be nil.
	OnErased func(group uint32)
	// BeforeErase may be nil. Its error keeps a replica from being removed.
	BeforeErase func(ctx context.Context, group uint32) error
	// ReleaseMetadata may be nil. If it succeeds, a corrupt metadata replica is no voter, and is rebuilt.
	ReleaseMetadata func(ctx context.Context) error
}

// Cluster is one node's part of a cluster.
type Cluster struct {
	cfg     Config
	deps    Deps
	log     *slog.Logger
	startMs int64
	began   time.Duration // startMs on the monotonic clock

	// Written only before Open, so they are read without a lock.
	kinds     map[uint8]Kind
	handlers  map[string]handler
	metaTasks []func(context.Context, *raftlog.Group)
	opened    bool

	meta        *metadata.Machine
	metaRaft    atomic.Pointer[raftlog.Group]
	metaReplica metadataReplica
	rebuilding  atomic.Bool // see rebuildingKey
	metaTenure  tenureTracker
	metaAge     freshnessTracker
	indexRounds indexRounds
	clock       monotonicClock

	replicas    atomic.Pointer[map[uint32]*Replica] // copied on write
	hosting     chanMutex                           // held while replicas are opened or closed
	hostingWake chan struct{}
	caughtUp    atomic.Bool
	announced   atomic.Bool
	rejection   atomic.Pointer[error] // of the announcement

	health     health.Board
	supervisor supervise.Supervisor

	reach           reachability
	leaders         leaderCache
	remote          remoteTenures
	electionWaiters atomic.Int32
	steppedDown     atomic.Pointer[time.Time] // when StepDown was last called

	ctx    context.Context // canceled by Close
	cancel context.CancelFunc
	tasks  taskSet
}

// New returns a Cluster that has opened nothing yet.
func New(cfg Config, deps Deps) *Cluster {
	cfg = cfg.withDefaults()
	c := &Cluster{
		cfg: cfg, deps: deps, meta: deps.Metadata,
		log:         cmp.Or(deps.Logger, slog.New(slog.DiscardHandler)),
		startMs:     cfg.Now().UnixMilli(),
		began:       cfg.Elapsed(),
		clock:       monotonicClock{wall: cfg.Now, elapsed: cfg.Elapsed},
		kinds:       map[uint8]Kind{},
		handlers:    map[string]handler{},
		hosting:     make(chanMutex, 1),
		hostingWake: make(chan struct{}, 1),
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.replicas.Store(&map[uint32]*Replica{})
	Handle(c, callIndex, func(ctx context.Context, _ Empty) (uint64, error) { return c.ReadIndex(ctx) })
	Handle(c, callReady, c.handleGroupReady)
	Handle(c, callGroupLeader, c.handleLeader)
	Handle(c, callMembers, c.handleMembers)
	Handle(c, callStatus, c.handleStatus)
	Handle(c, callClock, c.handleClock)
	Handle(c, callJoin, c.handleJoin)
	Handle(c, callAddGroups, c.handleAddGroups)
	return c
}

var (
	callIndex       = Call[Empty, uint64]{Name: "metadata.index", Idempotent: true}
	callReady       = Call[readyCall, Empty]{Name: "metadata.group-ready", Idempotent: true}
	callGroupLeader = Call[uint32, string]{Name: "group.leader", Idempotent: true}
	callMembers     = Call[uint32, []raftlog.Member]{Name: "group.members", Idempotent: true}
	callStatus      = Call[Empty, NodeStatus]{Name: "node.status", Idempotent: true}
	callClock       = Call[Empty, int64]{Name: "node.clock", Idempotent: true}
	callJoin        = Call[metadata.Node, JoinAnswer]{Name: "cluster.join", Idempotent: true}
	callAddGroups   = Call[addGroupsCall, Empty]{Name: "cluster.add-groups", Idempotent: true}
)

func (cfg Config) withDefaults() Config {
	cfg.Self.Supports = cmp.Or(cfg.Self.Supports, metadata.ProgramVersion)
	cfg.DataGroups = cmp.Or(cfg.DataGroups, 1)
	cfg.Replication = cmp.Or(cfg.Replication, 3)
	cfg.Expect = cmp.Or(cfg.Expect, 1)
	cfg.LeaderTimeout = cmp.Or(cfg.LeaderTimeout, defaultLeaderTimeout)
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Elapsed == nil {
		start := time.Now()
		cfg.Elapsed = func() time.Duration { return time.Since(start) }
	}
	return cfg
}

// Open opens the metadata group, bootstraps the cluster if this node is to, and opens the data
// groups that are assigned here. It does not wait for them to have leaders; Ready does. ctx bounds
// only the opening. The caller must call Close even if Open fails.
func (c *Cluster) Open(ctx context.Context) error {
	c.opened = true
	if err := c.openGroups(ctx); err != nil {
		return err
	}
	c.followMetadata()
	if !c.Standalone() {
		c.Go(func() { c.hostingLoop(c.ctx) })
		c.Go(func() { c.announce(c.ctx) })
		c.Go(func() { refreshLoop(c.ctx, c.ReadBarrier) })
		c.Go(func() { c.updateReadiness(c.ctx) })
		c.Go(func() { c.yieldLeadership(c.ctx) })
	}
	return nil
}

// Close rejects new calls, stops every replica's kind and waits for the goroutines started with
// Go. The Raft groups stay open until their host is closed.
func (c *Cluster) Close(ctx context.Context) error {
	c.cancel()
	ended := make(chan struct{})
	go func() {
		c.tasks.Wait()
		close(ended)
	}()
	err := c.stopReplicas(ctx)
	select {
	case <-ended:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// checkNotOpened guards the tables that are read without a lock.
func (c *Cluster) checkNotOpened(what string) {
	if c.opened {
		panic("cluster: " + what + " is registered after Open")
	}
}
