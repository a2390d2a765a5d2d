package broker

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/broker/coalesce"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/fault"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// dataGroup is one data group of this node.
type dataGroup struct {
	id        uint32
	raft      *raftlog.Group
	machine   *shardlog.Machine
	coalescer *coalesce.Coalescer
	trimmer   *coalesce.Trimmer
	reigns    *reigns
	tide      tide
	cancel    context.CancelFunc // ends what runs beside
}

// mayExpire holds the clock to what the trimmer holds it to: a clock that is
// wrong by a year must not delete anything.
func (g *dataGroup) mayExpire() bool {
	st := g.trimmer.Status()
	return st.Leading && !st.Asking && st.QuietFor == 0
}

// group is this node's replica of a data group, nil if it has none.
func (b *Broker) group(id uint32) *dataGroup { return (*b.groups.Load())[id] }

// setGroup puts a replica, or nil, in its place. hosting.mu is held, or nobody
// else has the broker yet.
func (b *Broker) setGroup(id uint32, g *dataGroup) {
	groups := maps.Clone(*b.groups.Load())
	if g == nil {
		delete(groups, id)
	} else {
		groups[id] = g
	}
	b.groups.Store(&groups)
}

func (b *Broker) groupList() []*dataGroup {
	groups := *b.groups.Load()
	out := make([]*dataGroup, 0, len(groups))
	for _, g := range groups {
		out = append(out, g)
	}
	slices.SortFunc(out, func(x, y *dataGroup) int { return int(x.id) - int(y.id) })
	return out
}

// openGroups opens the metadata group, founds the cluster if this node is to, and
// opens the data groups that are here.
func (b *Broker) openGroups(ctx context.Context) error {
	if err := b.openMetadata(ctx); err != nil {
		return fmt.Errorf("open metadata group: %w", err)
	}
	if err := b.unfit(b.meta.Topology()); err != nil {
		return err
	}
	if b.alone() || b.cfg.Found {
		if err := b.found(ctx); err != nil {
			return fmt.Errorf("bootstrap cluster: %w", err)
		}
	}
	err := b.hostAll(ctx)
	if code := stream.CodeOf(err); !b.alone() && (code == stream.CodeUnavailable || code == stream.CodeUnknownOutcome) {
		// A new group wants the leader of the metadata, who need not be there when a
		// node starts; keepHosting goes on.
		b.log.Warn("some groups could not be opened yet", "error", err)
		return nil
	}
	return err
}

// alone tells whether there are no other nodes, and never will be while this one
// runs.
func (b *Broker) alone() bool { return b.deps.Peers == nil }

// foundedKey tells that the metadata group was bootstrapped on this store: if
// its log is then found empty, it has been lost and must not be made anew.
var foundedKey = key.Node("metadata-bootstrapped")

// Settle notes in the store of a new node that it has metadata: its groups were
// seeded, and it must not bootstrap them.
func Settle(store *storage.Store) error {
	batch := store.NewBatch()
	defer batch.Close()
	batch.Set(foundedKey, []byte{1})
	return batch.Commit(true)
}

// errMetadataLost is why a node does not start.
var errMetadataLost = stream.Wrap(stream.CodeCorrupt, storage.ErrCorrupt, "this node's metadata log is missing, although the node had one before")

func (b *Broker) openMetadata(ctx context.Context) error {
	known, err := b.has(foundedKey)
	if err != nil {
		return err
	}
	founder := b.alone() || b.cfg.Found
	if !known && founder {
		if err := b.bootstrap(raftlog.MetadataGroup); err != nil {
			return err
		}
		b.pass(fault.Bootstrapped)
		if err := Settle(b.deps.Store); err != nil {
			return err
		}
		b.pass(fault.BootstrapChecked)
	}
	if err := b.openReplicaOfMetadata(); err != nil {
		return err
	}
	if st := b.metaGroup().Status(); founder && st.Last == 0 && st.Applied == 0 {
		return errMetadataLost
	}
	if b.alone() {
		return b.metaGroup().Ready(ctx)
	}
	return nil
}

// bootstrap may be repeated, as after a crash.
func (b *Broker) bootstrap(id uint32) error {
	if err := b.deps.Host.Bootstrap(id); err != nil && !errors.Is(err, raftlog.ErrBootstrapped) {
		return err
	}
	return nil
}

func (b *Broker) has(k []byte) (bool, error) {
	v, err := b.nodeRow(k)
	return v != nil, err
}

// nodeRow reads a row of the node, nil if there is none.
func (b *Broker) nodeRow(k []byte) ([]byte, error) {
	v, closer, err := b.deps.Store.Get(k)
	if errors.Is(err, storage.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return bytes.Clone(v), closer.Close()
}

// found writes the first entries of a new cluster. Until the last of them nobody
// may join, so that this node leads; after a crash in between they go on.
func (b *Broker) found(ctx context.Context) error {
	if err := b.leadsOrFollows(ctx); err != nil || b.founded() {
		return err
	}
	if b.cfg.Expect == ExpectUnknown {
		return stream.Errorf(stream.CodeInvalidArgument, "this node did not finish bootstrapping a cluster; restart it with the same --bootstrap-expect as before")
	}
	if b.meta.Founded() == 0 {
		c := &metadata.Init{Groups: uint32(b.cfg.DataGroups), Cluster: b.cfg.Cluster}
		if err := random(c.Key[:]); err != nil {
			return err
		}
		if c.Cluster == [16]byte{} {
			if err := random(c.Cluster[:]); err != nil {
				return err
			}
		}
		if _, err := b.propose(ctx, c); err != nil {
			return err
		}
		if b.alone() {
			return b.useNewest(ctx)
		}
		b.pass(fault.FoundingBegun)
	}
	if _, err := b.propose(ctx, &metadata.Join{Node: b.member()}); err != nil {
		return err
	}
	b.pass(fault.FoundingJoined)
	for id := uint32(1); id <= b.meta.Founded(); id++ {
		if len(b.meta.Topology().Replicas(id)) > 0 {
			continue
		}
		if _, err := b.propose(ctx, &metadata.Place{Group: id, Nodes: []string{b.self()}}); err != nil {
			return err
		}
		b.pass(fault.FoundingPlaced)
	}
	_, err := b.propose(ctx, &metadata.SetUp{
		Replication: uint32(b.cfg.Replication), Expect: uint32(b.cfg.Expect), PerNode: uint32(b.cfg.DataGroups / b.cfg.Expect), ReplaceAfterMs: b.cfg.ReplaceAfter.Milliseconds(),
	})
	b.pass(fault.FoundingFinished)
	return err
}

// leadsOrFollows returns when the cluster is there or this node leads it. A founder may
// have lost, in a power cut, that it had founded it: then another leads, who tells.
func (b *Broker) leadsOrFollows(ctx context.Context) error {
	for !b.founded() {
		err := b.metaGroup().Ready(ctx)
		if err == nil || !errors.Is(err, raftlog.ErrNotLeader) || b.alone() {
			return err
		}
		select {
		case <-time.After(leaderRetry):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// founded tells whether the cluster is there, as far as this node knows.
func (b *Broker) founded() bool {
	return b.meta.Founded() > 0 && (b.alone() || b.meta.Topology().Replication > 0)
}

func random(fields ...[]byte) error {
	for _, f := range fields {
		if _, err := io.ReadFull(rand.Reader, f); err != nil {
			return fmt.Errorf("generate random bytes: %w", err)
		}
	}
	return nil
}

// openData opens a data group.
func (b *Broker) openData(ctx context.Context, id uint32) (err error) {
	if b.ctx.Err() != nil {
		return errStopping // closeGroups has been, or waits
	}
	g := &dataGroup{id: id}
	g.machine = shardlog.New(shardlog.Config{Group: id, Store: b.deps.Store, Cache: b.cache, Logger: b.log, OnCorrupt: func(err error) { b.corrupt(id, err) }})
	if err := b.make(ctx, id); err != nil {
		return err
	}
	believed, err := b.believed(id)
	if err != nil {
		return err
	}
	if g.raft, err = b.deps.Host.Open(id, g.machine); err != nil {
		return err
	}
	packing := b.cfg.Packing
	if b.alone() { // its flushes come between segments (storage.Store.MakeRoom)
		packing.Large = 0
	}
	g.coalescer = coalesce.New(coalesce.Config{
		Group: coalesce.Raft(g.raft), Machine: g.machine,
		Clock:      coalesce.NewClock(coalesce.Source{Wall: b.cfg.Now, Elapsed: b.cfg.elapsed}),
		Writable:   b.deps.Store.CheckWritable,
		Agrees:     func(ctx context.Context) error { return b.agrees(ctx, g) },
		QueueBytes: 2 * b.cfg.InFlightBytes, // what the rooms of puts let in
		Packing:    packing,
		Version2:   func() bool { return b.meta.Topology().Version >= metadata.VersionPacks },
		Version3:   func() bool { return b.meta.Topology().Version >= metadata.VersionDense },
		Logger:     b.log.With("group", id),
	})
	g.trimmer = coalesce.NewTrimmer(coalesce.TrimConfig{
		Coalescer: g.coalescer, Machine: g.machine, Every: b.cfg.trimEvery, Logger: b.log.With("group", id),
		AfterClockJump: b.cfg.TrimAfterClockJump, Trusted: b.cfg.trusted,
		Crowded: b.deps.Store.Crowded, Followed: g.raft.Followed,
		Believed: believed, Doubted: func(ms int64) error { return b.keepBelieved(id, ms) },
	})
	g.reigns = &reigns{}
	b.setGroup(id, g)
	running, cancel := context.WithCancel(b.ctx)
	g.cancel = cancel
	if !b.alone() {
		b.tasks.Go(func() { g.reigns.follow(running, g.raft) })
	}
	b.tasks.Go(func() { g.trimmer.Run(running) })
	return nil
}

// corrupt tells of damage in a group, whose other replicas take over.
func (b *Broker) corrupt(id uint32, err error) {
	if b.deps.OnCorrupt != nil {
		b.deps.OnCorrupt(id, err)
	}
	b.Quarantine(id, err)
}

// closeGroups waits for whoever opens a group at the moment; nobody does afterwards.
func (b *Broker) closeGroups(ctx context.Context) error {
	select {
	case b.hosting <- struct{}{}:
		defer b.hosting.Unlock()
	case <-ctx.Done():
	}
	var all errgroup.Group
	for _, g := range b.groupList() {
		all.Go(func() error { return g.coalescer.Close(ctx) })
	}
	return all.Wait()
}
