package broker

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/stream"
)

// Streams whose records are checked. They are never deleted.
var simStreams = []string{simWide, "second", "third"}

// simWide has more shards and larger puts than the others, because a dictionary needs three blocks in one group.
const simWide = "first"

// simExtraShards returns how many more shards a stream has than the narrow ones.
func simExtraShards(name string) int {
	if name == simWide {
		return 4
	}
	return 0
}

// someone is a node that serves at the moment.
func (w *simWorld) someone(rng *rand.Rand) (*simLife, *Broker) {
	v := w.one(rng).life.Load()
	if v == nil || v.dead.Load() {
		return nil, nil
	}
	return v, v.broker.Load()
}

func (w *simWorld) pause(d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-w.calm.Done():
	}
}

// write puts numbered records until the world is calm.
func (w *simWorld) write() {
	rng := w.rand()
	for w.calm.Err() == nil {
		w.pause(time.Duration(rng.Int64N(int64(300 * time.Millisecond))))
		if v, b := w.someone(rng); b != nil {
			w.put(rng, v, b)
		}
	}
}

// put puts some records by one node.
func (w *simWorld) put(rng *rand.Rand, v *simLife, b *Broker) {
	name, n := simStreams[rng.IntN(len(simStreams))], 1+rng.IntN(5)
	n += simExtraShards(name)
	first, floors := w.register.begin(name, n)
	records := make([]PutRecord, n)
	for i := range records {
		records[i] = PutRecord{PartitionKey: fmt.Sprint(rng.Uint32()), Data: payload(name, first+uint64(i))}
	}
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	v.puts.Add(1)
	results, err := b.Put(ctx, name, records)
	v.puts.Add(-1)
	cancel()
	for i := range records {
		r := PutResult{Err: err}
		if err == nil {
			r = results[i]
		}
		w.register.put(v, first+uint64(i), r, floors)
	}
}

// read lists and reads streams until the world is calm.
func (w *simWorld) read() {
	rng := w.rand()
	for w.calm.Err() == nil {
		w.pause(time.Duration(rng.Int64N(int64(2 * time.Second))))
		v, b := w.someone(rng)
		if b == nil {
			continue
		}
		name := simStreams[rng.IntN(len(simStreams))]
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		shards, _, err := b.ListShards(ctx, name, ShardFilter{}, -1, 20_000)
		if err == nil && !v.dead.Load() {
			if err := tiled(shards); err != nil {
				w.register.fail("%s, by %s: %v", name, v.node.id, err)
			}
			_, _ = w.readShard(ctx, v, b, name, shards[rng.IntN(len(shards))])
		}
		cancel()
	}
}

// readShard reads a shard as far as it goes, and checks what it gets.
func (w *simWorld) readShard(ctx context.Context, v *simLife, b *Broker, name string, sh ShardInfo) (map[simPlace]uint64, error) {
	got := map[simPlace]uint64{}
	promised := w.register.retention(name, w.now())
	token, err := b.Iterator(ctx, name, stream.ShardName(sh.ID.Index), From{Kind: TrimHorizon})
	if err != nil {
		return nil, err
	}
	var last stream.Sequence
	for token != "" {
		res, err := w.readOnce(ctx, v, b, simShard{name, sh.ID.Index}, token)
		if err != nil {
			return nil, err
		}
		if v.dead.Load() {
			return nil, stream.Errorf(stream.CodeUnavailable, "the node is dead")
		}
		for st, r := range res.Records() {
			if st.Sequence.Compare(last) <= 0 {
				w.register.fail("%s of %v follows on %s in shard %d", st.Sequence, name, last, sh.ID.Index)
			}
			if !sh.Range.Contains(stream.HashOf(r.PartitionKey)) {
				w.register.fail("key %q is in shard %d of %s", r.PartitionKey, sh.ID.Index, name)
			}
			if !res.Stale && time.UnixMilli(st.ArrivedMs).Before(promised.gone) {
				w.register.fail("%s of %s has expired, and is read from %s", st.Sequence, name, v.node.id)
			}
			last = st.Sequence
			at := simPlace{simShard{name, sh.ID.Index}, st.Sequence.Position}
			w.register.hold(at, r.Data)
			if len(r.Data) >= 8 {
				got[at] = binary.LittleEndian.Uint64(r.Data)
			}
		}
		if res.Stale && len(res.Blocks) == 0 { // there may be more; time would stand still if it were asked for at once
			return nil, stream.Errorf(stream.CodeUnavailable, "the shard has no leader")
		}
		if token = res.NextToken; res.MillisBehind == 0 && len(res.Blocks) == 0 {
			break
		}
	}
	w.register.mu.Lock()
	defer w.register.mu.Unlock()
	w.register.reads++
	return got, nil
}

// readOnce accepts compressed blocks at every other node, and vector blocks in every other shard.
func (w *simWorld) readOnce(ctx context.Context, v *simLife, b *Broker, shard simShard, token string) (ReadResult, error) {
	if v.node.id[15]%2 == 0 {
		return b.Read(ctx, token, 1000)
	}
	if shard.index%2 == 0 {
		ctx = compression.AcceptVector(ctx)
	}
	res, err := b.ReadCompressed(ctx, token, 1000, stream.MaxReadBytes)
	if !compression.AcceptsVector(ctx) && slices.ContainsFunc(res.Blocks, usesVector) {
		w.register.fail("%v: a reader got a vector block without asking for it", shard)
	}
	w.register.expand(shard, res.Blocks)
	return res, err
}

// change reshards streams until the world is calm.
func (w *simWorld) change() {
	rng := w.rand()
	for w.calm.Err() == nil {
		w.pause(time.Duration(rng.Int64N(int64(3 * time.Second))))
		_, b := w.someone(rng)
		if b == nil {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		if w.reshard(ctx, rng, b, simStreams[rng.IntN(len(simStreams))]) == nil {
			w.register.mu.Lock()
			w.register.changes++
			w.register.mu.Unlock()
		}
		cancel()
	}
}

func (w *simWorld) reshard(ctx context.Context, rng *rand.Rand, b *Broker, name string) error {
	shards, _, err := b.ListShards(ctx, name, ShardFilter{Kind: FilterAtLatest}, -1, 20_000)
	if err != nil {
		return err
	}
	some := shards[rng.IntN(len(shards))]
	switch kind := rng.IntN(3); {
	case kind == 0 && len(shards) < 6+simExtraShards(name):
		at := stream.HashKey{Hi: some.Range.Start.Hi/2 + some.Range.End.Hi/2 + 1}
		return b.SplitShard(ctx, name, stream.ShardName(some.ID.Index), at)
	case kind == 1 && len(shards) > 1+simExtraShards(name):
		for _, other := range shards {
			if other.Range.Start == some.Range.End.Next() {
				return b.MergeShards(ctx, name, stream.ShardName(some.ID.Index), stream.ShardName(other.ID.Index))
			}
		}
	}
	_, err = b.UpdateShardCount(ctx, name, 1+rng.IntN(4)+simExtraShards(name))
	return err
}

// move drains nodes and has replicas rebuilt until the world is calm.
func (w *simWorld) move() {
	rng := w.rand()
	for w.calm.Err() == nil {
		w.pause(time.Duration(rng.Int64N(int64(10 * time.Second))))
		w.moving <- struct{}{}
		n := w.one(rng)
		c := Change{Op: ChangeDrain, Node: n.id}
		if rng.IntN(3) == 0 {
			c = Change{Op: ChangeRebuild, Node: n.id, Group: 1 + rng.Uint32N(2)}
		}
		if w.ask(rng, c) {
			w.register.mu.Lock()
			w.register.moves++
			w.register.mu.Unlock()
		}
		w.pause(time.Duration(rng.Int64N(int64(20 * time.Second))))
		w.ask(rng, Change{Op: ChangeActivate, Node: n.id})
		<-w.moving
	}
}

func (w *simWorld) ask(rng *rand.Rand, c Change) bool {
	_, b := w.someone(rng)
	if b == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return b.Change(ctx, c) == nil
}

// activate takes back every drain.
func (w *simWorld) activate() error {
	for _, n := range w.living() {
		if err := retry("activate", func(ctx context.Context) error {
			return w.leading().Change(ctx, Change{Op: ChangeActivate, Node: n.id})
		}); err != nil {
			return err
		}
	}
	return nil
}
