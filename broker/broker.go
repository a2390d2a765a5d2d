package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/internal/balance"
	"github.com/runnel-io/runnel/broker/internal/capping"
	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/internal/coordinator"
	"github.com/runnel-io/runnel/broker/internal/deliveries"
	"github.com/runnel-io/runnel/broker/internal/encryption"
	"github.com/runnel-io/runnel/broker/internal/export"
	"github.com/runnel-io/runnel/broker/internal/fetch"
	"github.com/runnel-io/runnel/broker/internal/ingest"
	"github.com/runnel-io/runnel/broker/internal/repair"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/streamcopy"
	"github.com/runnel-io/runnel/broker/internal/streamimport"
	"github.com/runnel-io/runnel/broker/internal/throttle"
	"github.com/runnel-io/runnel/broker/internal/undo"
	"github.com/runnel-io/runnel/broker/internal/unread"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/cluster/controller"
	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/stream"
)

// Broker serves the streams of one node. It assembles the packages that do the work and presents
// them as one API.
type Broker struct {
	cfg     Config
	log     *slog.Logger
	account metadata.Account
	meta    *metadata.Machine
	onPut   func(string, []PutRecord, []PutResult, error) // may be nil

	cluster     *cluster.Cluster
	controller  *controller.Controller
	groups      *shardgroup.Service
	throttle    *throttle.Service
	keys        *encryption.Service
	control     *control.Service
	balance     *balance.Service
	caps        *capping.Service
	unread      *unread.Service
	undo        *undo.Service
	ingest      *ingest.Service
	fetch       *fetch.Service
	coordinator *coordinator.Service
	export      *export.Service
	imports     *streamimport.Service
	copies      *streamcopy.Service
	repair      *repair.Service

	services sync.Map // the serviceHandler of each ServiceCall
}

// closeTimeout is how long Open waits for what it has started when it fails.
const closeTimeout = 5 * time.Second

// Open opens the node's groups, bootstraps the cluster if the store is empty, and starts serving.
// It does not wait for the groups to have leaders; Ready does. ctx bounds only the opening.
func Open(ctx context.Context, cfg Config, deps Deps) (*Broker, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("broker configuration: %w", err)
	}
	b := assemble(cfg, deps)
	if deps.Register != nil {
		deps.Register(b.cluster)
	}
	if err := b.cluster.Open(ctx); err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
		defer cancel()
		return nil, errors.Join(err, b.Close(ctx))
	}
	running := b.cluster.Context()
	b.control.Start()
	b.repair.Start()
	b.cluster.Go(func() { repair.ScrubTier(running, b.repair, cmp.Or(b.cfg.ScrubTierRate, damage.DefaultScrubTierRate)) })
	b.cluster.Go(func() { b.cleanupLoop(running) })
	b.cluster.Go(func() { b.caps.Run(running) })
	b.cluster.Go(func() { b.unread.Run(running) })
	b.cluster.Go(func() { b.undo.Run(running) })
	b.cluster.Go(func() { deliveries.New(b.cluster, b.control, b.coordinator).Run(running) })
	if !b.cluster.Standalone() {
		b.cluster.Go(func() { b.controller.Run(running) })
		b.cluster.Go(func() { b.balance.Run(running) })
	}
	return b, nil
}

// assemble creates the broker's parts, each after those that it depends on.
func assemble(cfg Config, deps Deps) *Broker {
	b := &Broker{
		cfg: cfg, onPut: deps.OnPut, log: cmp.Or(deps.Logger, slog.New(slog.DiscardHandler)),
		account: metadata.Account{ID: cfg.Account, Region: cfg.Region},
	}
	b.meta = metadata.New(metadata.Config{Account: b.account, Logger: b.log, Changed: func(ids []stream.StreamID) { b.control.Wake(ids) }})
	b.cluster = cluster.New(cfg.cluster(deps.Tier != nil), cluster.Deps{
		Store: deps.Store, Host: deps.Host, Metadata: b.meta, Peers: callsOver(deps.Peers), Logger: b.log,
		Exited:          deps.Ended,
		ReleaseMetadata: func(ctx context.Context) error { return b.repair.ReleaseMetadata(ctx) },
		BeforeErase:     func(ctx context.Context, group uint32) error { return b.repair.BeforeErase(ctx, group) },
		OnErased: func(group uint32) {
			if b.repair.Erased(group); deps.OnErased != nil {
				deps.OnErased(group)
			}
		},
	})
	b.controller = controller.New(b.cluster)
	b.groups = shardgroup.New(b.cluster, shardgroup.Config{
		Account: b.account, TailCacheBytes: cfg.TailCacheBytes, InFlightBytes: cfg.InFlightBytes, Packing: cfg.Packing,
		TrimEvery: cfg.trimEvery, TrimAfterClockJump: cfg.TrimAfterClockJump, ClockTrusted: cfg.trusted, OnCorrupt: deps.OnCorrupt,
		Tier: deps.Tier, TierLocalBytes: cfg.TierLocalBytes, TierLocalAge: cfg.TierLocalAge,
		Pinned: func(ctx context.Context, group uint32) bool { return b.export.Pinned(ctx, group) },
	})
	b.throttle = throttle.New(b.groups, cfg.Quotas)
	b.keys = encryption.New(b.groups, deps.Keys)
	b.control = control.New(b.groups, b.keys, control.Config{
		Quotas: cfg.Quotas, ShardLimit: cfg.ShardLimit, LifecycleDelay: cfg.LifecycleDelay, AwaitChanges: cfg.AwaitChanges,
		ScaleEvery: cfg.scaleEvery, Fault: cfg.fault,
	})
	b.balance = balance.New(b.groups, b.control, b.controller, cfg.ManualBalance)
	b.fetch = fetch.New(b.groups, b.throttle, b.keys, fetch.Config{
		UnlimitedConsumers: cfg.UnlimitedConsumers,
		FilterRate:         cfg.FilterRate,
		Peer:               func(node string) fetch.Peer { return deps.Peers.Peer(node) },
	})
	b.unread = unread.New(b.groups, b.control, b.fetch.Views())
	b.groups.BeforeCrowdedTrim = b.unread.BeforeCrowdedTrim
	b.control.BeforeRetentionCut = b.unread.BeforeRetentionCut
	b.undo = undo.New(b.groups, b.control, b.unread, cfg.ShardLimit)
	b.groups.HoldsCrowdedTrim = b.undo.HoldsCrowdedTrim
	b.caps = capping.New(b.groups, b.control, b.unread, b.undo)
	b.ingest = ingest.New(b.groups, b.throttle, b.keys, ingest.Config{
		InFlightBytes: cfg.InFlightBytes, ParkedBytes: cfg.ParkedBytes, ReshardTimeout: cfg.reshardTimeout, Caps: b.caps, StoreRetries: cfg.StoreRetries,
		Peer: func(node string) ingest.Peer { return deps.Peers.Peer(node) },
	})
	b.coordinator = coordinator.New(b.groups, b.fetch)
	b.export = export.New(b.cluster, b.control, deps.kinds(), deps.Tier)
	b.imports = streamimport.New(streamimport.Deps{
		Groups: b.groups, Control: b.control, Coordinator: b.coordinator, Keys: b.keys, Caps: b.caps, KMS: deps.Keys,
	})
	b.copies = streamcopy.New(streamcopy.Deps{
		Groups: b.groups, Control: b.control, Keys: b.keys, Caps: b.caps, Views: b.fetch.Views(), CheckDisks: b.imports.CheckDisks,
	})
	b.repair = repair.New(repair.Config{
		Groups: b.groups, Controller: b.controller, Host: deps.Host, Kinds: deps.kinds(), Tier: deps.Tier, Node: deps.Node,
		ScrubPeriod: cmp.Or(cfg.ScrubPeriod, damage.DefaultScrubPeriod), Views: b.fetch.Views(),
	})
	repair.SetVerifyTierRate(b.repair, cmp.Or(cfg.VerifyTierRate, damage.DefaultVerifyTierRate))
	b.groups.Repair, b.export.AwaitRepair = b.repair, b.repair.Await
	cluster.Handle(b.cluster, callService, b.handleService)
	return b
}

// Ready returns once the node accepts records.
func (b *Broker) Ready(ctx context.Context) error { return b.groups.Ready(ctx) }

// Close rejects new requests, lets those in flight finish, and waits for the broker's goroutines
// until ctx ends. The store and the host stay open.
func (b *Broker) Close(ctx context.Context) error {
	b.export.Close()
	return b.cluster.Close(ctx)
}

// Cluster returns the cluster that the broker runs on, for services that add their own kinds of group.
func (b *Broker) Cluster() *cluster.Cluster { return b.cluster }

// Repair returns the part of the broker that finds and repairs damaged data.
func (b *Broker) Repair() *repair.Service { return b.repair }

// Undo returns the part of the broker that undoes deletions and retention cuts.
func (b *Broker) Undo() *undo.Service { return b.undo }

// Account returns the ID of the default account.
func (b *Broker) Account() string { return b.cfg.Account }

// Region returns the default region.
func (b *Broker) Region() string { return b.cfg.Region }

// StreamARN returns the ARN of the stream with the given full name, whether or not it exists.
func (b *Broker) StreamARN(name string) string { return b.account.Realm().ARN(name) }

// cleanupLoop looks for shards whose records have expired, and for what deleted streams have left.
func (b *Broker) cleanupLoop(ctx context.Context) {
	tick := time.NewTicker(b.cfg.cleanupEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		b.throttle.Sweep()
		if err := b.control.DropExpiredShards(ctx, b.caps.HorizonMs); err != nil && ctx.Err() == nil {
			b.log.Warn("cannot drop expired shards; will retry", "error", err)
		}
		if err := b.coordinator.DropOrphans(ctx); err != nil && ctx.Err() == nil {
			b.log.Warn("cannot drop the consumer groups of deleted streams; will retry", "error", err)
		}
	}
}
