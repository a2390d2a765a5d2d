package broker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// The stream that a consumer group reads, and the group.
const (
	simConsumed = "first"
	simGroup    = "readers"
)

// simConsumers is what the members of the group have done together.
type simConsumers struct {
	mu     sync.Mutex
	done   map[simPlace]bool
	floors map[uint32]stream.Position // by shard: the furthest checkpoint that was acknowledged
}

func newSimConsumers() *simConsumers {
	return &simConsumers{done: map[simPlace]bool{}, floors: map[uint32]stream.Position{}}
}

// simMember is a member of the group, which keeps to the protocol.
type simMember struct {
	w    *simWorld
	id   string
	held map[string]GroupLease
}

func (w *simWorld) newMember(rng *rand.Rand) *simMember {
	return &simMember{w: w, id: fmt.Sprintf("member-%x", rng.Uint64()), held: map[string]GroupLease{}}
}

// consume reads for the group until the world is calm. Now and then a member dies, with or
// without a word, and another comes.
func (w *simWorld) consume() {
	rng := w.rand()
	m := w.newMember(rng)
	for w.calm.Err() == nil {
		w.pause(time.Duration(rng.Int64N(int64(2 * time.Second))))
		v, b := w.someone(rng)
		if b == nil {
			continue
		}
		if rng.IntN(15) == 0 {
			if rng.IntN(2) == 0 {
				ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
				_, _ = b.Heartbeat(ctx, simConsumed, simGroup, Heartbeat{Member: m.id, Leave: true, Session: MinGroupSession})
				cancel()
			}
			m = w.newMember(rng)
		}
		_ = m.turn(v, b)
	}
}

// turn is a heartbeat, and some work on each shard.
func (m *simMember) turn(v *simLife, b *Broker) error {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	err := m.beat(ctx, v, b)
	for _, shard := range slices.Sorted(maps.Keys(m.held)) {
		err = errors.Join(err, m.work(ctx, v, b, shard))
	}
	return err
}

func (m *simMember) beat(ctx context.Context, v *simLife, b *Broker) error {
	beat := Heartbeat{Member: m.id, Session: MinGroupSession, Start: From{Kind: TrimHorizon}}
	for shard, l := range m.held {
		beat.Held = append(beat.Held, HeldLease{Shard: shard, Epoch: l.Epoch})
	}
	all := m.w.consumers
	all.mu.Lock()
	floors := maps.Clone(all.floors)
	all.mu.Unlock()
	answer, err := b.Heartbeat(ctx, simConsumed, simGroup, beat)
	if err != nil || v.dead.Load() {
		return errors.Join(err, ctx.Err())
	}
	now := map[string]GroupLease{}
	for _, l := range answer.Leases {
		shard := stream.ShardName(l.Shard)
		if was, has := m.held[shard]; has && was.Epoch == l.Epoch {
			now[shard] = was
			continue
		}
		if l.Next < floors[l.Shard] {
			m.w.register.fail("%s is to read %s from %d, though %d was checkpointed", m.id, shard, l.Next, floors[l.Shard])
		}
		now[shard] = l
	}
	m.held = now
	return nil
}

// work reads some records of a shard and checkpoints behind them.
func (m *simMember) work(ctx context.Context, v *simLife, b *Broker, shard string) error {
	l := m.held[shard]
	token, err := b.Iterator(ctx, simConsumed, shard, From{Kind: AtPosition, Position: l.Next})
	if err != nil {
		return err
	}
	res, err := b.Read(ctx, token, 200)
	if err != nil || v.dead.Load() {
		return errors.Join(err, ctx.Err())
	}
	all := m.w.consumers
	all.mu.Lock()
	for st := range res.Records() {
		all.done[simPlace{simShard{simConsumed, l.Shard}, st.Sequence.Position}] = true
		l.Next = st.Sequence.Position + 1
	}
	all.mu.Unlock()
	m.held[shard] = l
	ended := res.NextToken == ""
	at := GroupCheckpoint{HeldLease: HeldLease{Shard: shard, Epoch: l.Epoch}, Next: l.Next, Finished: ended}
	errs, err := b.Checkpoint(ctx, simConsumed, simGroup, m.id, []GroupCheckpoint{at})
	if err == nil {
		err = errs[0]
	}
	switch {
	case v.dead.Load():
		return nil
	case err == nil:
		all.mu.Lock()
		all.floors[l.Shard] = max(all.floors[l.Shard], l.Next)
		all.mu.Unlock()
		if ended {
			delete(m.held, shard)
		}
	case stream.CodeOf(err) == stream.CodeInvalidArgument:
		m.w.register.fail("%s can not checkpoint %+v: %v", m.id, at, err)
	case stream.CodeOf(err) == stream.CodeFenced, stream.CodeOf(err) == stream.CodeNotFound:
		delete(m.held, shard)
	}
	return err
}

// consumeAll has one member read what is left, and wants every record to have been read.
func (w *simWorld) consumeAll() error {
	v := w.living()[0].life.Load()
	b, m := v.broker.Load(), w.newMember(w.rng)
	waited := map[uint32]bool{}
	err := retry("read all as a group", func(ctx context.Context) error {
		if err := m.turn(v, b); err != nil {
			// Readers lose an expired shard a margin before the group takes it for finished; its children wait so long.
			for _, shard := range slices.Sorted(maps.Keys(m.held)) {
				if at := (simShard{simConsumed, m.held[shard].Shard}); stream.CodeOf(err) == stream.CodeNotFound && !waited[at.index] && w.closedLongAgo(at) {
					waited[at.index] = true
					w.doze(shardgroup.ExpiryMargin)
				}
			}
			return err
		}
		g, err := b.ConsumerGroup(ctx, simConsumed, simGroup)
		for _, sh := range g.Shards {
			if !sh.Finished && (sh.Waiting || sh.LagRecords > 0 || sh.Owner.ID != m.id) {
				err = errors.Join(err, fmt.Errorf("%+v is left", sh))
			}
		}
		return err
	})
	if err == nil {
		w.register.consumed(w.consumers, w.now())
	}
	return err
}

// consumed wants every acknowledged record that has not expired among those that were done.
func (r *simRegister) consumed(c *simConsumers, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	promised := r.kept[simConsumed].at(now)
	for number, rec := range r.records {
		if rec.stream == simConsumed && rec.stored && !c.done[rec.at] && !rec.mayBeGone(promised) {
			r.failLocked("record %d was acknowledged at %v, and no member of the group has read it", number, rec.at)
		}
	}
}

// TestGroupIsNotDescribedWithoutChildren: a coordinator that does not reach the leader of the
// metadata tells what it knows, unless a shard is closed whose children it has not heard of. It
// would call the group done, though they may have records.
func TestGroupIsNotDescribedWithoutChildren(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimWorld(t, 1, func(fs storage.FS) storage.FS { return fs })
		defer w.close()
		w.net.SetWeather(simnet.Weather{MinDelay: time.Millisecond, MaxDelay: time.Millisecond})
		w.nodes.Store(new(w.ever()[:simVoters]))
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		must(w.form())
		b, other := w.leading(), w.living()[1].id
		must(w.newMember(w.rng).turn(w.living()[0].life.Load(), b))
		must(retry("part the leads", func(ctx context.Context) error {
			for _, n := range w.living() {
				at := n.life.Load().broker.Load()
				if leads, _ := at.metaGroup().Leadership(); leads && n.id != other {
					return errors.Join(at.metaGroup().Transfer(ctx, other), cluster.ErrNoLeader)
				}
				for _, g := range at.groups.All() {
					if leads, _ := g.Raft.Leadership(); leads && at != b {
						return errors.Join(g.Raft.Transfer(ctx, b.cluster.NodeID()), cluster.ErrNoLeader)
					}
				}
			}
			return nil
		}))
		w.net.Link(b.cluster.NodeID(), other, simnet.Refused)
		w.net.Link(other, b.cluster.NodeID(), simnet.Refused)
		if g, err := b.ConsumerGroup(t.Context(), simConsumed, simGroup); len(g.Shards) != 2+simExtraShards(simConsumed) || err != nil {
			t.Fatalf("while all shards are open: %+v, %v", g, err)
		}
		s, _ := b.meta.Stream(simConsumed)
		sh := s.OpenShards()[0]
		_, err := b.groups.Do(t.Context(), sh.Group, shardlog.CloseShards{Shards: []stream.ShardID{sh.ID}}, false)
		must(err)
		request := fmt.Appendf(nil, `{"Of":{"Stream":%d,"Name":%q},"Stream":%q}`, s.ID, simGroup, simConsumed)
		if g, err := b.Local().Call(t.Context(), "consumers.describe", request); !errors.Is(err, cluster.ErrStaleMetadata) {
			t.Errorf("with a shard that is closed: %s, %v", g, err)
		}
	})
}
