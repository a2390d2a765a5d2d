package producer

import (
	"github.com/runnel-io/runnel/stream"
)

// verdict is what an error means for a batch that is stored once.
type verdict uint8

const (
	over      verdict = iota // its records have their results
	sendAgain                // the same batch: it may be stored
	packAgain                // it is certainly not stored; its records may go with others
	sendApart                // one of its records is refused, and takes the others along
	closed                   // it is not stored, and its shard takes no more
)

func judge(b *batch, err error) verdict {
	switch code := stream.CodeOf(err); {
	case code == stream.CodeShardClosed:
		return closed
	case code == stream.CodeFenced, code == stream.CodeForgotten:
		return over
	case code == stream.CodeUnknownOutcome, code == stream.CodeInternal, code.Retryable() && b.unsure:
		return sendAgain // an error speaks of its own attempt, and not of those before it
	case code.Retryable():
		return packAgain
	case code == stream.CodeValidation && !b.unsure && len(b.records) > 1:
		return sendApart
	case code == stream.CodeInvalidArgument && !b.unsure && !b.records[0].alone: // the shards may be others
		return sendApart
	}
	return over
}

// sendOnce sends a batch, and tells whether something became of it.
func (l *lane) sendOnce(b *batch) (progress bool) {
	began := now()
	if b.unsure {
		b.once.Age = max(b.since.to(began), 1)
	}
	for _, r := range b.records {
		r.attempts++
	}
	results, err := l.p.client.PutOnce(l.p.ctx, l.p.stream, b.once, b.sent)
	l.unsure = nil
	if err == nil {
		l.p.answer(b.records, func(i int) Result { return b.result(results, i) })
		return true
	}
	switch judge(b, err) {
	case sendAgain:
		if !b.unsure {
			b.unsure, b.since = true, began
		}
		if l.p.late(b.records[len(b.records)-1]) {
			l.p.fail(b.records, unknown(err))
			return false
		}
		l.unsure = b
		l.p.retries.Add(uint64(len(b.records)))
		return false
	case packAgain:
		l.putBack(b.records, err)
		return false
	case sendApart:
		l.sendApart(b, err)
	case closed:
		l.p.mu.Lock()
		l.shard.closed = true
		l.p.mu.Unlock()
		l.putBack(b.records, err)
	case over:
		l.end(b, err)
	}
	return true
}

// sendApart finds the record that is to blame: each goes alone. Or the stream is another one
// than it was, with other shards.
func (l *lane) sendApart(b *batch, err error) {
	for _, r := range b.records {
		r.alone = true
	}
	l.putBack(b.records, err)
	if stream.CodeOf(err) == stream.CodeInvalidArgument {
		l.p.forgetShards()
	}
}

// end fails the records of a batch for good.
func (l *lane) end(b *batch, err error) {
	switch stream.CodeOf(err) {
	case stream.CodeFenced:
		l.p.refuse(err)
	case stream.CodeForgotten:
	case stream.CodeNotFound: // there may be another stream of the name soon
		l.p.forgetShards()
		fallthrough
	default:
		if b.unsure {
			err = unknown(err)
		}
	}
	l.p.fail(b.records, err)
}

func (p *Producer) forgetShards() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.shards.forget()
}

func unknown(err error) error {
	return stream.Wrap(stream.CodeUnknownOutcome, err, "the record may have been stored")
}

// send sends a batch whose records may be stored twice. Once a record is refused, later ones
// of its key are, too: so they keep their order.
func (l *lane) send(b *batch) (progress bool) {
	results, err := l.p.client.PutBatch(l.p.ctx, l.p.stream, b.sent)
	var over, again []*pending
	var ends []Result
	for i, r := range b.records {
		r.attempts++
		res := Result{Err: err}
		if len(results) > 0 {
			res = b.result(results, i)
		}
		if res.Err != nil && stream.CodeOf(res.Err).Retryable() && !l.p.late(r) {
			again, err = append(again, r), res.Err
			continue
		}
		over, ends = append(over, r), append(ends, res)
	}
	l.p.answer(over, func(i int) Result { return ends[i] })
	if len(again) > 0 {
		l.putBack(again, err)
	}
	return len(again) == 0
}
