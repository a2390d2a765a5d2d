package roster

import (
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/host/links"
)

// cutOffAfter is how long a node must seem cut off before it gives up its leases. Nodes detect a change of the links at
// different times, so a healthy node can briefly seem cut off. Giving up leases then could stall delivery, because
// no node can start work on a shard while most metadata voters are down.
const cutOffAfter = 10 * time.Second

// cutOffDetector finds out whether a node could obtain leases, but could not begin to use them for lack of current metadata.
type cutOffDetector struct {
	since time.Time // zero unless the node seemed cut off in the last view
}

// observe takes the node's current view of the links, and reports whether it is cut off.
func (d *cutOffDetector) observe(v *links.View, node string, now time.Time) bool {
	if !seemsCutOff(v, node) {
		d.since = time.Time{}
		return false
	}
	if d.since.IsZero() {
		d.since = now
	}
	return now.Sub(d.since) >= cutOffAfter
}

// seemsCutOff reports whether a node is disconnected from most voters of the metadata group, but can call a node that
// is connected.
//
// If most voters are down, the other nodes must keep their leases. The last reports of those voters still look
// healthy, so only nodes that can be called count.
func seemsCutOff(v *links.View, node string) bool {
	return v.Rank(node).Gone && slices.ContainsFunc(v.Reports(), func(other links.Report) bool {
		return !v.Rank(other.Node).Gone && v.Reaches(node, other.Node)
	})
}
