// Package coordinator runs consumer groups. The leader of one data group coordinates each consumer
// group: it takes the members' heartbeats and leases shards to them. Leases and checkpoints are
// stored with the shards, so a new coordinator can rebuild its state from them.
package coordinator

import (
	"log/slog"

	"github.com/runnel-io/runnel/broker/internal/fetch"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
)

// Service is safe for concurrent use.
type Service struct {
	cluster *cluster.Cluster
	meta    *metadata.Machine
	account metadata.Account
	log     *slog.Logger
	groups  *shardgroup.Service
	fetch   *fetch.Service

	table groupTable
}

var (
	callHeartbeat   = cluster.Call[groupCall, GroupLeases]{Name: "consumers.heartbeat", Idempotent: true}
	callConsumers   = cluster.Call[consumersCall, []ConsumerGroupInfo]{Name: "consumers.list", Idempotent: true}
	callGroup       = cluster.Call[groupCall, ConsumerGroupState]{Name: "consumers.describe", Idempotent: true}
	callReset       = cluster.Call[groupCall, cluster.Empty]{Name: "consumers.reset", Idempotent: true}
	callDeleteGroup = cluster.Call[groupCall, cluster.Empty]{Name: "consumers.delete", Idempotent: true}
	callImport      = cluster.Call[groupCall, cluster.Empty]{Name: "consumers.import", Idempotent: true}
	callProgress    = cluster.Call[progressCall, []progress]{Name: "consumers.progress", Idempotent: true}
	callLag         = cluster.Call[lagCall, []lag]{Name: "consumers.lag", Idempotent: true}
	callMoveGroups  = cluster.Call[moveCall, []shardlog.CheckpointAnswer]{Name: "consumers.move", Idempotent: true}
)

// New returns a node's coordinator and registers its peer calls.
func New(groups *shardgroup.Service, reads *fetch.Service) *Service {
	c := groups.Cluster()
	svc := &Service{cluster: c, meta: c.Metadata(), account: groups.Account(), log: c.Logger(), groups: groups, fetch: reads}
	cluster.Handle(c, callHeartbeat, svc.handleHeartbeat)
	cluster.Handle(c, callConsumers, svc.handleList)
	cluster.Handle(c, callGroup, svc.handleDescribe)
	cluster.Handle(c, callReset, svc.handleReset)
	cluster.Handle(c, callDeleteGroup, svc.handleDelete)
	cluster.Handle(c, callProgress, svc.handleProgress)
	cluster.Handle(c, callMoveGroups, svc.handleMove)
	cluster.Handle(c, callLag, svc.handleLag)
	cluster.Handle(c, callImport, svc.handleImport)
	cluster.Handle(c, callSetFilter, svc.handleSetFilter)
	return svc
}
