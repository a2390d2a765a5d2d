package offload

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// NodeConfig is what the groups of one node share.
type NodeConfig struct {
	Store    *storage.Store
	Metadata *metadata.Machine
	Client   *tier.Client // nil if the node has no tiered storage

	LocalBytes  int64         // budget for the segments of all groups; 0 means no limit
	LocalAge    time.Duration // how long a segment stays after its last record; 0 means no limit
	ExpireEvery time.Duration // how often a leader looks for expired objects; 30 s
}

// Node divides a node's budget among its groups. It is safe for concurrent use.
type Node struct {
	cfg NodeConfig
	// uploadSlot admits one upload at a time, because the node's memory limit provides for one buffer.
	uploadSlot chan struct{}
	verifying  *semaphore.Weighted // see verifyBytes

	mu           sync.Mutex
	groups       []*Offloader
	crowdedBytes int64 // the budget while the disk is short
	crowdedUntil time.Time
}

// NewNode returns a Node without groups.
func NewNode(cfg NodeConfig) *Node {
	cfg.ExpireEvery = cmp.Or(cfg.ExpireEvery, 30*time.Second)
	return &Node{cfg: cfg, uploadSlot: make(chan struct{}, 1), verifying: semaphore.NewWeighted(verifyBytes)}
}

// Add returns the Offloader of a replica. It shares the budget until its Run returns.
func (n *Node) Add(cfg Config) *Offloader {
	group := cfg.Machine.Group()
	o := &Offloader{node: n, cfg: cfg, group: group, stats: Stats{Group: group}}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.groups = append(n.groups, o)
	return o
}

func (n *Node) remove(o *Offloader) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.groups = slices.DeleteFunc(n.groups, func(g *Offloader) bool { return g == o })
}

var (
	errNoStore   = errors.New("the group uses tiered storage, but its leader was started without --tier-to")
	errOldFormat = errors.New(`tiered storage needs format version 5; upgrade all nodes and run "runnel cluster finalize"`)
)

// usable returns why the node cannot use tiered storage, or nil.
func (n *Node) usable() error {
	switch {
	case n.cfg.Client == nil:
		return errNoStore
	case n.cfg.Metadata.Topology().Version < metadata.VersionJournal:
		return errOldFormat
	}
	return nil
}

// codecOf returns the codec for a stream's next object. Nodes need not agree on it, because every upload
// has its own name and commits its own checksum.
func (n *Node) codecOf(id stream.StreamID) frames.Codec {
	s, ok := n.cfg.Metadata.StoredStream(id)
	if !ok {
		return frames.None
	}
	return n.cfg.Metadata.Compression(s).Codec()
}

// Demand says which segments a replica needs to be rid of. A late or repeated one does no harm.
type Demand struct {
	Through stream.Position `json:"Through"` // segments that end at or before this position
	Urgent  bool            `json:"Urgent"`  // the disk is short, so slow followers must not delay it
}

func (d Demand) merge(other Demand) Demand {
	return Demand{max(d.Through, other.Through), d.Urgent || other.Urgent}
}

// demand returns which of a group's segments, given oldest first, exceed its share of the budget.
func (n *Node) demand(segments []shardlog.SegmentInfo) (d Demand) {
	share, crowded := n.share()
	excess := sumBytes(segments) - share
	for i := 0; i < len(segments) && excess > 0; i++ {
		d = Demand{Through: segments[i].LastPosition, Urgent: crowded}
		excess -= int64(segments[i].Bytes)
	}
	return d
}

// crowdedFor is how long a budget that was derived from free space holds. Evicted space comes back
// with a delay, so deriving it on every pass would evict the same deficit many times.
const crowdedFor = 30 * time.Second

// share returns how many bytes one group may keep, and whether the disk is short.
func (n *Node) share() (bytes int64, crowded bool) {
	free, total, _, err := n.cfg.Store.Space()
	n.mu.Lock()
	defer n.mu.Unlock()
	var sizes []int64
	var used int64
	for _, g := range n.groups {
		size := g.Stats().LocalBytes
		sizes, used = append(sizes, size), used+size
	}
	now := time.Now()
	if err == nil && free < total/5 && !now.Before(n.crowdedUntil) {
		n.crowdedBytes, n.crowdedUntil = max(0, used-int64(total/4-free)), now.Add(crowdedFor)
	}
	budget := cmp.Or(n.cfg.LocalBytes, math.MaxInt64)
	if crowded = now.Before(n.crowdedUntil); crowded {
		budget = min(budget, n.crowdedBytes)
	}
	return fairShare(budget, sizes), crowded
}

// fairShare returns the largest limit per group with which all groups fit into the budget, so that
// busy groups get what quiet ones do not use. It sorts sizes.
func fairShare(budget int64, sizes []int64) int64 {
	slices.Sort(sizes)
	for i, size := range sizes {
		if share := budget / int64(len(sizes)-i); size > share {
			return share
		}
		budget -= size
	}
	return math.MaxInt64
}

const (
	// segmentsPerBudget keeps segments small enough to meet a budget. A group has at most three
	// open segments, so together they stay below its share.
	segmentsPerBudget = 4
	// minDemandedBytes keeps a disk that is full of other data from causing a tiny object per pass.
	minDemandedBytes = 1 << 20
)

// shouldClose reports whether a segment that is not full should take no more records.
func (n *Node) shouldClose(s shardlog.SegmentInfo, d Demand, nowMs int64) bool {
	n.mu.Lock()
	groups := int64(len(n.groups))
	n.mu.Unlock()
	return n.cfg.LocalBytes > 0 && int64(s.Bytes) >= n.cfg.LocalBytes/groups/segmentsPerBudget ||
		n.cfg.LocalAge > 0 && nowMs-s.FirstArrivalMs >= n.cfg.LocalAge.Milliseconds()/segmentsPerBudget ||
		s.FirstPosition <= d.Through && (!d.Urgent || s.Bytes >= minDemandedBytes)
}
