package coalesce

import (
	"context"

	"github.com/runnel-io/runnel/broker/shardlog"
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
	c.place(f)
	at := shardlog.Stamp{Term: c.term, Ms: f.stamp}
	command := shardlog.Encode(nil, at, shardlog.Append{Once: onceParts(f)})
	rows, size := 0, len(command)
	for row := range rowsOf(f.blocks) {
		rows, size = rows+1, size+keySize+rowBytes(row)
	}
	entry := raftlog.NewEntryBuilder(raftlog.EntrySize(rows, size))
	for row := range rowsOf(f.blocks) {
		c.key = c.keyOf(row).Append(c.key[:0])
		entry.AppendRow(c.key, func(dst []byte) []byte { return c.appendRow(dst, row, f.stamp) })
	}
	encoded := entry.Finish(c.term, command)
	f.bytes = encoded.Len()
	c.release(f)
	c.send(f, encoded)
}

// appendRow encodes a block that has a row of its own, or a pack.
func (c *Coalescer) appendRow(dst []byte, row []block, stamp int64) []byte {
	if !row[0].packed {
		return c.appendBlock(dst, &row[0], stamp)
	}
	for i := range row {
		begin := len(dst)
		dst = c.appendBlock(dst, &row[i], stamp)
		c.packer.Add(row[i].shard.Index, dst[begin:])
	}
	return c.packer.Finish(dst)
}

func (c *Coalescer) appendBlock(dst []byte, b *block, stamp int64) []byte {
	h := stream.BlockHeader{First: b.first, ArrivedMs: stamp}
	if b.seal != nil {
		return stream.AppendSealedBlock(dst, h, c.recordsOf(b), b.shard, b.seal)
	}
	return stream.AppendBlock(dst, h, c.recordsOf(b))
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
