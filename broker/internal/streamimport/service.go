// Package streamimport is the cluster's side of restoring one stream from a backup. A client reads the
// backup and calls Begin, Write and Finish. The stream is CREATING until Finish, so nobody else reads or
// writes it.
//
// The only record of progress is the number of records in each shard. A write names the number at which
// its records begin, so every call can be repeated on any node, after any delay.
package streamimport

import (
	"context"
	"slices"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/runnel-io/runnel/broker/internal/capping"
	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/internal/coordinator"
	"github.com/runnel-io/runnel/broker/internal/encryption"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/stream"
)

// Deps are the parts of the broker that a Service uses. KMS may be nil.
type Deps struct {
	Groups      *shardgroup.Service
	Control     *control.Service
	Coordinator *coordinator.Service
	Keys        *encryption.Service
	Caps        *capping.Service
	KMS         keyring.KMS
}

// Service is safe for concurrent use.
type Service struct {
	deps    Deps
	cluster *cluster.Cluster
	meta    *metadata.Machine
	memory  *semaphore.Weighted // expanded bytes of the writes in progress on this node
	hadRoom sync.Map            // by group, the time.Time at which its replicas last passed CheckDisks
}

var (
	callBegin  = cluster.Call[[]byte, stream.StreamID]{Name: "import.begin", Idempotent: true}
	callWrite  = cluster.Call[groupWrite, cluster.Empty]{Name: "import.write", Idempotent: true}
	callShards = cluster.Call[shardsCall, []shardProgress]{Name: "import.shards", Idempotent: true}
	callDisk   = cluster.Call[cluster.Empty, bool]{Name: "import.disk", Idempotent: true}
	callFinish = cluster.Call[Finish, bool]{Name: "import.finish", Idempotent: true}
)

// New returns a Service and registers its peer calls.
func New(deps Deps) *Service {
	c := deps.Groups.Cluster()
	svc := &Service{deps: deps, cluster: c, meta: c.Metadata(), memory: semaphore.NewWeighted(maxWriteBytes)}
	cluster.Handle(c, callBegin, svc.handleBegin)
	cluster.Handle(c, callWrite, svc.handleWrite)
	cluster.Handle(c, callShards, svc.handleShards)
	cluster.Handle(c, callDisk, svc.handleDisk)
	cluster.Handle(c, callFinish, svc.handleFinish)
	return svc
}

// target returns the current state of a stream that is being restored, or has been.
func (svc *Service) target(ctx context.Context, id stream.StreamID) (*metadata.Stream, error) {
	if err := svc.cluster.ReadBarrier(ctx); err != nil {
		return nil, err
	}
	s, ok := svc.meta.StreamByID(id)
	switch {
	case !ok || s.Status == metadata.Deleting:
		return nil, errDeleted
	case s.Settings().RestoredFrom == 0:
		return nil, invalid("stream %s is not being restored", s.Name)
	case s.Restoring() && s.HorizonMs(svc.cluster.NowMs()) > s.CreatedMs:
		return nil, invalid("the restore of stream %s began over %d hours ago, so its first records have expired again; delete the stream and start over",
			s.Name, s.RetentionHours)
	}
	return s, nil
}

var errDeleted = stream.Errorf(stream.CodeNotFound, "the stream was deleted during its restore")

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeInvalidArgument, format, args...)
}

type shardsCall struct {
	Group  uint32          `json:"Group"`
	Stream stream.StreamID `json:"Stream"`
	Shards []uint32        `json:"Shards"`
}

// shardProgress is a shard's state according to its group's leader.
type shardProgress struct {
	Phase    shardlog.Phase  `json:"Phase"`
	Records  uint64          `json:"Records"`
	End      stream.Position `json:"End"`
	ClosedMs int64           `json:"ClosedMs"`
	FloorMs  int64           `json:"FloorMs"`
}

// progress returns the state of shards of s, by index.
func (svc *Service) progress(ctx context.Context, s *metadata.Stream, shards []*metadata.Shard) (map[uint32]shardProgress, error) {
	byGroup := make(map[uint32][]uint32)
	for _, sh := range shards {
		byGroup[sh.Group] = append(byGroup[sh.Group], sh.ID.Index)
	}
	all := make(map[uint32]shardProgress, len(shards))
	for group, indexes := range byGroup {
		for part := range slices.Chunk(indexes, shardgroup.ShardsPerEntry) {
			found, err := cluster.AtLeader(ctx, svc.cluster, group, callShards, shardsCall{group, s.ID, part})
			if err != nil {
				return nil, err
			}
			for i, p := range found {
				all[part[i]] = p
			}
		}
	}
	return all, nil
}

func (svc *Service) handleShards(ctx context.Context, c shardsCall) ([]shardProgress, error) {
	g, err := svc.led(ctx, c.Group)
	if err != nil {
		return nil, err
	}
	found := make([]shardProgress, len(c.Shards))
	for i, index := range c.Shards {
		st, _ := g.Machine.Shard(stream.ShardID{Stream: c.Stream, Index: index})
		found[i] = shardProgress{st.Phase, st.Records, st.EndPosition, st.ClosedMs, st.FloorMs}
	}
	return found, nil
}

// led returns a group whose state on this node has every acknowledged write.
func (svc *Service) led(ctx context.Context, group uint32) (*shardgroup.Group, error) {
	g := svc.deps.Groups.Get(group)
	if g == nil || !g.Coalescer.Serving() {
		return nil, cluster.ErrNoLeader
	}
	return g, cluster.VerifyLeader(ctx, g.Raft)
}

// parentsOf returns those parents of a shard that are part of the restore.
func parentsOf(s *metadata.Stream, sh *metadata.Shard) (parents []*metadata.Shard) {
	for _, index := range []int64{sh.Parent, sh.Adjacent} {
		if parent, ok := s.Shard(uint32(index)); ok && index >= 0 {
			parents = append(parents, parent)
		}
	}
	return parents
}

// openingMs returns when a shard opens: when the last of its parents has closed.
func openingMs(s *metadata.Stream, sh *metadata.Shard, progress map[uint32]shardProgress) (int64, error) {
	ms := s.CreatedMs
	for _, parent := range parentsOf(s, sh) {
		p := progress[parent.ID.Index]
		if p.Phase != shardlog.Closed {
			return 0, invalid("%s cannot be restored before its parent %s is complete", sh.ID.Name(), parent.ID.Name())
		}
		ms = max(ms, p.ClosedMs)
	}
	return ms, nil
}
