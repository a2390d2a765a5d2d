package stream

// Status is the lifecycle state of a stream.
type Status string

// Stream statuses, as the Kinesis API spells them.
const (
	StatusCreating Status = "CREATING"
	StatusActive   Status = "ACTIVE"
	StatusUpdating Status = "UPDATING"
	StatusDeleting Status = "DELETING"
)

// Capacity modes, which determine who chooses the number of shards.
const (
	ModeProvisioned = "PROVISIONED" // the stream's owner
	ModeOnDemand    = "ON_DEMAND"   // the cluster, based on traffic
)

// StreamInfo describes a stream at one moment.
type StreamInfo struct {
	ID             StreamID `json:"ID"`
	Name           string   `json:"Name"`
	ARN            string   `json:"ARN"`
	Status         Status   `json:"Status"`
	Mode           string   `json:"Mode"`
	CreatedMs      int64    `json:"CreatedMs"`
	RetentionHours int      `json:"RetentionHours"`
	OpenShards     int      `json:"OpenShards"`
	MaxRecordBytes int      `json:"MaxRecordBytes"` // limit on a record's data plus key

	WarmMiBps    int      `json:"WarmMiBps"`    // requested warm throughput of an on-demand stream
	CurrentMiBps int      `json:"CurrentMiBps"` // current write capacity: 1 MiB/s per open shard
	ScatterKeys  bool     `json:"ScatterKeys"`  // records go to any shard, whatever their key
	Monitored    []string `json:"Monitored"`    // shard-level metrics
	KeyID        string   `json:"KeyID"`        // encryption key for new records, or ""
	Consumers    int      `json:"Consumers"`    // registered
	Channels     int      `json:"Channels"`     // set only by DescribeStreamSummary
	// Stale means that the metadata has had no leader for a while, so this may be outdated.
	Stale bool `json:"Stale"`
	// Queues is the number of queues on the stream. Only the Kinesis API reports it.
	Queues int `json:"Queues,omitempty"`
	// Protected is set if deleting the stream and shortening its retention fail.
	Protected bool `json:"Protected,omitempty"`
}

// ShardInfo describes a shard at one moment.
type ShardInfo struct {
	ID             ShardID   `json:"ID"`
	Range          HashRange `json:"Range"`
	Start          Sequence  `json:"Start"`
	End            Sequence  `json:"End"` // of a closed shard
	Closed         bool      `json:"Closed"`
	Parent         int64     `json:"Parent"`         // index, -1 for none
	AdjacentParent int64     `json:"AdjacentParent"` // index, -1 for none
	OpenedMs       int64     `json:"OpenedMs"`
	ClosedMs       int64     `json:"ClosedMs"` // 0 while open
	Stale          bool      `json:"Stale"`    // as in StreamInfo

	// OriginStart and OriginEnd, where they are set, take the places of Start and End in the Kinesis API.
	// See Origin.
	OriginStart string `json:"OriginStart,omitempty"`
	OriginEnd   string `json:"OriginEnd,omitempty"`
	// NumberPrefix has the digits that the Kinesis API puts in front of each Sequence of the shard. It is empty
	// unless the stream must continue from greater sequence numbers of a mirror's source.
	NumberPrefix string `json:"NumberPrefix,omitempty"`
}

// FilterKind chooses what ListShards lists.
type FilterKind uint8

// Filters of ListShards. The three At filters list shards that tile the hash space.
const (
	FilterNone FilterKind = iota // every shard that has not expired
	FilterAfterShard
	FilterAtTrimHorizon
	FilterFromTrimHorizon
	FilterAtLatest
	FilterAtTimestamp
	FilterFromTimestamp
)

// ShardFilter selects the shards that ListShards returns.
type ShardFilter struct {
	Kind        FilterKind `json:"Kind"`
	ShardID     string     `json:"ShardID"`     // FilterAfterShard
	TimestampMs int64      `json:"TimestampMs"` // FilterAtTimestamp, FilterFromTimestamp
}

// RetentionChange is the direction in which the caller allows the retention to change.
type RetentionChange uint8

// Directions of SetRetention.
const (
	RetentionSet RetentionChange = iota // either direction
	RetentionIncrease
	RetentionDecrease
)

// ShardStats holds a shard's gauges, and its counters since the node started.
type ShardStats struct {
	StreamName     string
	ID             ShardID
	Open           bool
	Leads          bool // this node leads the shard's group
	InRecords      uint64
	InBytes        uint64
	OutRecords     uint64
	OutBytes       uint64
	WriteThrottles uint64   // throttled records
	ReadThrottles  uint64   // rejected polls, and delayed reads of anonymous subscriptions
	ReadDelayMs    int64    // how long subscriptions had to wait for their rate limits
	IteratorAgeMs  int64    // gauge: lag of the last read, or 0 if there was none recently
	Monitored      []string // enabled shard-level metrics

	// Remote means that this node has no replica of the group that takes the shard's writes, so InRecords
	// and InBytes are unknown. Otherwise they count all writes of the shard's life, in any group.
	Remote bool
	// Parts has an entry for each of this node's groups that the shard is or was in.
	Parts []ShardPartStats
}

// ShardPartStats counts the writes that one group has stored for a shard.
type ShardPartStats struct {
	Group     uint32
	Leads     bool  // this node leads the group
	LedForMs  int64 // for how long
	InRecords uint64
	InBytes   uint64
}
