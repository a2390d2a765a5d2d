package stream

// Status is where a stream is in its life.
type Status string

// Statuses, spelt as the API spells them.
const (
	StatusCreating Status = "CREATING"
	StatusActive   Status = "ACTIVE"
	StatusUpdating Status = "UPDATING"
	StatusDeleting Status = "DELETING"
)

// Modes: who counts the shards of a stream.
const (
	ModeProvisioned = "PROVISIONED" // its owner
	ModeOnDemand    = "ON_DEMAND"   // the cluster, by the traffic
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
	MaxRecordBytes int      `json:"MaxRecordBytes"` // data and key of one record

	WarmMiBps    int      `json:"WarmMiBps"`    // what an on-demand stream is to be ready for, and is
	CurrentMiBps int      `json:"CurrentMiBps"` // what an on-demand stream is to be ready for, and is
	ScatterKeys  bool     `json:"ScatterKeys"`  // records go to any shard, whatever their key
	Monitored    []string `json:"Monitored"`    // shard-level metrics
	KeyID        string   `json:"KeyID"`        // that new records are encrypted with, "" for none
	Consumers    int      `json:"Consumers"`    // registered
	Channels     int      `json:"Channels"`     // only DescribeStreamSummary tells
	// Stale tells that this node has heard no leader for a while: it may be otherwise
	// by now.
	Stale bool `json:"Stale"`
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

// ShardFilter is what ListShards lists.
type ShardFilter struct {
	Kind        FilterKind `json:"Kind"`
	ShardID     string     `json:"ShardID"`     // FilterAfterShard
	TimestampMs int64      `json:"TimestampMs"` // FilterAtTimestamp, FilterFromTimestamp
}

// RetentionChange tells which direction of change the caller allows.
type RetentionChange uint8

// Directions of SetRetention.
const (
	RetentionSet RetentionChange = iota // whichever
	RetentionIncrease
	RetentionDecrease
)

// ShardStats are the counters of one shard since the node started, but for
// gauges, which tell what is.
type ShardStats struct {
	StreamName     string
	ID             ShardID
	Open           bool
	Leads          bool // this node takes records for it
	InRecords      uint64
	InBytes        uint64
	OutRecords     uint64
	OutBytes       uint64
	WriteThrottles uint64   // records refused
	ReadThrottles  uint64   // calls refused
	IteratorAgeMs  int64    // gauge: how far behind the last read of the shard was, 0 if that is long ago
	Monitored      []string // shard-level metrics that are to be told
}
