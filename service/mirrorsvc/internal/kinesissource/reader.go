package kinesissource

import (
	"context"
	"time"
	"unicode/utf8"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// visibilityDelay is how long after its arrival time a record may become readable.
const visibilityDelay = 5 * time.Second

// reader implements mirror.Reader. It checks the batches of a feed and turns them into pages.
type reader struct {
	*target
	feed     feed
	identity string
	listed   bool         // the shard was in the description
	place    mirror.Place // of target.last
	expiry   expiry
	copying  bool      // as opposed to comparing
	leadSec  int64     // the leading time of the last number that checkOrigin has confirmed
	openAt   time.Time // when a read last caught up with the open shard
	ended    bool
	undated  bool // the shard has ended, and the copy has yet to learn when
	failed   bool // so that the reader cannot continue
}

func (s *Source) newReader(of mirror.Stream, index uint32, after mirror.Place, memory mirror.Budget) *reader {
	shard, listed := findShard(of.Shards, int64(index))
	shard.Index = index
	r := &reader{
		target:   &target{remote: s.remote(of.Name), shard: shard, last: after.Number, memory: memory},
		identity: of.Identity, listed: listed, place: after,
		expiry: expiry{readToMs: after.ArrivedMs, openedMs: max(of.CreatedMs, shard.OpenedMs)},
	}
	r.leadSec, _ = mirror.NumberTimes(shard.StartNumber)
	r.leadSec = max(r.leadSec, shard.CreatedSec)
	if _, ok := findShard(of.Shards, shard.Parent); ok && shard.OpenedMs == 0 {
		r.expiry.openedMs = time.Now().UnixMilli() // a shard loses no record before its parent has expired
	}
	if shard.CreatedSec != 0 && after.Position != 0 {
		r.last = r.sequence(after.Position, after.ArrivedMs).String()
	}
	return r
}

func (r *reader) sequence(position stream.Position, arrivedMs int64) stream.Sequence {
	return stream.Sequence{CreatedSec: r.shard.CreatedSec, Position: position, ArrivedSec: arrivedMs / 1000, Shard: r.shard.Index}
}

// ResumeFrom passes on the last CompleteMs that an earlier reader returned for the same place. Without it,
// a shard that has been idle for longer than its retention looks as if its records had expired unread.
func (r *reader) ResumeFrom(completeMs int64) { r.expiry.readToMs = max(r.expiry.readToMs, completeMs) }

// Resumable reports whether Next may be called again after its error. That keeps the place among empty pages,
// which a new reader would have to cross again.
func (r *reader) Resumable() bool { return !r.failed }

func (r *reader) Close() {
	r.feed.close()
	r.keep(0)
}

func (r *reader) Next(ctx context.Context) (page mirror.Page, err error) {
	r.keep(0)
	if r.ended {
		page = mirror.Page{CaughtUp: true, Ended: true}
		if r.undated {
			page.CompleteMs, r.undated = r.closedMs(ctx), false
		}
		return page, nil
	}
	page, err = r.read(ctx)
	if len(page.Records) == 0 {
		r.keep(0)
	}
	if code := stream.CodeOf(err); code == stream.CodeNotFound || code == stream.CodeInvalidArgument {
		r.failed = true
		page, err = r.explain(ctx, err)
	}
	if r.ended = page.Ended; r.undated { // closedMs needs memory, so it must wait until this page's is released
		page.CaughtUp, page.Ended, page.BehindRecords, page.BehindMs = false, false, -1, 1
	}
	return page, err
}

func (r *reader) read(ctx context.Context) (page mirror.Page, err error) {
	if r.current, err = r.confirm(ctx, r.identity, time.Minute); err != nil {
		return page, err
	}
	if !r.listed {
		return page, stream.Errorf(stream.CodeNotFound, "%s is not in its description", stream.ShardName(r.shard.Index))
	}
	if r.expiry.wantsProof(r.target) {
		r.feed.rewind()
	}
	before := r.at
	b, err := r.feed.next(ctx)
	if r.stranded(b, err) {
		r.feed.close()
		if _, err = r.confirm(ctx, r.identity, fresh); err != nil {
			r.at = before
			return page, err
		}
		r.at, r.fromOldest = bookmark{}, true
		return r.read(ctx)
	}
	if err != nil {
		r.feed.close()
		return page, err
	}
	if err = r.checkOrigin(ctx, b); err == nil && b.caughtUp() && !b.ended() {
		err = r.checkOpen(ctx)
	}
	if err != nil {
		r.feed.close()
		r.at = before // so that b is read again
		return page, err
	}
	if r.fromOldest {
		r.skipRead(b)
	}
	page, err = r.pageOf(b)
	r.undated = page.Ended && r.copying && r.shard.CreatedSec == 0 && time.Since(r.openAt) > recently
	return page, err
}

// stranded reports whether the source cannot continue from the last record, because its foreign number has expired.
func (r *reader) stranded(b *batch, err error) bool {
	mayHaveExpired := r.place.ArrivedMs < r.horizonMs(stream.MinRetentionHours)+time.Minute.Milliseconds()
	return r.start() != "" && r.shard.CreatedSec == 0 && (err != nil || mayHaveExpired) && r.stuck(b, err)
}

// skipRead drops the records before target.last, which a feed that began at the oldest may still get.
func (r *reader) skipRead(b *batch) {
	for len(b.Records) > 0 && mirror.ValidNumber(b.Records[0].SequenceNumber) && mirror.CompareNumbers(b.Records[0].SequenceNumber, r.last) < 0 {
		b.Records = b.Records[1:]
	}
	b.restarted, r.fromOldest = true, len(b.Records) == 0
}

// checkOrigin makes sure that b is from the stream that was described, and that its end is real.
// The iterators of kinesalite and moto hold only a name, and so continue in a recreated stream.
func (r *reader) checkOrigin(ctx context.Context, b *batch) error {
	if b.ended() && len(b.ChildShards) == 0 {
		shards, err := r.listShards(ctx, fresh)
		if err != nil {
			return err
		}
		if s, ok := findShard(shards, int64(r.shard.Index)); ok && !s.Closed {
			return unavailable("the source ended %s of stream %s, but lists it as open", stream.ShardName(s.Index), r.name)
		}
	}
	// To save control-plane calls, a number that begins with the same time as a confirmed one needs none: a
	// recreated stream has later times. Any other number, in any layout, costs one call that all readers share.
	leadSec := r.leadSec
	if len(b.Records) > 0 {
		leadSec, _ = mirror.NumberTimes(b.Records[0].SequenceNumber)
	}
	if !b.ended() && (len(b.Records) == 0 || leadSec != 0 && leadSec == r.leadSec) {
		return nil
	}
	_, err := r.confirm(ctx, r.identity, fresh)
	if err == nil {
		r.leadSec = leadSec
	}
	return err
}

// explain finds the reason for a rejected read. The source has the same error for a stream, a shard and
// a consumer that is gone, but only the first may stop the mirror.
func (r *reader) explain(ctx context.Context, cause error) (page mirror.Page, err error) {
	shards, listErr := r.listShards(ctx, fresh)
	if r.current, err = r.confirm(ctx, r.identity, fresh); err != nil {
		return page, err
	}
	if listErr != nil {
		return page, unavailable("%v; then %v", cause, listErr)
	}
	if _, ok := findShard(shards, int64(r.shard.Index)); !ok && coverAllKeys(shards) && r.shard.Index < shards[len(shards)-1].Index {
		gap := &mirror.Gap{After: r.place, Before: mirror.Place{ArrivedMs: r.horizonMs(r.current.RetentionPeriodHours)}}
		return mirror.Page{Expired: gap, CaughtUp: true, Ended: true}, nil
	}
	if stream.CodeOf(cause) == stream.CodeNotFound {
		return page, unavailable("the source has stream %s, but %v", r.name, cause)
	}
	return page, cause
}

func (r *reader) pageOf(b *batch) (mirror.Page, error) {
	page := mirror.Page{Records: make([]mirror.Record, 0, len(b.Records)), CaughtUp: b.ended() || b.caughtUp() && !r.shard.Closed, Ended: b.ended()}
	after, repeated := r.place, false
	for i, sent := range b.Records {
		if i == 0 && r.last != "" && sent.SequenceNumber == r.last {
			repeated = true
			continue
		}
		record, problem := r.convert(sent)
		if problem != "" {
			return mirror.Page{}, invalid("record %.130q in %s of the source's stream %s %s", sent.SequenceNumber, stream.ShardName(r.shard.Index), r.name, problem)
		}
		page.Records, page.Encrypted = append(page.Records, record), page.Encrypted || encrypted(sent.EncryptionType)
		r.last, r.place = sent.SequenceNumber, placeOf(record)
	}
	if !page.CaughtUp {
		page.BehindRecords, page.BehindMs = -1, *b.MillisBehindLatest
		if page.BehindMs <= 0 && len(page.Records) > 0 {
			page.BehindMs = r.sourceMs(time.Now()) - r.place.ArrivedMs
		}
		page.BehindMs = max(page.BehindMs, 1)
	} else if !b.asked.IsZero() && !page.Ended { // the children of an ended shard may have far older records
		page.CompleteMs = r.sourceMs(b.asked.Add(-visibilityDelay))
	}
	page.Expired = r.expiry.check(r.target, after, &page, b.restarted, repeated)
	return page, nil
}

// convert returns the record that follows target.last, or what is wrong with it.
func (r *reader) convert(sent record) (_ mirror.Record, problem string) {
	out := mirror.Record{Record: stream.Record{PartitionKey: sent.PartitionKey, Data: sent.Data}, ArrivedMs: sent.ApproximateArrivalTimestamp.ms()}
	switch {
	case !mirror.ValidNumber(sent.SequenceNumber):
		return out, "has an invalid sequence number"
	case mirror.CompareNumbers(sent.SequenceNumber, r.last) <= 0:
		return out, "is out of order: it follows " + r.last
	case out.ArrivedMs == 0:
		return out, "has no valid arrival time"
	case utf8.RuneCountInString(sent.PartitionKey) > stream.MaxPartitionKeyRunes || out.Size() > stream.MaxRecordBytes:
		return out, "exceeds the size limits of Kinesis"
	case r.shard.CreatedSec == 0:
		out.Number = sent.SequenceNumber
		return out, ""
	}
	s, err := stream.ParseSequence(sent.SequenceNumber)
	if err != nil || s != r.sequence(s.Position, out.ArrivedMs) || s.Position <= r.place.Position {
		if r.isRunnel() {
			return out, "has a sequence number that the copy cannot reproduce; the source may have been restored from a backup"
		}
		return out, "has a sequence number that the copy cannot store, because the release that created the copy took the source for a Runnel; a new copy can store it"
	}
	out.Position = s.Position
	return out, ""
}

func placeOf(r mirror.Record) mirror.Place {
	return mirror.Place{Position: r.Position, Number: r.Number, ArrivedMs: r.ArrivedMs}
}
