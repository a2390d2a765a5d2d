package producer

import (
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/stream"
)

// verdict is what an error means for a batch that is stored once.
type verdict uint8

const (
	over      verdict = iota // its records have their results
	sendAgain                // the same batch: it may be stored
	packAgain                // it is certainly not stored; its records may go with others
	sendApart                // one of its records is refused, and takes the others along
	relist                   // it is not stored; the stream is gone, or has been recreated with other shards
	closed                   // it is not stored, and its shard takes no more
)

func judge(b *batch, err error) verdict {
	switch code := stream.CodeOf(err); {
	case code == stream.CodeShardClosed && planted.On(planted.ProducerMissesReshard):
		return packAgain
	case code == stream.CodeUnknownOutcome && planted.On(planted.ProducerResendsAsNew):
		return packAgain
	case code == stream.CodeShardClosed:
		return closed
	case code == stream.CodeFenced, code == stream.CodeForgotten:
		return over
	case code == stream.CodeUnknownOutcome, code == stream.CodeInternal, code.Retryable() && b.unsure:
		return sendAgain // an error speaks of its own attempt, and not of those before it
	case code.Retryable():
		return packAgain
	case code == stream.CodeNotFound && !b.unsure:
		return relist
	case code == stream.CodeValidation && !b.unsure && len(b.records) > 1:
		return sendApart
	case code == stream.CodeInvalidArgument && !b.unsure && !b.records[0].alone: // the shards may be others
		return sendApart
	}
	return over
}

// sendOnce makes one attempt to store a batch. It returns an error if the lane must pause.
func (l *lane) sendOnce(b *batch) error {
	began := now()
	if b.unsure {
		b.once.Age = max(b.since.to(began), 1)
	}
	for _, r := range b.records {
		r.attempts++
	}
	ctx, cancel := l.bound(b)
	results, err := l.p.client.PutOnce(ctx, l.p.stream, b.once, b.sent)
	cancel()
	l.unsure = nil
	if err == nil {
		l.stored++
		l.p.answer(b.records, func(i int) Result { return b.result(results, i) })
		return nil
	}
	l.stored = 0
	if stream.CodeOf(err) == stream.CodeThroughputExceeded {
		l.backoff.throttle(b)
	}
	switch judge(b, err) {
	case sendAgain:
		if !b.unsure {
			b.unsure, b.since = true, began
			b.markUnsure(true)
		}
		l.unsure = b
		l.p.retries.Add(uint64(len(b.records)))
		return err
	case packAgain:
		l.putBack(b.records, err)
		return err
	case sendApart:
		for _, r := range b.records {
			r.alone = true
		}
		l.putBack(b.records, err)
		if stream.CodeOf(err) == stream.CodeInvalidArgument { // a server that does not check the shard's creation time
			l.p.forgetShards()
		}
	case relist:
		l.putBack(b.records, err)
		l.p.forgetShards()
		return err
	case closed:
		l.p.mu.Lock()
		l.shard.closed = true
		l.p.mu.Unlock()
		b.markUnsure(false)
		l.putBack(b.records, stream.Wrap(stream.CodeUnavailable, err, "the shard is being resharded"))
	case over:
		l.end(b, err)
	}
	return nil
}

func (b *batch) markUnsure(unsure bool) {
	for _, r := range b.records {
		r.unsure = unsure
	}
}

// end fails the records of a batch for good.
func (l *lane) end(b *batch, err error) {
	switch stream.CodeOf(err) {
	case stream.CodeFenced:
		l.p.refuse(err)
	case stream.CodeNotFound: // there may be another stream of the name soon
		l.p.forgetShards()
	}
	l.p.fail(b.records, err)
}

func (p *Producer) forgetShards() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.shards.forget()
}

// uncertain reports whether an error tells the caller that the record may have been stored.
func uncertain(err error) bool {
	code := stream.CodeOf(err)
	return code == stream.CodeUnknownOutcome || code == stream.CodeForgotten
}

func unknown(err error) error {
	return stream.Wrap(stream.CodeUnknownOutcome, err, "the record may have been stored")
}

// send sends a batch whose records may be stored twice. Once a record is refused, later ones
// of its key are, too: so they keep their order.
// It returns an error if the lane must pause.
func (l *lane) send(b *batch) error {
	ctx, cancel := l.bound(b)
	results, err := l.p.client.PutBatch(ctx, l.p.stream, b.sent)
	cancel()
	var over, again []*pending
	var ends []Result
	for i, r := range b.records {
		r.attempts++
		res := Result{Err: err}
		if len(results) > 0 {
			res = b.result(results, i)
		}
		r.unsure = r.unsure || res.Err != nil && (uncertain(res.Err) || stream.CodeOf(res.Err) == stream.CodeInternal)
		if res.Err != nil && stream.CodeOf(res.Err).Retryable() {
			again, err = append(again, r), res.Err
			continue
		}
		over, ends = append(over, r), append(ends, res)
	}
	l.p.answer(over, func(i int) Result { return ends[i] })
	if len(again) == 0 {
		return nil
	}
	if stream.CodeOf(err) == stream.CodeThroughputExceeded {
		l.backoff.throttle(b)
	}
	l.putBack(again, err)
	return err
}
