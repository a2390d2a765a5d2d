package destination

import (
	"context"
	"fmt"
	"iter"

	"github.com/runnel-io/runnel/stream"
)

// Record is a record as its user made it, on its way. Nobody modifies its data.
type Record struct {
	ID

	Data         []byte
	PartitionKey string
	ArrivedMs    int64 // milliseconds since 1970
	// Unopened means that Data may still be compressed by its producer, because it lies past the
	// limit on expansion. Only backups and the error output get such a record.
	Unopened bool

	// What processors have found out about it.
	Keys  map[string]string // for the expressions of a prefix, as "partitionKeyFromQuery:customer"
	Table *Table            // that it is meant for
	Row   any               // its content, for the format that objects are written in
}

// ID tells a record from all others of its stream. It is the same whenever the record comes.
type ID struct {
	Sequence stream.Sequence // of the record of the stream that it was in
	Sub      int             // its place there, if its producer packed several into one
	Part     int             // its place, from 1, among what a processor split that into; else 0
}

// String is the sequence number and the place, as Firehose writes it.
func (id ID) String() string {
	if id.Part == 0 {
		return fmt.Sprintf("%s.%d", id.Sequence, id.Sub)
	}
	return fmt.Sprintf("%s.%d.%d", id.Sequence, id.Sub, id.Part)
}

// Table is a place in a database.
type Table struct {
	Database, Name string
	Operation      string // insert, update or delete; "" is insert
}

// Records are records in order. An error ends them: what has come before it is then not all.
type Records = iter.Seq2[Record, error]

// Stage is what happens to records on their way to the destination. It returns what goes on,
// and tells fail what does not for its own fault. Dropping one is no failure. It holds few
// records at a time, whatever their number.
type Stage func(ctx context.Context, in Records, fail func(Failure)) Records

// Groups gives records by as many as a request takes: up to so many, and so many bytes of data,
// but at least one.
func Groups(in Records, most, mostBytes int) iter.Seq2[[]Record, error] {
	return func(yield func([]Record, error) bool) {
		var group []Record
		bytes := 0
		for r, err := range in {
			if err != nil {
				yield(nil, err)
				return
			}
			if len(group) > 0 && (len(group) == most || bytes+len(r.Data) > mostBytes) {
				if !yield(group, nil) {
					return
				}
				group, bytes = nil, 0
			}
			group = append(group, r)
			bytes += len(r.Data)
		}
		if len(group) > 0 {
			yield(group, nil)
		}
	}
}
