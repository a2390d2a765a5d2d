// Package producer writes records to a stream asynchronously. It batches records, applies
// backpressure, preserves the order of each partition key, and retries without creating duplicates.
//
// # Batching and ordering
//
// Each shard has a few lanes, and keys are assigned to lanes by hash. A lane has one batch in
// flight and sends the next only when it knows the outcome. Meanwhile, new records accumulate in
// the next batch. An idle producer therefore adds no latency, and a busy one sends large batches.
// By default, a shard with a backlog gets more lanes until that is gone.
//
// # Deduplication
//
// If a response is lost, the producer resends the batch and the shard deduplicates it, even after a
// leader change. After a split or merge, the closed shard reports whether it stored the last batch.
// Records that it did not store go to the child shards ahead of any later records, so each key
// stays in order.
//
// In two cases the producer cannot determine the outcome. A record fails with
// stream.CodeUnknownOutcome if Config.Timeout expires, or Close gives up, while its batch is
// unconfirmed. It fails with stream.CodeForgotten if the shard's deduplication state has expired,
// which normally takes an hour without a connection.
//
// # Throttling
//
// When a shard is at its quota, its lanes send smaller batches until the shard takes them, so the
// producer gets a share of the shard next to other writers.
//
// # Recreated streams
//
// Like client.Client.Put, a producer writes to whichever stream has its name. Records fail with
// stream.CodeNotFound while there is none, and then go to the shards of the new stream.
//
// # Permissions
//
// When the cluster enforces policies, a producer needs permission to put records and to list
// shards. With Config.AtLeastOnce, it needs only the first.
package producer
