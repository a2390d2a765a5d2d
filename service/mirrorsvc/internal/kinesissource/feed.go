package kinesissource

import (
	"context"
	"net/http"
	"time"

	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

const (
	// maxBatchBytes limits a response with records: 10 MiB in base64, and the other members of 10,000 records.
	maxBatchBytes = 20 << 20
	// readTimeout limits the wait for one such response.
	readTimeout = 30 * time.Second
)

// feed is a way to fetch a shard's records: polling or a subscription.
type feed interface {
	// next returns the next batch. It continues at target.at, or else at target.start, inclusive.
	next(ctx context.Context) (*batch, error)
	// rewind asks the feed to drop its position, if that is cheap.
	rewind()
	// close releases the feed's connection. A later call of next makes a new one.
	close()
}

// bookmark is a feed's position at the source. It can be many empty pages ahead of the last record.
type bookmark struct {
	token     string // a shard iterator or a continuation number; empty for none
	restarted bool   // the next record is target.last, unless it has expired
}

// target is the state that a reader shares with its feed.
type target struct {
	*remote
	shard   mirror.Shard
	current *summary
	last    string // the sequence number of the last record that was read; empty before the first
	at      bookmark
	// fromOldest makes a feed without a bookmark start at the oldest record, because last has expired.
	fromOldest bool
	skew       time.Duration // the source's clock minus ours; up to a second too low

	memory mirror.Budget
	held   int64
}

// start returns where a feed without a bookmark begins: at a number, or else at the oldest record.
func (t *target) start() (number string) {
	if t.fromOldest {
		return ""
	}
	return t.last
}

func (t *target) quota(operation string) quota { return quota{operation, t.name, t.shard.Index} }

// sourceMs converts a local time to the source's clock.
func (t *target) sourceMs(local time.Time) int64 { return local.Add(t.skew).UnixMilli() }

// horizonMs returns the arrival time before which records may have expired, given a retention.
func (t *target) horizonMs(retentionHours uint32) int64 {
	return t.sourceMs(time.Now().Add(time.Second)) - int64(retentionHours)*time.Hour.Milliseconds()
}

// nearHorizon reports whether a record has expired or will within a minute.
func (t *target) nearHorizon(arrivedMs int64) bool {
	return arrivedMs < t.horizonMs(t.current.RetentionPeriodHours)+time.Minute.Milliseconds()
}

// stuck reports whether a read looks like one from a number that has expired. The API does not say what happens
// then, and users report both an error and empty pages that never leave the start of the retention period.
func (t *target) stuck(b *batch, err error) bool {
	if err != nil {
		return awsjson.Is(err, "InvalidArgument")
	}
	return b.scanning() && t.nearHorizon(t.sourceMs(time.Now())-*b.MillisBehindLatest)
}

func (t *target) send(ctx context.Context, operation string, in input) (*http.Response, error) {
	response, err := t.source.client.Send(ctx, operation, in)
	if err == nil {
		if date, err := http.ParseTime(response.Header.Get("Date")); err == nil {
			t.skew = time.Until(date)
		}
	}
	return response, err
}

// hold replaces the reader's memory with enough for a response and its decoded records.
func (t *target) hold(ctx context.Context, responseBytes int64) error {
	t.keep(0)
	if err := t.memory.Acquire(ctx, 2*responseBytes); err != nil {
		return interrupted(err)
	}
	t.held = 2 * responseBytes
	return nil
}

// keep releases all but some bytes of the reader's memory.
func (t *target) keep(bytes int64) {
	if bytes < t.held {
		t.memory.Release(t.held - bytes)
		t.held = bytes
	}
}

// batch is the response of GetRecords or an event of SubscribeToShard.
type batch struct {
	Records                                       []record
	NextShardIterator, ContinuationSequenceNumber string
	MillisBehindLatest                            *int64
	ChildShards                                   []struct{}

	bytes     int       // of keys and data
	restarted bool      // the feed started at target.last, and every batch since was scanning
	full      bool      // it has as many records as were asked for
	asked     time.Time // the source made it after this time; zero if that is unknown
}

type record struct {
	SequenceNumber, PartitionKey, EncryptionType string
	ApproximateArrivalTimestamp                  timestamp
	Data                                         []byte
}

func decodeBatch(body []byte) (*batch, error) {
	b := &batch{}
	if err := awsjson.Decode(body, b); err != nil {
		return nil, err
	}
	if b.MillisBehindLatest == nil { // or "{}" would be the end of the shard
		return nil, unavailable("the source's response has no MillisBehindLatest")
	}
	for _, r := range b.Records {
		b.bytes += len(r.PartitionKey) + len(r.Data)
	}
	if len(b.Records) > mirror.MaxAppendRecords || b.bytes > mirror.MaxAppendBytes {
		return nil, stream.Errorf(stream.CodeUnavailable, "%w: %d records of %d bytes", awsjson.ErrTooLarge, len(b.Records), b.bytes)
	}
	return b, nil
}

func (b *batch) ended() bool { return b.NextShardIterator == "" && b.ContinuationSequenceNumber == "" }

// scanning reports whether b is one of the empty batches that AWS returns on its way to a record.
func (b *batch) scanning() bool { return len(b.Records) == 0 && !b.caughtUp() }

// caughtUp does not trust MillisBehindLatest in a full batch. It is always 0 from kinesalite, and it is 0
// from others if the next record arrived in the same millisecond.
func (b *batch) caughtUp() bool { return b.ended() || *b.MillisBehindLatest <= 0 && !b.full }
