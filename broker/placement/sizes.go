package placement

import (
	"cmp"
	"slices"
)

// Sizes says how large nodes and groups are. With the zero value all nodes are equal, all groups are
// empty and no disk fills up. Its methods are the functions of the same names, with sizes considered.
type Sizes struct {
	// Weights are proportional to the replicas and leaders that each node should have. The default is 1.
	Weights map[string]int
	// Disks omits the nodes that are unreachable.
	Disks map[string]Disk
	// Bytes is what one replica of each group stores.
	Bytes map[uint32]int64
}

// Disk is the file system of a node.
type Disk struct {
	UsedBytes, TotalBytes int64 // zero if its space is unknown or does not limit the node
	Full                  bool  // the node rejects writes
}

const (
	// SmallBytes is the size below which copying a group costs next to nothing.
	SmallBytes = 8 << 20

	// A disk above the high watermark gives replicas away, and no move for balance fills a disk above
	// the low one. The distance between them keeps a replica from moving back.
	lowWatermark, highWatermark = 0.65, 0.75
	// When the whole cluster fills up, the watermarks stay this far above its mean.
	lowAboveMean, highAboveMean = 0.05, 0.10
	// No copy for balance or zones fills a disk above maxFill, however full the others are.
	maxFill = 0.9
)

// Weight returns the weight of a node, which is at least 1.
func (z Sizes) Weight(node string) int { return max(1, z.Weights[node]) }

// Cost returns what a node's nth replica, leader or shard adds to the sum of count²/weight over all
// nodes. That sum is least when counts are proportional to weights. Moves that lower it cannot cycle.
func (z Sizes) Cost(node string, nth int) float64 { return float64(2*nth-1) / float64(z.Weight(node)) }

// Store adds bytes to the used space of a node, if that is known. It changes the map Disks.
func (z Sizes) Store(node string, bytes int64) {
	if d := z.Disks[node]; d.TotalBytes > 0 {
		d.UsedBytes += bytes
		z.Disks[node] = d
	}
}

// survey returns a fleet that considers the sizes.
func (z Sizes) survey(nodes []Node) fleet {
	f := survey(nodes)
	f.Sizes = z
	var used, total int64
	for _, id := range f.active {
		used, total = used+z.Disks[id].UsedBytes, total+z.Disks[id].TotalBytes
	}
	f.meanFill = float64(used) / float64(max(1, total))
	return f
}

// fill returns the used fraction of a node's disk after adding bytes, or 0 if it is unknown.
func (f fleet) fill(node string, bytes int64) float64 {
	d := f.Disks[node]
	if d.TotalBytes == 0 {
		return 0
	}
	return float64(d.UsedBytes+bytes) / float64(d.TotalBytes)
}

// overflow returns how far a node would be above the low watermark after adding bytes, or 0.
func (f fleet) overflow(node string, bytes int64) float64 {
	return max(0, f.fill(node, bytes)-max(lowWatermark, f.meanFill+lowAboveMean))
}

// fits reports whether a node can take a replica without coming close to a full disk.
func (f fleet) fits(node string, bytes int64) bool {
	return !f.Disks[node].Full && (bytes < SmallBytes || f.fill(node, bytes) <= maxFill)
}

// handicap ranks the nodes for a replica that must go somewhere: first those where it fits, then the
// others, and last the unreachable ones.
func (f fleet) handicap(node string, bytes int64) int {
	switch _, reached := f.Disks[node]; {
	case !reached:
		return 2
	case !f.fits(node, bytes):
		return 1
	}
	return 0
}

// Crowded returns the active nodes whose disks are above the high watermark, fullest first.
func (z Sizes) Crowded(nodes []Node) []string {
	f := z.survey(nodes)
	crowded := slices.DeleteFunc(f.active, func(id string) bool { return f.fill(id, 0) <= max(highWatermark, f.meanFill+highAboveMean) })
	slices.SortStableFunc(crowded, func(a, b string) int { return cmp.Compare(f.fill(b, 0), f.fill(a, 0)) })
	return crowded
}

// Relieve finds a replica to move off a crowded disk: the largest for which another node has room,
// without spreading its group over fewer zones. Rebalance never reverses the move.
func (z Sizes) Relieve(all []Replicas, nodes []Node) (group uint32, from, to string, ok bool) {
	f := z.survey(nodes)
	groups := inOrder(all)
	slices.SortStableFunc(groups, func(a, b Replicas) int { return cmp.Compare(z.Bytes[b.Group], z.Bytes[a.Group]) })
	for _, from := range z.Crowded(nodes) {
		for _, g := range groups {
			bytes := z.Bytes[g.Group]
			if bytes < z.Disks[from].TotalBytes/100 {
				break // the copy would free too little
			}
			if !slices.Contains(g.Nodes, from) || !f.allActive(g.Nodes) {
				continue
			}
			if to, ok := f.emptiest(g.Nodes, from, bytes); ok {
				return g.Group, from, to, true
			}
		}
	}
	return 0, "", "", false
}

// emptiest returns the node with the emptiest disk among those that can take a member's place.
func (f fleet) emptiest(members []string, from string, bytes int64) (to string, ok bool) {
	for _, id := range f.active {
		if f.Disks[id].TotalBytes == 0 || !f.fits(id, bytes) || f.overflow(id, bytes) > 0 || slices.Contains(members, id) {
			continue
		}
		if (!ok || f.fill(id, bytes) < f.fill(to, bytes)) && f.crowding(members, from, id) <= 0 {
			to, ok = id, true
		}
	}
	return to, ok
}
