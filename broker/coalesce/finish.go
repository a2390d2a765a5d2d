package coalesce

import (
	"context"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/stream"
)

// finishAll answers the callers of each entry in the order of the log.
func (c *Coalescer) finishAll() {
	defer c.done.Done()
	for f := range c.flying {
		result, err := f.proposal.Wait(context.Background())
		if err != nil {
			err = outcome(err)
		}
		c.finish(f, result, err)
		if c.cfg.Observe != nil && f.control == nil {
			c.cfg.Observe(Entry{Records: f.records, Blocks: f.blocks, Bytes: f.bytes, Took: c.clock.src.Elapsed() - f.began, Err: err})
		}
	}
}

func (c *Coalescer) finish(f *flight, result any, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inFlight--
	if err != nil {
		c.lost = true
	}
	if f.control != nil {
		c.controls--
		c.resync = true
		c.finishControl(f.control, result, err)
	} else {
		c.linger.committed(c.clock.src.Elapsed() - f.began)
		c.finishAppend(f, result, err)
	}
	c.nudge()
}

func (c *Coalescer) finishControl(k *call, result any, err error) {
	k.pieces--
	k.err = err
	switch r := result.(type) {
	case shardlog.Answer:
		k.answer = r
	case error:
		k.err = r
	default:
		if err == nil {
			k.err = stream.Errorf(stream.CodeInternal, "unexpected response %T", result)
		}
	}
	c.answer(k)
}

func (c *Coalescer) finishAppend(f *flight, result any, err error) {
	if whole, ok := result.(error); ok && err == nil {
		err = whole
	}
	refused, _ := result.([]error)
	c.resync = c.resync || err != nil || refused != nil
	for _, id := range f.once {
		delete(c.once, id)
	}
	for i := range f.pieces {
		p := &f.pieces[i]
		span := Span{Count: int(p.count), Err: err}
		if refused != nil && err == nil {
			span.Err = refused[p.block]
		}
		if span.Err == nil {
			span.First, span.ArrivedMs = p.first, f.stamp
		}
		c.finishPiece(p, span)
	}
	for _, k := range f.notes {
		k.pieces, k.err = 0, err
		c.answer(k)
	}
	c.filler.reuse(f)
}

func (c *Coalescer) finishPiece(p *piece, span Span) {
	k := p.call
	k.results[p.batch].Spans[p.span] = span
	if k.pieces--; k.pieces == 0 && !k.queued {
		c.answer(k)
	}
}
