package store

// This file handles checkpoints that are sequence numbers of a mirror's source. Only the broker knows their positions.

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

const (
	// locateTimeout keeps a search from waiting for a mirror.
	locateTimeout = time.Second
	// maxProbes limits the checkpoints that are looked for in a stream which may not be theirs.
	maxProbes = 3
)

// locate returns the position of the record that a checkpoint names in a shard with foreign numbers. The
// position of a number without a record would hide that the records after it have expired too.
func (streams Streams) locate(ctx context.Context, s *metadata.Stream, sh *metadata.Shard, checkpoint string) (_ stream.Position, found bool) {
	ctx, cancel := context.WithTimeout(ctx, locateTimeout)
	defer cancel()
	at, err := streams.Locate(ctx, s.Name, sh.ID.Index, stream.From{Kind: stream.AtSequence, Sequence: checkpoint})
	if err != nil {
		return 0, false
	}
	next, err := streams.Locate(ctx, s.Name, sh.ID.Index, stream.From{Kind: stream.AfterSequence, Sequence: checkpoint})
	return next - 1, err == nil && at < next
}

func (l leases) mayBeForeign(sh *metadata.Shard) bool {
	return sh.OriginStart != "" && mirror.ValidNumber(l[sh.ID.Index])
}

// locatedLeases remembers the positions of foreign checkpoints, whose records expire before the first unread one.
type locatedLeases struct {
	byLease sync.Map // a located by leaseID
}

type leaseID struct {
	table string
	shard stream.ShardID
}

type located struct {
	checkpoint string
	at         stream.Position
}

// withOwnNumbers replaces the foreign checkpoints of a table by numbers of the stream's own, where it can.
func (known *locatedLeases) withOwnNumbers(ctx context.Context, streams Streams, t *Table, s *metadata.Stream, l leases) leases {
	own := maps.Clone(l)
	for _, sh := range s.Shards() {
		if !l.mayBeForeign(sh) {
			continue
		}
		key, checkpoint := leaseID{t.ID.String(), sh.ID}, l[sh.ID.Index]
		value, _ := known.byLease.Load(key)
		last, ok := value.(located)
		if !ok || last.checkpoint != checkpoint {
			if last.at, ok = streams.locate(ctx, s, sh, checkpoint); !ok {
				continue
			}
			known.byLease.Store(key, located{checkpoint, last.at})
		}
		own[sh.ID.Index] = stream.Sequence{CreatedSec: sh.CreatedSec, Position: last.at, Shard: sh.ID.Index}.String()
	}
	return own
}

// forgetRemoved drops the checkpoints in shards that no longer exist.
func (known *locatedLeases) forgetRemoved(m *metadata.Machine) {
	for key := range known.byLease.Range {
		id := key.(leaseID).shard
		s, exists := m.StreamByID(id.Stream)
		if exists {
			_, exists = s.Shard(id.Index)
		}
		if !exists {
			known.byLease.Delete(key)
		}
	}
}

// namesCopiedRecord reports whether a stream has a record with one of the first few checkpoints.
func (l leases) namesCopiedRecord(ctx context.Context, streams Streams, s *metadata.Stream) bool {
	probes := 0
	for _, sh := range s.Shards() {
		if !l.mayBeForeign(sh) {
			continue
		}
		if _, ok := streams.locate(ctx, s, sh, l[sh.ID.Index]); ok {
			return true
		}
		if probes++; probes == maxProbes {
			break
		}
	}
	return false
}
