package check

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/kinesissource"
	"github.com/runnel-io/runnel/stream"
)

const (
	// shardTime ends the sampling of a shard, and refineTime the part that only improves its estimate.
	shardTime, refineTime = 2 * time.Minute, 30 * time.Second
	// maxRefinements is the number of further reads for one shard, and totalRefinements for all.
	maxRefinements, totalRefinements = 24, 1000
	// maxEmptyPages is where a read gives up on reaching a record.
	maxEmptyPages = 25
	// recentMs is the period over which the write rate is measured.
	recentMs = 60_000
	// clockSlack allows for a date in whole seconds, and for the time that its response has taken.
	clockSlack = 3 * time.Second
)

// fingerprint identifies a record's number, time and content.
type fingerprint struct {
	number    string
	arrivedMs int64
	sum       uint32
}

func fingerprintOf(r mirror.Record) fingerprint {
	return fingerprint{strings.Clone(r.Number), r.ArrivedMs, crc32.Update(crc32.ChecksumIEEE([]byte(r.PartitionKey)), crc32.IEEETable, r.Data)}
}

// sampler reads parts of one shard through the Kinesis API, and tests each record and response that it sees.
type sampler struct {
	of       *streamCheck
	shard    mirror.Shard
	name     string
	probe    *kinesissource.Probe
	evidence evidence

	// Since the last seek.
	last       fingerprint
	completeMs int64

	pair      [2]fingerprint // the last consecutive records; the first may be zero
	encrypted bool
	largest   kinesissource.Probed
}

func (s *streamCheck) sample(ctx context.Context, shard mirror.Shard) {
	ctx, cancel := context.WithTimeout(ctx, shardTime)
	defer cancel()
	p := &sampler{of: s, shard: shard, name: stream.ShardName(shard.Index), probe: s.Source.Kinesis.Probe(s.name, shard.Index, s.Memory), evidence: evidence{}}
	b, err := p.run(ctx)
	if err != nil && ctx.Err() == nil {
		p.evidence.add(&readable, contradiction{failed, p.name + ": " + definition.Text(err), remedy(err, "kinesis:GetShardIterator and kinesis:GetRecords")})
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for a, c := range p.evidence {
		s.evidence.add(a, c)
	}
	if s.encrypted = s.encrypted || p.encrypted; b != nil {
		s.backlogs[shard.Index] = *b
	}
}

// run returns the shard's backlog if it has seen enough for that, even with an error.
func (p *sampler) run(ctx context.Context) (*backlog, error) {
	nowMs := p.nowMs()
	first, err := p.measure(ctx, stream.From{Kind: stream.TrimHorizon}, nowMs, func(got piece) bool { return got.records > 1000 || got.bytes > 256<<10 })
	if err != nil {
		return nil, err
	}
	if skew := p.probe.Skew(); skew != 0 {
		p.evidence.note(&sameClock, skew.Abs() <= clockSlack, "the source's clock differs from this node's by %v", skew.Round(time.Second))
	}
	shape := &profile{pieces: []piece{first}, endMs: nowMs}
	err = cmp.Or(p.testEnd(ctx), p.testResume(ctx), p.testReader(ctx))
	// A mirror does not seek by time, so an error from here on spoils only the estimate.
	if first.toMs < nowMs && p.refine(ctx, shape) != nil && len(shape.pieces) == 1 {
		return nil, err
	}
	b := shape.backlog()
	if b.records > 0 {
		if p.shard.StartNumber != "" {
			b.extraBytes = b.records * float64(len(p.pair[1].number))
		}
		b.readRate = p.of.Source.Kinesis.ReadRate(b.bytes/b.records, p.largest.Took)
	}
	return &b, err
}

// nowMs returns the time on the source's clock, as far as that is known.
func (p *sampler) nowMs() int64 {
	return time.Now().Add(max(p.probe.Skew(), 0)).UnixMilli()
}

func (p *sampler) seek(ctx context.Context, from stream.From) error {
	p.last, p.completeMs = fingerprint{}, 0
	return persist(ctx, func() error { return p.probe.Seek(ctx, from) })
}

func (p *sampler) read(ctx context.Context, limit int, visit func(mirror.Record)) (page kinesissource.Probed, err error) {
	err = persist(ctx, func() (err error) {
		page, err = p.probe.Read(ctx, limit, func(r mirror.Record) {
			p.testRecord(r)
			visit(r)
		})
		return err
	})
	if p.encrypted, p.completeMs = p.encrypted || page.Encrypted, max(p.completeMs, page.CompleteMs); page.Bytes > p.largest.Bytes {
		p.largest = page
	}
	if page.Ended && !p.shard.Closed && !page.HasChildren { // with children, it has just been closed
		p.evidence.note(&closedShardsEnd, false, "%s is listed as open, but a read of it ends", p.name)
	}
	return page, err
}

func (p *sampler) testRecord(r mirror.Record) {
	switch start, end := p.shard.StartNumber, p.shard.EndNumber; {
	case !mirror.ValidNumber(r.Number):
		p.evidence.note(&risingNumbers, false, "%s has the invalid sequence number %.140q", p.name, r.Number)
		return
	case mirror.CompareNumbers(r.Number, p.last.number) <= 0:
		p.evidence.note(&risingNumbers, false, "in %s, %s follows %s", p.name, r.Number, p.last.number)
	case mirror.CompareNumbers(r.Number, start) < 0 || end != "" && mirror.CompareNumbers(r.Number, end) > 0:
		p.evidence.note(&risingNumbers, false, "%s has the record %s, which is outside the range that ListShards shows", p.name, r.Number)
	default:
		p.evidence.add(&risingNumbers, contradiction{})
	}
	if r.ArrivedMs != 0 && r.ArrivedMs <= p.nowMs()+time.Minute.Milliseconds() {
		p.evidence.add(&arrivalTimes, contradiction{})
	} else {
		p.evidence.note(&arrivalTimes, false, "record %s of %s has no arrival time, or one in the future", r.Number, p.name)
	}
	if p.completeMs != 0 {
		p.testDelay(r)
	}
	p.pair = [2]fingerprint{p.last, fingerprintOf(r)}
	p.last = p.pair[1]
}

// testDelay tests a record that follows a response which was not behind.
func (p *sampler) testDelay(r mirror.Record) {
	const worstDelay = 5 * time.Minute // an older record was there, and the source has concealed it
	var c contradiction
	if age := time.Duration(p.nowMs()-r.ArrivedMs) * time.Millisecond; r.ArrivedMs < p.completeMs {
		c = contradiction{warning, fmt.Sprintf("%s returned a record that was %v old, after it had reported that there were no more", p.name, age.Round(time.Second)), honestEnd.remedy}
		if age > worstDelay {
			c.result, c.remedy = failed, cannotMirror
		}
	}
	p.evidence.add(&honestEnd, c)
}

// measure counts the records from a position on, until it has enough or reaches a time.
func (p *sampler) measure(ctx context.Context, from stream.From, untilMs int64, enough func(piece) bool) (piece, error) {
	const maxPages = 6
	got := piece{fromMs: from.TimestampMs, toMs: from.TimestampMs}
	if err := p.seek(ctx, from); err != nil {
		return got, err
	}
	for pages, empty, caughtUp := 0, 0, false; pages < maxPages && empty < maxEmptyPages; {
		page, err := p.read(ctx, 0, func(r mirror.Record) { got.add(r, untilMs) })
		if err != nil {
			return got, err
		}
		if page.Records > 0 {
			pages++
		} else if empty++; got.fromMs != 0 {
			got.toMs = max(got.toMs, min(p.nowMs()-page.BehindMs, untilMs))
		}
		// The first read continues after it has caught up, to see whether it really has.
		if page.Ended || page.CaughtUp && (caughtUp || from.Kind != stream.TrimHorizon) {
			got.toMs = untilMs
		}
		if caughtUp = page.CaughtUp; got.toMs == untilMs || !caughtUp && got.records > 0 && enough(got) {
			break
		}
	}
	if got.fromMs == 0 { // it has found no record
		got.fromMs = max(untilMs-int64(p.of.remote.RetentionHours)*time.Hour.Milliseconds(), p.of.remote.CreatedMs)
		got.toMs = max(got.toMs, got.fromMs)
	}
	return got, nil
}

// refine measures the shard's most recent records, and then wherever the estimate is least certain.
func (p *sampler) refine(ctx context.Context, shape *profile) error {
	const rateSpanMs = 5000 // spans several of a producer's batches
	begun := time.Now()
	at := func(ms int64) stream.From { return stream.From{Kind: stream.AtTimestamp, TimestampMs: ms} }
	got, err := p.measure(ctx, at(max(shape.endMs-recentMs, shape.pieces[0].toMs+1)), shape.endMs, func(got piece) bool { return got.toMs-got.firstMs >= rateSpanMs })
	for left := min(max(totalRefinements/len(p.of.remote.Shards)/len(p.of.streams), 1), maxRefinements); err == nil; left-- {
		shape.add(got)
		fromMs, untilMs, uncertain := shape.leastCertain()
		if !uncertain || left == 0 || time.Since(begun) > refineTime {
			break
		}
		got, err = p.measure(ctx, at(fromMs), untilMs, func(got piece) bool { return got.records >= 100 || got.bytes >= 100<<10 })
	}
	return err
}

// testEnd reads at the tip: a closed shard must end there, and an open one may get only new records.
func (p *sampler) testEnd(ctx context.Context) error {
	const closedReads, openReads = 5, 3
	if err := p.seek(ctx, stream.From{Kind: stream.Latest}); err != nil {
		return err
	}
	for atTip := 0; ; {
		page, err := p.read(ctx, 0, func(mirror.Record) {})
		if page.CaughtUp || !p.shard.Closed {
			atTip++
		}
		switch {
		case err != nil:
			return err
		case !p.shard.Closed && (page.Ended || atTip == openReads):
			return nil
		case page.Ended || atTip == closedReads:
			p.evidence.note(&closedShardsEnd, page.Ended, "%s is listed as closed, but a read of it does not end", p.name)
			return nil
		}
	}
}

// testResume reads the last records again, as a mirror does whenever it restarts.
func (p *sampler) testResume(ctx context.Context) error {
	pair := p.pair
	want := pair[:]
	if want[0].number == "" {
		want = want[1:]
	}
	retentionMs := int64(p.of.remote.RetentionHours) * time.Hour.Milliseconds()
	if want[0].arrivedMs < p.nowMs()-retentionMs+shardTime.Milliseconds() {
		return nil
	}
	got, complete, err := p.readFrom(ctx, stream.From{Kind: stream.AtSequence, Sequence: want[0].number}, len(want))
	switch {
	case definition.HasCode(err, stream.CodeInvalidArgument):
		p.evidence.note(&repeatableReads, false, "%s rejects the number of its own record: %s", p.name, definition.Text(err))
	case err != nil:
		return err
	case complete:
		same := len(got) >= len(want) && got[0] == want[0] && got[len(want)-1] == want[len(want)-1]
		p.evidence.note(&repeatableReads, same, "a read of %s from %s does not return the records that it had before", p.name, want[0].number)
	}
	return nil
}

// readFrom returns some records from a position on. complete is false if it has given up among empty pages.
func (p *sampler) readFrom(ctx context.Context, from stream.From, count int) (got []fingerprint, complete bool, err error) {
	err = p.seek(ctx, from)
	for pages := 0; err == nil && !complete && pages < maxEmptyPages; pages++ {
		var page kinesissource.Probed
		page, err = p.read(ctx, count, func(r mirror.Record) { got = append(got[:min(len(got), count)], fingerprintOf(r)) })
		complete = page.CaughtUp || len(got) >= count
	}
	return got, complete, err
}

// testReader lets the code that a mirror runs have a look, which applies rules of its own.
func (p *sampler) testReader(ctx context.Context) error {
	return persist(ctx, func() error {
		reader := p.of.Source.Kinesis.ForVerify().Open(p.of.remote.Stream, p.shard.Index, mirror.Place{}, p.of.Memory)
		defer reader.Close()
		for range 2 {
			page, err := reader.Next(ctx)
			if err != nil {
				return err
			}
			if page.CaughtUp {
				break
			}
		}
		p.evidence.add(&readable, contradiction{})
		return nil
	})
}
