package testbroker

import (
	"strconv"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// Copy fills a stream as a mirror would. Its methods fail the test on any error.
type Copy struct {
	ID      stream.StreamID
	t       testing.TB
	streams mirror.Streams
	foreign bool
	open    map[uint32]mirror.Shard
	last    map[uint32]mirror.Place
	floor   stream.Position // of the positions from a Runnel
}

// NewCopy creates a copy of a stream that is 12 hours old. The source is a Runnel unless foreign is set.
// change may alter its settings.
func NewCopy(t testing.TB, b *broker.Broker, name string, shards int, foreign bool, change ...func(*mirror.Stream)) *Copy {
	t.Helper()
	c := &Copy{t: t, streams: b.Mirrors(), foreign: foreign, open: map[uint32]mirror.Shard{}, last: map[uint32]mirror.Place{}}
	s := mirror.Stream{Name: name, Identity: "source", CreatedMs: time.Now().Add(-12 * time.Hour).UnixMilli(), RetentionHours: 24}
	for i, keys := range stream.EvenRanges(shards) {
		s.Shards = append(s.Shards, c.add(mirror.Shard{Index: uint32(i), Range: keys, Parent: -1, CreatedSec: s.CreatedMs / 1000}))
	}
	for _, f := range change {
		f(&s)
	}
	var err error
	c.ID, err = c.streams.Create(t.Context(), mirror.Create{Mirror: "mirror", Stream: s})
	c.must(err)
	return c
}

func (c *Copy) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *Copy) add(sh mirror.Shard) mirror.Shard {
	if sh.Adjacent = -1; c.foreign {
		sh.CreatedSec, sh.OpenedMs, sh.StartNumber = 0, 0, ForeignNumber(sh.Index, 0)
	}
	c.open[sh.Index] = sh
	return sh
}

// ForeignNumber returns the sequence number that a foreign source gives the nth record of a shard, from 1.
func ForeignNumber(shard uint32, n int) string { return strconv.Itoa(int(shard+1)*1e9 + 10*n) }

// Append copies records that arrived at one time. Their first bytes are also their partition keys.
// Positions from a Runnel have gaps between calls, and fall as the shard's index rises.
func (c *Copy) Append(shard uint32, arrivedMs int64, data ...string) {
	c.t.Helper()
	last, records := c.last[shard].Position, make([]mirror.Record, len(data))
	for i, d := range data {
		records[i] = mirror.Record{Record: stream.Record{PartitionKey: d[:min(len(d), 32)], Data: []byte(d)}, ArrivedMs: arrivedMs}
		if c.foreign {
			records[i].Number = ForeignNumber(shard, int(last)+i+1)
		} else {
			records[i].Position = max(last, c.floor+stream.Position(1e6/(shard+1))) + stream.Position(7+i)
		}
	}
	c.append(shard, mirror.Append{Records: records})
}

// Complete declares that all records which arrived before a time have been copied.
func (c *Copy) Complete(ms int64) {
	c.t.Helper()
	for shard := range c.open {
		c.append(shard, mirror.Append{CompleteMs: ms})
	}
}

func (c *Copy) append(shard uint32, a mirror.Append) {
	c.t.Helper()
	a.Shard, a.After = stream.ShardID{Stream: c.ID, Index: shard}, c.last[shard]
	last, err := c.streams.Append(c.t.Context(), a)
	c.must(err)
	c.last[shard] = last
}

// Split closes a shard just after its last record, and opens the shards child and child+1.
func (c *Copy) Split(shard, child uint32) {
	c.t.Helper()
	parent, last := c.open[shard], c.last[shard]
	if parent.Closed = true; c.foreign {
		parent.EndNumber = ForeignNumber(shard, int(last.Position)+1)
	}
	delete(c.open, shard)
	var children []mirror.Shard
	for i, keys := range []stream.HashRange{{Start: parent.Range.Start, End: parent.Range.Start}, {Start: parent.Range.Start.Next(), End: parent.Range.End}} {
		children = append(children, c.add(mirror.Shard{
			Index: child + uint32(i), Range: keys, Parent: int64(shard), OpenedMs: last.ArrivedMs, CreatedSec: parent.CreatedSec + 1,
		}))
	}
	c.must(c.streams.Reshard(c.t.Context(), c.ID, []mirror.Shard{parent}, children))
}

// Promote makes the copy writable.
func (c *Copy) Promote() {
	c.t.Helper()
	c.must(c.streams.Promote(c.t.Context(), c.ID))
}

// EachSource runs a test for a copy of a Runnel and for a copy of a foreign source. simulate is
// synctest.Test or its like.
func EachSource(t *testing.T, simulate func(*testing.T, func(*testing.T)), test func(t *testing.T, foreign bool)) {
	for _, name := range []string{"runnel", "foreign"} {
		t.Run(name, func(t *testing.T) { simulate(t, func(t *testing.T) { test(t, name == "foreign") }) })
	}
}
