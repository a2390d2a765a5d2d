// Package kv is the cluster's replicated key-value store: ordered, on disk, with linearizable
// reads and conditional transactions. It is the second kind of Raft group, beside streams.
//
// # Partitions
//
// Every key belongs to a Partition, which is a namespace and the unit of atomicity. A partition
// needs no creation. One Raft group stores it at a time, so a service spreads its load by using
// several partitions. As the cluster grows, partitions whose names have the same first segment and
// number of segments, such as "queues/1" and "queues/2", are spread evenly over the groups. Callers
// notice a move only as a delay and a change of leader.
//
// # Revisions
//
// Each applied transaction gets a revision, which becomes that of the items it writes. Revisions
// increase within a partition and never repeat, not even after a restore. To update an item, read
// it and commit on the condition that its revision is unchanged:
//
//	item, err := store.Get(ctx, "leases", key)
//	...
//	_, err = store.Commit(ctx, "leases", kv.Txn{
//		If:  []kv.Condition{{Key: key, Revision: item.Revision}},
//		Put: []kv.Put{{Key: key, Value: next}},
//	})
//
// If writers compete for a key, run that loop in a [Turn]. To count without conflicts, use [Add].
//
// # Outboxes
//
// A transaction can emit events for streams. They are stored with its writes, in one outbox per
// partition and stream, and the group's leader relays them. Each event becomes exactly one record,
// provided that no other writer puts an identical one; see Event. Events with the same partition
// key arrive in the order of their revisions. While a stream is missing or rejects records, its
// events wait; once the outbox is full, transactions that emit to it are rejected.
//
// docs/internals/formats/kv.md describes the log commands and rows, and docs/internals/design/kv.md the design.
package kv
