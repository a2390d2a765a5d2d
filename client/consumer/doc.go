// Package consumer reads a stream as a member of a consumer group. The members divide the stream's
// shards among themselves, so each record goes to one member. It takes the place of the Kinesis
// Client Library.
//
//	c, err := client.New("")
//	if err != nil { ... }
//	defer c.Close()
//	billing, err := consumer.New(c, "orders", "billing")
//	if err != nil { ... }
//	err = billing.Run(ctx, func(ctx context.Context, r consumer.Record) error {
//		return bill(ctx, r.Data)
//	})
//
// Run joins the named group, creating it if necessary, and processes records until ctx is canceled.
// Shards are rebalanced when members join or leave and when the stream is resharded. The cluster
// stores leases and checkpoints, so there is no lease table to set up.
//
// # Ordering
//
// Records of one shard are processed sequentially and in order; different shards are processed
// concurrently. After a reshard, a child shard starts only when all of its parents are finished,
// even if other members owned them. Records with the same partition key are therefore processed in
// the order in which they were stored.
//
// # Aggregated and compressed records
//
// Handlers receive the records that were passed to the producer. The consumer deaggregates records
// written by package producer or the Kinesis Producer Library, and decompresses records that
// package producer compressed. An aggregated record is checkpointed as a unit: if its shard moves
// to another member partway through, all records in it are processed again. See [WithPacked].
//
// # Delivery guarantee
//
// Delivery is at least once. A record counts as processed when the handler returns nil. The
// consumer stores a checkpoint every second ([WithCheckpoints]), when it hands a shard over, and
// when Run returns, so a clean handover or shutdown causes no duplicates.
//
// If a member crashes, or cannot reach the cluster for longer than its session timeout
// ([WithSession]), other members process the records after its last checkpoint again. Records that
// expire before the group gets to them are skipped; see [OnExpired].
//
// If the handler only starts asynchronous work, use [WithManualCheckpoints]. A record then counts
// as processed only after a call to [Record.Checkpoint]. A dead-lettered record counts as processed
// once all earlier records do.
//
// # One handler per shard
//
// A handler's context ends before another member can get its shard. When no heartbeat has
// succeeded for almost the session timeout, the consumer cancels its handlers with a
// stream.CodeFenced error as the cause, and starts no others. If it turns out to still own the
// shard, the interrupted record is handled again. A handler that ignores its context, or whose
// process is frozen, can still overlap with its successor, but its checkpoints are rejected.
//
// # Handler errors
//
// If the handler returns an error or panics, the record is retried with exponential backoff ([WithRetry])
// while later records of the shard wait. After the last attempt, Run returns a [*HandlerError].
// With [WithDeadLetters], the record is written to a dead-letter stream instead, and the shard
// continues.
//
// # Resource use
//
// Each owned shard uses one goroutine, one subscription and up to [WithCredit] bytes of buffered
// records. The consumer sends a heartbeat every few seconds and batches the checkpoints of all its
// shards.
package consumer
