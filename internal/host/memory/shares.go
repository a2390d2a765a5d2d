package memory

// Use identifies one share of a plan.
type Use int

// The uses of memory. When memory becomes free, earlier uses get it first.
const (
	Runtime Use = iota
	Memtables
	BlockCache
	RaftEntries
	Repair
	RecordCache

	AWSRequests
	Puts
	ForwardedPuts
	WaitingPuts
	AWSTailReads
	TailReads
	AWSReads
	AWSEvents
	Reads
	PutStreams
	Subscriptions

	Transactions
	ForwardedTransactions
	ServiceRequests
	ServiceResponses
	ConsoleResponses
	ServiceStreams
	ServicePuts
	ServiceReads
	SmallItems
	LargeItems
	Queues
	QueueResponses
	SQL
	Triggers
	Invocations
	AsyncInvocations
	FunctionLogs
	LogWrites
	LogReads
	VideoWrites
	VideoReads
	Metrics
	Browse
	Crawlers
	Jobs
	Queries
	Stacks
	StackOperations
	MirrorSources
	Mirrors
	SmallBatches
	Delivery
	FailingDelivery
	DeliveryReadAhead

	uses
)

// kind says how a share borrows from the pool.
type kind int

const (
	// brief shares hold memory for one request, and borrow what is free.
	brief kind = iota
	// lasting shares hold memory indefinitely, and a refusal ends or rejects something long-lived. A burst of
	// requests must not cause that, so they also borrow what other kinds hold, which then drains.
	lasting
	// buffering shares would keep the pool empty, so they leave an eighth of it free.
	buffering
	// cache shares use what is free without borrowing it, and shrink when others borrow it.
	cache
	// fixed shares never borrow. Their owner is configured with their size.
	fixed
)

// rule sizes a share, in MiB. min and max apply to a heap of Plenty, and scale with the heap. The maximum
// then stays between floor and ceiling, where 0 is no bound.
type rule struct {
	name           string // a metric label
	kind           kind
	min, max       int64
	floor, ceiling int64
	holds          string // for the manual
}

// The floors let the largest request through. The ceilings stand where more memory gains nothing.
var rules = [uses]rule{
	Runtime:     {name: "runtime", kind: fixed, min: 16, holds: "Metadata, garbage, and whatever no other share counts"},
	Memtables:   {name: "memtables", kind: fixed, min: 72, ceiling: 72, holds: "The store's two memtables"},
	BlockCache:  {name: "block_cache", kind: fixed, min: 24, holds: "The store's indexes and key-value rows"},
	RaftEntries: {name: "raft_entries", kind: fixed, min: 16, floor: 16, ceiling: 16, holds: "Recent log entries for followers"},
	Repair:      {name: "repair", kind: fixed, min: 8, floor: 8, ceiling: 8, holds: "Buffers of the scrubber and of repairs"},
	RecordCache: {name: "record_cache", kind: cache, min: 16, max: 64, holds: "The tail cache, and in up to half the recent puts of AWS SDKs; with `--tier-to`, half of the rest caches tiered objects"},

	AWSRequests:   {name: "aws_requests", min: 12, max: 64, floor: 21, holds: "Request bodies of the Kinesis API"},
	Puts:          {name: "puts", min: 8, max: 32, floor: 32, holds: "Unacknowledged batches of gRPC put streams"},
	ForwardedPuts: {name: "forwarded_puts", min: 4, max: 32, floor: 32, holds: "Batches that other nodes forward"},
	WaitingPuts:   {name: "waiting_puts", max: 110, holds: "Batches that have arrived and wait for `puts`"},
	AWSTailReads:  {name: "aws_tail_reads", min: 1, max: 10, floor: 10, holds: "`GetRecords` near the tail, while `aws_reads` is full"},
	TailReads:     {name: "tail_reads", min: 1, max: 10, floor: 10, holds: "gRPC reads near the tail, while `reads` is full"},
	AWSReads:      {name: "aws_reads", min: 2, max: 32, floor: 32, holds: "`GetRecords` responses"},
	AWSEvents:     {name: "aws_events", min: 2, max: 32, floor: 32, holds: "`SubscribeToShard` events"},
	Reads:         {name: "reads", min: 4, max: 32, floor: 32, holds: "gRPC read responses, subscription events, and the packs of wide replays"},
	PutStreams:    {name: "put_streams", kind: lasting, min: 2, max: 110, holds: "Open gRPC put streams"},
	Subscriptions: {name: "subscriptions", kind: lasting, min: 2, max: 110, holds: "Open gRPC subscriptions"},

	Transactions:          {name: "transactions", min: 1, max: 32, holds: "Key-value transactions in progress"},
	ForwardedTransactions: {name: "forwarded_transactions", min: 1, max: 32, holds: "Transactions that other nodes forward"},
	ServiceRequests:       {name: "service_requests", min: 2, max: 64, floor: 21, holds: "Request bodies of the other AWS APIs"},
	ServiceResponses:      {name: "service_responses", min: 1, max: 16, holds: "gRPC responses with items, objects and queue records"},
	ConsoleResponses:      {name: "console_responses", min: 1, max: 8, holds: "The same for the console"},
	ServiceStreams:        {name: "service_streams", kind: lasting, min: 1, max: 64, holds: "Other open gRPC streams, such as queue consumers"},
	ServicePuts:           {name: "service_puts", min: 1, max: 32, floor: 32, holds: "Records that delivery streams put"},
	ServiceReads:          {name: "service_reads", min: 1, max: 32, floor: 32, holds: "Records that delivery streams read"},
	SmallItems:            {name: "small_items", min: 1, max: 8, holds: "Items of small table requests"},
	LargeItems:            {name: "large_items", min: 1, max: 25, holds: "Items of large table requests"},
	Queues:                {name: "queues", min: 2, max: 32, holds: "Records that queues read ahead"},
	QueueResponses:        {name: "queue_responses", min: 1, max: 64, holds: "Queue records in AWS responses"},
	SQL:                   {name: "sql", kind: lasting, min: 2, max: 110, holds: "Compiled code and state of streaming SQL"},
	Triggers:              {name: "triggers", min: 1, max: 66, ceiling: 256, holds: "Batches of triggers"},
	Invocations:           {name: "invocations", min: 1, max: 64, floor: 64, holds: "Payloads of synchronous invocations"},
	AsyncInvocations:      {name: "async_invocations", min: 1, max: 64, floor: 64, holds: "Payloads of asynchronous invocations"},
	FunctionLogs:          {name: "function_logs", kind: lasting, min: 1, max: 16, ceiling: 16, holds: "Recent output of functions"},
	LogWrites:             {name: "log_writes", kind: buffering, min: 1, max: 16, ceiling: 64, holds: "Log events that wait to be stored"},
	LogReads:              {name: "log_reads", max: 32, ceiling: 128, holds: "Searches and subscription filters of log groups, at 8 MiB each"},
	VideoWrites:           {name: "video_writes", kind: buffering, max: 64, holds: "Video that is being uploaded"},
	VideoReads:            {name: "video_reads", kind: buffering, max: 64, holds: "Video that is being read or repackaged"},
	Metrics:               {name: "metrics", kind: lasting, min: 2, max: 32, holds: "CloudWatch metrics"},
	Browse:                {name: "browse", min: 1, max: 21, floor: 16, ceiling: 64, holds: "The console's searches, at 16 MiB each"},
	Crawlers:              {name: "crawlers", kind: lasting, min: 1, max: 110, holds: "Folders and schemas of running crawls"},
	Jobs:                  {name: "jobs", kind: buffering, max: 64, holds: "The node's part of batch jobs, and rows that pipelines copy"},
	Queries:               {name: "queries", min: 1, max: 110, holds: "The node's part of running queries, at 4 MiB each"},
	Stacks:                {name: "stacks", max: 64, holds: "Templates and resources that requests read"},
	StackOperations:       {name: "stack_operations", max: 32, holds: "Stacks that are being created, updated or deleted"},
	MirrorSources:         {name: "mirror_sources", max: 16, floor: 8, holds: "Records on their way to mirrors in other clusters"},
	Mirrors:               {name: "mirrors", kind: buffering, max: 64, ceiling: 256, holds: "Records that mirrors have read and not yet stored"},
	SmallBatches:          {name: "small_batches", min: 1, max: 4, holds: "The first 64 KiB of delivery batches, while `delivery` is full"},
	Delivery:              {name: "delivery", kind: buffering, min: 4, max: 192, holds: "Batches of delivery streams: 3/4 of `--delivery-memory`"},
	FailingDelivery:       {name: "failing_delivery", kind: buffering, min: 1, max: 64, holds: "Batches for slow or failing destinations: the other 1/4"},
	DeliveryReadAhead:     {name: "delivery_read_ahead", kind: buffering, max: 16, holds: "Records that delivery streams have read, and that wait for room in a batch"},
}

// bound applies the rule's floor and ceiling.
func (r rule) bound(bytes int64) int64 {
	if r.ceiling > 0 {
		bytes = min(bytes, r.ceiling*mib)
	}
	return max(bytes, r.floor*mib)
}
