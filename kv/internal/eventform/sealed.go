package eventform

import (
	"bytes"
	"context"

	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/stream"
)

// sealedMark begins the data of a sealed event, which holds another event in an envelope. As a packed
// event it would have no records, so the two forms cannot be confused.
const sealedMark = "\x00\x00"

// SealOverhead is the most bytes that Seal adds. Two are for the length of the partition key.
const SealOverhead = len(sealedMark) + envelope.MaxOverhead + 2

// Seal encrypts a valid event for a stream.
func Seal(key *envelope.Key, streamName string, event stream.Record) stream.Record {
	plain := append(appendField(make([]byte, 0, event.Size()+2), event.PartitionKey), event.Data...)
	return stream.Record{Data: append([]byte(sealedMark), key.Seal(plain, []byte(streamName))...)}
}

// IsSealed reports whether an event has the sealed form.
func IsSealed(event stream.Record) bool {
	return event.PartitionKey == "" && len(event.Data) > envelope.CipherOverhead && bytes.HasPrefix(event.Data, []byte(sealedMark))
}

// Open returns the event in a sealed one, which Unpack accepts, and any other event unchanged.
func Open(ctx context.Context, keys *envelope.Keys, streamName string, event stream.Record) (stream.Record, error) {
	if !IsSealed(event) {
		return event, nil
	}
	plain, err := keys.Open(ctx, event.Data[len(sealedMark):], []byte(streamName))
	if err != nil {
		return stream.Record{}, err
	}
	r := varint.NewReader(plain)
	inner := stream.Record{PartitionKey: r.Text(), Data: r.Rest()}
	if _, ok := Unpack(make([]stream.Record, 0, MaxPackedRecords), inner); !ok || r.Failed() {
		return stream.Record{}, envelope.ErrInvalid
	}
	return inner, nil
}
