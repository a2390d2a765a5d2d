package consumer

import (
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

// WithFilter makes the server send only the records that match a pattern; see client.WithFilter.
// Checkpoints advance over the others. The handler gets all records of an aggregate in which one matches.
//
// The consumer that creates the group sets its filter. Run fails with stream.CodeInvalidArgument if the group
// has another filter, or has one and the consumer has none. Use client.Client.SetGroupFilter to change it.
func WithFilter(pattern string) Option { return func(o *config) { o.filter = pattern } }

// OnSkipped calls report, from several goroutines, with counts of the records that the filter has skipped.
// Use it to notice records that are not JSON.
func OnSkipped(report func(client.Skipped)) Option { return func(o *config) { o.onSkipped = report } }

// skipTo moves the checkpoint over records that the handler will never get, if all earlier ones are processed.
// Otherwise a later call does, because even an idle shard has a batch every few seconds.
func (r *reader) skipTo(next stream.Position) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.done.count == r.count {
		r.done.next = max(r.done.next, next)
	}
}
