package wire

// QueueNode is the trailer of a ReceiveQueueRecords or SettleQueueRecords call that was forwarded. It
// holds the ID of the node that serves the queue. A client that calls that node saves a hop.
const QueueNode = "runnel-queue-node"

// QueueID is the response header in which ConsumeQueue identifies its queue among all queues that ever
// had the same name. A client that reconnects sends it back as a request header. The call then fails
// with NotFound if the name belongs to another queue.
const QueueID = "runnel-queue-id"
