package broker

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/runnel-io/runnel/stream"
)

// follow subscribes to shards until the world is calm, at their leaders or at any replica.
func (w *simWorld) follow(anyReplica bool) {
	rng := w.rand()
	for w.calm.Err() == nil {
		w.pause(time.Duration(rng.Int64N(int64(2 * time.Second))))
		v, b := w.someone(rng)
		if b == nil {
			continue
		}
		ctx, cancel := context.WithTimeout(w.calm, time.Duration(1+rng.IntN(20))*time.Second)
		name := simStreams[rng.IntN(len(simStreams))]
		shards, _, err := b.ListShards(ctx, name, ShardFilter{}, -1, 20_000)
		if err == nil && !v.dead.Load() {
			terms := Terms{AcceptCompressed: rng.IntN(2) == 0}
			if anyReplica {
				terms.MaxStale = time.Duration(1+rng.IntN(5)) * time.Second
			}
			w.subscribe(ctx, rng, v, b, simShard{name, shards[rng.IntN(len(shards))].ID.Index}, terms)
		}
		cancel()
	}
}

// simTide is what had been acknowledged of a shard at a time.
type simTide struct {
	at    time.Time
	floor stream.Position
}

// subscribe reads a shard for as long as ctx lasts. What it is told has to have no gap, and
// to be as new as is said.
func (w *simWorld) subscribe(ctx context.Context, rng *rand.Rand, v *simLife, b *Broker, shard simShard, terms Terms) {
	sub, err := b.SubscribeOn(ctx, shard.stream, stream.ShardName(shard.index), From{Kind: TrimHorizon}, terms)
	if err != nil {
		return
	}
	defer sub.Close()
	got, first := map[stream.Position]bool{}, sub.Idle().Next
	var tides []simTide
	for ctx.Err() == nil {
		tides = append(tides, simTide{w.now(), w.register.floor(shard)})
		brief, cancel := context.WithTimeout(ctx, time.Second)
		e, err := sub.Next(brief, 1+rng.IntN(10_000))
		idle := brief.Err() != nil
		cancel()
		if err != nil && !idle || v.dead.Load() { // to ask again at once would stop time
			break
		}
		if err != nil {
			e = sub.Idle()
		}
		if terms.AcceptCompressed {
			w.register.expand(shard, e.Blocks)
		}
		for st, r := range e.Records() {
			if got[st.Sequence.Position] {
				w.register.fail("%s pushes %v of %v twice", v.node.id, st.Sequence, shard)
			}
			got[st.Sequence.Position] = true
			w.register.hold(simPlace{shard, st.Sequence.Position}, r.Data)
		}
		if e.StaleMs > 0 && e.MillisBehind == 0 {
			w.promise(v, shard, e, tides)
		}
		if e.Ended {
			break
		}
	}
	if !v.dead.Load() {
		w.register.pushed(v.node.id, shard, first, sub.Idle().Next, got, w.now())
	}
}

// promise holds what a replica says of its age against what had been acknowledged by then.
func (w *simWorld) promise(v *simLife, shard simShard, e SubscriptionEvent, tides []simTide) {
	w.register.mu.Lock()
	defer w.register.mu.Unlock()
	w.register.near++
	asOf := w.now().Add(-time.Duration(e.StaleMs+1) * time.Millisecond)
	for _, t := range tides {
		if !t.at.After(asOf) && t.floor >= e.Next {
			w.register.failLocked("%s says to have all of %v up to %d ms ago and is at %d; %d was acknowledged %v ago",
				v.node.id, shard, e.StaleMs, e.Next, t.floor, w.now().Sub(t.at))
			return
		}
	}
}

// floor is the highest position of a shard that was acknowledged.
func (r *simRegister) floor(shard simShard) stream.Position {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.floors[shard]
}

// pushed wants every acknowledged record between two positions in what was pushed.
func (r *simRegister) pushed(reader string, shard simShard, first, next stream.Position, got map[stream.Position]bool, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	promised := r.kept[shard.stream].at(now)
	for number, rec := range r.records {
		if !rec.stored || rec.at.simShard != shard || rec.at.position < first || rec.at.position >= next {
			continue
		}
		if !got[rec.at.position] && !rec.mayBeGone(promised) {
			r.failLocked("%s has pushed %v up to %d without record %d at %d", reader, shard, next, number, rec.at.position)
		}
	}
}
