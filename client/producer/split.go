package producer

import (
	"slices"

	"github.com/runnel-io/runnel/stream"
)

// A batch is limited to 500 records, so few lanes limit the rate, while many make small batches under a light
// load. By default, a shard's lanes therefore follow its backlog. A lane owns the keys whose hash leaves one
// remainder when it is divided by the lane's stride. A split doubles the stride, and a merge halves it.
//
// Invariant: a lane gives keys away only directly after its last batch was stored. None of their records is then
// in flight, and the shard rejects every earlier batch of the lane that may still arrive. So they keep their order.
const (
	maxStride = 16
	// splitAfter full batches in a row exceed a shard's quota, so a backlog that it causes splits no lane.
	splitAfter = 4
)

// resize splits or merges a lane that is about to take a batch. The producer's lock is held.
func (l *lane) resize() {
	if !l.p.resizes || l.stored == 0 || l.shard.left || l.shard.closed {
		return
	}
	quarters := max(4*len(l.queue)/stream.MaxPutRecords, 4*l.bytes/l.p.cfg.BatchBytes) // of a batch
	switch {
	case quarters >= 8 && l.stored >= splitAfter && l.backoff.records == 0 && l.stride < maxStride:
		l.split()
	case quarters == 0 && l.stride > l.p.cfg.Lanes:
		l.merge()
	}
}

func (l *lane) split() {
	sh := l.shard
	if l.stride == len(sh.lanes) {
		sh.lanes = slices.Repeat(sh.lanes, 2)
	}
	number := 0
	for slices.ContainsFunc(sh.lanes, func(other *lane) bool { return other.number == number }) {
		number++
	}
	other := newLane(l.p, sh, number)
	for i := slices.Index(sh.lanes, l) + l.stride; i < len(sh.lanes); i += 2 * l.stride {
		sh.lanes[i] = other
	}
	l.stride, other.stride, l.stored = 2*l.stride, 2*l.stride, 0
	l.requeue()
}

// merge gives the lane's keys to the other half of its last split, unless that has split further.
func (l *lane) merge() {
	sh := l.shard
	other := sh.lanes[slices.Index(sh.lanes, l)^(l.stride/2)]
	if other.stride != l.stride {
		return
	}
	for i := range sh.lanes {
		if sh.lanes[i] == l {
			sh.lanes[i] = other
		}
	}
	other.stride /= 2
	l.requeue()
}

// requeue passes each queued record to the lane that now has its key.
func (l *lane) requeue() {
	queue := l.queue
	l.queue, l.bytes = nil, 0
	for _, r := range queue {
		to := l.p.shards.laneOf(r.hash)
		to.urgent = to.urgent || l.urgent
		to.add(r)
	}
}
