package stream

import (
	"encoding/binary"
	"hash/crc32"
	"math"
)

// The blocks of a dense pack share one header and checksum, so each costs 8 bytes instead of 48.
// Reading a block re-encodes it. The layout is drawn in docs/internals/formats/block.md.
const (
	denseVersion = 2

	// DenseBlockOverhead is the overhead in bytes of a block in a dense pack, excluding its records
	// and their BlockRecordOverhead. DenseOverhead is the fixed overhead of the pack.
	DenseBlockOverhead = 8
	DenseOverhead      = 28
	// MaxDenseBytes is the maximum size of a dense pack.
	MaxDenseBytes = math.MaxUint16
)

// DensePacker builds dense packs, whose blocks share one header and checksum. The zero value is
// ready to use, and can be reused after Finish. It is not safe for concurrent use.
//
// Runnel no longer writes dense packs. DensePacker remains for programs written against the first
// release, and to test that they stay readable.
type DensePacker struct {
	records, table []byte
	bytes          int // of the records so far
}

// Append appends one or more records to dst as an unencrypted block. dst must end with the previous
// block's records, and shards must be ordered as for Packer.Add. The caller must keep the pack
// within MaxDenseBytes.
func (p *DensePacker) Append(dst []byte, shard uint32, records []Record) []byte {
	p.bytes -= len(dst)
	p.records, dst = appendTable(p.records, records), appendKeysAndData(dst, records)
	p.bytes += len(dst)
	p.table = binary.LittleEndian.AppendUint32(p.table, shard)
	p.table = binary.LittleEndian.AppendUint16(p.table, uint16(len(p.records)/blockEntrySize))
	p.table = binary.LittleEndian.AppendUint16(p.table, uint16(p.bytes))
	return dst
}

// Finish completes the pack by appending its tables and trailer to dst, which must end with the
// records. The records get consecutive positions starting at first.
func (p *DensePacker) Finish(dst []byte, first Position, arrivedMs int64) []byte {
	begin := len(dst) - p.bytes
	dst = append(append(dst, p.records...), p.table...)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(first))
	dst = binary.LittleEndian.AppendUint64(dst, uint64(arrivedMs))
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(p.table)/DenseBlockOverhead))
	dst = binary.LittleEndian.AppendUint32(dst, denseVersion)
	p.records, p.table, p.bytes = p.records[:0], p.table[:0], 0
	return binary.LittleEndian.AppendUint32(dst, crc32.Checksum(dst[begin:], castagnoli))
}

// parseDense checks all of a pack that says it is dense.
func parseDense(b []byte) (Pack, error) {
	trailer := len(b) - DenseOverhead
	if trailer < 0 || len(b) > MaxDenseBytes {
		return Pack{}, Errorf(CodeCorrupt, "dense pack has invalid size of %d bytes", len(b))
	}
	if body := b[:len(b)-blockSumSize]; binary.LittleEndian.Uint32(b[len(body):]) != crc32.Checksum(body, castagnoli) {
		return Pack{}, Errorf(CodeCorrupt, "pack of %d bytes has a wrong checksum", len(b))
	}
	count := binary.LittleEndian.Uint32(b[len(b)-PackOverhead:])
	if count == 0 || uint64(count)*DenseBlockOverhead > uint64(trailer) {
		return Pack{}, Errorf(CodeCorrupt, "pack of %d bytes has invalid block count %d", len(b), count)
	}
	table := trailer - int(count)*DenseBlockOverhead
	p := Pack{b: b, table: b[table:trailer], dense: true}
	records, bytes := p.denseEnd(int(count) - 1)
	if bytes+records*blockEntrySize != table {
		return Pack{}, Errorf(CodeCorrupt, "pack of %d bytes does not match its table (%d records, %d bytes)", len(b), records, bytes)
	}
	if first, arrivedMs := p.denseBegin(); first == 0 || first > MaxPosition-Position(max(records, 1)) || arrivedMs < 0 {
		return Pack{}, Errorf(CodeCorrupt, "pack of %d records has invalid first position %d or arrival time %d", records, first, arrivedMs)
	}
	if err := checkDenseTables(p.table, b[bytes:table]); err != nil {
		return Pack{}, err
	}
	return p, nil
}

// checkDenseTables holds the table of blocks against that of records.
func checkDenseTables(blocks, records []byte) error {
	var at int
	var bytes, nextShard uint64
	for ; len(blocks) >= DenseBlockOverhead; blocks = blocks[DenseBlockOverhead:] {
		shard, end := uint64(binary.LittleEndian.Uint32(blocks)), int(binary.LittleEndian.Uint16(blocks[4:]))*blockEntrySize
		if shard < nextShard || end <= at || end > len(records) {
			return Errorf(CodeCorrupt, "block of shard %d in a pack is out of order or out of bounds", shard)
		}
		for ; at < end; at += blockEntrySize {
			bytes += uint64(binary.LittleEndian.Uint16(records[at:])) + uint64(binary.LittleEndian.Uint32(records[at+2:]))
		}
		if bytes != uint64(binary.LittleEndian.Uint16(blocks[6:])) {
			return Errorf(CodeCorrupt, "record sizes of shard %d in a pack do not match the size of their block", shard)
		}
		nextShard = shard + 1
	}
	return nil
}

func (p *Pack) denseBegin() (first Position, arrivedMs int64) {
	trailer := p.b[len(p.b)-DenseOverhead:]
	return Position(binary.LittleEndian.Uint64(trailer)), int64(binary.LittleEndian.Uint64(trailer[8:]))
}

// denseEnd is how many records and bytes the blocks have up to place i.
func (p *Pack) denseEnd(i int) (records, bytes int) {
	if i < 0 {
		return 0, 0
	}
	row := p.table[i*DenseBlockOverhead:]
	return int(binary.LittleEndian.Uint16(row[4:])), int(binary.LittleEndian.Uint16(row[6:]))
}

func (p *Pack) denseOutlines(dst []Outline) []Outline {
	first, arrivedMs := p.denseBegin()
	var before, begin uint32
	for row := p.table; len(row) >= DenseBlockOverhead; row = row[DenseBlockOverhead:] {
		records, end := uint32(binary.LittleEndian.Uint16(row[4:])), uint32(binary.LittleEndian.Uint16(row[6:]))
		dst = append(dst, Outline{})
		o := &dst[len(dst)-1]
		o.First, o.ArrivedMs, o.Count, o.Bytes = first+Position(before), arrivedMs, records-before, uint64(end-begin)
		o.Shard, o.Size = binary.LittleEndian.Uint32(row), BlockOverhead+(records-before)*blockEntrySize+end-begin
		before, begin = records, end
	}
	return dst
}

// denseBlock makes the block in place i, as AppendBlock would have.
func (p *Pack) denseBlock(i int) Block {
	first, arrivedMs := p.denseBegin()
	before, begin := p.denseEnd(i - 1)
	records, end := p.denseEnd(i)
	_, tableAt := p.denseEnd(p.Len() - 1)
	table := p.b[tableAt:][before*blockEntrySize : records*blockEntrySize]
	h := BlockHeader{First: first + Position(before), ArrivedMs: arrivedMs, Count: uint32(records - before), Bytes: uint64(end - begin)}
	b := h.appendTo(make([]byte, 0, BlockOverhead+len(table)+end-begin), formPlain)
	b = append(append(b, table...), p.b[begin:end]...)
	return Block{header: h, b: binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))}
}
