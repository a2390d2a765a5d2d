package observe

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/internal/lib/metric"
	"github.com/runnel-io/runnel/raftlog"
)

// RegisterGroups tells how the node's copies of the groups do.
func RegisterGroups(reg prometheus.Registerer, status func() []raftlog.GroupStatus) {
	type g = raftlog.GroupStatus
	is := func(state string) func(g) float64 {
		return func(s g) float64 { return metric.Bool(s.State == state) }
	}
	group := []string{"group"}
	reg.MustRegister(metric.OfEach(status, func(s g) []string { return []string{groupName(s.ID)} },
		metric.Gauge("runnel_group_leads", "1 if this node leads the Raft group, otherwise 0.", group, is("leader")),
		metric.Gauge("runnel_group_quarantined", "1 if this node's replica of the Raft group is quarantined, otherwise 0.", group, is("quarantined")),
		metric.Gauge("runnel_group_term", "Current Raft term of the group. Every election starts a new term.", group, func(s g) float64 { return float64(s.Term) }),
		metric.Gauge("runnel_group_last_index", "Index of the last entry in this node's Raft log for the group.", group, func(s g) float64 { return float64(s.Last) }),
		metric.Gauge("runnel_group_applied_index", "Index of the last Raft log entry that this node has applied.", group, func(s g) float64 { return float64(s.Applied) }),
	))
}
