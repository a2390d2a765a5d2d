package shardgroup

import (
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/raftlog"
)

// checkSpace returns an error unless this leader and a quorum of its group have disk space for more records.
func (svc *Service) checkSpace(g *Group, bytes int64) error {
	if err := svc.cluster.Store().CheckWritable(bytes); err != nil {
		return err
	}
	describe := func(m raftlog.Member) (string, bool) { return m.Node, m.Voter }
	return health.CheckSpace(svc.cluster.Health().Disks(), g.Raft.Members, describe, g.Raft.Unresponsive)
}
