// Package balance spreads load over the nodes. The metadata leader samples every shard's traffic, asks
// the planner what to do, moves shards itself and leaves leaders and replicas to the controller.
// Only the operator's switch is replicated: a new leader measures again.
package balance

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker/internal/balance/planner"
	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/cluster/controller"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/stream"
)

// offDocument exists while balancing by load is turned off.
const offDocument = "cluster/balance-off"

// Service is safe for concurrent use.
type Service struct {
	cluster    *cluster.Cluster
	meta       *metadata.Machine
	controller *controller.Controller
	groups     *shardgroup.Service
	control    *control.Service
	manual     bool

	latest atomic.Pointer[Report] // nil unless this node leads the metadata
	moved  atomic.Uint64

	mu        sync.Mutex
	histories histories
	// The planner moves no leader and no replica, respectively, before these times.
	keepLeadersUntil, keepReplicasUntil time.Time
	failure                             error // of the last attempt to move shards
}

// New registers the service's peer calls and takes over the placement of new shards. The cluster must
// not be open yet. With manual set, the service only measures and plans.
func New(groups *shardgroup.Service, streams *control.Service, ctl *controller.Controller, manual bool) *Service {
	c := groups.Cluster()
	svc := &Service{cluster: c, meta: c.Metadata(), controller: ctl, groups: groups, control: streams, manual: manual}
	cluster.Handle(c, callCounters, svc.handleCounters)
	cluster.Handle(c, callReport, svc.handleReport)
	if !manual {
		streams.PlaceByLoad = svc.place
	}
	return svc
}

func (svc *Service) finalized() bool { return svc.meta.Topology().Version >= metadata.VersionRepair }

func (svc *Service) enabled() bool {
	_, off := svc.meta.Document(offDocument)
	return !off && !svc.manual
}

// SetEnabled turns balancing by load on or off for the whole cluster. Moves that have begun finish.
// It works before the upgrade is finalized, so that an operator can prevent even the first move.
func (svc *Service) SetEnabled(ctx context.Context, on bool) error {
	for {
		if err := svc.cluster.ReadBarrier(ctx); err != nil {
			return err
		}
		change := &metadata.SetDocument{Name: offDocument}
		switch doc, off := svc.meta.Document(offDocument); {
		case off != on:
			return nil
		case on:
			change.Version = doc.Version
		default:
			change.Value = []byte("{}")
		}
		if _, err := svc.control.ProposeSetting(ctx, change); stream.CodeOf(err) != stream.CodeFenced {
			return err
		}
	}
}

// Move moves one open shard of the stream with the given full name, and returns when that is done.
func (svc *Service) Move(ctx context.Context, name string, move spans.Move) error {
	if err := svc.cluster.ReadBarrier(ctx); err != nil {
		return err
	}
	s, err := svc.groups.StreamNamed(ctx, name)
	if err != nil {
		return err
	}
	return svc.control.MoveShards(ctx, s.ID, []spans.Move{move})
}

// Moved returns how many shards this node has moved for balance since it started.
func (svc *Service) Moved() uint64 { return svc.moved.Load() }

// place implements control.Service.PlaceByLoad. While leaders are not where they will stay, the nodes'
// loads say nothing about the groups.
func (svc *Service) place(usable map[uint32]int, n int) []uint32 {
	l := svc.controller.Layout()
	if l == nil || !svc.finalized() || svc.unsettled(l) != "" || impaired(l) != "" {
		return nil
	}
	if _, uneven := l.NextLeader(nil); uneven {
		return nil
	}
	return planner.Place(svc.input(l), usable, n)
}
