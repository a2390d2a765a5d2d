// Package load puts records at a set rate, or as fast as they are taken, and tells how
// long each call took.
//
// With a rate the load is open-loop: calls are due at times that depend on nothing that
// is measured, and their latency counts from then. A call that had to wait because all
// callers were busy has waited, whoever was to blame; one that was due and never begun
// is told too. So a target that stalls can not hide it by holding up the load that would
// have noticed (what is called coordinated omission). Without a rate every caller puts as
// soon as it has its answer.
//
// It knows no protocol and no server: a Putter does the put, or a Sender that answers later, a Source makes the records, and
// a Recorder is told of each call. All time is that of package time, which testing/synctest
// replaces.
package load

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/client"
)

// Batch is the records of one call.
type Batch struct {
	Records []client.Record
	Bytes   int // of data and keys

	// Encoded is what a Putter made of the records, for the next time that they are put:
	// the source takes it away when it changes them.
	Encoded any
	// Stamped records are changed before they are put again.
	Stamped bool
}

// NewBatch is a batch of these records.
func NewBatch(records []client.Record) *Batch {
	b := &Batch{Records: records}
	for i := range records {
		b.Bytes += records[i].Size()
	}
	return b
}

// Putter puts batches. Any number of callers use it at a time.
type Putter interface {
	// Put returns when what could be stored is durable. There is a result for every record,
	// in order, or none and an error that is that of all. Nothing is tried twice.
	Put(ctx context.Context, b *Batch) ([]client.PutResult, error)
}

// Preparer is a Putter that can do a part of its work before a put is due.
type Preparer interface {
	// Prepare sets b.Encoded.
	Prepare(b *Batch)
}

// Source makes what is put.
type Source interface {
	// Next gives a caller its next batch, which is to be put at due. It is the caller's until
	// it asks again. Callers are numbered from 0, and each asks for one at a time.
	Next(caller int, due time.Time) *Batch
}

// Call is a put that has ended.
type Call struct {
	Caller  int
	Batch   *Batch
	Results []client.PutResult // as Put returned them
	Err     error
	Ended   time.Time
	Latency time.Duration // since it was due, or without a rate since it began
	Took    time.Duration // since it was sent
}

// Recorder is told what came of the load, by any number of callers at a time.
type Recorder interface {
	Ended(c *Call)
	// Missed tells of calls that were due, at about the same time, and not begun when the load ended.
	Missed(at time.Time, waited time.Duration, calls, records int64)
}
