package broker

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/stream"
)

// simProducer puts numbered records that are to be stored once.
type simProducer struct {
	w         *simWorld
	rng       *rand.Rand
	id        stream.ProducerID
	sequences map[simShard]uint64
	slept     int64 // by the world, when shards were last listed
	stale     bool  // by a node that may not have heard of their end
}

// simExpiry is how long any shard is there after it was closed, at least.
var simExpiry = time.Duration(simHours[0])*time.Hour - simSlack

// simOnce is one of its records.
type simOnce struct {
	number uint64
	record PutRecord
}

// produce does so until the world is calm. That no record is there twice is found by who
// reads in the end.
func (w *simWorld) produce() {
	p := simProducer{w: w, rng: w.rand(), sequences: map[simShard]uint64{}}
	binary.LittleEndian.PutUint64(p.id[:], p.rng.Uint64()|1)
	for w.calm.Err() == nil {
		w.pause(time.Duration(p.rng.Int64N(int64(300 * time.Millisecond))))
		name, n := simStreams[p.rng.IntN(len(simStreams))], 1+p.rng.IntN(5)
		first, floors := w.register.begin(name, n)
		todo := make([]simOnce, n)
		for i := range todo {
			number := first + uint64(i)
			todo[i] = simOnce{number, PutRecord{PartitionKey: fmt.Sprint(p.rng.Uint32()), Data: payload(name, number)}}
		}
		for len(todo) > 0 && w.calm.Err() == nil {
			todo = p.put(name, todo, floors)
		}
	}
}

// put puts records into the shards that have their keys, and returns those whose shards
// were closed.
func (p *simProducer) put(name string, records []simOnce, floors map[simShard]stream.Position) (moved []simOnce) {
	_, b := p.w.someone(p.rng)
	if b == nil {
		p.w.pause(100 * time.Millisecond)
		return records
	}
	p.slept = p.w.slept.Load()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	shards, _, err := b.ListShards(ctx, name, ShardFilter{Kind: FilterAtLatest}, -1, 20_000)
	cancel()
	if err != nil {
		p.w.pause(100 * time.Millisecond)
		return records
	}
	for _, sh := range shards {
		p.stale = sh.Stale
		var batch []simOnce
		for _, r := range records {
			if sh.Range.Contains(stream.HashOf(r.record.PartitionKey)) {
				batch = append(batch, r)
			}
		}
		if len(batch) > 0 && !p.settle(simShard{name, sh.ID.Index}, batch, floors) {
			moved = append(moved, batch...)
		}
	}
	return moved
}

// settle puts a batch until it is known what became of it. It returns false if that is
// nothing, because the shard was closed.
func (p *simProducer) settle(at simShard, batch []simOnce, floors map[simShard]stream.Position) bool {
	p.sequences[at]++
	o := stream.Once{Shard: at.index, Producer: p.id, Sequence: p.sequences[at]}
	records := make([]PutRecord, len(batch))
	for i := range batch {
		records[i] = batch[i].record
	}
	var since time.Time  // when it may have been stored first
	var lost []PutResult // of an answer that was taken for lost
	for p.w.calm.Err() == nil {
		began := time.Now()
		if !since.IsZero() {
			o.Age = began.Sub(since)
		}
		v, results, err := p.attempt(at.stream, o, records)
		if err == nil && lost != nil && !slices.EqualFunc(results, lost, samePlace) {
			p.w.register.fail("batch %+v of %s is stored at %v, and was at %v", o, at.stream, results, lost)
		}
		switch code := stream.CodeOf(err); {
		case err == nil && p.rng.IntN(4) == 0:
			lost = results
			if since.IsZero() {
				since = began
			}
		case err == nil:
			p.w.register.settled(!since.IsZero())
			for i := range batch {
				p.w.register.put(v, batch[i].number, results[i], floors)
			}
			return true
		case code == stream.CodeShardClosed:
			if lost != nil {
				p.w.register.fail("batch %+v of %s is not stored, and was at %v", o, at.stream, lost)
			}
			return false
		case code == stream.CodeForgotten && o.Age > 50*time.Minute:
			return true // it was in doubt while segments expired
		case code == stream.CodeForgotten && time.Duration(p.w.slept.Load()-p.slept) > simExpiry:
			return true // the shard was closed after it was listed, and has expired
		case p.stale && strings.Contains(err.Error(), "shard "+stream.ShardName(at.index)+" has expired") && p.w.closedLongAgo(at):
			return true // or before
		case !code.Retryable():
			p.w.register.fail("batch %+v of %s: %v", o, at.stream, err)
			return true
		case mayBeStored(err) && since.IsZero():
			since = began
		}
		p.w.pause(time.Duration(p.rng.Int64N(int64(200 * time.Millisecond))))
	}
	if since.IsZero() {
		for _, r := range batch {
			p.w.register.refuse(r.number)
		}
	}
	return true
}

// closedLongAgo tells whether a shard may have expired, by a clock that is right and the node that has applied most of the
// metadata. Of one that is gone from there, its children tell when it was closed, or are gone as well.
func (w *simWorld) closedLongAgo(at simShard) bool {
	var newest *Broker
	for _, n := range w.living() {
		v := n.life.Load()
		if v == nil {
			continue
		}
		if b := v.broker.Load(); b != nil && (newest == nil || b.metaGroup().Applied() > newest.metaGroup().Applied()) {
			newest = b
		}
	}
	if newest == nil {
		return false
	}
	s, ok := newest.meta.Stream(at.stream)
	if !ok {
		return false
	}
	latest := w.now().Add(-simExpiry).UnixMilli()
	if sh, ok := s.Shard(at.index); ok {
		return sh.Phase == metadata.Closed && sh.ClosedMs < latest
	}
	return at.index < s.NextShard && !slices.ContainsFunc(s.Shards(), func(child *metadata.Shard) bool {
		return (child.Parent == int64(at.index) || child.Adjacent == int64(at.index)) && child.OpenedMs >= latest
	})
}

func samePlace(a, b PutResult) bool { return a.Sequence == b.Sequence }

func (p *simProducer) attempt(name string, o stream.Once, records []PutRecord) (*simLife, []PutResult, error) {
	v, b := p.w.someone(p.rng)
	if b == nil {
		return v, nil, stream.Errorf(stream.CodeUnavailable, "the node is not there")
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(1+p.rng.IntN(5_000))*time.Millisecond)
	defer cancel()
	results, err := b.PutOnce(ctx, name, o, records)
	if v.dead.Load() { // nobody has heard the answer
		return v, nil, stream.Errorf(stream.CodeUnknownOutcome, "the node has died")
	}
	if err == nil {
		err = results[0].Err
	}
	return v, results, err
}

// settled counts batches that were stored once, and those of which that was in doubt.
func (r *simRegister) settled(doubted bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.once++
	if doubted {
		r.doubted++
	}
}

// refuse notes that a record is never to be found.
func (r *simRegister) refuse(number uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.records[number].refused = true
}
