package node

import (
	"time"

	"github.com/runnel-io/runnel/node/diagnosis"
)

// tierReport summarizes this node's tiered storage for the metrics and for doctor.
func (n *Node) tierReport() diagnosis.Tier {
	reads := n.tier.client.Stats()
	r := diagnosis.Tier{Enabled: n.tier.client != nil, DamagedReads: reads.Missing + reads.Corrupt, LastDamaged: reads.LastDamaged}
	for _, g := range n.broker.TierStats() {
		r.Needed = r.Needed || g.EvictedBytes > 0
		if !g.Leading {
			continue
		}
		r.LocalBytes += g.LocalBytes
		r.PendingBytes += g.PendingBytes
		r.RemoteBytes += g.RemoteBytes
		r.EvictedBytes += g.EvictedBytes
		if failing := time.Since(g.FailingSince); g.Err != nil && failing > r.FailingFor {
			r.FailingFor, r.LastError = failing, g.Err.Error()
		}
	}
	return r
}
