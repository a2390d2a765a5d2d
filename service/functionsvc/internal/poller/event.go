package poller

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service/functionsvc/internal/invoker"
	"github.com/runnel-io/runnel/service/functionsvc/internal/mapping"
	"github.com/runnel-io/runnel/stream"
)

const (
	eventPrefix, eventSuffix = `{"Records":[`, `]}`
	maxBatchBytes            = invoker.MaxPayloadBytes - len(eventPrefix) - len(eventSuffix)

	recordPrefix   = `{"kinesis":{`
	sequencePrefix = `"sequenceNumber":"`
)

// record is an element of an event's Records.
type record struct {
	position  stream.Position
	arrivedMs int64
	json      []byte // with a trailing comma
}

// sequence returns the sequence number, which is the first member.
func (r record) sequence() string {
	number, _, _ := bytes.Cut(r.json[len(recordPrefix)+len(sequencePrefix):], []byte{'"'})
	return string(number)
}

// event returns the event for a batch. members follow Records, and each begins with a comma.
func event(batch []record, members []byte) []byte {
	var size tally
	for _, r := range batch {
		size.add(r)
	}
	b := append(make([]byte, 0, len(eventPrefix)+size.bytes+len(members)+len(eventSuffix)), eventPrefix...)
	for _, r := range batch {
		b = append(b, r.json...)
	}
	b = append(bytes.TrimSuffix(b, []byte{','}), ']')
	return append(append(b, members...), '}')
}

// encoder writes the records of one shard as Lambda does.
type encoder struct {
	source []byte // the members that all records share, and eventID up to its sequence number
	prefix string // of the stream's own sequence numbers
}

func newEncoder(m *mapping.Mapping, shard, identityARN string) encoder {
	return encoder{source: fmt.Appendf(nil,
		`,"eventSource":"aws:kinesis","eventVersion":"1.0","eventName":"aws:kinesis:record","invokeIdentityArn":%s,"awsRegion":%s,"eventSourceARN":%s,"eventID":"%s:`,
		quote(identityARN), quote(m.Function.Region), quote(m.StreamARN), shard)}
}

func quote(s string) []byte {
	b, _ := json.Marshal(s) // a string always encodes
	return b
}

// fixedBytes is enough for the names, numbers and punctuation that encoder.source does not hold.
const fixedBytes = 288

func (e encoder) record(stamp stream.Stamp, r stream.Record) record {
	key := quote(r.PartitionKey)
	b := make([]byte, 0, fixedBytes+len(e.source)+len(key)+base64.StdEncoding.EncodedLen(len(r.Data)))
	b, sequence := e.appendStamp(append(b, recordPrefix...), stamp, key)
	b = base64.StdEncoding.AppendEncode(append(b, `,"data":"`...), r.Data)
	b = e.appendSource(append(b, `"}`...), sequence)
	return record{stamp.Sequence.Position, stamp.ArrivedMs, append(b, ',')}
}

// metadata returns a record as filters see it: without data, and with all members at the top level.
func (e encoder) metadata(stamp stream.Stamp, r stream.Record) []byte {
	key := quote(r.PartitionKey)
	b := make([]byte, 0, fixedBytes+len(e.source)+len(key))
	return e.appendSource(e.appendStamp(append(b, '{'), stamp, key))
}

func (e encoder) appendStamp(b []byte, stamp stream.Stamp, quotedKey []byte) (_, sequence []byte) {
	start := len(b) + len(sequencePrefix)
	if b = append(b, sequencePrefix...); stamp.Origin != nil { // as the Kinesis API shows the record
		b, stamp.ArrivedMs = append(b, stamp.Origin.Number...), stamp.Origin.ArrivedMs
	} else {
		b = stamp.Sequence.AppendTo(append(b, e.prefix...))
	}
	sequence = b[start:]
	b = append(append(b, `","kinesisSchemaVersion":"1.0","partitionKey":`...), quotedKey...)
	return fmt.Appendf(b, `,"approximateArrivalTimestamp":%d.%03d`, stamp.ArrivedMs/1000, stamp.ArrivedMs%1000), sequence
}

func (e encoder) appendSource(b, sequence []byte) []byte {
	return append(append(append(b, e.source...), sequence...), `"}`...)
}

// firstFailure reads a partial batch response, and returns the index of the first record that it names,
// or len(batch) if it names none. An invalid response fails the whole batch.
func firstFailure(response []byte, batch []record) (int, error) {
	var body struct{ BatchItemFailures json.RawMessage }
	switch response = bytes.TrimSpace(response); {
	case len(response) == 0, string(response) == `""`, string(response) == `[]`:
	case json.Unmarshal(response, &body) != nil:
		return 0, errors.New("the response is not a JSON object")
	}
	first := len(batch)
	items := json.NewDecoder(bytes.NewReader(body.BatchItemFailures)) // a slice of 2 million "{}" would be large
	if token, _ := items.Token(); token == nil {
		return first, nil
	} else if token != json.Delim('[') {
		return 0, errors.New("batchItemFailures is not a list")
	}
	for items.More() {
		var item struct{ ItemIdentifier string }
		err := items.Decode(&item)
		i, found := slices.BinarySearchFunc(batch, item.ItemIdentifier, func(r record, id string) int { return mirror.CompareNumbers(r.sequence(), id) })
		if err != nil || !found {
			return 0, errors.New("an itemIdentifier is missing, or is not the sequence number of a record in the batch")
		}
		first = min(first, i)
	}
	return first, nil
}
