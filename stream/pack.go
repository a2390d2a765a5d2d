package stream

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"sort"
)

// The layout is drawn in docs/internals/formats/block.md. All integers are little-endian.
const (
	packVersion = 1

	// PackBlockOverhead is the overhead in bytes of each block in a pack. PackOverhead is the fixed
	// overhead of the pack.
	PackBlockOverhead = 12
	PackOverhead      = 12
)

// Packer builds packs. The zero value is ready to use, and can be reused after Finish. It is not
// safe for concurrent use.
type Packer struct {
	table []byte
	bytes int // of the blocks so far
}

// Add records a block that the caller has just appended after the previous one. The shards must
// belong to one stream and be added in increasing index order, each at most once.
func (p *Packer) Add(shard uint32, block []byte) {
	p.bytes += len(block)
	p.table = binary.LittleEndian.AppendUint32(p.table, shard)
	p.table = binary.LittleEndian.AppendUint32(p.table, uint32(p.bytes))
	p.table = append(p.table, block[len(block)-blockSumSize:]...)
}

// Finish completes the pack by appending its table and trailer to dst, which must end with the
// blocks.
func (p *Packer) Finish(dst []byte) []byte {
	begin := len(dst)
	dst = append(dst, p.table...)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(p.table)/PackBlockOverhead))
	dst = binary.LittleEndian.AppendUint32(dst, packVersion)
	p.table, p.bytes = p.table[:0], 0
	return binary.LittleEndian.AppendUint32(dst, crc32.Checksum(dst[begin:], castagnoli))
}

// Pack holds blocks from several shards of one stream that are stored together. Its table has been
// verified. Each block is verified on access, except in a dense pack, which is verified as a whole.
// A Pack aliases the bytes it was parsed from, which must not change. It is safe for concurrent
// use.
type Pack struct {
	b, table []byte
	dense    bool
}

// ParsePack verifies the version, structure and table checksum of b, which must be exactly one
// pack. A dense pack is verified completely. ParsePack does not copy b. Errors have CodeCorrupt.
func ParsePack(b []byte) (Pack, error) {
	if len(b) < PackOverhead {
		return Pack{}, Errorf(CodeCorrupt, "pack of %d bytes is truncated", len(b))
	}
	trailer := len(b) - PackOverhead
	count, version := binary.LittleEndian.Uint32(b[trailer:]), binary.LittleEndian.Uint32(b[trailer+4:])
	if version == denseVersion {
		return parseDense(b)
	}
	if count == 0 || uint64(count)*PackBlockOverhead > uint64(trailer) {
		return Pack{}, Errorf(CodeCorrupt, "pack of %d bytes has invalid block count %d", len(b), count)
	}
	table := trailer - int(count)*PackBlockOverhead
	if binary.LittleEndian.Uint32(b[trailer+8:]) != crc32.Checksum(b[table:trailer+8], castagnoli) {
		return Pack{}, Errorf(CodeCorrupt, "pack of %d bytes has a wrong checksum", len(b))
	}
	if version != packVersion {
		return Pack{}, Errorf(CodeCorrupt, "pack has unknown version %d", version)
	}
	p := Pack{b: b, table: b[table:trailer]}
	var end, nextShard uint64
	for row := p.table; len(row) >= PackBlockOverhead; row = row[PackBlockOverhead:] {
		shard, begin := uint64(binary.LittleEndian.Uint32(row)), end
		if end = uint64(binary.LittleEndian.Uint32(row[4:])); end < begin+BlockOverhead || shard < nextShard {
			return Pack{}, Errorf(CodeCorrupt, "block at byte %d of a pack is out of order or too short", begin)
		}
		nextShard = shard + 1
	}
	if end != uint64(table) {
		return Pack{}, Errorf(CodeCorrupt, "pack's table declares %d bytes of blocks, but the pack holds %d", end, table)
	}
	return p, nil
}

// Len returns the number of blocks.
func (p Pack) Len() int { return len(p.table) / p.rowSize() }

func (p *Pack) rowSize() int {
	if p.dense {
		return DenseBlockOverhead
	}
	return PackBlockOverhead
}

// Dense reports whether the blocks share one header and checksum.
func (p Pack) Dense() bool { return p.dense }

// Size returns the length of the pack in bytes.
func (p Pack) Size() int { return len(p.b) }

// Encoded returns the pack's bytes, without copying them.
func (p Pack) Encoded() []byte { return p.b }

// Shard returns the shard index of block i.
func (p Pack) Shard(i int) uint32 { return binary.LittleEndian.Uint32(p.table[i*p.rowSize():]) }

func (p Pack) end(i int) uint64 {
	if i < 0 {
		return 0
	}
	return uint64(binary.LittleEndian.Uint32(p.table[i*PackBlockOverhead+4:]))
}

func (p Pack) sum(i int) uint32 { return binary.LittleEndian.Uint32(p.table[i*PackBlockOverhead+8:]) }

// Find returns the index of a shard's block, and reports whether the pack has one.
func (p Pack) Find(shard uint32) (i int, ok bool) {
	i = sort.Search(p.Len(), func(i int) bool { return p.Shard(i) >= shard })
	return i, i < p.Len() && p.Shard(i) == shard
}

// Block returns block i after verifying it as ParseStoredBlock does and comparing its checksum with
// the pack's table. For a dense pack, the block is a copy.
func (p Pack) Block(i int) (Block, error) {
	if p.dense {
		return p.denseBlock(i), nil
	}
	b := p.b[p.end(i-1):p.end(i):p.end(i)]
	block, err := ParseStoredBlock(b)
	if err == nil && binary.LittleEndian.Uint32(b[len(b)-blockSumSize:]) != p.sum(i) {
		return Block{}, Errorf(CodeCorrupt, "checksum of a block of %d bytes does not match its pack's table", len(b))
	}
	return block, err
}

// Outline summarizes one block of a pack.
type Outline struct {
	BlockHeader
	Shard     uint32 // shard index
	KeyNumber uint32 // see Block.KeyNumber
	Size      uint32 // size of the block when encoded on its own
}

// Check verifies all blocks as Block does and appends their outlines to dst. It makes one
// sequential pass, which is faster than calling Block for each.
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

// KeptBlock is a cheaper Block for a pack that passed Check earlier. Memory corruption since then
// is still detected: by the reader that verifies the block's checksum or, for a dense pack, whose
// blocks get new checksums, by KeptBlock itself.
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

// CopyBlock is like Block, but the result does not alias the pack.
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
