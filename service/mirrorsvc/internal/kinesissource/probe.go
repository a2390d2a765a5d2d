package kinesissource

import (
	"context"
	"errors"
	"time"

	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// Probe reads a shard from any position, within the share of its quotas. Unlike a reader, it does not check
// the records, and never registers a consumer. One goroutine may use it.
type Probe struct {
	poller   *poller
	iterator string
}

// Probed is the result of one GetRecords, without its records.
type Probed struct {
	Records, Bytes               int
	Encrypted                    bool
	CaughtUp, Ended, HasChildren bool
	BehindMs                     int64
	// CompleteMs is what a reader would report: no later record may have an earlier arrival time. It can be 0.
	CompleteMs int64
	Took       time.Duration
}

// Probe returns a Probe, which has no position yet.
func (s *Source) Probe(name string, shard uint32, memory mirror.Budget) *Probe {
	return &Probe{poller: newPoller(&target{remote: s.remote(name), shard: mirror.Shard{Index: shard}, current: &summary{}, memory: memory}, s.cfg.Share)}
}

// Skew returns the source's clock minus the local one, which can be a second too low. It is 0 until a
// response to Read has had a date.
func (p *Probe) Skew() time.Duration { return p.poller.skew }

// Seek calls GetShardIterator.
func (p *Probe) Seek(ctx context.Context, from stream.From) error {
	poller := p.poller
	in := input{"StreamName": poller.name, "ShardId": stream.ShardName(poller.shard.Index), "ShardIteratorType": from.Kind.String()}
	if from.Sequence != "" {
		in["StartingSequenceNumber"] = from.Sequence
	}
	if from.Kind == stream.AtTimestamp {
		in["Timestamp"] = float64(from.TimestampMs) / 1000
	}
	var out struct{ ShardIterator string }
	err := poller.source.pacer.do(ctx, poller.quota("GetShardIterator"), poller.interval(), func() error {
		return poller.source.client.Do(ctx, "GetShardIterator", in, &out)
	})
	if p.iterator = out.ShardIterator; err == nil && out.ShardIterator == "" {
		return unavailable("the source's response has no ShardIterator")
	}
	return err
}

// Read calls GetRecords, and visit for each record, whose data is valid only during that call. A limit of 0
// asks for as many records as a reader would. After an error, the position is unchanged.
func (p *Probe) Read(ctx context.Context, limit int, visit func(mirror.Record)) (Probed, error) {
	poller := p.poller
	defer poller.keep(0)
	if limit == 0 {
		limit = poller.limit
	}
	b, err := poller.get(ctx, p.iterator, limit)
	if err != nil {
		return Probed{}, err
	}
	page := Probed{
		Records: len(b.Records), Bytes: b.bytes, CaughtUp: b.caughtUp(), Ended: b.ended(), HasChildren: len(b.ChildShards) > 0,
		BehindMs: *b.MillisBehindLatest, Took: time.Since(b.asked),
	}
	if page.CaughtUp {
		page.CompleteMs = poller.sourceMs(b.asked.Add(-visibilityDelay))
	}
	if p.iterator = b.NextShardIterator; len(b.Records) > 0 {
		poller.adjustLimit(b)
	}
	for _, r := range b.Records {
		page.Encrypted = page.Encrypted || encrypted(r.EncryptionType)
		visit(mirror.Record{Record: stream.Record{PartitionKey: r.PartitionKey, Data: r.Data}, Number: r.SequenceNumber, ArrivedMs: r.ApproximateArrivalTimestamp.ms()})
	}
	return page, nil
}

// ReadRate returns the bytes a second at which the mirror would read one shard, given the size of its
// records and the time that a read takes.
func (s *Source) ReadRate(recordBytes float64, took time.Duration) float64 {
	if s.cfg.Consumer != "" {
		return readBytesPerSec
	}
	const sampled = maxLimit / limitGrowth
	p := newPoller(&target{}, s.cfg.Share)
	p.limit = maxLimit
	p.adjustLimit(&batch{Records: make([]record, sampled), bytes: int(sampled * recordBytes)})
	return min(readBytesPerSec*s.cfg.Share, float64(p.limit)*recordBytes/max(p.interval(), took).Seconds())
}

// Right is an operation that a mirror needs.
type Right struct {
	Operation string
	Try       func(context.Context) error
}

// ErrUntried is the result of a Right that needs the response of an earlier one, which has failed.
var ErrUntried = errors.New("an earlier call has failed")

// Rights returns the operations on a stream that change nothing, in the order in which to try them.
func (s *Source) Rights(name string, memory mirror.Budget) []Right {
	var arn string
	var probe *Probe
	r := s.remote(name)
	withARN := func(operation string, in input, harmless ...string) Right {
		return Right{operation, func(ctx context.Context) error {
			if arn == "" {
				return ErrUntried
			}
			in["StreamARN"] = arn
			if err := r.call(ctx, operation, in, nil); !awsjson.Is(err, harmless...) {
				return err
			}
			return nil
		}}
	}
	rights := []Right{
		{"DescribeStreamSummary", func(ctx context.Context) error {
			described, err := r.summary(ctx, fresh)
			if err == nil {
				arn = described.StreamARN
			}
			return err
		}},
		{"ListShards", func(ctx context.Context) error {
			shards, err := r.listShards(ctx, fresh)
			if len(shards) > 0 {
				probe = s.Probe(name, shards[len(shards)-1].Index, memory)
			}
			return err
		}},
		{"ListTagsForStream", func(ctx context.Context) error {
			_, err := r.tags(ctx)
			return err
		}},
		{"GetResourcePolicy", func(ctx context.Context) error {
			if arn == "" {
				return ErrUntried
			}
			_, err := r.resourcePolicy(ctx, arn)
			return err
		}},
		withARN("ListStreamConsumers", input{}, "UnknownOperation"),
		{"GetShardIterator", func(ctx context.Context) error {
			if probe == nil {
				return ErrUntried
			}
			return probe.Seek(ctx, stream.From{Kind: stream.TrimHorizon})
		}},
		{"GetRecords", func(ctx context.Context) error {
			if probe == nil || probe.iterator == "" {
				return ErrUntried
			}
			_, err := probe.Read(ctx, 1, func(mirror.Record) {})
			return err
		}},
	}
	if s.cfg.Consumer != "" {
		rights = append(rights, withARN("DescribeStreamConsumer", input{"ConsumerName": s.cfg.Consumer}, "ResourceNotFound"))
	}
	return rights
}
