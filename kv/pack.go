package kv

import (
	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/kv/internal/eventform"
	"github.com/runnel-io/runnel/stream"
)

// MaxPackedRecords is the most records that Pack puts into one event.
const MaxPackedRecords = eventform.MaxPackedRecords

// Pack returns events that put records into a stream. Small consecutive records with the same
// partition key share an event, and still arrive as separate records.
func Pack(streamName string, records []stream.Record) []Event {
	var events []Event
	for len(records) > 0 {
		event, n := eventform.Pack(records)
		events, records = append(events, Event{streamName, event.PartitionKey, event.Data}), records[n:]
	}
	return events
}

// Sealed returns an event that is stored encrypted, and that puts the same records as e. It may be
// committed only at format version 6 or later. Only the node's own services have keys.
func (e Event) Sealed(key *envelope.Key) (Event, error) {
	if err := e.checkPlain(); err != nil { // the leader cannot check it
		return Event{}, err
	}
	return Event{Stream: e.Stream, Data: eventform.Seal(key, e.Stream, e.record()).Data}, nil
}
