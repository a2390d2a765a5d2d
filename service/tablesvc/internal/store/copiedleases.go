package store

// This file handles checkpoints that are sequence numbers of a mirror's source. Only the broker knows their positions.

import (
	"context"
	"maps"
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

// locate returns the position of a checkpoint in a shard with foreign numbers.
func (streams Streams) locate(ctx context.Context, s *metadata.Stream, sh *metadata.Shard, kind stream.FromKind, checkpoint string) (stream.Position, bool) {
	ctx, cancel := context.WithTimeout(ctx, locateTimeout)
	defer cancel()
	at, err := streams.Locate(ctx, s.Name, sh.ID.Index, stream.From{Kind: kind, Sequence: checkpoint})
	return at, err == nil
}

func (l leases) mayBeForeign(sh *metadata.Shard) bool {
	return sh.OriginStart != "" && mirror.ValidNumber(l[sh.ID.Index])
}

// withOwnNumbers replaces the foreign checkpoints that a stream can resolve by numbers of its own.
func (l leases) withOwnNumbers(ctx context.Context, streams Streams, s *metadata.Stream) leases {
	own := maps.Clone(l)
	for _, sh := range s.Shards() {
		if !l.mayBeForeign(sh) {
			continue
		}
		if next, ok := streams.locate(ctx, s, sh, stream.AfterSequence, l[sh.ID.Index]); ok {
			own[sh.ID.Index] = stream.Sequence{CreatedSec: sh.CreatedSec, Position: next - 1, Shard: sh.ID.Index}.String()
		}
	}
	return own
}

// namesCopiedRecord reports whether a stream has a record with one of the first few checkpoints.
func (l leases) namesCopiedRecord(ctx context.Context, streams Streams, s *metadata.Stream) bool {
	probes := 0
	for _, sh := range s.Shards() {
		if !l.mayBeForeign(sh) {
			continue
		}
		if at, ok := streams.locate(ctx, s, sh, stream.AtSequence, l[sh.ID.Index]); ok {
			if next, ok := streams.locate(ctx, s, sh, stream.AfterSequence, l[sh.ID.Index]); ok && at < next {
				return true
			}
		}
		if probes++; probes == maxProbes {
			break
		}
	}
	return false
}
