package dispatch

import (
	"slices"
	"time"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/queuesvc/internal/feed"
	"github.com/runnel-io/runnel/service/queuesvc/internal/ledger"
	"github.com/runnel-io/runnel/stream"
)

const (
	// A receive waits at least minWait for news of a put that has just returned, and up to busyWait
	// while the stream is being read, even if it asked for less.
	minWait  = 25 * time.Millisecond
	busyWait = 2 * time.Second
	// After coldAfter without a delivery nothing may be buffered, so a new receive waits up to linger
	// for all reads instead of returning the records of the fastest shard alone.
	coldAfter = time.Second
	linger    = 100 * time.Millisecond

	maxRoundBytes = 16 << 20
	// lookahead is the number of pages whose payloads are requested for redelivery at once.
	lookahead = 32

	// Once the ledgers of a node hold nodeSpans, only those below reservedSpans deliver more.
	nodeSpans     = 250_000
	reservedSpans = 5000
)

// lane is the receives of records, or those of dead letters.
type lane struct {
	waiting   []*call // oldest first
	delivered time.Time
	lingering bool
	// newFirst alternates, so that neither new records nor redeliveries starve the others.
	newFirst bool
	noOld    bool // this round has nothing more to redeliver

	unparked   time.Time
	nextParked *kv.Query
}

// receive hands visible records to the waiting receives.
func (d *dispatcher) receive() (err error) {
	if d.feed == nil && d.hasWaiting() {
		if d.feed, err = feed.New(d.ctx, d.source, d.ledger.Cursors(), &d.m.budget, d.wake); err != nil {
			return err
		}
	}
	for _, in := range [...]ledger.Lane{ledger.Dead, ledger.Live} { // a busy live lane can fill every round
		if len(d.lanes[in].waiting) == 0 {
			continue
		}
		if err := d.prepare(in); err != nil {
			return err
		}
		if !d.lanes[in].lingering {
			d.serveLane(in)
		}
	}
	return nil
}

// prepare starts the reads that a lane's receives need.
func (d *dispatcher) prepare(in ledger.Lane) (err error) {
	ln := &d.lanes[in]
	// Parked records also get a turn now and then if those in memory never finish.
	if some, needed := d.ledger.Parked(in); !d.ledger.Full() && (needed || some && time.Since(ln.unparked) > tickInterval) {
		rows := d.keys.Parked(in)
		if ln.nextParked != nil {
			rows = ln.nextParked.Range
			d.wake() // the rest of the range may have become empty
		}
		if ln.nextParked, err = d.unpark(rows); err != nil {
			return err
		}
		ln.unparked = time.Now()
	}
	if in == ledger.Live {
		d.feed.ReadAhead()
	}
	ln.lingering, ln.noOld = false, false
	if time.Since(ln.delivered) > coldAfter && time.Since(ln.waiting[0].began) < linger {
		pages := 0
		for p := range d.ledger.Ready(in) {
			d.feed.Reread(p.Shard(), p.Next(), false)
			if pages++; pages == lookahead {
				break
			}
		}
		ln.lingering = d.feed.Busy()
	}
	return nil
}

func (d *dispatcher) serveLane(in ledger.Lane) {
	for ln := &d.lanes[in]; len(ln.waiting) > 0; ln.waiting[0], ln.waiting = nil, ln.waiting[1:] {
		c := ln.waiting[0]
		if c.claimed.Load() {
			continue
		}
		if d.ledger.Full() || d.bytes >= maxRoundBytes {
			d.wake()
			return
		}
		if d.fill(c); len(c.records) == 0 {
			if _, needed := d.ledger.Parked(in); needed && d.bytes > 0 {
				d.wake() // earlier receives took the records in memory, so the next round must unpark more
			}
			return
		}
		ln.delivered, ln.newFirst, d.answered = time.Now(), !ln.newFirst, append(d.answered, c)
	}
}

// room returns how many more records a lane can put in flight.
func (d *dispatcher) room(in ledger.Lane) int {
	if d.spans > reservedSpans && d.m.spans.Load() > nodeSpans {
		return 0
	}
	return d.ledger.Room(in)
}

// batch collects the records of one receive.
type batch struct {
	grant                  ledger.Grant
	records                []Record
	limit, bytes, maxBytes int
}

func (b *batch) fits(r *feed.Record) bool {
	return len(b.records) < b.limit && (len(b.records) == 0 || b.bytes+r.Size() <= b.maxBytes)
}

func (b *batch) add(r *feed.Record, s ledger.State) {
	if b.records == nil {
		b.records = make([]Record, 0, min(b.limit, 100))
	}
	b.bytes += r.Size()
	b.records = append(b.records, Record{
		Sequence: r.Sequence, PartitionKey: r.PartitionKey, Data: r.Data, ArrivedMs: r.ArrivedMs,
		FirstReceivedMs: s.FirstReceivedMs, Receives: int(s.Receives),
	})
}

func (d *dispatcher) fill(c *call) {
	b := batch{grant: d.ledger.Grant(c.timeouts[0].Milliseconds()), limit: min(c.limit, d.room(c.lane)), maxBytes: c.maxBytes}
	switch {
	case c.lane == ledger.Dead:
		d.addOld(&b, c.lane)
	case d.lanes[c.lane].newFirst:
		d.addNew(&b)
		d.addOld(&b, c.lane)
	default:
		d.addOld(&b, c.lane)
		d.addNew(&b)
	}
	c.records, c.delivery = b.records, b.grant.Delivery
	d.bytes += b.bytes
}

func (d *dispatcher) addNew(b *batch) {
	d.feed.Take(func(r *feed.Record) bool {
		if !b.fits(r) {
			return false
		}
		b.add(r, d.ledger.Deliver(b.grant, r.Sequence.Shard, r.Sequence.Position, r.ArrivedMs))
		return true
	})
}

// addOld adds records that were received before, as far as their payloads have been read.
func (d *dispatcher) addOld(b *batch, in ledger.Lane) {
	ln, missing, found := &d.lanes[in], 0, false
	for p := range d.ledger.Ready(in) {
		if ln.noOld || len(b.records) == b.limit || d.ledger.Full() {
			return
		}
		if chunk := d.feed.Reread(p.Shard(), p.Next(), true); chunk != nil {
			if found = true; !d.addPage(b, p, chunk) {
				return
			}
		} else if d.feed.Stalled(p.Shard()) {
			d.ledger.Postpone(p)
		} else if missing++; missing == lookahead {
			break
		}
	}
	ln.noOld = !found
}

// addPage adds the visible records of a page that a chunk covers. It reports false if one did not fit.
func (d *dispatcher) addPage(b *batch, p *ledger.Page, chunk *feed.Chunk) bool {
	defer d.ledger.Postpone(p)
	for _, at := range p.Visible() {
		if !chunk.Covers(at) {
			continue
		}
		switch r := chunk.At(at); {
		case r == nil:
			d.ledger.Expire(p, at)
		case !b.fits(r):
			return false
		default:
			if state, ok := d.ledger.Redeliver(b.grant, p, at); ok {
				b.add(r, state)
				continue
			}
		}
		d.wake() // the record left without being delivered, so the receive may need another round
	}
	return true
}

// endWaits responds to the receives whose time is up, and returns how long the others can be left alone.
func (d *dispatcher) endWaits(in ledger.Lane) time.Duration {
	ln, pause := &d.lanes[in], tickInterval
	if len(ln.waiting) == 0 {
		return pause
	}
	now, least := time.Now(), minWait
	if ln.lingering {
		return linger - now.Sub(ln.waiting[0].began)
	}
	var err error
	if d.room(in) == 0 {
		err = stream.Errorf(stream.CodeLimitExceeded,
			"the queue cannot have more than its %d records in flight; acknowledge some, or wait for their visibility timeouts", d.ledger.InFlight(in))
	} else if d.ledger.Visible(in) > 0 || in == ledger.Live && d.feed.Pending() {
		least = busyWait
	}
	ln.waiting = slices.DeleteFunc(ln.waiting, func(c *call) bool {
		if left := max(c.wait, least) - now.Sub(c.began); left > 0 && !c.claimed.Load() {
			pause = min(pause, left)
			return false
		}
		c.respond(err)
		return true
	})
	return pause
}
