// Package queue uses a stream as a work queue. Any number of processes receive its records, each
// record goes to one of them at a time, and a record returns until it is acknowledged or becomes a
// dead letter.
//
//	err := queue.New(c, "thumbnails").Work(ctx, func(ctx context.Context, r queue.Record) error {
//		return resize(ctx, r.Data)
//	})
//
// [Queue.Work] receives, acknowledges and retries for you. [Queue.Receive] and [Queue.Ack] give
// direct control, and [Queue.DeadLetters] reaches the records that failed too often.
//
// Delivery is at least once and in no particular order. If records with the same key must be
// processed in order, use package consumer.
package queue
