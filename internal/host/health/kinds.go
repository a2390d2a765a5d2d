package health

import "slices"

// Kind names a class of conditions. Kinds are metric labels and JSON values, so they never change.
type Kind string

// The kinds of conditions. Each needs a row in Classes and an alert rule.
const (
	// DiskFull means that this node has no space for more records.
	DiskFull Kind = "disk_full"
	// Damage means that stored bytes on this node are corrupt and are not repaired yet.
	Damage Kind = "damage"
	// RecordsLost means that no replica and no tiered object has an intact copy of some records.
	RecordsLost Kind = "records_lost"
	// TierObjectMissing means that an object of tiered storage is missing or corrupt.
	TierObjectMissing Kind = "tier_object_missing"
	// ReplicaRolledBack means that a replica lacks log entries that it has acknowledged.
	ReplicaRolledBack Kind = "replica_rolled_back"
	// SequenceReused means that a reader has resumed from a position that a later record has got again.
	SequenceReused Kind = "sequence_reused"
	// BucketsUnshared means that the nodes do not see the same directory of buckets.
	BucketsUnshared Kind = "buckets_unshared"
	// PeerLink means that one node cannot call another directly.
	PeerLink Kind = "peer_link"
	// SlowNode means that a node's disk or links are much slower than those of its peers.
	SlowNode Kind = "slow_node"
	// SettingDiffers means that a setting which must be equal on all nodes is not.
	SettingDiffers Kind = "setting_differs"
	// ServiceFailed means that a service has panicked or its background work has failed.
	ServiceFailed Kind = "service_failed"
	// MemoryShort means that this node keeps refusing puts, reads or subscriptions for lack of memory.
	MemoryShort Kind = "memory_short"
	// StorageCap means that a stream or an account has reached its cap of stored bytes.
	StorageCap Kind = "storage_cap"
	// ExpiredUnread means that records have expired before a reader had finished them.
	ExpiredUnread Kind = "expired_unread"
	// ClockJumped means that records count as expired only by a clock that has jumped and is not confirmed.
	ClockJumped Kind = "clock_jumped"
	// PausedByRestore means that a restore or a recovery has paused a resource.
	PausedByRestore Kind = "paused_by_restore"
	// TriggerStalled means that a trigger keeps failing, or is disabled while records wait for it.
	TriggerStalled Kind = "trigger_stalled"
	// QueueStalled means that a queue cannot read its stream.
	QueueStalled Kind = "queue_stalled"
	// CaptureStalled means that the changes of a table do not reach their stream.
	CaptureStalled Kind = "capture_stalled"
	// ApplicationStalled means that a SQL application has stopped by itself, or cannot read or write.
	ApplicationStalled Kind = "application_stalled"
	// DeliveryStalled means that a delivery stream is paused or keeps failing.
	DeliveryStalled Kind = "delivery_stalled"
	// SubscriptionStalled means that a subscription filter of a log group keeps failing, or is part of a loop.
	SubscriptionStalled Kind = "subscription_stalled"
	// OutputDenied means that log events or metrics of a resource are lost, because its role may not write them.
	OutputDenied Kind = "output_denied"
	// CatalogFilling means that an account or the cluster has used most of its space in the catalog.
	CatalogFilling Kind = "catalog_filling"
	// CatalogFull means that the catalog rejects new tables and partitions, or is about to.
	CatalogFull Kind = "catalog_full"
	// PartitionsMissing means that delivery has written files whose partitions it could not register.
	PartitionsMissing Kind = "partitions_missing"
	// MirrorStalled means that a mirror has stopped copying a stream, or keeps failing.
	MirrorStalled Kind = "mirror_stalled"
	// MirrorGap means that records expired at a mirror's source before they were copied.
	MirrorGap Kind = "mirror_gap"
	// MirrorBothWritable means that a promoted stream and its former source both take puts.
	MirrorBothWritable Kind = "mirror_both_writable"
)

// Class says how the conditions of a kind are reported.
type Class struct {
	Kind Kind
	// Check is the name under which the doctor lists the conditions.
	Check string
	// Critical is set if stored records are at risk or the node cannot store more. The doctor then
	// exits with 1, and the alert has the severity "critical".
	Critical bool
	// PerNode is set if a condition is about the node that reports it. Otherwise all nodes that report
	// the same subject mean the same problem.
	PerNode bool
	// Tenant is set if a condition is about a user's resource. It can last as long as that user likes,
	// so it must not hold up a script that waits for a healthy cluster.
	Tenant bool
}

// Classes describes every kind. It must not be modified.
var Classes = []Class{
	{Kind: DiskFull, Check: "disks", Critical: true, PerNode: true},
	{Kind: Damage, Check: "damage", Critical: true, PerNode: true},
	{Kind: RecordsLost, Check: "damage", Critical: true},
	{Kind: TierObjectMissing, Check: "tiering", Critical: true},
	{Kind: ReplicaRolledBack, Check: "replicas", Critical: true, PerNode: true},
	// The evidence is a number that a reader has sent, and may have made up.
	{Kind: SequenceReused, Check: "replicas", Tenant: true},
	{Kind: BucketsUnshared, Check: "buckets"},
	{Kind: PeerLink, Check: "links"},
	{Kind: SlowNode, Check: "nodes"},
	{Kind: SettingDiffers, Check: "settings"},
	{Kind: ServiceFailed, Check: "services", PerNode: true},
	{Kind: MemoryShort, Check: "memory", PerNode: true},
	{Kind: StorageCap, Check: "caps", Tenant: true},
	{Kind: ExpiredUnread, Check: "caps", Tenant: true},
	// A long stop looks like a jump, and then scripts must not wait for the six hours that confirm the clock.
	{Kind: ClockJumped, Check: "clocks", PerNode: true, Tenant: true},
	{Kind: PausedByRestore, Check: "restore", Tenant: true},
	{Kind: TriggerStalled, Check: "triggers", Tenant: true},
	{Kind: QueueStalled, Check: "queues", Tenant: true},
	{Kind: CaptureStalled, Check: "tables", Tenant: true},
	{Kind: ApplicationStalled, Check: "sql", Tenant: true},
	{Kind: DeliveryStalled, Check: "delivery", Tenant: true},
	{Kind: SubscriptionStalled, Check: "logs", Tenant: true},
	{Kind: OutputDenied, Check: "logs", Tenant: true},
	{Kind: CatalogFilling, Check: "catalog", Tenant: true},
	{Kind: CatalogFull, Check: "catalog", Tenant: true},
	{Kind: PartitionsMissing, Check: "catalog", Tenant: true},
	{Kind: MirrorStalled, Check: "mirrors", Tenant: true},
	{Kind: MirrorGap, Check: "mirrors", Tenant: true},
	{Kind: MirrorBothWritable, Check: "mirrors", Tenant: true},
}

// Class returns the kind's row of Classes. A kind that only a newer node knows is reported as a warning.
func (k Kind) Class() Class {
	if i := slices.IndexFunc(Classes, func(c Class) bool { return c.Kind == k }); i >= 0 {
		return Classes[i]
	}
	return Class{Kind: k, Check: string(k), PerNode: true}
}
