package stream

import (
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
// been checked; a block is when it is asked for. It keeps the bytes it was parsed from,
// which must not change. Any number of goroutines may read one Pack.
type Pack struct{ blocks, table []byte }

// ParsePack checks version, structure and checksum of the table of b, which must be one whole
// pack. It copies nothing. The error's code is CodeCorrupt.
func ParsePack(b []byte) (Pack, error) {
	if len(b) < PackOverhead {
		return Pack{}, Errorf(CodeCorrupt, "pack of %d bytes is cut short", len(b))
	}
	trailer := len(b) - PackOverhead
	count, version := binary.LittleEndian.Uint32(b[trailer:]), binary.LittleEndian.Uint32(b[trailer+4:])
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
	p := Pack{blocks: b[:table], table: b[table:trailer]}
	for i := range p.Len() {
		if p.end(i) < p.end(i-1)+BlockOverhead || i > 0 && p.Shard(i) <= p.Shard(i-1) {
			return Pack{}, Errorf(CodeCorrupt, "block %d of a pack does not follow the one before", i)
		}
	}
	if p.end(p.Len()-1) != uint64(table) {
		return Pack{}, Errorf(CodeCorrupt, "pack's blocks have %d bytes, not %d", p.end(p.Len()-1), table)
	}
	return p, nil
}

// Len is the number of blocks.
func (p Pack) Len() int { return len(p.table) / PackBlockOverhead }

// Size is the length of the pack in bytes.
func (p Pack) Size() int { return len(p.blocks) + len(p.table) + PackOverhead }

// Shard is the index of the shard whose block is in place i.
func (p Pack) Shard(i int) uint32 { return binary.LittleEndian.Uint32(p.table[i*PackBlockOverhead:]) }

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
// table names.
func (p Pack) Block(i int) (Block, error) {
	b := p.blocks[p.end(i-1):p.end(i):p.end(i)]
	block, err := ParseStoredBlock(b)
	if err == nil && binary.LittleEndian.Uint32(b[len(b)-blockSumSize:]) != p.sum(i) {
		return Block{}, Errorf(CodeCorrupt, "block of %d bytes has another checksum than its pack says", len(b))
	}
	return block, err
}

// Check makes the checksums of all blocks. It goes through memory from one end to the other, which is
// faster than Block for each.
func (p Pack) Check() error {
	for i := range p.Len() {
		b := p.blocks[p.end(i-1):p.end(i)]
		body := b[:len(b)-blockSumSize]
		if crc32.Checksum(body, castagnoli) != p.sum(i) || binary.LittleEndian.Uint32(b[len(body):]) != p.sum(i) {
			return Errorf(CodeCorrupt, "block %d of a pack has a wrong checksum", i)
		}
	}
	return nil
}

// CheckedBlock is Block for one that has passed it or Check: the checksum is not made again.
func (p Pack) CheckedBlock(i int) (block Block, err error) {
	if err := p.WrapChecked(&block, i); err != nil {
		return Block{}, err
	}
	return block, nil
}

// WrapChecked is CheckedBlock for who goes through many: to copy a Block costs as much as to make it.
// After an error it is of no use.
func (p *Pack) WrapChecked(block *Block, i int) error {
	end := p.end(i)
	b := p.blocks[p.end(i-1):end:end]
	if b[1] == formOpened {
		return errStoredOpened(b)
	}
	return block.wrap(b)
}
