// Package delivery carries the records of streams to where delivery streams say.
//
// An Engine runs on every node. For each delivery stream that its Roster gives it, it is a member of a
// consumer group of the stream that the records come from: the group shares the shards between the
// nodes and keeps how far each has come. A worker reads a shard, gathers records until
// there are enough or they have waited long enough, and hands them to the destination as a
// batch.
//
// What must hold, whatever crashes and whenever:
//
//   - A checkpoint moves behind records only when they have arrived. So each record
//     arrives at least once, as long as its stream keeps it.
//   - Before a batch is first sent, its intent (first and last record, version of the
//     configuration) is stored with the checkpoint. Who takes the shard over sends that very batch
//     first. Its id, from which names of objects are made, is the same, and so is its content: at
//     a destination that keeps objects by name each record is once.
//   - A worker whose lease has gone to another can store no intent, and so begins
//     nothing new; what it is still sending is what the other sends again.
//
// What is bounded: the memory of records, by pools that all workers share; batches on their
// way; the time of each attempt. A worker whose destination fails keeps no records while it
// waits, and shares memory and places with other failing ones only, so that no delivery
// stream holds up the others.
//
// A delivery stream that gets nothing has no goroutine and no reader. Its workers rest until a
// Watcher says that their shards are worth reading, and its heartbeats are a timer.
//
// The engine reads through a Source, which on a node calls the broker, and opens destinations through a
// function that it is given. What delivery streams there are is said by whoever keeps them.
package delivery
