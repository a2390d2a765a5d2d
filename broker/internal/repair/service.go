// Package repair finds damage in a node's data and repairs it from other replicas and from tiered
// storage. It uses the smallest remedy that works:
//
//	a damaged value        is fetched while its reader waits, and stored again    values.go
//	a damaged table        is replaced in the running replica                     tables.go
//	a quarantined replica  is erased and copied, once another one is verified     replicas.go
//	the node's own state   is rebuilt by its next start                           restart.go
//
// Damage stays in a ledger until it is repaired. docs/internals/design/replication.md#repair gives the reasons.
package repair

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker/internal/repair/internal/ledger"
	"github.com/runnel-io/runnel/broker/internal/salvage"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/shardview"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/cluster/controller"
	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// Config holds the dependencies of a Service.
type Config struct {
	Groups     *shardgroup.Service
	Views      *shardview.Service
	Controller *controller.Controller
	Host       *raftlog.Host
	Kinds      kind.Set
	Tier       *tier.Client // may be nil
	Node       damage.Node  // may be nil
	// ScrubPeriod is the time in which all data is read. A negative period turns the scrubber off.
	ScrubPeriod time.Duration
}

// Service is safe for concurrent use.
type Service struct {
	cfg     Config
	cluster *cluster.Cluster
	store   *storage.Store
	disk    damage.Store
	log     *slog.Logger

	ledger   *ledger.Ledger
	turns    map[ledger.Class]chan struct{} // one attempt of each class runs at a time
	lookups  lookups
	rebuilds rebuilds
	jobs     jobs
	leaving  atomic.Bool // the node is about to restart

	scrubbedBytes, fetchedBytes, repairs atomic.Int64
}

// New attaches a Service to the store and registers its peer calls. The cluster must not be open yet.
func New(cfg Config) *Service {
	c := cfg.Groups.Cluster()
	s := &Service{cfg: cfg, cluster: c, store: c.Store(), disk: c.Store().Integrity(), log: c.Logger(), turns: map[ledger.Class]chan struct{}{}}
	s.ledger = ledger.Load(s.store, s.log)
	for _, of := range ledger.Classes {
		s.turns[of] = make(chan struct{}, 1)
	}
	cluster.Handle(c, callValue, s.handleValue)
	cluster.Handle(c, callHidden, s.handleHidden)
	cluster.Handle(c, callObject, s.handleObject)
	cluster.Handle(c, callRows, s.handleRows)
	cluster.Handle(c, callSettle, s.handleSettle)
	cluster.Handle(c, callVerify, s.handleVerify)
	cluster.Handle(c, callRetry, s.handleRetry)
	cluster.Handle(c, callAccept, s.handleAccept)
	cluster.Handle(c, callFindings, s.handleFindings)
	cluster.Handle(c, callLeaving, s.handleLeaving)
	cluster.Handle(c, callRelease, s.handleRelease)
	c.Health().Add(s.conditions)
	s.disk.Attach(s)
	return s
}

// Start begins the background work, which ends when the cluster closes.
func (s *Service) Start() {
	ctx := s.cluster.Context()
	for _, of := range ledger.Classes {
		s.cluster.Go(func() { s.repairLoop(ctx, of) })
	}
	s.cluster.Go(func() { s.ledger.SaveLoop(ctx) })
	if s.cfg.ScrubPeriod > 0 {
		s.cluster.Go(func() { s.scrubLoop(ctx) })
	}
	if !s.cluster.Standalone() {
		s.cluster.Go(func() { s.watchReplicas(ctx) })
	}
}

// Stats returns the node's counters.
func (s *Service) Stats() damage.Stats {
	return damage.Stats{
		ScrubbedBytes: s.scrubbedBytes.Load(), FetchedBytes: s.fetchedBytes.Load(), Repairs: s.repairs.Load(),
		LastPassMs: s.ledger.Progress().EndedMs,
	}
}

// Intact implements damage.Repairer.
func (s *Service) Intact(k, v []byte) bool { return salvage.Intact(k, v) }

// FileDamaged implements damage.Repairer.
func (s *Service) FileDamaged(file uint32, cause error) {
	s.ledger.Note(ledger.Subject{Class: ledger.File, Number: uint64(file)}, cause)
}

// TableDamaged implements damage.Repairer.
func (s *Service) TableDamaged(file uint64, cause error) {
	s.ledger.Note(ledger.Subject{Class: ledger.Table, Number: file}, cause)
}

// ReplicaDamaged records that the contents of a replica are wrong, although its files may be intact.
func (s *Service) ReplicaDamaged(group uint32, cause error) {
	s.ledger.Note(ledger.Subject{Class: ledger.Replica, Number: uint64(group)}, cause)
}

func (s *Service) repairLoop(ctx context.Context, of ledger.Class) {
	for {
		next, ok := s.ledger.AwaitDue(ctx, of)
		if !ok {
			return
		}
		_ = s.attempt(ctx, next, nil) // the ledger has the result
	}
}

// attempt tries to repair one subject of the ledger, and records the result. accept may be nil.
func (s *Service) attempt(ctx context.Context, what ledger.Subject, accept *acceptance) error {
	select {
	case s.turns[what.Class] <- struct{}{}:
		defer func() { <-s.turns[what.Class] }()
	case <-ctx.Done():
		return ctx.Err()
	}
	e, ok := s.ledger.Get(what)
	if !ok {
		return nil
	}
	var err error
	out := &outcome{accept: accept, acceptedBefore: e.Accepted}
	switch what.Class {
	case ledger.File:
		err = s.repairFile(ctx, uint32(what.Number), out)
	case ledger.Table:
		err = s.repairTable(ctx, what.Number, out)
	case ledger.Object:
		err = s.repairObject(ctx, what, out)
	case ledger.Replica:
		err = s.repairReplica(ctx, e)
	case ledger.Node:
		if _, damaged := s.ledger.Get(ledger.Subject{Class: ledger.Table, Number: what.Number}); damaged || what.Name != ownRowsName {
			err = s.restart(ctx, errors.New(e.Cause), what.Name != metadataLogName)
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if out.postponed && !slices.Contains(e.Accepted, accept.stream) {
		s.ledger.Update(what, func(e *ledger.Entry) { e.Accepted = append(slices.Clip(e.Accepted), accept.stream) })
	}
	if err == nil && !out.lost.Empty() {
		err = ledger.ErrLost
	}
	s.ledger.Record(e, err, out.groups, s.describe(ctx, out.lost, false))
	return err
}

// Await implements reread.Await.
func (s *Service) Await(ctx context.Context, group uint32, failure error) error {
	if name, ok := tier.DamagedObject(failure); ok {
		s.ledger.Note(ledger.Subject{Class: ledger.Object, Number: uint64(group), Name: name}, failure)
	}
	if errors.Is(failure, storage.ErrReplaced) {
		return nil
	}
	file, ok := damage.TableOf(failure)
	if !ok {
		return failure
	}
	ctx, cancel := context.WithTimeout(ctx, s.cluster.LeaderTimeout())
	defer cancel()
	e, open := s.ledger.AwaitRepair(ctx, ledger.Subject{Class: ledger.Table, Number: file}, s.alone(group))
	if !open {
		return nil
	}
	return &damage.UnrepairedError{Lost: e.Result == ledger.ErrLost.Error() || s.alone(group), Reason: failure.Error()}
}

// placeholdersAllowed returns an error until every node can read lost blocks.
func (s *Service) placeholdersAllowed() error {
	if version := s.cluster.Topology().Version; version < metadata.VersionRepair {
		return stream.Errorf(stream.CodeInvalidArgument,
			`passing over lost records needs format version %d, but the cluster uses version %d; upgrade every node, then run "runnel cluster finalize"`,
			metadata.VersionRepair, version)
	}
	return nil
}

// poll returns when done reports true.
func poll(ctx context.Context, done func() bool) error {
	for !done() {
		if err := retry.Wait(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}
