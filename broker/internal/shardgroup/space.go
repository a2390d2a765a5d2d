package shardgroup

import (
	"slices"

	"github.com/runnel-io/runnel/internal/health"
	"github.com/runnel-io/runnel/stream"
)

// checkSpace returns an error unless this leader and a quorum of its group have disk space for more
// records. A follower cannot reject an entry: it would use up its reserve and stop. If the group needs
// that follower for its quorum, nobody could then delete a stream to free space.
func (svc *Service) checkSpace(g *Group, bytes int64) error {
	if err := svc.cluster.Store().CheckWritable(bytes); err != nil {
		return err
	}
	disks := svc.cluster.Health().Disks()
	if disks.Full() {
		return stream.Errorf(stream.CodeDiskFull, "the disk is full")
	}
	peers := disks.FullPeers()
	if len(peers) == 0 {
		return nil
	}
	voters, full := 0, 0
	for _, m := range g.Raft.Members() {
		if !m.Voter {
			continue
		}
		voters++
		if slices.Contains(peers, m.Node) {
			full++
		}
	}
	if health.QuorumHasSpace(voters, full) {
		return nil
	}
	return stream.Errorf(stream.CodeDiskFull, "the disk is full on %d of the %d nodes that store the shard", full, voters)
}
