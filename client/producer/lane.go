package producer

import (
	"crypto/sha256"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// pending is a record without an answer.
type pending struct {
	record   client.Record
	hash     stream.HashKey
	done     func(Result)
	since    time.Duration // by Producer.clock
	round    *round
	attempts int
	alone    bool // it is sent alone: something was wrong with it or with its neighbours
	unsure   bool // an attempt may have stored it
}

// lane sends the records of some keys of a shard, one batch at a time. It has a goroutine
// while it has records.
type lane struct {
	p      *Producer
	shard  *shard
	number int               // unique among the shard's lanes
	id     stream.ProducerID // a shard knows it as a producer of its own
	wake   chan struct{}     // there is reason not to linger

	unsure  *batch // it may be stored: nothing else is sent before that is known
	backoff backoff
	stored  int // batches in a row

	// Under the producer's lock.
	stride  int // see resize
	spare   []pending
	queue   []*pending
	bytes   int
	running bool
	urgent  bool  // do not linger
	left    bool  // its keys belong to others
	failure error // of the last attempt, unless that made progress
}

func newLane(p *Producer, sh *shard, n int) *lane {
	return &lane{p: p, shard: sh, number: n, stride: p.cfg.Lanes, id: laneID(p.cfg.ID, n), wake: make(chan struct{}, 1)}
}

// laneID is the same for the same lane of a later life, and nobody else's: IDs that were
// chosen may be neighbours.
func laneID(id stream.ProducerID, n int) (lane stream.ProducerID) {
	sum := sha256.Sum256(append(id[:], byte(n)))
	copy(lane[:], sum[:])
	return lane
}

// keep returns a copy of a record. A busy lane's records lie side by side, which saves allocations and cache
// misses. The producer's lock is held.
func (l *lane) keep(r *pending) *pending {
	if len(l.spare) == 0 {
		l.spare = make([]pending, min(1+len(l.queue)/2, 128))
	}
	kept := &l.spare[0]
	*kept, l.spare = *r, l.spare[1:]
	return kept
}

// add queues a record. The producer's lock is held.
func (l *lane) add(r *pending) {
	l.queue = append(l.queue, r)
	l.bytes += r.record.Size()
	switch {
	case !l.running:
		l.running = true
		l.p.wg.Go(l.run)
		l.p.startSweeps()
	case l.full():
		l.signal()
	}
}

func (l *lane) hurry() {
	l.urgent = len(l.queue) > 0
	l.signal()
}

func (l *lane) signal() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

func (l *lane) full() bool {
	return l.bytes >= l.p.cfg.BatchBytes || len(l.queue) >= stream.MaxPutRecords && !l.p.cfg.Aggregate
}

// run sends until there is nothing left, or all that is left is others'.
func (l *lane) run() {
	for {
		l.linger()
		if l.p.ctx.Err() != nil {
			l.giveUp()
			return
		}
		b, ask := l.take()
		var failure error
		switch {
		case ask:
			failure = l.ask()
		case b == nil:
			return
		case l.p.cfg.AtLeastOnce:
			failure = l.send(b)
		default:
			failure = l.sendOnce(b)
		}
		if failure != nil || l.failure != nil { // only this goroutine writes it
			l.p.mu.Lock()
			l.failure = failure
			l.p.mu.Unlock()
		}
		if failure == nil {
			l.backoff.succeed()
		} else {
			l.pause(failure)
		}
	}
}

// pause waits before the next attempt.
func (l *lane) pause(failure error) {
	if l.unsure != nil {
		l.failLate(failure)
	}
	if l.unsure == nil {
		retry.Sleep(l.p.ctx, l.backoff.pause())
		return
	}
	ctx, cancel := l.bound(l.unsure)
	defer cancel()
	retry.Sleep(ctx, l.backoff.pause())
	l.failLate(failure)
}

// linger waits for more unless a batch is full.
func (l *lane) linger() {
	if l.p.cfg.Linger == 0 || l.unsure != nil {
		return
	}
	for {
		l.p.mu.Lock()
		wait := time.Duration(0)
		if len(l.queue) > 0 && !l.full() && !l.urgent && !l.shard.left {
			wait = l.queue[0].since + min(l.p.cfg.Linger, l.p.cfg.Timeout/2) - l.p.clock()
		}
		l.p.mu.Unlock()
		if wait <= 0 {
			return
		}
		t := time.NewTimer(wait)
		select {
		case <-t.C:
		case <-l.wake:
		case <-l.p.ctx.Done():
		}
		t.Stop()
		if l.p.ctx.Err() != nil {
			return
		}
	}
}

// take gives the next batch to be sent. Without one the lane is to ask for the shards, or
// ends.
func (l *lane) take() (b *batch, ask bool) {
	if l.unsure != nil {
		return l.unsure, false
	}
	l.p.mu.Lock()
	defer l.p.mu.Unlock()
	if l.shard.left {
		l.p.shards.leave(l)
	}
	l.resize()
	if len(l.queue) == 0 {
		l.queue, l.spare, l.urgent, l.running = nil, nil, false, false
		return nil, false
	}
	if !l.p.cfg.AtLeastOnce && (l.shard.closed || !l.shard.known) {
		return nil, true
	}
	next := l.queue
	if most := l.backoff.records; most > 0 && !l.p.cfg.AtLeastOnce && !planted.On(planted.ProducerStarves) {
		next = next[:min(most, len(next))]
	}
	b, n := pack(next, &l.p.cfg)
	b.once = stream.Once{Shard: l.shard.index, CreatedSec: l.shard.createdSec, Producer: l.id, Epoch: l.p.cfg.Epoch, Sequence: l.p.sequence.Add(1)}
	clear(l.queue[:n])
	l.queue = l.queue[n:]
	l.bytes -= b.bytes
	return b, false
}

// putBack queues records before all others, and fails those that are late.
func (l *lane) putBack(records []*pending, why error) {
	var late []*pending
	l.p.mu.Lock()
	queue := make([]*pending, 0, len(records)+len(l.queue))
	for _, r := range records {
		if l.p.late(r) {
			late = append(late, r)
			continue
		}
		queue = append(queue, r)
		l.bytes += r.record.Size()
	}
	if planted.On(planted.ProducerRequeuesLast) {
		queue, l.queue = l.queue, queue
	}
	l.queue = append(queue, l.queue...)
	l.urgent = true // they have lingered
	l.p.mu.Unlock()
	l.p.retries.Add(uint64(len(queue)))
	l.p.fail(late, why)
}

// giveUp answers all records of a producer that is closed.
func (l *lane) giveUp() {
	if b := l.unsure; b != nil {
		l.unsure = nil
		l.p.fail(b.records, unknown(ErrClosed))
	}
	l.p.mu.Lock()
	dropped := l.queue
	l.queue, l.bytes, l.running = nil, 0, false
	l.p.mu.Unlock()
	l.p.fail(dropped, errClosed())
}

// ask learns which shards there are. It returns an error if the lane must wait and ask again.
func (l *lane) ask() error {
	p := l.p
	p.learning <- struct{}{}
	defer func() { <-p.learning }()
	p.mu.Lock()
	left := l.shard.left // another lane has asked
	p.mu.Unlock()
	if left {
		return nil
	}
	infos, err := p.client.ListShards(p.ctx, p.stream, client.ShardFilter{Kind: client.FilterAtLatest})
	if code := stream.CodeOf(err); err != nil && !code.Retryable() && code != stream.CodeInUse { // that is being created
		p.mu.Lock()
		dropped := l.queue
		l.queue, l.bytes = nil, 0
		p.mu.Unlock()
		p.fail(dropped, err)
		return nil
	}
	if err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.shards.learn(infos); l.shard.left {
		return nil
	}
	return stream.Errorf(stream.CodeUnavailable, "the shard is being resharded")
}
