// Package shardscan reads all shards of a stream as one sequence, in bounded memory.
//
// To read what a stream has now, forward or backward, call [Take] and then [Snapshot.Scan]. Records are
// ordered by arrival time, Raft group and position. Arrival times never decrease within a group, so a
// scan passes each group's records by position, and one position for each group is enough to resume it.
// The groups of a shard that has moved are scanned separately. Its arrival times rise at each move, which
// keeps its records in order. A stream that a mirror has copied has its source's positions and times, so it is
// ordered by arrival time, shard and position, and resumed with a position for each shard.
//
// To keep reading as the stream grows and is resharded, call [Follower.Read] in a loop, and store its
// Offsets. A service that schedules its own reads finds shards with [Readable] and waits with [Await].
package shardscan

import (
	"context"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/stream"
)

// Snapshot is the records that a stream had after some cursor at one moment.
type Snapshot struct {
	broker  *broker.Broker
	start   Cursor
	copied  bool
	groups  []uint32
	extents []broker.Extents // of each of groups
}

// Take asks the leaders which shards have records after start. It reads no records.
func Take(ctx context.Context, b *broker.Broker, start Cursor) (*Snapshot, error) {
	meta, ok := b.Cluster().Metadata().StreamByID(start.Stream)
	if !ok || meta.Status == metadata.Deleting {
		return nil, stream.Errorf(stream.CodeNotFound, "the stream has been deleted")
	}
	groups := map[uint32]bool{}
	for _, sh := range meta.Shards() {
		if start.Shard == AllShards || start.Shard == int64(sh.ID.Index) {
			for _, group := range sh.Groups() {
				groups[group] = true
			}
		}
	}
	s := &Snapshot{broker: b, start: start, groups: slices.Sorted(maps.Keys(groups)), extents: make([]broker.Extents, len(groups))}
	s.copied = hasCopies(meta)
	var calls errgroup.Group
	for i, group := range s.groups {
		req := broker.ExtentsRequest{Group: group, Stream: start.Stream, Shard: start.Shard}
		if !s.copied {
			req.From = start.Groups[group].At
		}
		calls.Go(supervise.ErrFunc(ctx, func() (err error) {
			s.extents[i], err = b.Extents(ctx, req)
			return err
		}))
	}
	return s, calls.Wait()
}

// End returns a forward cursor after the snapshot's last record.
func (s *Snapshot) End() Cursor {
	end := s.start.clone()
	for i, group := range s.groups {
		switch e, cut := s.extents[i], end.Groups[group]; {
		case s.copied:
			cut.Records = e.Records
			end.Groups[group] = cut
		case e.Next >= cut.At: // a deposed leader can be behind the one that was asked before
			end.Groups[group] = Cut{At: e.Next, Records: e.Records, Shared: true}
		}
		for _, e := range s.extents[i].Shards {
			if p := (piece{group, e.Index, s.copied}); s.copied && e.Last+1 >= end.cut(p).At {
				end.set(p, Cut{At: e.Last + 1})
			}
		}
	}
	return end
}

// Records returns about how many records the snapshot has, if its start came from End.
func (s *Snapshot) Records() (n uint64) {
	for i, group := range s.groups {
		total := s.extents[i].Records
		n += total - min(total, s.start.Groups[group].Records)
	}
	return n
}
