// Package fetch is the read path: shard iterators, reads, subscriptions and watches. Reads go to the
// leader of the shard's group, except those that accept stale data.
package fetch

import (
	"cmp"
	"context"
	"hash/maphash"
	"runtime"
	"sync"

	"golang.org/x/sync/singleflight"

	"github.com/runnel-io/runnel/broker/internal/encryption"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/shardview"
	"github.com/runnel-io/runnel/broker/internal/throttle"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/quota"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// Peer is the read path of another node: its ReadLocal.
type Peer interface {
	Read(ctx context.Context, req ReadRequest) (Part, error)
}

// Config holds the fields of broker.Config that concern reads.
type Config struct {
	UnlimitedConsumers bool
	FilterRate         int
	// Peer returns another node. It is not called on a standalone node.
	Peer func(node string) Peer
}

// Service is safe for concurrent use.
type Service struct {
	cfg      Config
	cluster  *cluster.Cluster
	meta     *metadata.Machine
	account  metadata.Account
	groups   *shardgroup.Service
	throttle *throttle.Service
	keys     *encryption.Service
	views    *shardview.Service

	claims  claims
	watches watches
	asked   askedNumbers
	reused  reuseAlarms
	ticks   singleflight.Group

	tokens    tokenCache
	gathering gathering

	scans          scanLimit
	patterns       patternTable
	filterCounters sync.Map // *filterCounters by filterReader
}

var (
	callLocate   = cluster.Call[locateCall, stream.Position]{Name: "group.locate", Idempotent: true}
	callClaim    = cluster.Call[claimCall, claimResult]{Name: "shard.claim", Idempotent: true}
	callProgress = cluster.Call[ProgressRequest, Progress]{Name: "group.progress", Idempotent: true}
	callWatch    = cluster.Call[watchCall, []int]{Name: "group.watch", Idempotent: true}
)

// New returns the read path of a node and registers its peer calls.
func New(groups *shardgroup.Service, quotas *throttle.Service, keys *encryption.Service, cfg Config) *Service {
	c := groups.Cluster()
	svc := &Service{
		cfg: cfg, cluster: c, meta: c.Metadata(), account: groups.Account(), groups: groups, throttle: quotas, keys: keys,
		views: shardview.New(groups, keys), watches: watches{groups: map[uint32]*watchedGroup{}},
	}
	svc.scans.bytesPerSecond = float64(cmp.Or(cfg.FilterRate, scanRatePerCPU*runtime.GOMAXPROCS(0)))
	svc.reused.startedSec, svc.reused.byStream = c.NowMs()/1000, map[string]reuseAlarm{}
	c.Health().Add(svc.reuseConditions)
	svc.tokens.seed = maphash.MakeSeed()
	if quotas.Enabled() {
		svc.claims.begun = quota.NewKeyed[claimKey](1)
	}
	cluster.Handle(c, callLocate, svc.handleLocate)
	cluster.Handle(c, callClaim, svc.handleClaim)
	cluster.Handle(c, callWatch, svc.handleWatch)
	cluster.Handle(c, callProgress, svc.handleProgress)
	cluster.Handle(c, callExtents, svc.handleExtents)
	cluster.Handle(c, callSeek, svc.handleSeek)
	cluster.Handle(c, callPeek, svc.handlePeek)
	cluster.Handle(c, callNumber, svc.handleNumber)
	cluster.Handle(c, callFilterStats, svc.handleFilterStats)
	return svc
}
