package kinesissource

import (
	"context"
	"errors"
	"time"

	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// The quotas of a shard, which all its polling readers share.
const (
	readsPerSec     = 5
	readBytesPerSec = 2 << 20
)

// limitGrowth bounds the step from one Limit to the next, since a few records say little about the size of many.
const limitGrowth = 10

// maxLimit leaves room for a repeated record.
const maxLimit = stream.MaxReadRecords - 1

// poller is the feed that calls GetRecords.
//
// A response of n bytes blocks all readers of the shard for n / 2 MiB seconds, so keeping to an average
// is not enough: responses must be small too. GetRecords can limit only the number of records, so
// the poller derives Limit from the sizes that it has seen.
type poller struct {
	*target
	share     float64
	limit     int
	idleUntil time.Time
}

func newPoller(t *target, share float64) *poller { return &poller{target: t, share: share, limit: 1} }

func (p *poller) rewind() { p.at.token = "" }
func (p *poller) close()  {}

func (p *poller) interval() time.Duration { return seconds(1 / (readsPerSec * p.share)) }

func (p *poller) next(ctx context.Context) (*batch, error) {
	if err := retry.Wait(ctx, time.Until(p.idleUntil)); err != nil {
		return nil, interrupted(err)
	}
	for renewed, shrunk := false, false; ; {
		if err := p.ensureIterator(ctx); err != nil {
			return nil, err
		}
		limit := p.limit
		b, err := p.read(ctx)
		switch {
		case awsjson.Is(err, "ExpiredIterator", "InvalidArgument") && !renewed:
			p.at.token, renewed = "", true
			continue
		case errors.Is(err, awsjson.ErrTooLarge) && limit > 1: // emulators ignore the limit of 10 MiB
			p.limit, shrunk = max(limit/limitGrowth, 1), true
			continue
		case err != nil:
			return nil, err
		}
		p.adjustLimit(b)
		if p.last == "" && b.full && p.limit > 2*limit && !shrunk && p.nearHorizon(b.Records[0].ApproximateArrivalTimestamp.ms()) {
			// The oldest records expire while we read. After a first page this small, the next would be gone.
			continue
		}
		return p.advance(ctx, b)
	}
}

// advance moves the iterator past b.
func (p *poller) advance(ctx context.Context, b *batch) (*batch, error) {
	if b.caughtUp() {
		// Polling once a second leaves calls for a verification on another node.
		p.idleUntil = b.asked.Add(seconds(min(max(defaultShare/p.share, 0.2), 1)))
	}
	if p.last == "" && len(b.Records) == 0 && !b.ended() && p.current.mayBeKinesalite() {
		return p.awaitFirstRecord(ctx, b)
	}
	b.restarted, p.at.token = p.at.restarted, b.NextShardIterator
	p.at.restarted = b.scanning() && p.at.restarted
	return b, nil
}

// awaitFirstRecord handles an empty shard of kinesalite, whose next iterator skips a first record that
// was being stored during the read. That iterator is therefore used only to find the end of the shard.
func (p *poller) awaitFirstRecord(ctx context.Context, empty *batch) (*batch, error) {
	later, err := p.get(ctx, empty.NextShardIterator, 1)
	if err != nil {
		return nil, err
	}
	more := len(later.Records) > 0
	if later.ended() {
		again, err := p.get(ctx, p.at.token, 1)
		if err != nil {
			return nil, err
		}
		if more = more || len(again.Records) > 0; !more {
			return later, nil
		}
	}
	empty.full = more
	return empty, nil
}

func (p *poller) adjustLimit(b *batch) {
	if len(b.Records) == 0 {
		if p.current.mayBeKinesalite() {
			p.limit = maxLimit // its expired records count against the limit, although it does not return them
		}
		return
	}
	pageBytes := readBytesPerSec / readsPerSec * min(max(p.share, 1), 4)
	fitting := int(pageBytes * float64(len(b.Records)) / float64(max(b.bytes, 1)))
	p.limit = max(min(fitting, max(p.limit, len(b.Records)*limitGrowth), maxLimit), 1)
}

func (p *poller) ensureIterator(ctx context.Context) error {
	if p.at.token != "" {
		return nil
	}
	in := input{"StreamName": p.name, "ShardId": stream.ShardName(p.shard.Index), "ShardIteratorType": "TRIM_HORIZON"}
	if p.start() != "" {
		in["ShardIteratorType"], in["StartingSequenceNumber"] = "AT_SEQUENCE_NUMBER", p.last
	}
	var out struct{ ShardIterator string }
	err := p.source.pacer.do(ctx, p.quota("GetShardIterator"), p.interval(), func() error {
		return p.source.client.Do(ctx, "GetShardIterator", in, &out)
	})
	if err == nil && out.ShardIterator == "" {
		return unavailable("the source's response has no ShardIterator")
	}
	p.at.token, p.at.restarted = out.ShardIterator, p.last != ""
	return err
}

func (p *poller) read(ctx context.Context) (*batch, error) {
	if p.at.restarted {
		return p.get(ctx, p.at.token, p.limit+1) // the first record is a repeat
	}
	return p.get(ctx, p.at.token, p.limit)
}

// get calls GetRecords in its turn, and delays the shard's next call by what the bytes cost.
func (p *poller) get(ctx context.Context, iterator string, limit int) (b *batch, err error) {
	p.keep(0)
	q := p.quota("GetRecords")
	err = p.source.pacer.do(ctx, q, p.interval(), func() (err error) {
		asked := time.Now()
		if b, err = p.receive(ctx, input{"ShardIterator": iterator, "Limit": limit}); err == nil {
			b.asked, b.full = asked, len(b.Records) >= limit
			cost := seconds(float64(b.bytes) / (readBytesPerSec * p.share))
			p.source.pacer.reserve(q, max(cost-max(p.interval(), time.Since(asked)), 0))
		}
		return err
	})
	return b, err
}

func (p *poller) receive(ctx context.Context, in input) (*batch, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	response, err := p.send(ctx, "GetRecords", in)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	size := response.ContentLength
	if size < 0 || size > maxBatchBytes {
		size = maxBatchBytes
	}
	if err := p.hold(ctx, size); err != nil {
		return nil, err
	}
	body, err := awsjson.ReadBody(response, maxBatchBytes)
	if err != nil {
		return nil, err
	}
	p.keep(2 * int64(len(body)))
	return decodeBatch(body)
}
