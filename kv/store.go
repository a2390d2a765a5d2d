package kv

import (
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/domain/envelope"
	"github.com/runnel-io/runnel/internal/domain/memory"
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
	groups   int    // created on first use; the number is then fixed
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

	groups               atomic.Pointer[[]*submitter] // by ascending group; nil until the groups are known to be usable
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
		cluster: c, cfg: cfg, log: c.Logger(), limits: outboxLimits{cfg.BacklogBytes, cfg.outboxes},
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
	return s
}

// StartRelay lets this node deliver the events of the groups that it leads. Only the first call has
// an effect.
func (s *Store) StartRelay(to Streams) {
	s.startRelay.Do(func() {
		s.streams = to
		close(s.haveStreams)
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
	group, err := s.ensureGroup(ctx, p)
	if err != nil {
		return 0, err
	}
	release, err := s.submitted.Admit(ctx, t.Size())
	if err != nil {
		return 0, err
	}
	defer release()
	return group.commit(ctx, encodeTxn(p, &t))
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
	group, exists, err := s.findGroup(ctx, p)
	if err != nil || !exists {
		return Page{}, err
	}
	return atLeader(ctx, s, group, callScan, scanRequest{group, p, q})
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
	group, exists, err := s.findGroup(ctx, p)
	if err != nil || !exists {
		return Backlog{}, err
	}
	return atLeader(ctx, s, group, callBacklog, backlogRequest{group, p, streamName})
}

// InUse reports whether this node knows that the store has been written to. It calls no other node.
func (s *Store) InUse() bool { return len(s.cluster.Groups(kindID)) > 0 }

// WithLeader is cluster.Cluster.WithLeader for the group of a partition.
func (s *Store) WithLeader(ctx context.Context, p Partition, f func(ctx context.Context, node string) error) error {
	groups := s.cluster.Groups(kindID)
	if len(groups) == 0 {
		return cluster.ErrNoLeader
	}
	return s.cluster.WithLeader(ctx, groupOf(p, groups), f)
}

// KnownLeader returns the node that leads a partition's group, or "" if this node does not know it.
// It calls no other node.
func (s *Store) KnownLeader(p Partition) string {
	groups := s.cluster.Groups(kindID)
	if len(groups) == 0 {
		return ""
	}
	return s.cluster.KnownLeader(groupOf(p, groups))
}

// Leads reports whether this node believes that it leads a partition's group. Services use it to run
// background work on one node. Two nodes may believe so for a moment.
func (s *Store) Leads(p Partition) bool {
	groups := s.cluster.Groups(kindID)
	if len(groups) == 0 {
		return false
	}
	r, err := s.replica(groupOf(p, groups))
	if err != nil {
		return false
	}
	leads, _ := r.group.Raft.Leadership()
	return leads
}

func checkTxn(p Partition, t *Txn) error { return cmp.Or(p.check(), t.check()) }

// groupOf returns the group that stores a partition. The mapping is part of the format.
func groupOf[T any](p Partition, groups []T) T {
	return groups[crc32.Checksum([]byte(p), crc32.MakeTable(crc32.Castagnoli))%uint32(len(groups))]
}

// ensureGroup returns the submitter of a partition's group, after creating the store's groups if
// necessary.
func (s *Store) ensureGroup(ctx context.Context, p Partition) (*submitter, error) {
	if groups := s.groups.Load(); groups != nil {
		return groupOf(p, *groups), nil
	}
	ids, err := s.cluster.EnsureGroups(ctx, kindID, s.cfg.groups)
	if _, known := errors.AsType[*stream.Error](err); err != nil && (!known || OutcomeUnknown(err)) {
		// Whatever became of the groups, the caller's request was not sent.
		return nil, stream.Wrap(stream.CodeUnavailable, err, "the key-value store is not ready yet; nothing was applied")
	}
	if err != nil {
		return nil, err
	}
	groups := make([]*submitter, len(ids))
	for i, id := range ids {
		groups[i] = &submitter{store: s, group: id, queue: make(chan *submission)}
	}
	s.groups.CompareAndSwap(nil, &groups)
	return groupOf(p, *s.groups.Load()), nil
}

// findGroup is ensureGroup for reads, which create nothing: a store without groups is empty.
func (s *Store) findGroup(ctx context.Context, p Partition) (group uint32, exists bool, err error) {
	if s.groups.Load() == nil && len(s.cluster.Groups(kindID)) == 0 {
		if err := s.cluster.ReadBarrier(ctx); err != nil { // another node may just have created them
			return 0, false, stream.Wrap(stream.CodeUnavailable, err, "cannot check whether the key-value store is empty")
		}
		if len(s.cluster.Groups(kindID)) == 0 {
			return 0, false, nil
		}
	}
	to, err := s.ensureGroup(ctx, p)
	if err != nil {
		return 0, false, err
	}
	return to.group, true, nil
}
