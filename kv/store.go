package kv

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/kv/internal/mover"
	"github.com/runnel-io/runnel/kv/internal/schedule"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// Config configures a Store. The zero value selects the defaults.
type Config struct {
	// InFlightBytes limits the transactions in progress that were submitted to this node and,
	// separately, those that other nodes forwarded to it. The default is 32 MiB.
	InFlightBytes int64
	Memory        *memory.Plan // if set, replaces InFlightBytes
	// BacklogBytes limits the undelivered events in one outbox. An event counts with its data, its
	// partition key and 64 bytes. The default is 256 MiB.
	BacklogBytes uint64
	// Keys opens sealed events. Without it they stay in their outbox.
	Keys *envelope.Keys
	// OnCorrupt, if set, is called when a read finds a corrupt row.
	OnCorrupt func(group uint32, err error)

	// Only tests change these.
	groups   int    // created on first use; must divide rowform.Slots
	manual   bool   // adds no groups and plans no moves
	outboxes uint64 // with undelivered events, per group
	logBytes int    // of applied entries that a replica keeps for lagging followers, at least
}

func (c Config) withDefaults() Config {
	c.InFlightBytes = cmp.Or(c.InFlightBytes, 32<<20)
	c.BacklogBytes = cmp.Or(c.BacklogBytes, 256<<20)
	c.groups, c.outboxes, c.logBytes = cmp.Or(c.groups, 4), cmp.Or(c.outboxes, 4096), cmp.Or(c.logBytes, 64<<20)
	return c
}

// Store is a node's access to the key-value store. Any node serves any call, by forwarding it to
// the leader of the partition's group. It is safe for concurrent use.
//
// Errors are of type *stream.Error, except for *ConditionError.
type Store struct {
	cluster *cluster.Cluster
	cfg     Config
	limits  outboxLimits
	log     *slog.Logger

	mover *mover.Mover

	ready                atomic.Bool // the initial groups are known to be usable
	submitters           sync.Map    // of *submitter, by group
	submitted, forwarded schedule.Budget

	turns  schedule.Turns
	claims schedule.Claims

	streams     Streams // set before haveStreams is closed
	haveStreams chan struct{}
	startRelay  sync.Once
}

// New registers the key-value store with a cluster that has not been opened yet. Every node must do
// so, in order to host replicas. The store's groups are created by the first Commit, so an unused
// store costs nothing. It stops with the cluster.
func New(c *cluster.Cluster, cfg Config) *Store {
	cfg = cfg.withDefaults()
	s := &Store{
		cluster: c, cfg: cfg, log: c.Logger(), mover: mover.New(c, kindID), limits: outboxLimits{cfg.BacklogBytes, cfg.outboxes},
		submitted: schedule.NewBudget(cfg.Memory.ShareOr(memory.Transactions, cfg.InFlightBytes)),
		forwarded: schedule.NewBudget(cfg.Memory.ShareOr(memory.ForwardedTransactions, cfg.InFlightBytes)), haveStreams: make(chan struct{}),
	}
	c.AddKind(cluster.Kind{
		ID: kindID, Name: "the key-value store", Version: metadata.VersionKinds, Start: s.start,
		NewMachine: func(group uint32) raftlog.StateMachine { return newMachine(group, c.Store()) },
	})
	cluster.Handle(c, callCommit, s.serveCommit)
	cluster.Handle(c, callLookup, s.serveLookup)
	cluster.Handle(c, callClaim, s.serveClaim)
	cluster.Handle(c, callScan, s.serveScan)
	cluster.Handle(c, callBacklog, s.serveBacklog)
	s.handleMoverCalls()
	return s
}

// StartRelay lets this node deliver the events of the groups that it leads, and move partitions
// while it leads the metadata. The cluster must be open. Only the first call has an effect.
func (s *Store) StartRelay(to Streams) {
	s.startRelay.Do(func() {
		s.streams = to
		close(s.haveStreams)
		s.cluster.Go(func() { s.mover.Run(s.cluster.Context(), !s.cfg.manual) })
	})
}

// Commit applies a transaction and returns its revision once it is synced on a quorum. It keeps no
// reference to t. There are three kinds of error:
//
//   - *ConditionError: a condition did not hold, and nothing was applied.
//   - An error for which OutcomeUnknown is true: the transaction may be applied. It is safe to
//     repeat it if it has a condition that its own writes falsify.
//   - Any other error: nothing was applied. The code is CodeValidation for a request beyond the
//     limits, CodeLimitExceeded for a full outbox, CodeInvalidArgument if the cluster needs
//     "runnel cluster finalize", or CodeUnavailable, CodeOverloaded or CodeDiskFull.
func (s *Store) Commit(ctx context.Context, p Partition, t Txn) (revision uint64, err error) {
	if err := checkTxn(p, &t); err != nil {
		return 0, err
	}
	if ctx.Err() != nil {
		return 0, schedule.Canceled(ctx)
	}
	if err := s.ensureGroups(ctx); err != nil {
		return 0, err
	}
	return follow(ctx, s, p, func(group uint32) (uint64, error) {
		release, err := s.submitted.Admit(ctx, t.Size()) // for each attempt, so that a move holds up no other partition
		if err != nil {
			return 0, err
		}
		defer release()
		wait, err := s.beginWait(s.submitted.WithHold(ctx, t.Size()), group)
		if err != nil {
			return 0, err
		}
		revision, err := s.submitter(group).commit(ctx, encodeTxn(p, &t))
		wait.End(err)
		return revision, err
	})
}

// Get returns the item at a key, with Revision 0 if there is none. It is linearizable.
func (s *Store) Get(ctx context.Context, p Partition, key []byte) (Item, error) {
	items, err := s.Lookup(ctx, p, [][]byte{key})
	if err != nil {
		return Item{}, err
	}
	return items[0], nil
}

// Scan returns a page of items in key order. Each page is a linearizable snapshot, but transactions
// may be applied between two pages.
func (s *Store) Scan(ctx context.Context, p Partition, q Query) (Page, error) {
	if err := cmp.Or(p.check(), q.check()); err != nil {
		return Page{}, err
	}
	if exists, err := s.findGroups(ctx); err != nil || !exists {
		return Page{}, err
	}
	return follow(ctx, s, p, func(group uint32) (Page, error) {
		return atLeader(ctx, s, group, callScan, scanRequest{group, p, q})
	})
}

// Backlog describes the undelivered events in an outbox.
type Backlog struct {
	Events uint64 `json:"events"`
	Bytes  uint64 `json:"bytes"` // as counted against Config.BacklogBytes
	// Problem is the error of the relay's last attempt, or empty if it succeeded.
	Problem string `json:"problem"`
}

// Backlog reports the events of a partition that are not yet known to have reached a stream.
func (s *Store) Backlog(ctx context.Context, p Partition, streamName string) (Backlog, error) {
	if err := cmp.Or(p.check(), stream.CheckFullName(streamName)); err != nil {
		return Backlog{}, err
	}
	if exists, err := s.findGroups(ctx); err != nil || !exists {
		return Backlog{}, err
	}
	return follow(ctx, s, p, func(group uint32) (Backlog, error) {
		return atLeader(ctx, s, group, callBacklog, backlogRequest{group, p, streamName})
	})
}

// InUse reports whether this node knows that the store has been written to. It calls no other node.
func (s *Store) InUse() bool { return s.table().InitialGroups() > 0 }

// WithLeader is cluster.Cluster.WithLeader for the group of a partition. Its retries follow a move.
func (s *Store) WithLeader(ctx context.Context, p Partition, f func(ctx context.Context, node string) error) error {
	for {
		_, group, ok := s.Locate(p)
		if !ok {
			return cluster.ErrNoLeader
		}
		moved := false
		err := s.cluster.WithLeader(ctx, group, func(ctx context.Context, node string) error {
			_, now, _ := s.Locate(p)
			if moved = now != group; moved {
				return nil
			}
			return f(ctx, node)
		})
		if !moved {
			return err
		}
	}
}

// KnownLeader returns the node that leads a partition's group, or "" if this node does not know it.
// It calls no other node.
func (s *Store) KnownLeader(p Partition) string {
	if _, group, ok := s.Locate(p); ok {
		return s.cluster.KnownLeader(group)
	}
	return ""
}

// Leads reports whether this node believes that it leads a partition's group. Services use it to run
// background work on one node. Two nodes may believe so for a moment.
func (s *Store) Leads(p Partition) bool {
	_, group, ok := s.Locate(p)
	r, err := s.replica(group)
	if !ok || err != nil {
		return false
	}
	leads, _ := r.group.Raft.Leadership()
	return leads
}

func checkTxn(p Partition, t *Txn) error { return cmp.Or(p.check(), t.check()) }

// ensureGroups creates the store's initial groups if necessary.
func (s *Store) ensureGroups(ctx context.Context) error {
	if s.ready.Load() {
		return nil
	}
	_, err := s.cluster.EnsureGroups(ctx, kindID, s.cfg.groups)
	if _, known := errors.AsType[*stream.Error](err); err != nil && (!known || OutcomeUnknown(err)) {
		// Whatever became of the groups, the caller's request was not sent.
		return stream.Wrap(stream.CodeUnavailable, err, "the key-value store is not ready yet; nothing was applied")
	}
	if err == nil {
		s.ready.Store(true)
	}
	return err
}

// findGroups is ensureGroups for reads, which create nothing: a store without groups is empty.
func (s *Store) findGroups(ctx context.Context) (exist bool, err error) {
	if !s.ready.Load() && !s.InUse() {
		if err := s.cluster.ReadBarrier(ctx); err != nil { // another node may just have created them
			return false, stream.Wrap(stream.CodeUnavailable, err, "cannot check whether the key-value store is empty")
		}
		if !s.InUse() {
			return false, nil
		}
	}
	return true, s.ensureGroups(ctx)
}
