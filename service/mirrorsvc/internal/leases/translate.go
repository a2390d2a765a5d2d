package leases

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// Checkpoints that are not sequence numbers.
const (
	trimHorizon = "TRIM_HORIZON"
	latest      = "LATEST"
	atTimestamp = "AT_TIMESTAMP"
	shardEnd    = "SHARD_END"
)

var words = []string{trimHorizon, latest, atTimestamp, shardEnd}

// copiedShard says how far a shard had been copied some time after a table was read. Foreign sequence
// numbers are only compared.
type copiedShard struct {
	mirror.Shard
	prefix string // of its own sequence numbers
	last   string // the sequence number of its last record, if any
	closed bool
	// settled means that it has every record that arrived before the table was read, unless that had expired.
	// following means that it is about to.
	settled, following bool
	// intact means that its last record is too young for any later one to have expired.
	intact bool
}

type copiedStream struct {
	Stream
	shards map[uint32]*copiedShard
}

// copies has the streams by name. The stream of single-stream leases also has the name "".
type copies map[string]*copiedStream

// indexCopies prepares the translation of a table that was read at readMs.
func indexCopies(streams []Stream, single string, readMs int64) copies {
	const (
		followingLagMs = 30_000
		intactMs       = (stream.MinRetentionHours - 1) * 3_600_000
	)
	all := copies{}
	for _, s := range streams {
		c := &copiedStream{s, map[uint32]*copiedShard{}}
		for _, shard := range s.Shards {
			c.shards[shard.Index] = &copiedShard{Shard: shard, prefix: s.NumberPrefix}
		}
		for _, p := range s.Progress {
			shard := c.shards[p.Shard]
			if shard == nil {
				continue
			}
			shard.last, shard.closed, shard.intact = p.Copied.Number, p.Closed, p.Copied.Position != 0 && p.Copied.ArrivedMs > readMs-intactMs
			shard.settled, shard.following = p.CompleteMs > readMs+mirror.MaxAheadMs, p.CompleteMs > readMs-followingLagMs
			if shard.last == "" && p.Copied.Position != 0 {
				shard.last = s.NumberPrefix + stream.Sequence{CreatedSec: shard.CreatedSec, Position: p.Copied.Position, ArrivedSec: p.Copied.ArrivedMs / 1000, Shard: p.Shard}.String()
			}
		}
		all[s.Name] = c
		if s.Name == single || single == "" && len(streams) == 1 {
			all[""] = c
		}
	}
	return all
}

// locate returns the stream and the shard index of a lease.
// A key is SHARD, or ACCOUNT:STREAM:EPOCH:SHARD in a multi-stream table.
func (c copies) locate(key string) (*copiedStream, uint32, error) {
	name, id := "", key
	if parts := strings.Split(key, ":"); len(parts) == 4 {
		name, id = parts[1], parts[3]
	}
	index, err := stream.ParseShardName(id)
	switch {
	case err != nil || !strings.HasPrefix(id, "shardId-"):
		return nil, 0, invalid("the key of lease %.200q names no shard", key)
	case c[name] != nil:
		return c[name], index, nil
	case name == "":
		return nil, 0, invalid("its leases do not name their stream; specify the table as TABLE=STREAM, with a stream that the mirror copies")
	}
	return nil, 0, invalid("it has leases of stream %.128q, which the mirror does not copy", name)
}

// shardOf returns the shard of a lease, or nil if the copies do not have it.
func (c copies) shardOf(key string) *copiedShard {
	if s, index, err := c.locate(key); err == nil {
		return s.shards[index]
	}
	return nil
}

// undecided reports whether a checkpoint is ahead of a shard that will soon reach it or be settled.
func (c copies) undecided(original, stored table) bool {
	for key, lease := range original {
		checkpoint, shard := lease.text("checkpoint"), c.shardOf(key)
		if shard != nil && shard.following && mirror.ValidNumber(checkpoint) && !shard.reached(checkpoint) && checkpoint != stored[key].text("checkpoint") {
			return true
		}
	}
	return false
}

// translate returns the leases that the local table should have, given the source's and its current ones.
func (c copies) translate(original, stored table) (table, Result, error) {
	wanted, result := table{}, Result{}
	for _, key := range slices.Sorted(maps.Keys(original)) {
		lease := original[key]
		// KCL 3.5 also keeps its leader lock and its workers here. They describe the old deployment.
		if !lease.isLease() {
			continue
		}
		of, index, err := c.locate(key)
		if err != nil {
			return nil, result, err
		}
		result.Leases++
		checkpoint, shard, heldBack := lease.text("checkpoint"), of.shards[index], false
		switch {
		case shard == nil: // it has expired, or the copy is still at its parents
			if stored[key] != nil {
				wanted[key] = stored[key]
			}
			if heldBack = checkpoint != shardEnd && (of.Expired == nil || !of.Expired(index)); !heldBack {
				continue
			}
		case !shard.accepts(checkpoint):
			return nil, result, invalid("checkpoint %.130q of lease %.200q is not a position in that shard; the table may belong to another stream", checkpoint, key)
		case shard.reached(checkpoint):
			wanted[key] = shard.released(lease)
		case checkpoint == stored[key].text("checkpoint"):
			wanted[key], heldBack = stored[key], !shard.following // an earlier run has seen the shard settled
		default:
			wanted[key], heldBack = shard.heldBack(lease), true
		}
		result.add(Checkpoint{Lease: key, Stream: of.Name, Shard: index, Value: checkpoint, HeldBack: heldBack})
	}
	for key, lease := range stored {
		// KCL deletes the lease of a finished shard, which the copy may not have finished.
		if shard := c.shardOf(key); original[key] == nil && shard != nil && !shard.closed {
			wanted[key] = lease
		}
	}
	return wanted, result, nil
}

// accepts is false if the shard cannot have issued a checkpoint.
func (s *copiedShard) accepts(checkpoint string) bool {
	switch {
	case slices.Contains(words, checkpoint):
		return true
	case !mirror.ValidNumber(checkpoint), s.settled && s.intact && mirror.CompareNumbers(checkpoint, s.last) > 0:
		return false
	case s.StartNumber != "":
		return mirror.CompareNumbers(checkpoint, s.StartNumber) >= 0 && (s.EndNumber == "" || mirror.CompareNumbers(checkpoint, s.EndNumber) <= 0)
	}
	own, err := mirror.ParseOwn(s.prefix, checkpoint)
	return err == nil && own.CreatedSec == s.CreatedSec && own.Shard == s.Index
}

// reached reports whether the copy has every record up to a checkpoint. A settled shard has reached even
// one after its last record: on an idle shard, the checkpoint's record may have expired before the mirror began.
func (s *copiedShard) reached(checkpoint string) bool {
	if s.closed || checkpoint == shardEnd {
		return s.closed
	}
	return s.settled || !mirror.ValidNumber(checkpoint) || mirror.CompareNumbers(checkpoint, s.last) <= 0
}

// released returns the lease without its owner, and without what refers to records or shards that the copy lacks.
func (s *copiedShard) released(original item) item {
	lease := maps.Clone(original)
	lease["leaseCounter"], lease["ownerSwitchesSinceCheckpoint"] = zero, zero
	drop := []string{"leaseOwner", "checkpointOwner", digestAttribute}
	if !s.reached(lease.text("pendingCheckpoint")) {
		drop = append(drop, "pendingCheckpoint", "pendingCheckpointSubSequenceNumber", "pendingCheckpointState")
	}
	if !s.closed {
		drop = append(drop, "childShardIds")
	}
	for _, name := range drop {
		delete(lease, name)
	}
	return lease
}

// heldBack returns the lease with its checkpoint at the last copied record.
func (s *copiedShard) heldBack(original item) item {
	lease := s.released(original)
	lease["checkpoint"], lease["checkpointSubSequenceNumber"] = textValue(cmp.Or(s.last, trimHorizon)), zero
	return lease
}
