package client

import (
	"time"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// From is a starting position in a shard. The zero value is Horizon.
type From struct {
	kind     runnelv1.From_Kind
	sequence string
	ms       int64
	position stream.Position
}

// Horizon starts at the oldest retained record, like TRIM_HORIZON in Kinesis.
func Horizon() From { return From{} }

// Latest starts after the record that is newest when reading begins.
func Latest() From { return From{kind: runnelv1.From_KIND_LATEST} }

// At starts at the record with the given sequence number.
func At(s stream.Sequence) From { return AtText(s.String()) }

// After starts after the record with the given sequence number.
func After(s stream.Sequence) From { return AfterText(s.String()) }

// AtText is like At, for a sequence number in decimal form.
func AtText(sequence string) From {
	return From{kind: runnelv1.From_KIND_AT_SEQUENCE, sequence: sequence}
}

// AfterText is like After, for a sequence number in decimal form.
func AfterText(sequence string) From {
	return From{kind: runnelv1.From_KIND_AFTER_SEQUENCE, sequence: sequence}
}

// AtTime starts at the first record that arrived at or after t.
func AtTime(t time.Time) From {
	return From{kind: runnelv1.From_KIND_AT_TIMESTAMP, ms: t.UnixMilli()}
}

// AtPosition starts at the first record at or after position p. Use it to resume from
// Subscription.Position or a checkpoint.
func AtPosition(p stream.Position) From {
	return From{kind: runnelv1.From_KIND_AT_POSITION, position: p}
}

// Position returns the position passed to AtPosition, or 0 for any other kind of From.
func (f From) Position() stream.Position { return f.position }

// Time returns the time passed to AtTime. ok is false for any other kind of From.
func (f From) Time() (t time.Time, ok bool) {
	return time.UnixMilli(f.ms), f.kind == runnelv1.From_KIND_AT_TIMESTAMP
}

func fromMessage(m *runnelv1.From) From {
	return From{kind: m.GetKind(), sequence: m.GetSequence(), ms: m.GetTimestampMs(), position: stream.Position(m.GetPosition())}
}

func (f From) message() *runnelv1.From {
	kind := f.kind
	if kind == runnelv1.From_KIND_UNSPECIFIED {
		kind = runnelv1.From_KIND_TRIM_HORIZON
	}
	return &runnelv1.From{Kind: kind, Sequence: f.sequence, TimestampMs: f.ms, Position: uint64(f.position)}
}

// filter chooses the shards that have something to read from the place on.
func (f From) filter() ShardFilter {
	switch f.kind {
	case runnelv1.From_KIND_LATEST:
		return ShardFilter{Kind: FilterAtLatest}
	case runnelv1.From_KIND_AT_TIMESTAMP:
		return ShardFilter{Kind: FilterFromTimestamp, Time: time.UnixMilli(f.ms)}
	case runnelv1.From_KIND_UNSPECIFIED, runnelv1.From_KIND_TRIM_HORIZON:
		return ShardFilter{Kind: FilterFromTrimHorizon}
	}
	return ShardFilter{}
}
