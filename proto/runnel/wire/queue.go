package wire

// QueueNode is the trailer of a ReceiveQueueRecords or SettleQueueRecords call that was forwarded. It
// holds the ID of the node that serves the queue. A client that calls that node saves a hop.
const QueueNode = "runnel-queue-node"
