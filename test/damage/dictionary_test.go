package damage

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/internal/core/packdict"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// pack is a stored row with a dictionary.
type pack struct {
	key, value             []byte
	dictionary, dependents []stream.Block
}

// widen replaces the stream with one of six shards in one group, whose further records are small and alike.
func (c *cluster) widen() {
	c.t.Helper()
	ctx, b := c.t.Context(), c.nodes[0].broker()
	c.check(b.DeleteStream(ctx, "s", false))
	c.eventually("a wider stream", func() error { return b.CreateStream(ctx, broker.StreamSpec{Name: "s", Shards: 6}) })
	c.eventually("its shards are in one group", func() error {
		s, _ := b.Cluster().Metadata().Stream("s")
		var moves []spans.Move
		for _, shard := range s.Shards() {
			if shard.Group != 1 {
				moves = append(moves, spans.Move{Shard: shard.ID.Index, To: 1})
			}
		}
		if len(moves) == 0 {
			return nil
		}
		return b.MoveShards(ctx, s.ID, moves)
	})
	c.next = firstEvent
}

// blocksOf calls each with the blocks of every row of the group of shards.
func (m *member) blocksOf(each func(k, v []byte, blocks []stream.Block)) {
	it, err := m.store().NewIter(key.AllBlockBounds(1))
	m.c.check(err)
	for ok := it.First(); ok; ok = it.Next() {
		row, err := key.ParseBlock(it.Key())
		m.c.check(err)
		var blocks []stream.Block
		v := bytes.Clone(it.Value())
		m.c.check(shardlog.EachBlock(row, v, func(_ key.BlockKey, b stream.Block) { blocks = append(blocks, b) }))
		each(bytes.Clone(it.Key()), v, blocks)
	}
	m.c.check(it.Close())
}

// packs returns the rows that have at least two blocks in their dictionary, and two that depend on it.
func (m *member) packs() (all []pack) {
	m.blocksOf(func(k, v []byte, blocks []stream.Block) {
		if first := slices.IndexFunc(blocks, packdict.Dependent); first >= 2 && first+2 <= len(blocks) {
			all = append(all, pack{k, v, blocks[:first], blocks[first:]})
		}
	})
	return all
}

// putPacks returns four packs with dictionaries, and a vector block.
func (c *cluster) putPacks() (packs []pack, vector stream.Block) {
	c.t.Helper()
	c.widen()
	c.put(30 * batchRecords)
	c.next = firstLarge
	c.put(batchRecords)
	c.leader().blocksOf(func(_, _ []byte, blocks []stream.Block) {
		if i := slices.IndexFunc(blocks, compression.UsesVector); i >= 0 {
			vector = blocks[i]
		}
	})
	if packs = c.leader().packs(); len(packs) < 4 || !vector.Compressed() {
		c.t.Fatalf("%d packs have a dictionary, and a vector block was stored: %t", len(packs), vector.Compressed())
	}
	return packs[:4], vector
}

// recordsIn returns the acknowledged records of some blocks.
func (c *cluster) recordsIn(blocks ...stream.Block) (records []int) {
	for n, at := range c.acknowledged() {
		if slices.ContainsFunc(blocks, func(b stream.Block) bool { return b.Header().First <= at.Position && at.Position <= b.Last() }) {
			records = append(records, n)
		}
	}
	slices.Sort(records)
	return records
}

// wantOriginal checks that repair has restored every byte, because replicas must not differ.
func (m *member) wantOriginal(packs []pack) {
	m.c.t.Helper()
	for i, p := range packs {
		v, closer, err := m.store().Get(p.key)
		m.c.check(err)
		if !bytes.Equal(v, p.value) {
			m.c.t.Errorf("node %s: pack %d differs from the original", m.name, i)
		}
		m.c.check(closer.Close())
	}
}

// inBody is an offset in the body of every block of these tests.
const inBody = 60

func TestDictionariesAreRepairedFromPeers(t *testing.T) {
	simulate(t, 3, current, nil, func(c *cluster) {
		packs, vector := c.putPacks()
		c.restart(func() {
			for _, m := range c.nodes[:2] {
				m.damageBlocks(flip, inBody, packs[0].dictionary[0], packs[1].dependents[0], vector)
			}
			for i, b := range []stream.Block{packs[2].dictionary[0], packs[2].dictionary[1], packs[2].dependents[1]} {
				c.nodes[i].damageBlocks(flip, inBody, b) // no copy of this pack is intact
			}
		})
		c.operate(c.nodes[0], broker.Change{Op: broker.ChangeTransfer, Group: 1, Node: c.nodes[0].id})
		// The last shard comes first, so that its read is what finds the damage in a dictionary.
		c.check(c.readShard(c.nodes[0].broker(), stream.ShardName(5), c.acknowledged()))
		c.readAll()
		c.verifyWhole()
		each(c.nodes, func(m *member) { m.wantOriginal(packs) })
		c.neverQuarantined()
		c.inspect()
	})
}

func TestDictionariesAreRepairedFromTieredStorage(t *testing.T) {
	simulate(t, 1, current, newMounts(t).evictAfter(2*time.Minute), func(c *cluster) {
		packs, vector := c.putPacks()
		c.awaitTier("an upload", func(s broker.TierStats) bool { return s.RemoteObjects > 0 })
		c.restart(func() {
			c.nodes[0].damageBlocks(flip, inBody, vector, packs[0].dictionary[1], packs[1].dependents[0], packs[2].dictionary[0], packs[2].dependents[1])
			c.nodes[0].damageBlocks(flip, inBody, slices.Concat(packs[3].dictionary, packs[3].dependents)...)
		})
		if c.verifyWhole() == 0 {
			c.t.Error("nothing was repaired")
		}
		c.nodes[0].wantOriginal(packs[:3]) // nothing is left that tells where the dictionary of the last one ended
		c.readAll()
		c.inspect()
	})
}

func TestLostDictionaryIsNamedWithItsDependents(t *testing.T) {
	simulate(t, 1, current, nil, func(c *cluster) {
		packs, vector := c.putPacks()
		damaged := []stream.Block{packs[0].dictionary[0], packs[1].dictionary[1], packs[2].dependents[0], vector}
		want := c.recordsIn(slices.Concat(damaged, packs[0].dependents, packs[1].dependents)...)
		c.restart(func() { c.nodes[0].damageBlocks(flip, inBody, damaged...) })
		if named := c.within(c.lost()); !slices.Equal(named, want) {
			c.t.Fatalf("the gaps name records %v, want %v", named, want)
		}
		c.acceptLoss(want)
		c.inspect()
	})
}

// proposePack appends a pack with a record for each of the first six shards, whether it is open or not. A
// leader proposes a block for a closed shard only in a race, so the test writes the entry itself.
func (c *cluster) proposePack() (p pack) {
	c.t.Helper()
	leader := c.leader()
	var row key.BlockKey
	var last stream.Block
	leader.blocksOf(func(k, _ []byte, blocks []stream.Block) {
		row, _ = key.ParseBlock(k) // blocksOf has checked it
		last = blocks[len(blocks)-1]
	})
	row.First = last.Last() + 1
	var packer stream.Packer
	var encoder packdict.Encoder
	for shard := range uint32(6) {
		records := []stream.Record{{PartitionKey: fmt.Sprint(c.next), Data: payload(c.next)}}
		h := stream.BlockHeader{First: row.First + stream.Position(shard), ArrivedMs: last.Header().ArrivedMs, Count: 1, Bytes: uint64(records[0].Size())}
		encoded, into := stream.AppendBlock(nil, h, records), &p.dictionary
		if shard >= 2 {
			encoded, into = stream.AppendCompressedBlock(nil, h, encoder.AppendBody(nil, stream.AppendBlockBody(nil, records)), stream.ShardID{}, nil), &p.dependents
		}
		block, err := stream.ParseStoredBlock(encoded)
		c.check(err)
		*into, p.value = append(*into, block), append(p.value, encoded...)
		if packer.Add(shard, encoded); shard == 1 {
			encoder.Reset(bytes.Clone(p.value), 0)
		}
		if shard > 0 {
			c.acked[c.next] = stream.Sequence{CreatedSec: c.acked[firstEvent].CreatedSec, Position: h.First, ArrivedSec: h.ArrivedMs / 1000, Shard: shard}
		}
		c.next++
	}
	term := leader.group(1).Term
	entry := raftlog.NewEntryBuilder(0)
	entry.AppendRow(row.Append(nil), func(dst []byte) []byte { return append(dst, packer.Finish(p.value)...) })
	command := shardlog.Encode(nil, shardlog.Stamp{Term: term, Ms: last.Header().ArrivedMs}, shardlog.Append{})
	_, err := leader.broker().Cluster().Raft(1).ProposeEncoded(entry.Finish(term, command)).Wait(c.t.Context())
	c.check(err)
	return p
}

func TestRejectedBlockOfADictionaryIsLostOnlyIfDamaged(t *testing.T) {
	simulate(t, 1, current, nil, func(c *cluster) {
		c.widen()
		c.put(batchRecords)
		c.check(c.nodes[0].broker().SplitShard(c.t.Context(), "s", stream.ShardName(0), stream.HashKey{Hi: 1}))
		time.Sleep(2 * time.Second)
		c.put(batchRecords)
		packs := []pack{c.proposePack(), c.proposePack()}
		c.readAll()
		want := c.recordsIn(append(slices.Clone(packs[1].dependents), packs[0].dependents[0])...)
		c.restart(func() { c.nodes[0].damageBlocks(flip, inBody, packs[0].dependents[0], packs[1].dictionary[0]) })
		if named := c.within(c.lost()); !slices.Equal(named, want) {
			c.t.Fatalf("the gaps name records %v, want %v", named, want)
		}
		c.acceptLoss(want)
		c.inspect()
	})
}
