package leases

import (
	"cmp"
	"maps"
	"strings"
	"time"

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

// copiedShard says how far a shard has been copied.
type copiedShard struct {
	createdSec int64  // as in its sequence numbers; 0 if they have no time
	last       string // the sequence number of its last record, if any
	closed     bool
	completeMs int64 // it has every record that arrived earlier
}

// copies has the shards of each stream by their IDs. The stream of single-stream leases has the name "".
type copies map[string]map[string]*copiedShard

func indexCopies(streams []Stream, single string) copies {
	all := copies{}
	for _, s := range streams {
		shards := map[string]*copiedShard{}
		for _, shard := range s.Shards {
			createdSec := shard.CreatedSec
			if shard.StartNumber != "" {
				createdSec, _ = mirror.NumberTimes(shard.StartNumber)
			}
			shards[stream.ShardName(shard.Index)] = &copiedShard{createdSec: createdSec}
		}
		for _, p := range s.Progress {
			shard := shards[stream.ShardName(p.Shard)]
			if shard == nil {
				continue
			}
			shard.last, shard.closed, shard.completeMs = p.Copied.Number, p.Closed, p.CompleteMs
			if shard.last == "" && p.Copied.Position != 0 {
				shard.last = stream.Sequence{CreatedSec: shard.createdSec, Position: p.Copied.Position, ArrivedSec: p.Copied.ArrivedMs / 1000, Shard: p.Shard}.String()
			}
		}
		all[s.Name] = shards
		if s.Name == single || single == "" && len(streams) == 1 {
			all[""] = shards
		}
	}
	return all
}

// shardOf returns the shard of a lease, or nil if the copy does not have it.
// A key is SHARD, or ACCOUNT:STREAM:EPOCH:SHARD in a multi-stream table.
func (c copies) shardOf(key string) (*copiedShard, error) {
	name, id := "", key
	if parts := strings.Split(key, ":"); len(parts) == 4 {
		name, id = parts[1], parts[3]
	}
	switch {
	case !strings.HasPrefix(id, "shardId-"):
		return nil, invalid("the key of lease %.200q names no shard", key)
	case c[name] != nil:
		return c[name][id], nil
	case name == "":
		return nil, invalid("its leases do not name their stream; specify the table as TABLE=STREAM, with a stream that the mirror copies")
	}
	return nil, invalid("it has leases of stream %.128q, which the mirror does not copy", name)
}

// translate returns the leases that the local table should have, given the source's and its current ones.
func (c copies) translate(original, stored table) (table, Result, error) {
	wanted, result := table{}, Result{}
	for key, lease := range original {
		// KCL 3.5 also keeps its leader lock and its workers here. They describe the old deployment.
		if cmp.Or(lease.text("entityType"), "LEASE") != "LEASE" {
			continue
		}
		checkpoint := lease.text("checkpoint")
		shard, err := c.shardOf(key)
		if err != nil {
			return nil, result, err
		}
		result.Leases++
		switch {
		case shard == nil: // it has expired, or the copy is still at its parents
			if checkpoint != shardEnd {
				result.HeldBack++
			}
			if stored[key] != nil {
				wanted[key] = stored[key]
			}
		case !shard.accepts(checkpoint):
			return nil, result, invalid("checkpoint %.130q of lease %.200q is not a position in that shard; the table may belong to another stream", checkpoint, key)
		case shard.reached(checkpoint):
			wanted[key] = shard.released(lease)
		default:
			result.HeldBack++
			wanted[key] = shard.heldBack(lease, stored[key])
		}
	}
	for key, lease := range stored {
		// KCL deletes the lease of a finished shard, which the copy may not have finished.
		if shard, _ := c.shardOf(key); original[key] == nil && shard != nil && !shard.closed {
			wanted[key] = lease
		}
	}
	return wanted, result, nil
}

func (s *copiedShard) accepts(checkpoint string) bool {
	switch checkpoint {
	case trimHorizon, latest, atTimestamp, shardEnd:
		return true
	}
	createdSec, _ := mirror.NumberTimes(checkpoint)
	return mirror.ValidNumber(checkpoint) && (s.createdSec == 0 || createdSec == s.createdSec)
}

// reached reports whether the copy has every record up to a checkpoint.
func (s *copiedShard) reached(checkpoint string) bool {
	if s.closed || checkpoint == shardEnd {
		return s.closed
	}
	// On an idle shard, the checkpoint's record may have expired before the mirror began.
	if _, arrivedSec := mirror.NumberTimes(checkpoint); arrivedSec != 0 && arrivedSec*1000 < s.completeMs-time.Minute.Milliseconds() {
		return true
	}
	return !mirror.ValidNumber(checkpoint) || mirror.CompareNumbers(checkpoint, s.last) <= 0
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
func (s *copiedShard) heldBack(original, stored item) item {
	if stored.text("checkpoint") == original.text("checkpoint") {
		return stored // a run with a later view of the copy has written it
	}
	lease := s.released(original)
	lease["checkpoint"], lease["checkpointSubSequenceNumber"] = textValue(cmp.Or(s.last, trimHorizon)), zero
	return lease
}
