package kinesissource

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/stream"
)

// listedShard is a shard in the response of ListShards.
type listedShard struct {
	ShardID, ParentShardID, AdjacentParentShardID string
	HashKeyRange                                  struct{ StartingHashKey, EndingHashKey string }
	SequenceNumberRange                           struct {
		StartingSequenceNumber, EndingSequenceNumber string
		ForeignSequenceNumbers                       bool // a Runnel has copied the shard from another Kinesis
	}
}

// listShards returns the shards by index, before resolveShards. Callers must not modify them. CreatedSec is
// what it would be if the source were a Runnel.
func (r *remote) listShards(ctx context.Context, maxAge time.Duration) ([]mirror.Shard, error) {
	return r.shardLists.get(ctx, maxAge, func() (shards []mirror.Shard, _ error) {
		in := input{"StreamName": r.name}
		for pages := 0; len(shards) < maxListed && pages < maxListed/100; pages++ {
			var out struct {
				Shards    []listedShard
				NextToken string
			}
			if err := r.call(ctx, "ListShards", in, &out); err != nil {
				return nil, err
			}
			for _, listed := range out.Shards {
				shard, ok := listed.parse()
				if !ok {
					return nil, invalid("shard %.40q of the source's stream %s has an invalid ID, parent, hash range or sequence number", listed.ShardID, r.name)
				}
				shards = append(shards, shard)
			}
			if out.NextToken == "" {
				sorting.Sort(shards, func(a, b mirror.Shard) int { return cmp.Compare(a.Index, b.Index) })
				return shards, nil
			}
			in = input{"NextToken": out.NextToken}
		}
		return nil, invalid("the source's stream %s has more than %d shards", r.name, maxListed)
	})
}

func (l listedShard) parse() (s mirror.Shard, ok bool) {
	ok = true
	index := func(id string) int64 {
		if id == "" {
			return -1
		}
		i, err := stream.ParseShardName(id)
		ok = ok && err == nil && stream.ShardName(i) == id
		return int64(i)
	}
	key := func(text string) stream.HashKey {
		k, err := stream.ParseHashKey(text)
		ok = ok && err == nil
		return k
	}
	own, numbers := index(l.ShardID), l.SequenceNumberRange
	s = mirror.Shard{
		Index: uint32(own), Parent: index(l.ParentShardID), Adjacent: index(l.AdjacentParentShardID),
		Range:       stream.HashRange{Start: key(l.HashKeyRange.StartingHashKey), End: key(l.HashKeyRange.EndingHashKey)},
		StartNumber: numbers.StartingSequenceNumber, EndNumber: numbers.EndingSequenceNumber, Closed: numbers.EndingSequenceNumber != "",
	}
	if !numbers.ForeignSequenceNumbers {
		s.CreatedSec, _ = mirror.NumberTimes(s.StartNumber)
	}
	return s, ok && max(s.Parent, s.Adjacent) < own && s.Range.Start.Compare(s.Range.End) <= 0 &&
		mirror.ValidNumber(s.StartNumber) && (!s.Closed || mirror.ValidNumber(s.EndNumber))
}

func findShard(shards []mirror.Shard, index int64) (mirror.Shard, bool) {
	i, ok := slices.BinarySearchFunc(shards, index, func(s mirror.Shard, index int64) int { return cmp.Compare(int64(s.Index), index) })
	if !ok {
		return mirror.Shard{}, false
	}
	return shards[i], true
}

// resolveShards checks that the shards fit together, and decides how each is numbered.
func (r *remote) resolveShards(listed []mirror.Shard, source product, createdMs int64) ([]mirror.Shard, error) {
	shards := slices.Clone(listed)
	foreign := r.source.cfg.CopyIsForeign(r.name) || slices.ContainsFunc(listed, func(s mirror.Shard) bool { return s.CreatedSec == 0 })
	for i := range shards {
		s := &shards[i]
		if i > 0 && s.Index == shards[i-1].Index {
			return nil, invalid("the source lists %s twice", stream.ShardName(s.Index))
		}
		if s.Closed && source == moto {
			return nil, invalid("the source does not reshard as Kinesis does: it is moto, which rewrites records and keeps writing to closed shards")
		}
		for _, index := range []int64{s.Parent, s.Adjacent} {
			if parent, ok := findShard(listed, index); ok && !parent.Closed {
				return nil, unavailable("the parent of %s is still open; a reshard may be in progress", stream.ShardName(s.Index))
			}
		}
		r.chooseNumbering(s, source, foreign)
		if s.OpenedMs = openedMs(listed, s, createdMs); s.CreatedSec != 0 {
			s.StartNumber, s.EndNumber = "", ""
		}
	}
	if !coverAllKeys(shards) {
		return nil, unavailable("its open shards do not cover each hash key once; a reshard may be in progress")
	}
	return shards, nil
}

// chooseNumbering clears CreatedSec unless the shard's numbers become positions. That is so for those that a Runnel
// has issued, unless the source or the copy has a foreign shard. A copy with both kinds would change the Runnel's
// numbers: a child must be younger than the copy of its foreign parent, and a promotion's prefix applies to all shards.
//
// A shard that has a copy continues as it began, because earlier releases judged sources differently.
func (r *remote) chooseNumbering(s *mirror.Shard, source product, foreign bool) {
	copied, exists := r.source.cfg.Copied(r.name, s.Index)
	positions := source == runnel && !foreign
	if exists {
		positions = copied.StartNumber == "" && (source == runnel || copied.CreatedSec == s.CreatedSec)
	}
	if !positions {
		s.CreatedSec = 0
	}
	if s.StartNumber == "1" && (copied.StartNumber == "0" || source == moto) {
		s.StartNumber = "0" // moto changes it from 0 to 1 with the shard's first record
	}
}

func coverAllKeys(shards []mirror.Shard) bool {
	open := slices.DeleteFunc(slices.Clone(shards), func(s mirror.Shard) bool { return s.Closed })
	sorting.Sort(open, func(a, b mirror.Shard) int { return a.Range.Start.Compare(b.Range.Start) })
	var next, zero stream.HashKey
	for i, s := range open {
		if s.Range.Start != next || i > 0 && next == zero {
			return false
		}
		next = s.Range.End.Next() // wraps to zero after the last key
	}
	return len(open) > 0 && next == zero
}
