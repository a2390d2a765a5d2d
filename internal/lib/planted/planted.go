// Package planted holds the names of bugs that can be put into the program on
// purpose, one at a time, to see whether a test catches them: a test that can not
// fail proves nothing. Only a build with the tag planted has them, and there the
// environment variable RUNNEL_PLANTED chooses; in any other On is constant and the
// compiler leaves them out. suites.txt says which test must catch which bug, and
// `make planted` runs them.
package planted

// Bug is a bug that can be chosen.
type Bug string

// Bugs of the store and the log.
//
// Omitting the memtable flushes around an ingest is not among them. Pebble itself flushes
// a memtable that overlaps the ingest, so those flushes are a second safeguard.
const (
	SkipSync       Bug = "skip-sync"            // a commit is answered before it is on disk
	VoteNotSynced  Bug = "vote-not-synced"      // term and vote are
	DropLastBatch  Bug = "drop-last-batch"      // of entries that come together the last is not stored
	IgnoreChecksum Bug = "ignore-checksum"      // a row that is not what was written is sent on
	SuffixRows     Bug = "suffix-rows-left"     // rows of entries that were cut off stay
	LateWatermark  Bug = "watermark-after-cut"  // it is lowered when the tail is gone already
	Unpinned       Bug = "transfer-not-pinned"  // the log is cut while a snapshot before it is sent
	UnsyncedIngest Bug = "ingest-unsynced"      // a snapshot is installed before it is on disk
	InstallDeletes Bug = "install-deletes-rows" // and then its blocks are deleted with the old ones
	KeptForEver    Bug = "kept-for-ever"        // closed segments stay with a receiver though the sender has trimmed them
	AppliedApart   Bug = "applied-apart"        // state and how far it is go into two batches
)

// Bugs of the journal.
const (
	JournalBehindTables     Bug = "journal-behind-tables"  // a flush becomes durable before the records that it contains
	JournalSwitchUnflushed  Bug = "journal-early-switch"   // the switch abandons batches that are only in Pebble's log
	JournalRotatesUnsynced  Bug = "journal-early-rotation" // a file is created before its predecessor is durable
	JournalNameUnsynced     Bug = "journal-name-unsynced"  // the directory is not synced after a file is created
	JournalReplaysUnsynced  Bug = "journal-early-replay"   // recovery builds on records that a killed process had not synced
	JournalTornValues       Bug = "journal-torn-values"    // recovery accepts a last record without checking its values
	JournalCorruptionAsTail Bug = "journal-flip-as-tail"   // recovery takes any invalid record for the end
	JournalStaleHeader      Bug = "journal-stale-header"   // a spare gets its new name before its new header
	JournalStaleTail        Bug = "journal-stale-tail"     // a start after a crash leaves the stale bytes of a recycled file
)

// Bugs of replication.
const (
	EarlyAnswer   Bug = "answer-before-majority" // a follower that does not answer counts as one that has stored
	OwnVoteEarly  Bug = "own-vote-early"         // a leader counts itself before its own disk has stored
	FastHeartbeat Bug = "heartbeat-fast-path"    // heartbeats change the term beside the main loop
	Pipeline      Bug = "pipeline"               // entries are sent before the last are answered
	NotClamped    Bug = "commit-not-clamped"     // a follower commits what was not compared
	StuckLeader   Bug = "stuck-disk-leads"       // a leader whose disk hangs goes on sending heartbeats
	EarlyRead     Bug = "read-before-own-commit" // a new leader reads before it has committed
	ForgottenLog  Bug = "erased-log-votes"       // a replica that has removed its log helps those to lead who have less
	OtherTermRows Bug = "rows-of-another-term"   // rows that the log has not stored are applied
	EagerTransfer Bug = "transfer-at-once-again" // the lead is offered again to a node that did not take it and has not answered since
	HiddenTail    Bug = "replaced-tail-hidden"   // the library believes in entries that a snapshot has replaced, and nobody tells it
	UnreadLeader  Bug = "unreadable-state-leads" // a leader that can not read its state for another node leads on
)

// Bugs of partial failures.
const (
	NoRelay          Bug = "no-relay"           // a node does not call through a third one
	RelayRepeats     Bug = "relay-repeats"      // a put whose connection was cut for a relay is sent again
	UnreachableLeads Bug = "unreachable-leads"  // leadership stays with a node that others cannot call
	SlowLeads        Bug = "slow-leads"         // leadership stays with a node that is much slower than its peers
	DeposedLeader    Bug = "deposed-leader"     // a leader that has stepped down keeps sending heartbeats
	FullDiskAppends  Bug = "full-disk-appends"  // a follower writes through its reserve
	RolledBackVotes  Bug = "rolled-back-votes"  // a replica that lacks acknowledged entries keeps voting
	RolledBackErased Bug = "rolled-back-erased" // repair erases a replica with committed entries that the others lost to a rollback
)

// Bugs of value files.
const (
	ValueFileUnsynced Bug = "value-file-unsynced" // a value file is used before its content is on disk
	ValueNameUnsynced Bug = "value-name-unsynced" // a value file is used before its directory entry is on disk
	ReadersIgnored    Bug = "readers-ignored"     // values are dropped although an open reader can see them
	ReclaimBeforeSync Bug = "reclaim-before-sync" // values are dropped before their deletion is on disk
	UnreadableIsDead  Bug = "unreadable-is-dead"  // values are dropped because their rows cannot be read
)

// Bugs of brokers and nodes.
const (
	ReusePosition   Bug = "reuse-position"     // two records get the same one, and nobody checks
	StaleRetention  Bug = "stale-retention"    // segments go after a day, whatever was set
	ExportUnapplied Bug = "export-unapplied"   // a snapshot has blocks that were not applied
	OpenRunsLost    Bug = "open-runs-lost"     // a start does not look for what was packed since the rows of shards were written
	PacksGoEarly    Bug = "packs-go-early"     // with the first shard of theirs that is purged
	OffsetOfTaken   Bug = "offset-of-taken"    // a block's offset in its pack omits the rejected blocks before it
	VectorForAll    Bug = "vector-for-all"     // blocks of the vector codec go to readers that have not asked for them
	DictionaryLost  Bug = "dictionary-lost"    // blocks whose dictionary is lost are not reported with it
	OldRunsLost     Bug = "old-runs-lost"      // the change to the indexed layout ends old segments without writing their open runs
	ForwardUnsure   Bug = "forward-unanswered" // a put whose forwarding failed is acknowledged
	FlipFirst       Bug = "flip-before-close"  // the shard map changes while the parents still take records
	EarlyPromotion  Bug = "promote-early"      // a replica votes before it has caught up
	TwoFounders     Bug = "two-founders"       // the founding is left to anyone who asks
	ForgottenPledge Bug = "pledge-not-kept"    // and forgotten with a restart
	StoredTwice     Bug = "stored-twice"       // batches that are to be stored once are not looked for
	WindowLost      Bug = "window-lost"        // and those who get a snapshot do not know them
	ForgottenAtEnd  Bug = "forgotten-at-end"   // and shards that are closed do not
	ForgottenAsNew  Bug = "forgotten-as-new"   // one that nobody remembers is taken for new, however old it is
	NoFence         Bug = "no-fence"           // an earlier life of a producer goes on beside the next
	OnceRerouted    Bug = "once-rerouted"      // what is stored in a shard that was closed goes to its children, too
	OnceParted      Bug = "once-parted"        // half of a batch is stored, and taken for all of it
	StaleLease      Bug = "stale-lease-saves"  // a checkpoint is taken whatever the epoch of its lease
	EagerChildren   Bug = "children-too-early" // shards are given out before their parents are finished
	BackwardSave    Bug = "checkpoint-back"    // a checkpoint that is behind the last one takes its place
	LateMove        Bug = "late-move"          // checkpoints are moved or dropped though they were leased since that was decided
)

// Bugs of the deduplication of SDK retries.
const (
	RetryAnyContent    Bug = "retry-any-content"    // a request with a known invocation ID is a retry whatever its records
	RetryAnyNumber     Bug = "retry-any-number"     // a request that repeats an attempt number is a retry
	RetryNotNoted      Bug = "retry-not-noted"      // the number of a retry that stores nothing is not remembered
	RetryUnclaimed     Bug = "retry-unclaimed"      // a retry does not wait for an attempt that is in flight
	RetryMarksRejected Bug = "retry-marks-rejected" // the records of a rejected block are remembered as stored
	RetryLostAtStart   Bug = "retry-lost-at-start"  // a replica that starts or installs a snapshot forgets the calls
	RetrySkipsParents  Bug = "retry-skips-parents"  // a retry is not looked for in the groups of closed shards
	RetrySkipsSpans    Bug = "retry-skips-spans"    // a retry is not looked for in the group that its shard has left
	RetryScattered     Bug = "retry-scattered"      // a retry without keys goes to any shard
)

// Bugs of undo.
const (
	UndoShowsDeleted   Bug = "undo-shows-deleted"   // the shards of a deleted stream still take records
	UndoTrimsKept      Bug = "undo-trims-kept"      // records that a retention cut hides are removed at once
	UndoForgetsShards  Bug = "undo-forgets-shards"  // closed shards that a retention cut hides are dropped at once
	UndoDropsOperation Bug = "undo-drops-operation" // a reshard that a deletion has interrupted does not continue
)

// Bugs of the key-value store.
const (
	KVBlindBatch   Bug = "kv-blind-batch"   // a condition ignores earlier writes of the same batch of entries
	KVBatchDropped Bug = "kv-batch-dropped" // a new leader's relay assumes that the recorded batch was never sent
	KVStaleRead    Bug = "kv-stale-read"    // a replica serves reads without confirming that it leads
	KVNoSearch     Bug = "kv-no-search"     // the relay resends a batch that the shard has forgotten, without looking for it
)

// Bugs of moving shards.
const (
	MoveNoFence          Bug = "move-no-fence"          // a group takes records for a shard that has left it
	MoveLateFence        Bug = "move-late-fence"        // a repeated fence stops a shard that has returned
	MoveLateAdoption     Bug = "move-late-adoption"     // a repeated adoption takes a shard back to an old state
	MoveLowPositions     Bug = "move-low-positions"     // the target does not raise its positions
	MoveLosesProducers   Bug = "move-loses-producers"   // the target lacks the deduplication rows
	MoveLosesCheckpoints Bug = "move-loses-checkpoints" // the target lacks the checkpoints
	MoveSkipsSpan        Bug = "move-skips-span"        // a read continues into a later stay in the same group
)

// Bugs of moves between key-value groups.
const (
	KVFenceIgnored Bug = "kv-fence-ignored" // a group applies transactions to a slot that it has fenced
	KVOldEpoch     Bug = "kv-old-epoch"     // a group obeys a mover that has been replaced
	KVOldCopyRead  Bug = "kv-old-copy-read" // a group serves reads of a slot that has left it
)

// Bugs of tiered storage.
const (
	TierEvictEarly     Bug = "tier-evict-early"     // a segment is evicted although one of its streams has no object
	TierLateCommit     Bug = "tier-late-commit"     // an upload is committed after it was queued for deletion
	TierStaleExpiry    Bug = "tier-stale-expiry"    // an object expires although retention was raised meanwhile
	TierDeleteOnce     Bug = "tier-delete-once"     // an abandoned upload that completes late stays for ever
	TierNoRecheck      Bug = "tier-no-recheck"      // a segment is evicted although its object was lost after the upload
	TierReadRace       Bug = "tier-read-race"       // a read skips a segment that is evicted during it
	TierSkipUnreadable Bug = "tier-skip-unreadable" // a read skips an object that it cannot get
)

// Bugs of queues.
const (
	QueueEarlyAck    Bug = "queue-early-ack"    // an acknowledgement returns before it is committed
	QueueNoFence     Bug = "queue-no-fence"     // a dispatcher that has been replaced can still commit
	QueueIgnoresSkew Bug = "queue-ignores-skew" // a new dispatcher assumes that its clock agrees with its predecessor's
	QueueStaleHandle Bug = "queue-stale-handle" // an expired receipt handle acts on a later delivery
	QueueSkipsClosed Bug = "queue-skips-closed" // a shard that closed before its first delivery is never read
)

// Bugs of repair.
const (
	RepairRevives     Bug = "repair-revives"      // a repaired value is stored although its row was deleted meanwhile
	RepairLosesWrites Bug = "repair-loses-writes" // the repair of a table undoes the writes that ran beside it
	RepairUnverified  Bug = "repair-unverified"   // a peer's copy is taken without checking it
	RepairStalePeer   Bug = "repair-stale-peer"   // the rows of a table are taken from a peer that lags
	RepairHidesLoss   Bug = "repair-hides-loss"   // a new replica takes a damaged value for intact
	RepairErasesLast  Bug = "repair-erases-last"  // a replica is rebuilt before the leader has verified its own copy
)

// Bugs of the Go client's producer.
const (
	ProducerResendsAsNew  Bug = "producer-resends-as-new" // a batch whose outcome is unknown is sent again as a new batch
	ProducerHidesDoubt    Bug = "producer-hides-doubt"    // a record that times out in such a batch is reported as not stored
	ProducerRequeuesLast  Bug = "producer-requeues-last"  // rejected records are queued behind later ones
	ProducerNoSweep       Bug = "producer-no-sweep"       // records that wait in a queue do not time out
	ProducerMissesReshard Bug = "producer-misses-reshard" // a batch is sent to a closed shard again and again
	ProducerStarves       Bug = "producer-starves"        // a throttled batch neither shrinks nor gets credit from its shard
)

// Bugs of the Go client's consumer.
const (
	ConsumerOutlivesLease Bug = "consumer-outlives-lease" // handlers keep running after the session has lapsed
	ConsumerSkipsPanic    Bug = "consumer-skips-panic"    // a handler's panic counts as a success
	ConsumerHidesExpiry   Bug = "consumer-hides-expiry"   // records that expired unread are not reported
	ConsumerAnyStream     Bug = "consumer-any-stream"     // a member continues in a stream that was recreated
	ConsumerNeverFinishes Bug = "consumer-never-finishes" // a closed shard is not reported as finished, so its children wait
	ClientNoDiscovery     Bug = "client-no-discovery"     // a client that only sends heartbeats never learns the other nodes
)

// Bugs of the Go client's follower and its subscriptions.
const (
	FollowerEarlyChild  Bug = "follower-early-child"  // a merged shard is read when only one of its parents is finished
	FollowerRepeats     Bug = "follower-repeats"      // a subscription reconnects at its first position
	FollowerAnyStream   Bug = "follower-any-stream"   // a subscription reconnects to a stream that was recreated
	FollowerSkipsMerged Bug = "follower-skips-merged" // a merged shard is never read
)

// Bugs of the Go client's queue worker.
const (
	WorkerAcksFailure   Bug = "worker-acks-failure"   // a record is acknowledged although its handler failed
	WorkerOutlivesLease Bug = "worker-outlives-lease" // a handler keeps running after its visibility timeout
	WorkerNeverExtends  Bug = "worker-never-extends"  // the timeout of a running handler is not extended, so a long job never ends
	WorkerLosesCredit   Bug = "worker-loses-credit"   // a new stream does not get the credit that the last one left unused
)
