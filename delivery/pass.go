package delivery

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/stream"
)

// pass reads a shard from its checkpoint on and delivers batch after batch, until
// something fails. One batch is sent while the next is gathered.
type pass struct {
	w     *worker
	lane  *lane
	reads chan read

	next    gathered // the batch that is being gathered
	waiting []Record // that were read and are not in it yet
	sizes   []size   // of the first of waiting, by meter
	meter   meter
	until   stream.Position // the last record of next, if that is fixed; else 0
	due     bool            // next is to go as it is
	timer   *time.Timer
	backlog backlog

	sending  chan error // of the batch that is being sent; nil: none
	ended    bool       // the shard has no more records
	position stream.Position
}

// gathered are records with the memory that they take.
type gathered struct {
	records []Record
	bytes   int64 // of data
	memory  *hold
	size    size  // zero for a batch that is resumed
	meter   meter // that measured the first record

	deadline time.Time // when the buffer interval ends
}

func (g *gathered) add(r *Record) {
	if n := len(g.records); n == cap(g.records) { // append grows by a quarter, and would copy a large batch five times
		g.records = append(make([]Record, 0, 2*n+1), g.records...)
	}
	g.records = append(g.records, *r)
	g.bytes += int64(len(r.Data))
}

// bounds are the positions of the first record and the last.
func (g *gathered) bounds() (first, last stream.Position) {
	return g.records[0].position(), g.records[len(g.records)-1].position()
}

// read is what a reader got at once.
type read struct {
	records  []Record
	ended    bool
	position stream.Position
	behindMs int64 // 0 if the reader has caught up, or is no lagReporter
	err      error
}

// goneError tells that the shard which is read is no more.
type goneError struct{ error }

func newPass(w *worker) *pass {
	p := &pass{w: w, lane: w.lane(), reads: make(chan read), timer: time.NewTimer(time.Hour)}
	p.timer.Stop()
	p.next.memory = p.lane.memory.hold()
	if w.intent != nil {
		p.until = w.intent.Last
	}
	return p
}

// run returns nil when the shard is finished, and errIdle when it has had no records for a while.
func (p *pass) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	var reading sync.WaitGroup
	defer func() {
		cancel()
		if p.sending != nil {
			<-p.sending
		}
		reading.Wait()
		p.timer.Stop()
		p.next.memory.release()
	}()
	reading.Go(supervise.Func(ctx, func() { p.read(ctx) }))
	for {
		if err := p.gather(ctx); err != nil {
			return err
		}
		if p.sending == nil && len(p.next.records) > 0 && p.due {
			if p.outdated() {
				p.regather()
			} else {
				p.send(ctx)
			}
			continue
		}
		if p.ended && p.sending == nil && len(p.next.records) == 0 && len(p.waiting) == 0 {
			if p.until != 0 {
				p.lost(ctx, p.position)
			}
			return p.w.checkpoint(ctx, p.position, nil, true)
		}
		if err := p.await(ctx); err != nil {
			return err
		}
	}
}

// await waits until there is something to do.
func (p *pass) await(ctx context.Context) error {
	reads := p.reads
	if len(p.waiting) > 0 || p.ended {
		reads = nil // enough has been read
	}
	select {
	case r := <-reads:
		if r.err != nil {
			return r.err
		}
		p.w.inVain = 0
		p.w.p.read(r.records)
		p.backlog.observe(&r)
		p.waiting, p.ended, p.position = r.records, r.ended, r.position
	case err := <-p.sending:
		p.sending = nil
		return err
	case <-p.timer.C:
		if p.until != 0 {
			return errors.New("the remaining records of a batch cannot be read; they may have expired")
		}
		p.due = true
	case <-p.next.memory.pressed:
		p.due = p.until == 0
	case <-p.idle():
		return errIdle
	case <-ctx.Done():
		return ctx.Err()
	}
	return nil
}

// gather moves records that were read into the next batch, as many as it may have.
func (p *pass) gather(ctx context.Context) error {
	s := p.w.p.stream.Load()
	if s.Version != p.meter.version {
		p.meter, p.sizes = newMeter(s), nil
	}
	buffer, wait := s.Definition.To().Buffering()
	g := p.w.growthFor(p.meter)
	// A batch takes twice its size in memory, and a shard may have two batches.
	limit := int64(float64(p.lane.memory.size/8) / g.peak)
	target := max(1, min(int64(float64(buffer)/g.last), limit))
	for len(p.waiting) > 0 && !p.full(target) {
		r := &p.waiting[0]
		if p.until != 0 {
			if err := p.resume(ctx, r); err != nil {
				return err
			}
		} else if fits, err := p.admit(ctx, g, limit); err != nil {
			return err
		} else if !fits {
			p.due = true
			break
		}
		if len(p.next.records) == 0 && p.until == 0 {
			p.next.meter, p.due = p.meter, p.due || wait == 0
			p.next.deadline = time.Now().Add(wait)
			p.timer.Reset(wait)
		}
		p.next.add(r)
		p.waiting = p.waiting[1:]
	}
	if p.until != 0 && len(p.waiting) > 0 && len(p.next.records) == 0 { // its records have expired
		p.lost(ctx, p.waiting[0].position())
		p.until = 0
		return p.gather(ctx)
	}
	p.due = p.due || p.full(target) || p.ended && len(p.waiting) == 0
	p.endBacklog(wait)
	p.note()
	return nil
}

// admit makes room in the next batch for the first waiting record. It returns false if that
// record must begin another batch. The first record of a batch always fits.
func (p *pass) admit(ctx context.Context, g growth, limit int64) (bool, error) {
	if len(p.sizes) == 0 {
		if err := p.measure(ctx, limit); err != nil {
			return false, err
		}
	}
	r, s := &p.waiting[0], p.sizes[0]
	total, cost := p.next.size.plus(s), g.cost(len(r.Data)+len(r.PartitionKey), s)
	if len(p.next.records) > 0 {
		if total.bytes > limit || total.records > maxBatchRecords || !p.next.memory.add(cost) {
			return false, nil
		}
	} else {
		wanted := max(cost, p.worthWaitingFor(g, limit))
		p.next.memory.backlog = wanted > smallBytes
		for !p.next.memory.add(cost) {
			if err := p.next.memory.wait(ctx, wanted); err != nil {
				return false, err
			}
		}
	}
	p.next.size, p.sizes = total, p.sizes[1:]
	return true, nil
}

// worthWaitingFor returns the memory for the measured records, up to a small batch. While shards queue
// for memory a batch gets no more than it waited for, and would otherwise carry a single record.
func (p *pass) worthWaitingFor(g growth, limit int64) (bytes int64) {
	const smallBatch = 1 << 20
	for i, s := range p.sizes {
		bytes += g.cost(len(p.waiting[i].Data)+len(p.waiting[i].PartitionKey), s)
	}
	return min(bytes, limit, smallBatch)
}

// measure measures waiting records: at least one, and no more than about a batch, so that
// other shards get their turn.
func (p *pass) measure(ctx context.Context, limit int64) error {
	if p.meter.decodes() {
		measuring := p.w.p.engine.measuring
		if err := measuring.Acquire(ctx, 1); err != nil {
			return err
		}
		defer measuring.Release(1)
	}
	p.sizes = make([]size, 0, len(p.waiting))
	var total size
	for i := range p.waiting {
		p.sizes = append(p.sizes, p.meter.stored(&p.waiting[i]))
		if total = total.plus(p.sizes[i]); total.reaches(limit) {
			break
		}
	}
	return nil
}

// outdated reports whether an update has brought processors that the next batch was not measured for.
func (p *pass) outdated() bool {
	return p.until == 0 && p.next.meter.version != p.meter.version && p.meter.processors != nil
}

// regather empties the next batch, so that its records are measured again. It stays due.
func (p *pass) regather() {
	p.waiting, p.sizes = append(p.next.records, p.waiting...), nil
	p.next.memory.release()
	p.next = gathered{memory: p.lane.memory.hold()}
}

// resume makes room for a record of a batch that was begun before. With the first comes the
// memory for all, since none can go without the others; before that the records may have
// expired, and others may be long in coming.
func (p *pass) resume(ctx context.Context, r *Record) error {
	if len(p.next.records) == 0 {
		bytes := int64(p.w.intent.Bytes)
		if err := p.next.memory.wait(ctx, bytes); err != nil {
			return err
		}
		p.next.memory.used = bytes
		p.timer.Reset(time.Minute + perBytes(bytes))
		if r.position() > p.w.intent.First {
			p.lost(ctx, r.position())
		}
	}
	return nil
}

// lost tells that a batch that was begun before has lost its records up to a position. What
// is left makes another one.
func (p *pass) lost(ctx context.Context, next stream.Position) {
	p.w.p.expired(ctx, p.w.lease.Shard, p.w.intent.First, next)
	p.w.from, p.w.intent = client.AtPosition(next), nil
}

// note tells how old the oldest record is that waits.
func (p *pass) note() {
	if p.sending != nil {
		return // those that are being sent are older
	}
	var oldest int64
	switch {
	case len(p.next.records) > 0:
		oldest = p.next.records[0].ArrivedMs
	case len(p.waiting) > 0:
		oldest = p.waiting[0].ArrivedMs
	}
	p.w.oldestMs.Store(oldest)
}

// full tells whether the next batch may have no more records.
func (p *pass) full(target int64) bool {
	if p.until == 0 {
		return p.next.size.reaches(target)
	}
	n := len(p.next.records)
	return n > 0 && p.next.records[n-1].position() >= p.until || len(p.waiting) > 0 && p.waiting[0].position() > p.until
}

// send has the next batch delivered beside, and begins another.
func (p *pass) send(ctx context.Context) {
	b := p.next
	b.memory.leave()
	p.w.oldestMs.Store(b.records[0].ArrivedMs)
	p.lane = p.w.lane()
	p.next = gathered{memory: p.lane.memory.hold()}
	p.due, p.until = false, 0
	p.timer.Stop()
	done := make(chan error, 1)
	p.sending = done
	supervise.Go(ctx, func() { done <- supervise.Call(ctx, func() error { return p.w.deliver(ctx, &b) }) })
}

// read reads until ctx ends or the shard does.
func (p *pass) read(ctx context.Context) {
	s := p.w.p.stream.Load()
	reader, err := p.w.p.engine.cfg.Source.Subscribe(ctx, s.From, p.w.lease.Shard, p.w.from)
	if err != nil {
		p.hand(ctx, read{err: err})
		return
	}
	defer reader.Close()
	for {
		records, ended, err := reader.Next(ctx)
		if errors.Is(err, io.EOF) {
			ended, err = true, nil
		}
		r := read{records: records, ended: ended, position: reader.Position(), err: err}
		if lag, ok := reader.(lagReporter); ok {
			r.behindMs = lag.MillisBehind()
		}
		if !p.hand(ctx, r) || ended || err != nil {
			return
		}
	}
}

func (p *pass) hand(ctx context.Context, r read) bool {
	if stream.CodeOf(r.err) == stream.CodeNotFound {
		r.err = goneError{r.err}
	}
	select {
	case p.reads <- r:
		return true
	case <-ctx.Done():
		return false
	}
}
