// Package fault names the points between two steps at which the process may end
// without anything that was acknowledged being lost. The code passes them through
// its store; only tests listen there, crash a node at one, and look at what is
// left.
package fault

// Point is a place in the code.
type Point string

// Hook is called at every point that is passed, with the group that it concerns,
// 0 for the metadata and for what concerns none. Any goroutine may call it, with
// any lock held: it must not call back.
type Hook func(at Point, group uint32)

// Points of the store's journal.
const (
	JournalWritten      Point = "journal: written"      // but not synced
	JournalSealed       Point = "journal: file sealed"  // the next one does not exist
	JournalCreated      Point = "journal: file created" // its directory is not synced
	JournalCheckpointed Point = "journal: checkpointed"
	JournalReplayed     Point = "journal: replayed"
	JournalPrepared     Point = "journal: switch prepared"
	JournalSwitched     Point = "journal: switched" // Pebble's logs still exist
)

// Points of the log of a group.
const (
	AppendBegun   Point = "append: begun"
	AppendSynced  Point = "append: synced"
	WatermarkUp   Point = "append: watermark raised"
	WatermarkSync Point = "watermark: synced"
	TermBegun     Point = "term: begun"
	TermSynced    Point = "term: synced"
	VoteBegun     Point = "vote: begun"
	VoteSynced    Point = "vote: synced"
	SuffixLowered Point = "cut suffix: watermark lowered"
	SuffixCut     Point = "cut suffix: cut"
	PrefixBegun   Point = "truncate: begun"
	PrefixCut     Point = "truncate: cut"
)

// Points of what is applied, and of snapshots.
const (
	ApplyBegun       Point = "apply: begun"
	ApplyWritten     Point = "apply: written"
	ApplyPublished   Point = "apply: published"
	SnapshotBegun    Point = "snapshot: begun"
	SnapshotTaken    Point = "snapshot: taken"
	SpoolBegun       Point = "spool: begun"
	SpoolWritten     Point = "spool: written"
	InstallLowered   Point = "install: watermark lowered"
	InstallIngested  Point = "install: ingested"
	InstallFlushed   Point = "install: flushed"
	InstallRestored  Point = "install: restored"
	EraseLowered     Point = "erase: watermark lowered"
	Erased           Point = "erase: erased"
	BootstrapBegun   Point = "bootstrap: begun"
	BootstrapTerm    Point = "bootstrap: term synced"
	Bootstrapped     Point = "bootstrap: entry synced"
	BootstrapChecked Point = "bootstrap: noted" // that the metadata group has been
)

// Points of reclaiming the space of deleted values.
const (
	ReclaimScanned   Point = "reclaim: scanned"
	ReclaimRecorded  Point = "reclaim: recorded"
	ReclaimRemoved   Point = "reclaim: file removed"
	RewriteSynced    Point = "rewrite: synced"
	RewriteInstalled Point = "rewrite: installed"
)

// Points of the node.
const (
	IdentityBegun    Point = "identity: begun"
	IdentityKept     Point = "identity: kept"
	MembershipBegun  Point = "membership: begun"
	MembershipKept   Point = "membership: kept"
	FoundingBegun    Point = "founding: begun"
	FoundingJoined   Point = "founding: joined"
	FoundingPlaced   Point = "founding: placed"
	FoundingFinished Point = "founding: finished"
)

// Points of changes of the cluster. They are passed on the leader of the metadata,
// or on the node that asks it.
const (
	GroupBegun     Point = "group: bootstrapped"
	GroupReady     Point = "group: ready"
	GroupCompleted Point = "group: completed"
	NodeJoined     Point = "node: joined"
	NodeChanged    Point = "node: state changed"
	GroupPlaced    Point = "place: placed"
	MemberAdded    Point = "place: add"
	MemberPromoted Point = "place: promote"
	MemberDemoted  Point = "place: demote"
	MemberRemoved  Point = "place: remove"
	LeadershipGone Point = "place: transfer to"
	ReplicaDropped Point = "place: dropped"
	ClusterFormed  Point = "cluster: formed"
	ClusterGrown   Point = "cluster: grown"
	Finalized      Point = "cluster: finalized"
)

// Points of operations on streams.
const (
	CreatePrepared    Point = "create: prepared"
	CreateOpened      Point = "create: opened"
	CreateRecorded    Point = "create: recorded"
	DeleteShards      Point = "delete: shards deleted"
	DeleteRecorded    Point = "delete: recorded"
	RetentionSet      Point = "retention: set"
	RetentionRecorded Point = "retention: recorded"
	KeepSent          Point = "keep: sent"
	KeepRecorded      Point = "keep: recorded"
	SealingSet        Point = "sealing: set"
	SealingRecorded   Point = "sealing: recorded"
	ReshardPlanned    Point = "reshard: planned"
	ReshardPrepared   Point = "reshard: prepared"
	ReshardClosed     Point = "reshard: closed"
	ReshardFlipped    Point = "reshard: flipped"
	ReshardOpened     Point = "reshard: opened"
	ReshardRecorded   Point = "reshard: recorded"
	Finished          Point = "finish"
	ExpireShards      Point = "expire: shards deleted"
	ExpireRecorded    Point = "expire: recorded"
)

// Points of moving shards. They are passed on the leader of the metadata.
const (
	MoveBegun    Point = "move: begun"
	MovePrepared Point = "move: prepared"
	MoveFenced   Point = "move: fenced"
	MoveAdopted  Point = "move: adopted"
	MoveRecorded Point = "move: recorded"
	SpansRetired Point = "spans: retired"
	SpansDropped Point = "spans: dropped"
)

// Points of tiered storage. They are passed on the leader of a data group.
const (
	TierClosed    Point = "tier: segment closed"
	TierAnnounced Point = "tier: upload announced"
	TierWriting   Point = "tier: blocks written" // the object is not complete
	TierUploaded  Point = "tier: uploaded and verified"
	TierCommitted Point = "tier: upload committed"
	TierChecked   Point = "tier: checked for eviction"
	TierEvicted   Point = "tier: evicted"
	TierDiscarded Point = "tier: upload discarded"
	TierExpired   Point = "tier: expired"
	TierDeleted   Point = "tier: objects deleted"
	TierForgotten Point = "tier: deletion recorded"
)
