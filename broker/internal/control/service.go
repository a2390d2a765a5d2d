// Package control is the control plane of streams. It forwards requests to the metadata leader,
// which rate-limits, checks and commits them. There a reconciler carries out each change in
// idempotent steps, and a scaler fits on-demand streams to their traffic.
package control

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker/internal/encryption"
	"github.com/runnel-io/runnel/broker/internal/mover"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// Config holds the fields of broker.Config that concern the control plane.
type Config struct {
	Quotas         bool
	ShardLimit     int
	LifecycleDelay time.Duration
	AwaitChanges   bool
	// ScaleEvery is how often on-demand streams are fitted to their traffic.
	ScaleEvery time.Duration
	// Fault, if set, is called after each persisted step of an operation. A *stream.Error fails the
	// step, and any other error stops the reconciler there, as a crash would.
	Fault func(point string) error
}

// Service is safe for concurrent use.
type Service struct {
	// PlaceByLoad, if set before the cluster opens, chooses groups for n new shards. usable maps the
	// groups that can take them to their numbers of shards. If it returns nil, those numbers decide.
	PlaceByLoad func(usable map[uint32]int, n int) []uint32
	// BeforeRetentionCut, if set before the cluster opens, runs before each attempt to give the shards of s
	// a shorter retention. It must return within a few seconds.
	BeforeRetentionCut func(ctx context.Context, s *metadata.Stream, hours uint32)

	cfg     Config
	cluster *cluster.Cluster
	meta    *metadata.Machine
	account metadata.Account
	log     *slog.Logger
	groups  *shardgroup.Service
	keys    *encryption.Service

	mover      *mover.Mover
	reconciler *reconciler
	rates      *controlRates
	dryRuns    *dryRuns

	// missedChange is when this node last acknowledged a change that it had not applied, by Cluster.Elapsed.
	missedChange atomic.Pointer[time.Duration]
}

var (
	callCreate    = cluster.Call[StreamSpec, cluster.Empty]{Name: "stream.create"}
	callDelete    = cluster.Call[deleteCall, cluster.Empty]{Name: "stream.delete"}
	callSplit     = cluster.Call[splitCall, cluster.Empty]{Name: "stream.split"}
	callMerge     = cluster.Call[mergeCall, cluster.Empty]{Name: "stream.merge"}
	callScale     = cluster.Call[scaleCall, int]{Name: "stream.scale"}
	callRetention = cluster.Call[retainCall, cluster.Empty]{Name: "stream.retain"}
	callDescribe  = cluster.Call[string, stream.StreamInfo]{Name: "stream.describe", Idempotent: true}
	callSummary   = cluster.Call[string, stream.StreamInfo]{Name: "stream.summary", Idempotent: true}
	callStreams   = cluster.Call[listCall, listAnswer]{Name: "stream.list", Idempotent: true}
	callShards    = cluster.Call[shardsCall, shardsAnswer]{Name: "stream.shards", Idempotent: true}
	callSetting   = cluster.Call[[]byte, SettingResult]{Name: "metadata.settle"}
	callTagStream = cluster.Call[[]byte, SettingResult]{Name: "metadata.tag-stream"}
	callRead      = cluster.Call[readCall, uint64]{Name: "metadata.look", Idempotent: true}
	callCatchUp   = cluster.Call[cluster.Empty, cluster.Empty]{Name: "node.catch-up", Idempotent: true}
)

// New returns a node's control plane and registers its peer calls. The caller must pass the
// metadata's change notifications to Wake.
func New(groups *shardgroup.Service, keys *encryption.Service, cfg Config) *Service {
	c := groups.Cluster()
	svc := &Service{
		cfg: cfg, cluster: c, meta: c.Metadata(), account: groups.Account(), log: c.Logger(), groups: groups, keys: keys,
		rates: newControlRates(groups.Account(), cfg.Quotas), dryRuns: newDryRuns(cfg),
	}
	svc.mover = mover.New(groups, svc.fault)
	svc.reconciler = newReconciler(svc)
	c.WithMetadataGroup(svc.reconciler.lead)
	cluster.Handle(c, callCreate, svc.handleCreate)
	cluster.Handle(c, callDelete, svc.handleDelete)
	cluster.Handle(c, callSplit, svc.handleSplit)
	cluster.Handle(c, callMerge, svc.handleMerge)
	cluster.Handle(c, callScale, svc.handleScale)
	cluster.Handle(c, callRetention, svc.handleRetention)
	cluster.Handle(c, callDescribe, svc.handleDescribe)
	cluster.Handle(c, callSummary, svc.handleSummary)
	cluster.Handle(c, callStreams, svc.handleList)
	cluster.Handle(c, callShards, svc.handleShards)
	cluster.Handle(c, callSetting, svc.handleSetting)
	cluster.Handle(c, callTagStream, svc.handleTagStream)
	cluster.Handle(c, callRead, svc.handleRead)
	cluster.Handle(c, callCatchUp, svc.handleCatchUp)
	cluster.Handle(c, callMove, svc.handleMove)
	return svc
}

// Start starts the background work, which ends when the cluster closes. The cluster must be open.
func (svc *Service) Start() {
	c, ctx := svc.cluster, svc.cluster.Context()
	c.Go(func() { svc.rotateKeys(ctx) })
	c.Go(func() { svc.renewDataKeysLoop(ctx) })
	c.Go(func() { NewScaler(svc).run(ctx) })
	c.Go(func() {
		<-ctx.Done()
		svc.reconciler.stop() // takes the lock, so that no enqueue can start a worker after wait
		svc.reconciler.wait()
	})
}

// Wake tells the reconciler that these streams have changed. It does not block.
func (svc *Service) Wake(ids []stream.StreamID) { svc.reconciler.wake(ids) }

// propose commits a command on the metadata leader. A command that is rejected only because the
// stream is being scaled automatically is proposed again when that has finished.
func (svc *Service) propose(ctx context.Context, c metadata.Command) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.OperationTimeout)
	defer cancel()
	for {
		result, err := svc.cluster.ProposeMetadata(ctx, c)
		busy, ok := errors.AsType[*metadata.Rescaling](err)
		if !ok || svc.Await(ctx, busy.Stream, func(s *metadata.Stream) bool { return s.Op == nil }) != nil {
			return result, err
		}
	}
}
