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
	ended    bool
}

func (s *Source) newReader(of mirror.Stream, index uint32, after mirror.Place, memory mirror.Budget) *reader {
	shard, listed := findShard(of.Shards, int64(index))
	shard.Index = index
	r := &reader{
		target:   &target{remote: s.remote(of.Name), shard: shard, last: after.Number, memory: memory},
		identity: of.Identity, listed: listed, place: after,
		expiry: expiry{readToMs: after.ArrivedMs, openedMs: max(of.CreatedMs, shard.OpenedMs)},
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

func (r *reader) Close() {
	r.feed.close()
	r.keep(0)
}

func (r *reader) Next(ctx context.Context) (page mirror.Page, err error) {
	r.keep(0)
	if r.ended {
		return mirror.Page{CaughtUp: true, Ended: true}, nil
	}
	page, err = r.read(ctx)
	if len(page.Records) == 0 {
		r.keep(0)
	}
	if code := stream.CodeOf(err); code == stream.CodeNotFound || code == stream.CodeInvalidArgument {
		page, err = r.explain(ctx, err)
	}
	r.ended = page.Ended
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
	b, err := r.feed.next(ctx)
	if err == nil {
		err = r.checkOrigin(ctx, b)
	}
	if err != nil {
		return page, err
	}
	return r.pageOf(b)
}

// checkOrigin makes sure that b is from the stream that was described, and that its end is real.
// The iterators of kinesalite and moto hold only a name, and so continue in a recreated stream.
func (r *reader) checkOrigin(ctx context.Context, b *batch) error {
	if b.ended() && len(b.ChildShards) == 0 {
		shards, err := r.listShards(ctx)
		if err != nil {
			return err
		}
		if s, ok := findShard(shards, int64(r.shard.Index)); ok && !s.Closed {
			return unavailable("the source ended %s of stream %s, but lists it as open", stream.ShardName(s.Index), r.name)
		}
	}
	if !b.ended() && (len(b.Records) == 0 || r.issuedByShard(b.Records[0].SequenceNumber)) {
		return nil
	}
	_, err := r.confirm(ctx, r.identity, fresh)
	return err
}

// issuedByShard reports whether a number contains the shard's creation time.
func (r *reader) issuedByShard(number string) bool {
	shardSec, _ := mirror.NumberTimes(r.shard.StartNumber)
	createdSec, _ := mirror.NumberTimes(number)
	return createdSec != 0 && createdSec == max(shardSec, r.shard.CreatedSec)
}

// explain finds the reason for a rejected read. The source has the same error for a stream, a shard and
// a consumer that is gone, but only the first may stop the mirror.
func (r *reader) explain(ctx context.Context, cause error) (page mirror.Page, err error) {
	shards, listErr := r.listShards(ctx)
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
	page := mirror.Page{Records: make([]mirror.Record, 0, len(b.Records)), CaughtUp: b.caughtUp(), Ended: b.ended()}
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
	} else if !b.asked.IsZero() {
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
		return out, "has a sequence number that the copy cannot reproduce; the source may have been restored from a backup"
	}
	out.Position = s.Position
	return out, ""
}

func placeOf(r mirror.Record) mirror.Place {
	return mirror.Place{Position: r.Position, Number: r.Number, ArrivedMs: r.ArrivedMs}
}
