package stream

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"sort"
)

// The layout is drawn in docs/format/block.md. All integers are little-endian.
const (
	packVersion = 1

	// PackBlockOverhead is what a block costs in a pack beside its own size, and
	// PackOverhead what a pack costs beside its blocks.
	PackBlockOverhead = 12
	PackOverhead      = 12
)

// Packer makes packs, one after the other. The zero Packer is ready; it belongs to one
// goroutine.
type Packer struct {
	table []byte
	bytes int // of the blocks so far
}

// Add notes the block that has just been written behind the last one. Shards are those of
// one stream, and come in the order of their indexes, each once.
func (p *Packer) Add(shard uint32, block []byte) {
	p.bytes += len(block)
	p.table = binary.LittleEndian.AppendUint32(p.table, shard)
	p.table = binary.LittleEndian.AppendUint32(p.table, uint32(p.bytes))
	p.table = append(p.table, block[len(block)-blockSumSize:]...)
}

// Finish appends to dst, which ends with the blocks, what makes a pack of them.
func (p *Packer) Finish(dst []byte) []byte {
	begin := len(dst)
	dst = append(dst, p.table...)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(p.table)/PackBlockOverhead))
	dst = binary.LittleEndian.AppendUint32(dst, packVersion)
	p.table, p.bytes = p.table[:0], 0
	return binary.LittleEndian.AppendUint32(dst, crc32.Checksum(dst[begin:], castagnoli))
}

// Pack is blocks of several shards of a stream that are stored together. Its table has
// been checked; a block is when it is asked for, unless the pack is dense and was checked whole. It keeps the bytes it was parsed from,
// which must not change. Any number of goroutines may read one Pack.
type Pack struct {
	b, table []byte
	dense    bool
}

// ParsePack checks version, structure and checksum of the table of b, which must be one whole
// pack, and all of a dense one. It copies nothing. The error's code is CodeCorrupt.
func ParsePack(b []byte) (Pack, error) {
	if len(b) < PackOverhead {
		return Pack{}, Errorf(CodeCorrupt, "pack of %d bytes is cut short", len(b))
	}
	trailer := len(b) - PackOverhead
	count, version := binary.LittleEndian.Uint32(b[trailer:]), binary.LittleEndian.Uint32(b[trailer+4:])
	if version == denseVersion {
		return parseDense(b)
	}
	if count == 0 || uint64(count)*PackBlockOverhead > uint64(trailer) {
		return Pack{}, Errorf(CodeCorrupt, "pack of %d bytes says %d blocks", len(b), count)
	}
	table := trailer - int(count)*PackBlockOverhead
	if binary.LittleEndian.Uint32(b[trailer+8:]) != crc32.Checksum(b[table:trailer+8], castagnoli) {
		return Pack{}, Errorf(CodeCorrupt, "pack of %d bytes has a wrong checksum", len(b))
	}
	if version != packVersion {
		return Pack{}, Errorf(CodeCorrupt, "pack of version %d is unknown", version)
	}
	p := Pack{b: b, table: b[table:trailer]}
	var end, nextShard uint64
	for row := p.table; len(row) >= PackBlockOverhead; row = row[PackBlockOverhead:] {
		shard, begin := uint64(binary.LittleEndian.Uint32(row)), end
		if end = uint64(binary.LittleEndian.Uint32(row[4:])); end < begin+BlockOverhead || shard < nextShard {
			return Pack{}, Errorf(CodeCorrupt, "block at byte %d of a pack does not follow the one before", begin)
		}
		nextShard = shard + 1
	}
	if end != uint64(table) {
		return Pack{}, Errorf(CodeCorrupt, "pack's blocks have %d bytes, not %d", end, table)
	}
	return p, nil
}

// Len is the number of blocks.
func (p Pack) Len() int { return len(p.table) / p.rowSize() }

func (p *Pack) rowSize() int {
	if p.dense {
		return DenseBlockOverhead
	}
	return PackBlockOverhead
}

// Dense tells whether the blocks share one header and checksum.
func (p Pack) Dense() bool { return p.dense }

// Size is the length of the pack in bytes.
func (p Pack) Size() int { return len(p.b) }

// Shard is the index of the shard whose block is in place i.
func (p Pack) Shard(i int) uint32 { return binary.LittleEndian.Uint32(p.table[i*p.rowSize():]) }

func (p Pack) end(i int) uint64 {
	if i < 0 {
		return 0
	}
	return uint64(binary.LittleEndian.Uint32(p.table[i*PackBlockOverhead+4:]))
}

func (p Pack) sum(i int) uint32 { return binary.LittleEndian.Uint32(p.table[i*PackBlockOverhead+8:]) }

// Find tells the place of a shard's block.
func (p Pack) Find(shard uint32) (i int, ok bool) {
	i = sort.Search(p.Len(), func(i int) bool { return p.Shard(i) >= shard })
	return i, i < p.Len() && p.Shard(i) == shard
}

// Block checks the block in place i as ParseStoredBlock does, and that it is the one that the
// table names. That of a dense pack is a copy.
func (p Pack) Block(i int) (Block, error) {
	if p.dense {
		return p.denseBlock(i), nil
	}
	b := p.b[p.end(i-1):p.end(i):p.end(i)]
	block, err := ParseStoredBlock(b)
	if err == nil && binary.LittleEndian.Uint32(b[len(b)-blockSumSize:]) != p.sum(i) {
		return Block{}, Errorf(CodeCorrupt, "block of %d bytes has another checksum than its pack says", len(b))
	}
	return block, err
}

// Outline is what a block in a pack says of itself.
type Outline struct {
	BlockHeader
	Shard     uint32 // its index
	KeyNumber uint32 // as Block tells it
	Size      uint32 // of the block as it is encoded alone
}

// Check checks all blocks as Block does, and appends their outlines to dst. It goes through memory
// from one end to the other, which is faster than Block for each.
func (p Pack) Check(dst []Outline) ([]Outline, error) {
	if p.dense {
		return p.denseOutlines(dst), nil
	}
	var block Block
	for begin, row := uint32(0), p.table; len(row) >= PackBlockOverhead; row = row[PackBlockOverhead:] {
		end, sum := binary.LittleEndian.Uint32(row[4:]), binary.LittleEndian.Uint32(row[8:])
		b := p.b[begin:end]
		body := b[:len(b)-blockSumSize]
		if crc32.Checksum(body, castagnoli) != sum || binary.LittleEndian.Uint32(b[len(body):]) != sum {
			return nil, Errorf(CodeCorrupt, "block at byte %d of a pack has a wrong checksum", begin)
		}
		if err := block.wrapStored(b); err != nil {
			return nil, err
		}
		// Field by field: the processor can not read as one what it has just written in parts.
		dst = append(dst, Outline{})
		o, h := &dst[len(dst)-1], &block.header
		o.First, o.ArrivedMs, o.Count, o.Bytes = h.First, h.ArrivedMs, h.Count, h.Bytes
		o.Shard, o.KeyNumber, o.Size = binary.LittleEndian.Uint32(row), block.key, end-begin
		begin = end
	}
	return dst, nil
}

// KeptBlock is Block for a pack that has passed Check some time ago. What has happened to its memory since
// is noticed: by whoever checks the block, or here if that gets a new checksum.
func (p Pack) KeptBlock(i int) (block Block, err error) {
	if p.dense {
		if _, err := parseDense(p.b); err != nil {
			return Block{}, err
		}
		return p.denseBlock(i), nil
	}
	if err := block.wrapStored(p.b[p.end(i-1):p.end(i):p.end(i)]); err != nil {
		return Block{}, err
	}
	return block, nil
}

// CopyBlock is Block that keeps nothing of the pack.
func (p Pack) CopyBlock(i int) (Block, error) {
	block, err := p.Block(i)
	if !p.dense {
		block.b = bytes.Clone(block.b)
	}
	return block, err
}

// wrapStored is wrap of a block as it is stored.
func (b *Block) wrapStored(encoded []byte) error {
	if encoded[1] == formOpened {
		return errStoredOpened(encoded)
	}
	return b.wrap(encoded)
}
