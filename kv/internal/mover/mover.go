// Package mover spreads the key-value store over the nodes. On the metadata leader, it adds a group for
// each node and moves slots of partitions between the groups.
//
// A move is a two-phase commit whose decision is a write of the routing table. Every write of the table is
// conditional and starts an epoch, which belongs to the writer alone. Groups reject commands of earlier
// epochs. Two invariants follow, however many movers run and wherever they stop:
//
//   - The group that the table names has all acknowledged writes of the slot.
//   - No other group serves the slot.
//
// So no move is ever resumed. A mover that finds one unfinished starts an epoch, opens the slot where the
// table says, and drops the other copies. docs/internals/design/kv-moves.md has the details.
package mover

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/floordoc"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/kv/internal/slots"
	"github.com/runnel-io/runnel/raftlog"
)

const (
	// The pauses after a round that changed something, that failed or had no cause to ask the groups, and
	// that found nothing to do.
	busyPause = 250 * time.Millisecond
	pollPause = time.Second
	idlePause = 5 * time.Second

	// callTimeout bounds each call and proposal.
	callTimeout = 2 * time.Second
	warnEvery   = time.Minute

	// A slot that could not move is left alone for a while, because each attempt may delay its requests.
	minRest, maxRest = 15 * time.Second, time.Hour
)

// balanceOff names the document that exists while an operator has turned the cluster's balancing off.
const balanceOff = "cluster/balance-off"

// Mover is one node's mover. Move is safe for concurrent use, also with Run.
type Mover struct {
	cluster *cluster.Cluster
	kind    uint8
	alarm   atomic.Pointer[health.Condition] // set on the metadata leader while slots are lost

	// Only Run uses these.
	checked bool // a round found nothing to repair since this node became the metadata leader
	resting map[uint32]rest
}

type rest struct {
	failures int
	until    time.Time
}

// New returns a mover for the groups of a kind.
func New(c *cluster.Cluster, kind uint8) *Mover {
	m := &Mover{cluster: c, kind: kind, resting: map[uint32]rest{}}
	c.Health().Add(m.conditions)
	return m
}

// Run works whenever this node leads the metadata, until ctx ends. Without spread, it only repairs.
func (m *Mover) Run(ctx context.Context, spread bool) {
	for quietSince := time.Now(); ; {
		pause, err := m.round(ctx, spread)
		if err == nil {
			quietSince = time.Now()
		} else if pause = pollPause; time.Since(quietSince) > warnEvery && ctx.Err() == nil {
			quietSince = time.Now()
			m.cluster.Logger().Warn("cannot balance the key-value store; will retry", "error", err)
		}
		if !retry.Sleep(ctx, pause) {
			return
		}
	}
}

func (m *Mover) round(ctx context.Context, spread bool) (pause time.Duration, err error) {
	c, table := m.cluster, m.table()
	if !c.LeadsMetadata() || table.InitialGroups() == 0 || c.Topology().Version < metadata.VersionRepair {
		m.checked = false
		m.reportLost(nil)
		return pollPause, nil
	}
	if !m.checked {
		if err := m.catchUp(ctx); err != nil {
			return pollPause, err
		}
		table = m.table()
	}
	groups := c.Groups(m.kind)
	grown := len(groups) > table.InitialGroups()
	var found census
	pause = pollPause
	// Even a store that never grew is checked once: a recovery may have kept metadata from before it did.
	if grown || table.Epoch() > 0 || !m.checked {
		found = m.takeCensus(ctx, table, groups)
		if found.missing != nil && !m.checked && m.mayPredateRecovery(table) {
			return pollPause, found.missing
		}
		if changed, err := m.repair(ctx, found); changed || err != nil {
			return busyPause, err
		}
		m.checked, pause = true, idlePause
	}
	if !spread || c.Standalone() || c.Metadata().Frozen(c.MetadataTimeMs()) {
		return pause, nil
	}
	if added, err := m.grow(ctx, groups); added || err != nil {
		return busyPause, err
	}
	if _, off := c.Metadata().Document(balanceOff); grown && !off && m.balance(ctx, found) {
		return busyPause, nil
	}
	return pause, nil
}

// balance attempts the most useful move, and reports whether there was one.
func (m *Mover) balance(ctx context.Context, found census) bool {
	if slices.ContainsFunc(found.groups, func(g uint32) bool { return !m.cluster.Topology().Complete(g) }) {
		return false
	}
	to, ok := found.bestMove(func(slot uint32) bool { return time.Now().After(m.resting[slot].until) })
	if !ok {
		return false
	}
	log := m.cluster.Logger().With("slot", to.Slot, "from", found.table.Group(to.Slot), "to", to.Group)
	if err := m.move(ctx, found.table, found.nextEpoch(), to); err != nil {
		failures := m.resting[to.Slot].failures + 1
		m.resting[to.Slot] = rest{failures, time.Now().Add(retry.Backoff(minRest, maxRest, failures))}
		log.Info("a move of key-value partitions did not complete", "reason", err)
	} else {
		delete(m.resting, to.Slot)
		log.Info("moved key-value partitions to another group")
	}
	return true
}

// catchUp waits until a new metadata leader has applied its log. Until then, it may not know of a recovery, or of a
// group that has the only current copy of a slot.
func (m *Mover) catchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return m.cluster.ReadBarrier(ctx)
}

// mayPredateRecovery reports whether the routing table may have been written before the latest recovery or restore.
// Such a table can lack a move that was completed. Only the move's target group knows that it was completed, so the
// mover needs the reports of all groups before it repairs. The comparison is safe because metadata time never decreases.
func (m *Mover) mayPredateRecovery(table slots.Table) bool {
	return slices.ContainsFunc(m.cluster.Metadata().Documents(floordoc.Prefix), func(floor *metadata.Document) bool {
		return floor.ChangedMs >= table.ChangedMs()
	})
}

func (m *Mover) table() slots.Table { return slots.ReadTable(m.cluster.Metadata(), m.kind) }

func (m *Mover) faultPoint(at fault.Point) { m.cluster.Store().Pass(at, raftlog.MetadataGroup) }
