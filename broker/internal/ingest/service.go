// Package ingest is the write path. It routes each record to a shard and the shard to its group's
// leader, bounds the bytes in flight, and retries across resharding and changes of leader without
// reordering the records of a shard.
package ingest

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker/internal/capping"
	"github.com/runnel-io/runnel/broker/internal/encryption"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/throttle"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// Peer is the write path of another node: its PutLocal and PutOnceLocal.
type Peer interface {
	Put(ctx context.Context, name string, records []stream.PutRecord) ([]stream.PutResult, error)
	PutOnce(ctx context.Context, name string, once stream.Once, records []stream.PutRecord) ([]stream.PutResult, error)
}

// Config holds the fields of broker.Config that concern writes.
type Config struct {
	InFlightBytes int64
	ParkedBytes   int64
	// ReshardTimeout is how long a put waits for a resharding to switch the shard map.
	ReshardTimeout time.Duration
	// StoreRetries makes this node ignore the headers by which SDKs mark their retries.
	StoreRetries bool
	// Caps, if set, throttles the puts of streams that are at a storage cap.
	Caps *capping.Service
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

	inFlight  *writeSemaphore // for puts that clients sent to this node
	forwarded *writeSemaphore // for puts that other nodes forwarded
	parked    budget          // for puts that wait for a resharding
	awaiting  budget          // for puts that wait for an election
	puts      sync.Pool       // *put
	nextShard atomic.Uint64   // round-robin position for streams that ignore partition keys
	lineages  lineages
	retries   retryCounters
}

// New returns the write path of a node.
func New(groups *shardgroup.Service, quotas *throttle.Service, keys *encryption.Service, cfg Config) *Service {
	c := groups.Cluster()
	share := cfg.InFlightBytes
	if !c.Standalone() {
		share /= 2
	}
	svc := &Service{
		cfg: cfg, cluster: c, meta: c.Metadata(), account: groups.Account(), groups: groups, throttle: quotas, keys: keys,
		inFlight:  newWriteSemaphore(cfg.InFlightBytes, share),
		forwarded: newWriteSemaphore(cfg.InFlightBytes, cfg.InFlightBytes),
		parked:    budget{limit: cfg.ParkedBytes},
		awaiting:  budget{limit: cfg.ParkedBytes},
	}
	cluster.Handle(c, callMarks, svc.handleMarks)
	return svc
}
