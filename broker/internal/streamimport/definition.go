package streamimport

import (
	"math"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/stream"
)

const (
	// maxDefinitionBytes bounds the metadata entry. It holds about 90,000 shards.
	maxDefinitionBytes = 4 << 20
	// maxAheadSec is how far the original shards' creation may be ahead of this cluster's clock.
	maxAheadSec = 366 * 24 * 60 * 60
)

// parseDefinition decodes and validates a client's definition of a stream, and resets what a restore
// does not carry over.
func parseDefinition(encoded []byte, nowMs int64) (c *metadata.BeginRestore, openShards int, err error) {
	if len(encoded) > maxDefinitionBytes {
		return nil, 0, invalid("the stream's definition has %d bytes; the limit is %d", len(encoded), maxDefinitionBytes)
	}
	decoded, _, err := metadata.Decode(encoded)
	c, ok := decoded.(*metadata.BeginRestore)
	switch {
	case err != nil || !ok || c.Settings.RestoredFrom == 0:
		return nil, 0, invalid("cannot decode the stream's definition; use the same release of Runnel as the cluster")
	case stream.CheckFullName(c.Name) != nil || stream.Hidden(c.Name):
		return nil, 0, invalid("invalid stream name %.200q", c.Name)
	case c.MinCreatedSec > nowMs/1000+maxAheadSec:
		return nil, 0, invalid("the stream's shards were created over a year ahead of the cluster's clock")
	}
	if err := metadata.CheckRetention(int(c.RetentionHours)); err != nil {
		return nil, 0, err
	}
	for i, consumer := range c.Consumers {
		if stream.CheckName(consumer.Name) != nil || i > 0 && consumer.Name <= c.Consumers[i-1].Name {
			return nil, 0, invalid("consumer name %.200q is invalid or out of order", consumer.Name)
		}
	}
	set := &c.Settings
	set.SwitchedMs, set.RekeyedMs, set.Queues = nil, nil, 0 // BeginRestoreLocal replaces the data keys
	set.Mirror, set.Kept = mirror.Role{}, metadata.Kept{}
	openShards, err = checkLineage(c.Shards)
	return c, openShards, err
}

// checkLineage checks that parents precede their children and that the childless shards cover every
// hash key once. It sets each shard's CreatedSec to its generation, so that a child's sequence numbers
// exceed its parents'.
func checkLineage(shards []metadata.Shard) (openShards int, err error) {
	generations, hasChild := make(map[int64]int64), make(map[int64]bool)
	for i := range shards {
		sh := &shards[i]
		index := int64(sh.ID.Index)
		if index > math.MaxInt32 || max(sh.Parent, sh.Adjacent) >= index || i > 0 && sh.ID.Index <= shards[i-1].ID.Index {
			return 0, invalid("%s is out of order", sh.ID.Name())
		}
		sh.CreatedSec = 0
		for _, parent := range []int64{sh.Parent, sh.Adjacent} {
			if generation, ok := generations[parent]; ok {
				sh.CreatedSec, hasChild[parent] = max(sh.CreatedSec, generation+1), true
			}
		}
		generations[index] = sh.CreatedSec
	}
	var open []stream.HashRange
	for _, sh := range shards {
		if !hasChild[int64(sh.ID.Index)] {
			open = append(open, sh.Range)
		}
	}
	sorting.Sort(open, func(a, b stream.HashRange) int { return a.Start.Compare(b.Start) })
	var next stream.HashKey
	for i, r := range open {
		if r.Start != next || r.End.Compare(r.Start) < 0 || (r.End == stream.MaxHashKey) != (i == len(open)-1) {
			return 0, invalid("the open shards do not cover the hash keys exactly once")
		}
		next = r.End.Next()
	}
	return len(open), nil
}
