// Package client is the Go client for Runnel. It manages streams and writes, reads and subscribes
// to records over gRPC.
//
// With an empty address, the client connects to a local `runnel dev`:
//
//	c, err := client.New("")
//	if err != nil { ... }
//	defer c.Close()
//	err = c.CreateStream(ctx, "clicks", client.StreamSpec{Shards: 4})
//	_, err = c.WaitActive(ctx, "clicks")
//	seq, err := c.Put(ctx, "clicks", client.Record{PartitionKey: "user-7", Data: []byte("hello")})
//
// A [Client] is safe for concurrent use. Concurrent calls to [Client.Put] are batched into shared
// requests, so it is efficient to put single records from many goroutines. A lone Put is sent
// immediately.
//
// # Errors and retries
//
// Calls fail with a [*stream.Error]. Its Code identifies the failure, and Retryable reports whether
// the same call may succeed later. The client retries retryable errors that guarantee nothing was
// stored, with jittered backoff, within the deadline and a client-wide retry budget; see
// [RetryPolicy].
//
// If the connection or the leader is lost before the response arrives, a put fails with
// [stream.CodeUnknownOutcome]. A retry could store the record twice, so the client leaves the
// decision to the caller unless [WithRetryUnknown] is set.
//
// # Clusters
//
// The client needs the address of one running node. Any call discovers the others. Writes and reads
// go directly to each shard's leader. If it cannot reach a leader, another node forwards the
// request. See [New] and [WithGivenNodes].
//
// # Reading
//
// [Client.Subscribe] streams one shard. [Client.Follow] streams all shards, and reads parents
// before their children after a reshard. Both reconnect after a transient failure and resume at the
// next record. [AsConsumer] reads as an enhanced fan-out consumer, and [FromReplicas] spreads
// subscriptions across replicas. [OnExpired] reports records that expired unread:
//
//	f, err := c.Follow(ctx, "clicks", client.Latest(), client.FromReplicas(5*time.Second))
//	for {
//		b, err := f.Next(ctx)
//		if err != nil { ... }
//		for r := range b.Records() { ... }
//	}
//
// # Security and monitoring
//
// [WithTLS] encrypts connections. [WithKey] signs calls with an access key; the secret is never
// sent. [WithHooks] reports calls to your metrics and tracing.
//
// # Related packages
//
// Package producer adds asynchronous batching and deduplicated retries. Package consumer divides
// shards among processes and stores checkpoints. Package clienttest runs a node inside your tests.
package client
