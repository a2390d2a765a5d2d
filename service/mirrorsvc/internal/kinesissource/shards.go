package kinesissource

import (
	"cmp"
	"context"
	"slices"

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

// listShards returns the current shards by index, before resolveShards. Callers must not modify them.
func (r *remote) listShards(ctx context.Context) ([]mirror.Shard, error) {
	return r.shardLists.get(ctx, fresh, func() (shards []mirror.Shard, _ error) {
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
	if s.StartNumber == "1" {
		s.StartNumber = "0" // moto changes it from 0 to 1 with the shard's first record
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

// resolveShards checks that the shards fit together, and adds what their sequence numbers tell.
// A shard that a Runnel has numbered keeps its CreatedSec, and any other its foreign numbers.
func resolveShards(listed []mirror.Shard, runnel bool) (_ []mirror.Shard, err error) {
	shards := slices.Clone(listed)
	for i := range shards {
		s := &shards[i]
		if i > 0 && s.Index == shards[i-1].Index {
			return nil, invalid("the source lists %s twice", stream.ShardName(s.Index))
		}
		if s.OpenedMs, err = openedMs(listed, s); err != nil {
			return nil, err
		}
		if !runnel {
			s.CreatedSec = 0
		} else if s.CreatedSec != 0 {
			s.StartNumber, s.EndNumber = "", ""
		}
	}
	if !coverAllKeys(shards) {
		return nil, unavailable("its open shards do not cover each hash key once; a reshard may be in progress")
	}
	return shards, nil
}

// openedMs checks the parents of s, and returns when they closed, or 0 if the numbers do not tell.
func openedMs(listed []mirror.Shard, s *mirror.Shard) (int64, error) {
	if s.Parent < 0 {
		return 0, nil
	}
	createdSec, _ := mirror.NumberTimes(s.StartNumber)
	var closedSec int64
	for _, index := range []int64{s.Parent, s.Adjacent} {
		parent, ok := findShard(listed, index)
		switch {
		case !ok:
			continue // it has expired
		case !parent.Closed:
			return 0, unavailable("the parent of %s is still open; a reshard may be in progress", stream.ShardName(s.Index))
		case createdSec == 0 && mirror.CompareNumbers(s.StartNumber, parent.EndNumber) <= 0:
			return 0, invalid("the sequence numbers of %s do not follow those of its parent, so the source does not reshard as Kinesis does; "+
				"moto, for example, rewrites records and keeps writing to closed shards", stream.ShardName(s.Index))
		}
		_, sec := mirror.NumberTimes(parent.EndNumber)
		closedSec = max(closedSec, sec)
	}
	return cmp.Or(closedSec, createdSec) * 1000, nil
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
