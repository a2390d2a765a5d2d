package parts

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/internal/core/caps"
)

// disk tracks the space that a plan takes on one node.
type disk struct {
	Member

	capacity, used int64
}

// fill returns the fraction of the disk that is used once bytes are added.
func (d *disk) fill(bytes int64) float64 { return float64(d.used+bytes) / float64(max(d.capacity, 1)) }

// place sets the nodes of each group, and describes the shortage of space if there is one.
//
// The controller would place one replica at a time. Placing them all beforehand shows whether they fit
// before anything is changed, and keeps them on the survivors that already have them.
func place(groups []Group, offers []Offer, replication int) (shortage string) {
	replication = min(replication, len(offers))
	disks, byID := make([]*disk, len(offers)), map[string]*disk{}
	for i, o := range offers {
		d := &disk{Member: o.Member, capacity: o.SpareBytes}
		if o.Part != nil {
			for _, r := range o.Part.Replicas {
				d.capacity += r.Bytes // it is either counted as used, or erased
			}
		}
		disks[i], byID[o.ID] = d, d
	}
	largestFirst := make([]*Group, len(groups))
	var total int64
	for i := range groups {
		g := &groups[i]
		largestFirst[i] = g
		byID[g.Source].used += g.best.Bytes
		total += g.best.Bytes
	}
	slices.SortStableFunc(largestFirst, func(a, b *Group) int { return cmp.Compare(b.best.Bytes, a.best.Bytes) })
	for _, g := range largestFirst {
		chosen := []*disk{byID[g.Source]}
		// The metadata assigns a group to only one node until its creation is confirmed.
		for len(chosen) < replication && g.best.State != Unconfirmed {
			d := nextDisk(g, chosen, disks)
			d.used += g.best.Bytes
			chosen = append(chosen, d)
		}
		for _, d := range chosen {
			g.Nodes = append(g.Nodes, d.ID)
		}
		slices.Sort(g.Nodes)
	}
	fullest := slices.MaxFunc(disks, func(a, b *disk) int { return cmp.Compare(a.fill(0), b.fill(0)) })
	if fullest.fill(0) <= 1 {
		return ""
	}
	return fmt.Sprintf("%d replicas of %s do not fit on %d nodes: the node at %s would hold %s, and has space for %s",
		replication, caps.FormatBytes(total), len(disks), fullest.Peer, caps.FormatBytes(fullest.used), caps.FormatBytes(max(fullest.capacity, 0)))
}

// nextDisk returns the best node for another replica of g. Zones come first, as they do for the controller,
// which would otherwise move the replica.
func nextDisk(g *Group, chosen, disks []*disk) *disk {
	sameZone := func(d *disk) (n int) {
		for _, other := range chosen {
			if d.Zone != "" && d.Zone == other.Zone {
				n++
			}
		}
		return n
	}
	cost := func(d *disk) float64 {
		if slices.Contains(g.Followers, d.ID) && d.fill(g.best.Bytes) <= 1 {
			return -1 // nothing needs to be copied
		}
		return d.fill(g.best.Bytes)
	}
	free := slices.DeleteFunc(slices.Clone(disks), func(d *disk) bool { return slices.Contains(chosen, d) })
	return slices.MinFunc(free, func(a, b *disk) int {
		return cmp.Or(cmp.Compare(sameZone(a), sameZone(b)), cmp.Compare(cost(a), cost(b)))
	})
}
