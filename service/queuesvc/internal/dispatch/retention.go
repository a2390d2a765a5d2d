package dispatch

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service/queuesvc/internal/feed"
	"github.com/runnel-io/runnel/stream"
)

const retentionInterval = 10 * time.Second

// retention removes unfinished records that the stream no longer has. This node's clock only suggests
// which shards to ask about; their leaders decide, so a wrong clock here loses nothing.
type retention struct {
	checked time.Time
	answers chan []trim // nil unless leaders are being asked
	todo    []trim
}

// trim says that a shard has no records before a position, which is MaxPosition if it is gone.
type trim struct {
	shard     uint32
	before    stream.Position
	arrivedMs int64
}

// checkRetention starts to look for expired records when that is due.
func (d *dispatcher) checkRetention() error {
	r := &d.retention
	if r.answers != nil || len(r.todo) > 0 || time.Since(r.checked) < retentionInterval {
		return nil
	}
	meta, err := d.source.Metadata()
	if err != nil {
		return err
	}
	r.checked = time.Now()
	var ask []*metadata.Shard
	for _, index := range d.ledger.Shards() {
		if feed.Removed(meta, index) {
			r.todo = append(r.todo, trim{shard: index, before: stream.MaxPosition})
		} else if sh, ok := meta.Shard(index); ok && d.ledger.MayHaveExpired(index, d.source.Broker.Caps().HorizonMs(meta, d.ledger.WallMs)) {
			ask = append(ask, sh)
		}
	}
	if len(ask) > 0 {
		answers := make(chan []trim, 1)
		r.answers = answers
		d.m.cluster.Go(supervise.Func(d.ctx, func() {
			answers <- d.askRetained(ask)
			d.wake()
		}))
	}
	return nil
}

// askRetained omits the shards that cannot be reached. The next check asks about them again.
func (d *dispatcher) askRetained(shards []*metadata.Shard) (trims []trim) {
	for _, sh := range shards {
		if d.ctx.Err() != nil {
			break
		}
		ctx, cancel := context.WithTimeout(d.ctx, cluster.OperationTimeout)
		if first, arrivedMs, err := d.source.Retained(ctx, sh); err == nil {
			trims = append(trims, trim{sh.ID.Index, first, arrivedMs})
		}
		cancel()
	}
	return trims
}

// expire removes one portion of expired records, so that millions of them do not hold up delivery.
func (d *dispatcher) expire() error {
	r := &d.retention
	select {
	case trims := <-r.answers:
		r.todo, r.answers = append(r.todo, trims...), nil
	default:
	}
	if len(r.todo) == 0 || d.ledger.Full() {
		return nil
	}
	d.wake()
	t, complete := r.todo[0], true
	for _, rows := range d.ledger.ParkedIn(t.shard, 0, t.before) {
		rest, err := d.unpark(rows)
		if err != nil {
			return err
		}
		complete = complete && rest == nil
	}
	if d.ledger.ExpireBefore(t.shard, t.before) && complete {
		r.todo = r.todo[1:]
		if d.ledger.SetOldest(t.shard, t.arrivedMs); t.before == stream.MaxPosition {
			d.ledger.Drop(t.shard)
		}
	}
	return nil
}
