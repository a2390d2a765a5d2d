package coalesce

import (
	"context"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/lib/prefetch"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// Group is what the coalescer needs of a Raft group; Raft adapts the real one.
// The coalescer alone listens to its LeadershipChanges.
type Group interface {
	Propose(raftlog.Encoded) Proposal
	Leadership() (leader bool, term uint64)
	LeadershipChanges() <-chan struct{}
	Ready(context.Context) error
}

// Proposal is an entry on its way.
type Proposal interface {
	Wait(context.Context) (any, error)
}

// Raft makes a Group of a real one.
func Raft(g *raftlog.Group) Group { return raftGroup{g} }

type raftGroup struct{ *raftlog.Group }

func (g raftGroup) Propose(e raftlog.Encoded) Proposal { return g.ProposeEncoded(e) }

// proposeAppend encodes a filled entry and sends it off. The records are read
// here for the last time.
func (c *Coalescer) proposeAppend(f *flight) {
	blocks := c.filler.blocks
	c.place(f, blocks)
	at := shardlog.Stamp{Term: c.term, Ms: f.stamp}
	command := shardlog.Encode(nil, at, shardlog.Append{Once: onceParts(f, blocks), Copied: copiedBlocks(blocks), Marks: c.marksOf(f, blocks)})
	size := len(command)
	c.rows = c.rows[:0]
	for rest := blocks; len(rest) > 0; {
		r := c.firstRow(rest)
		c.rows, size, rest = append(c.rows, r), size+keySize+r.bytes, rest[r.blocks:]
	}
	entry := raftlog.NewEntryBuilder(raftlog.EntrySize(len(c.rows), size))
	for _, r := range c.rows {
		c.key = c.keyOf(&blocks[0]).Append(c.key[:0])
		entry.AppendRow(c.key, func(dst []byte) []byte { return c.appendRow(dst, f, blocks, r) })
		blocks = blocks[r.blocks:]
	}
	encoded := entry.Finish(c.term, command)
	f.bytes = encoded.Len()
	if f.blocks > 0 {
		c.compressor.shrinks = c.filler.size / f.bytes
	}
	c.release(f)
	c.send(f, encoded)
}

// appendRow encodes the first row of the blocks that are left.
func (c *Coalescer) appendRow(dst []byte, f *flight, left []block, r row) []byte {
	if !left[0].packed {
		return c.appendBlock(dst, f, &left[0])
	}
	for i := range r.blocks {
		f.fetch(left[i+1:])
		begin := len(dst)
		dst = c.appendBlock(dst, f, &left[i])
		c.packer.Add(left[i].shard.Index, dst[begin:])
	}
	return c.packer.Finish(dst)
}

// fetch asks for the first records of blocks that are encoded soon: they lie all over the memory
// of their calls. Where the data of one is, is known a few blocks later.
func (f *flight) fetch(next []block) {
	const dataAhead, recordAhead, mostBytes = 1, 4, 2 << 10
	if len(next) > recordAhead {
		prefetch.Value(&f.pieces[next[recordAhead].head].records[0])
	}
	if len(next) > dataAhead {
		r := &f.pieces[next[dataAhead].head].records[0]
		prefetch.String(r.PartitionKey)
		prefetch.Slice(r.Data[:min(len(r.Data), mostBytes)])
	}
}

func (c *Coalescer) appendBlock(dst []byte, f *flight, b *block) []byte {
	h := stream.BlockHeader{First: b.first, ArrivedMs: f.stamp}
	if b.body != nil {
		h.Count, h.Bytes = uint32(b.count), uint64(b.recordBytes)
		return stream.AppendCompressedBlock(dst, h, b.body, b.shard, b.seal)
	}
	if b.seal != nil {
		return stream.AppendSealedBlock(dst, h, c.recordsOf(f, b), b.shard, b.seal)
	}
	return stream.AppendBlock(dst, h, c.recordsOf(f, b))
}

// keySize is the length of a block's key, about.
const keySize = 34

func (c *Coalescer) proposeControl(k *call) {
	at := shardlog.Stamp{Term: c.term, Ms: c.nextStamp(0)}
	entry := raftlog.NewEntryBuilder(0).Finish(c.term, shardlog.Encode(nil, at, k.command))
	c.send(&flight{control: k, bytes: entry.Len()}, entry)
}

func (c *Coalescer) send(f *flight, e raftlog.Encoded) {
	f.began = c.clock.src.Elapsed()
	f.proposal = c.cfg.Group.Propose(e)
	c.flying <- f
}
