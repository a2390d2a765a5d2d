package delivery

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/setaside"
)

// Open makes the route of one version of a delivery stream.
type Open func(s *Stream, version int, d *definition.Definition) (*Route, error)

// Route is the way that batches take. It is used by any goroutine.
type Route struct {
	// Backup gets the records as they came, before anything else happens; nil for none.
	Backup destination.Destination
	Stages []destination.Stage
	// Parts splits a record as Stages do, with the same IDs; nil if they split nothing.
	Parts func(destination.Record) []destination.Record
	To    destination.Destination
	// Kind is the category of what the destination does not take, http-endpoint-failed for
	// example.
	Kind string
	// Retry is for how long a batch is tried before what has not arrived is set aside; Forever
	// is for as long as there are its records.
	Retry time.Duration
	// Aside is where records are set aside; nil only if none can fail.
	Aside Aside
	// Failures finds what was set aside before; nil: nothing does.
	Failures *setaside.Output
	// Patience is how long one attempt may take beside the time that the bytes need; 0 is a minute.
	Patience time.Duration
	// Close lets go of connections; it may be nil. Batches may still be on their way by a route
	// whose version is long over: they fail, and come again.
	Close func()
	// WholeBatches makes a retry send all records of a batch, including those that have arrived.
	// It is for destinations that deduplicate by batch.
	WholeBatches bool
	// RecordByRecord is for destinations that store records before they have seen the whole batch, and report
	// every one that they have not stored. If the batch cannot be completed, they see it end early instead
	// of an error, so that the next attempt can leave out what has arrived. Retry must not be Forever.
	RecordByRecord bool
	// Authorize, if set, precedes each attempt. While it fails, the batch waits and is not dead-lettered.
	Authorize func() error
}

func (r *Route) close() {
	if r.Close != nil {
		r.Close()
	}
}

// Aside is where records are set aside: a setaside.Output, or what stands before one.
type Aside interface {
	Put(ctx context.Context, b *destination.Batch, failed []destination.Failure, t setaside.Try) error
}

// Forever is a Route that sets nothing aside that could still arrive.
const Forever time.Duration = -1
