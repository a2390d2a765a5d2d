package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/host/health"
)

// Tier is a node's view of tiered storage. The JSON names are wire format.
type Tier struct {
	Enabled bool `json:"enabled"`
	// Needed is set if one of the node's replicas has evicted records.
	Needed       bool          `json:"needed"`
	FailingFor   time.Duration `json:"failingForNs"`
	DamagedReads uint64        `json:"damagedReads"`

	// The remaining fields are unset in a report that is built from metrics.
	LastError   string `json:"lastError"`
	LastDamaged string `json:"lastDamaged"`
	// The sizes cover the groups that the node leads, so they add up over a cluster.
	LocalBytes   int64 `json:"localBytes"`
	PendingBytes int64 `json:"pendingBytes"`
	RemoteBytes  int64 `json:"remoteBytes"`
	EvictedBytes int64 `json:"evictedBytes"`
}

// TierCheck is the Check of the findings about tiered storage.
const TierCheck = "tiering"

// UsesTier reports whether any node has tiered storage or needs it.
func UsesTier(reports ...Report) bool {
	return slices.ContainsFunc(reports, func(r Report) bool { return r.Tier.Enabled || r.Tier.Needed })
}

// tier checks a node of a cluster that uses tiered storage.
func (f *Findings) tier(node string, r Report) {
	name, t := nodeName(node), r.Tier
	const sameFlag, seeLog = "start every node with the same --tier-to", "see its log"
	since := len(*f)
	switch {
	case !t.Enabled && t.Needed:
		f.Add(TierCheck, Fail, name+" has no --tier-to, and cannot read the records that are only in tiered storage", sameFlag)
	case !t.Enabled:
		f.Add(TierCheck, Warn, name+" has no --tier-to, so the groups that it leads upload nothing", sameFlag)
	case t.FailingFor > 0:
		f.Add(TierCheck, Fail, fmt.Sprintf("%s cannot use tiered storage (failing for %s): %s", name, t.FailingFor.Round(time.Second), cmp.Or(t.LastError, seeLog)),
			"check the store and its credentials; puts continue until the disk is full, and uploads resume automatically")
	}
	if r.has(health.TierObjectMissing) {
		return // the condition names the object
	}
	if t.DamagedReads > 0 {
		f.Add(TierCheck, Warn, fmt.Sprintf("%s has found a missing or corrupt object since it started: %s", name, cmp.Or(t.LastDamaged, seeLog)),
			"put the object back from the store's versions or replicas, and check that no lifecycle rule deletes objects; this warning stays until the node restarts")
	}
	f.PassIfNone(since, TierCheck, "%s reports no failure of tiered storage", name)
}
