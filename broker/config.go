package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"runtime/metrics"
	"time"

	"github.com/runnel-io/runnel/broker/coalesce"
	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// Config configures a broker. A zero field takes the default that its comment names.
type Config struct {
	Account string // 12 digits; "000000000000"
	Region  string // "us-east-1"

	// Quotas enforces the rate limits of shards and of the control plane.
	Quotas bool
	// UnlimitedConsumers lets a registered consumer ask to read without a rate limit.
	UnlimitedConsumers bool
	// FilterRate is how many bytes per second the filters of all subscriptions may scan. 0 means 64 MiB for each CPU.
	FilterRate int
	// LifecycleDelay is how long a stream stays CREATING, UPDATING or DELETING at least.
	LifecycleDelay time.Duration
	// AwaitChanges makes a call that creates, updates, reshards or deletes a stream or delivery stream
	// return when the change is complete, or after ten seconds, instead of when the change has begun.
	// It has no effect with a LifecycleDelay, whose purpose is to show the states in between.
	AwaitChanges bool
	// ShardLimit is how many shards the account may have; 20,000.
	ShardLimit int
	// DataGroups is how many data groups a new cluster gets: DefaultGroupsPerNode. A cluster adds
	// more as nodes join; a standalone node never does.
	DataGroups int

	// The fields below apply only to a node that has peers.

	NodeID      string   // the node's name in every group
	Start       uint64   // orders the starts of this node; see metadata.Node.Outdates
	Cluster     [16]byte // the cluster's ID; if zero, bootstrapping picks one
	Found       bool     // this node bootstraps the cluster, or has done so
	Zone        string   // replicas are spread over zones
	Advertised  Addresses
	CertName    string // the name in this node's certificate
	Replication int    // replicas of a group; 3
	// Expect is how many nodes a new cluster waits for before it takes records: 1. With
	// ExpectUnknown, the node fails instead of resuming an unfinished bootstrap.
	Expect       int
	ReplaceAfter time.Duration // a node lost for longer is replaced; 0 = never
	// GroupsPerNode is how many groups of shards this node should lead, which also sets its share of
	// the replicas and of the load. The default is the founding node's DataGroups / Expect.
	GroupsPerNode int
	// ManualBalance keeps this node from balancing by load while it leads the metadata, whatever the
	// cluster's switch says. It is for tests that place shards themselves; set it on every node.
	ManualBalance bool
	// Supports is the newest format version that this node can use;
	// metadata.ProgramVersion.
	Supports uint32
	// LeaderTimeout is how long a call waits for its group to have a leader. The default of 8 s
	// outlasts an election. Once a group has been leaderless for this long, calls wait for at most 2 s.
	LeaderTimeout time.Duration

	TailCacheBytes int64 // recent blocks of all groups; 64 MiB
	InFlightBytes  int64 // records on their way to a group's log; 64 MiB
	ParkedBytes    int64 // records that wait for a reshard, and as many that wait for an election; 16 MiB

	// Packing is when blocks of several shards share rows of the store; coalesce.DefaultPacking.
	Packing coalesce.Packing

	// TierLocalBytes and TierLocalAge limit the records that the node keeps on its disk if Deps.Tier
	// is set; 0 means no limit. Records are also evicted when less than a fifth of the disk is free.
	TierLocalBytes int64
	TierLocalAge   time.Duration

	// ScrubPeriod is the time in which the node reads all of its data to find damage; 7 days. A negative
	// period turns that off.
	ScrubPeriod time.Duration
	// ScrubTierRate and VerifyTierRate are the bytes per second at which the scrubber and a verification
	// download this node's share of the tiered objects; 256 KiB and 64 MiB. With a negative rate they read
	// only each object's index.
	ScrubTierRate, VerifyTierRate int64

	// StoreRetries stores the records of an AWS SDK's retry again, as Kinesis does.
	StoreRetries bool

	// TrimAfterClockJump lets the node delete expired records although its
	// clock is more than an hour ahead of what was to be expected.
	TrimAfterClockJump bool

	// Now is the wall clock; time.Now.
	Now func() time.Time

	// fault is called after each persisted step of an operation. A *stream.Error
	// fails the step; another error stops the reconciler at that point, as a
	// crash would. For tests.
	fault func(point string) error
	// elapsed never goes back; by default it counts while the machine sleeps.
	elapsed func() time.Duration
	// trusted reports whether the wall clock has been checked against other clocks.
	trusted func() bool
	// reshardTimeout is how long a put waits for a reshard to switch the shard map; 2 s.
	reshardTimeout time.Duration
	// cleanupEvery is how often expired shards are looked for.
	cleanupEvery time.Duration
	// scaleEvery is how often on-demand streams are fitted to their traffic; 5 s.
	scaleEvery time.Duration
	// trimEvery is how often a group looks for segments that have expired; 30 s.
	trimEvery time.Duration
}

// Addresses are where others reach a node, host:port.
type Addresses struct{ Peer, HTTP, GRPC, Admin string }

// Deps are a broker's dependencies. They must outlive it.
type Deps struct {
	Store  *storage.Store
	Host   *raftlog.Host
	Peers  Peers        // nil: the node is alone
	Logger *slog.Logger // nil: none
	Keys   keyring.KMS  // wraps the data keys of encrypted streams; nil disables encryption
	Tier   *tier.Client // the object store of tiered storage; nil disables it

	// Ended reports whether another node's process is known to have exited. It may be nil.
	Ended func(ctx context.Context, node string) bool
	// OnCorrupt is called for every block that was not served because it is corrupt.
	// It must be safe for concurrent use, and may be nil.
	OnCorrupt func(group uint32, err error)
	// OnErased is called when this node's replica of a group, and any corruption in it, is erased. It may be nil.
	OnErased func(group uint32)
	// Node repairs what needs a restart of the process. It may be nil.
	Node damage.Node
	// OnPut is called with the outcome of each Put and PutOnce, but not for records that other nodes
	// forward to this one. It must be safe for concurrent use and keep no argument. It may be nil.
	OnPut func(name string, records []PutRecord, results []PutResult, err error)

	// Register, if set, is called once before any group is opened. Services use it to add their
	// kinds of group and their peer calls.
	Register func(*cluster.Cluster)
	// Kinds describes every kind of group to backups. The default is ShardKind alone.
	Kinds kind.Set
}

// WithClock returns the configuration with another clock, for tests. elapsed must
// never decrease.
func (c Config) WithClock(now func() time.Time, elapsed func() time.Duration) Config {
	c.Now, c.elapsed = now, elapsed
	return c
}

const (
	defaultAccount    = "000000000000"
	defaultRegion     = "us-east-1"
	defaultShardLimit = 20_000
	mib               = 1 << 20
)

// DefaultGroupsPerNode returns how many write pipelines suit this machine: one for up to two cores,
// and otherwise one for every four cores, from two to four, as far as the runtime's heap limit allows.
func DefaultGroupsPerNode() int {
	limit := []metrics.Sample{{Name: "/gc/gomemlimit:bytes"}}
	metrics.Read(limit)
	return groupsFor(runtime.GOMAXPROCS(0), limit[0].Value.Uint64()) // both follow a container's limits
}

// groupsFor is cautious, because groups can be added later but never removed.
func groupsFor(cores int, heap uint64) int {
	const heapPerGroup = 160 * mib // two groups with the default heap
	if cores <= 2 {
		return 1
	}
	return min(max(cores/4, 2), int(min(max(heap/heapPerGroup, 1), 4)))
}

func (c Config) withDefaults() Config {
	if c.Account == "" {
		c.Account = defaultAccount
	}
	if c.Region == "" {
		c.Region = defaultRegion
	}
	if c.ShardLimit == 0 {
		c.ShardLimit = defaultShardLimit
	}
	if c.DataGroups == 0 {
		c.DataGroups = DefaultGroupsPerNode()
	}
	if c.TailCacheBytes == 0 {
		c.TailCacheBytes = 64 * mib
	}
	if c.InFlightBytes == 0 {
		c.InFlightBytes = 64 * mib
	}
	if c.ParkedBytes == 0 {
		c.ParkedBytes = 16 * mib
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.reshardTimeout == 0 {
		c.reshardTimeout = 2 * time.Second
	}
	if c.elapsed == nil {
		c.elapsed = coalesce.System().Elapsed
	}
	if c.trusted == nil {
		c.trusted = coalesce.Disciplined
	}
	if c.cleanupEvery == 0 {
		c.cleanupEvery = time.Minute
	}
	if c.scaleEvery == 0 {
		c.scaleEvery = control.ScaleEvery
	}
	return c
}

func (c Config) cluster(tiered bool) cluster.Config {
	a := c.Advertised
	return cluster.Config{
		Self: metadata.Node{
			ID: c.NodeID, Zone: c.Zone, Peer: a.Peer, HTTP: a.HTTP, GRPC: a.GRPC, Admin: a.Admin,
			CertName: c.CertName, Supports: c.Supports, Start: c.Start,
		},
		Bootstrap: c.Found, ClusterID: c.Cluster, DataGroups: c.DataGroups, Replication: c.Replication, Expect: c.Expect, ReplaceAfter: c.ReplaceAfter,
		LeaderTimeout: c.LeaderTimeout, Now: c.Now, Elapsed: c.elapsed, GroupsPerNode: c.GroupsPerNode, Tiered: tiered,
	}
}

// ExpectUnknown is the value of Expect when a node restarts without --bootstrap-expect.
const ExpectUnknown = cluster.ExpectUnknown

// validate reports all errors at once.
func (c Config) validate() error {
	var errs []error
	bad := func(wrong bool, format string, args ...any) {
		if wrong {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	bad(len(c.Account) != 12, "account ID %q must be 12 digits long", c.Account)
	for _, r := range c.Account {
		if r < '0' || r > '9' {
			bad(true, "account ID %q must contain only digits", c.Account)
			break
		}
	}
	bad(stream.Hidden(c.Account+"/"+c.Region+"/any"), "region %s is reserved for the internal streams of delivery streams and channels", c.Region)
	bad(c.LifecycleDelay < 0, "lifecycle delay %v is negative", c.LifecycleDelay)
	bad(c.ShardLimit < 0, "shard limit %d is negative", c.ShardLimit)
	bad(c.DataGroups < 1, "the number of data groups must be at least 1, got %d", c.DataGroups)
	bad(c.GroupsPerNode < 0, "the number of groups per node, %d, is negative", c.GroupsPerNode)
	bad(c.InFlightBytes < 0 || c.ParkedBytes < 0 || c.TailCacheBytes < 0 || c.TierLocalBytes < 0, "a byte budget is negative")
	bad(c.TierLocalAge < 0, "the local age %v of tiered storage is negative", c.TierLocalAge)
	return errors.Join(errs...)
}
