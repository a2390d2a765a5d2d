package health

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/stream"
)

// Disks records which nodes have a full disk. The write path and the DiskFull condition both read it,
// so the alarm is raised exactly while puts are rejected. It is safe for concurrent use, and the zero
// value has no full disk.
type Disks struct {
	full    atomic.Bool
	waiting atomic.Int64 // replicas on this node that wait for space
	anyPeer atomic.Bool  // peers is not empty; it keeps puts from taking the lock

	mu    sync.Mutex
	peers map[string]time.Time // when the last report of each node expires
}

// Disks returns the board's record of full disks.
func (b *Board) Disks() *Disks { return &b.disks }

// SetFull records whether this node's disk is full.
func (d *Disks) SetFull(full bool) { d.full.Store(full) }

// SetWaiting records how many of this node's replicas wait for space.
func (d *Disks) SetWaiting(replicas int) { d.waiting.Store(int64(replicas)) }

// Full reports whether this node's disk is full.
func (d *Disks) Full() bool { return d.full.Load() }

// SetPeerFull makes another node's disk count as full for the given time.
func (d *Disks) SetPeerFull(node string, validFor time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.peers == nil {
		d.peers = map[string]time.Time{}
	}
	d.peers[node] = time.Now().Add(validFor)
	d.anyPeer.Store(true)
}

// FullPeers returns the other nodes whose disks are full, in no order.
func (d *Disks) FullPeers() (nodes []string) {
	if !d.anyPeer.Load() {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.peers, func(_ string, expires time.Time) bool { return !time.Now().Before(expires) })
	d.anyPeer.Store(len(d.peers) > 0)
	for node := range d.peers {
		nodes = append(nodes, node)
	}
	return nodes
}

// Conditions is a Source.
func (d *Disks) Conditions() []Condition {
	if !d.Full() {
		return nil
	}
	message := "the disk is full"
	if n := d.waiting.Load(); n > 0 {
		message = fmt.Sprintf("the disk is full, and %d of the node's replicas cannot catch up", n)
	}
	return []Condition{{
		Kind: DiskFull, Subject: "data directory", Message: message,
		Remedy: "free space, enlarge the disk, or delete streams or shorten their retention until the rest fits; the node then resumes automatically",
	}}
}

// QuorumHasSpace reports whether a Raft group can commit without its voters whose disks are full.
func QuorumHasSpace(voters, full int) bool { return full == 0 || voters-full > voters/2 }

// CheckSpace returns CodeDiskFull unless this leader has disk space, and its group can commit without
// the followers that have none. Such a follower would soon take no more records, and the entry that
// deletes data to free space would be stuck behind them.
func CheckSpace[Member any](d *Disks, members func() []Member, describe func(Member) (node string, voter bool), unresponsive func(node string) bool) error {
	if d.Full() {
		return stream.Errorf(stream.CodeDiskFull, "the disk is full")
	}
	peers := d.FullPeers()
	if len(peers) == 0 {
		return nil
	}
	voters, full, down := 0, 0, 0
	for _, m := range members() {
		node, voter := describe(m)
		if !voter {
			continue
		}
		voters++
		if slices.Contains(peers, node) {
			full++
		} else if unresponsive(node) {
			down++
		}
	}
	switch {
	case !QuorumHasSpace(voters, full):
		return stream.Errorf(stream.CodeDiskFull, "the disk is full on %d of the %d nodes that store the data", full, voters)
	case full > 0 && !QuorumHasSpace(voters, full+down):
		return stream.Errorf(stream.CodeDiskFull, "the disk is full on %d of the %d nodes that store the data, and %d cannot be reached", full, voters, down)
	}
	return nil
}
