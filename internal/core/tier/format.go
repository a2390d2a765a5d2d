package tier

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"sort"

	"github.com/runnel-io/runnel/stream"
)

const (
	magic = "RNLT"

	// An object in which nothing is compressed has versionPlain, which older releases can read.
	versionPlain      = 1
	versionCompressed = 2

	lengthBytes = 4  // before each block
	entryBytes  = 48 // for each chunk in the index
	footerBytes = 24
	sumBytes    = 4

	// chunkBytes is the size that a chunk of several blocks does not exceed.
	chunkBytes = 64 << 10
	// These two limits bound what a reader allocates on the word of an index.
	maxChunkBytes = 64 << 20
	maxChunks     = 1 << 19
)

var (
	le         = binary.LittleEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

// A chunk is consecutive blocks of one shard. It is the unit of the index.
type chunk struct {
	shard, bytes, records uint32
	// sum is the CRC32C of the blocks' own checksums. A CRC32C of the blocks' bytes would not do:
	// it is the same for all valid blocks of one length, because each ends in its CRC32C.
	sum uint32
	// growth is how many bytes the chunk's compressed blocks gain when they are expanded. It only helps
	// a read to choose how many chunks to download.
	growth        uint32
	first, last   stream.Position
	lastArrivedMs int64
	before        uint64 // records that the shard had before the chunk
	offset        int64  // the total size of the chunks before it; not stored
}

// add extends c by a block.
func (c *chunk) add(b stream.Block) {
	h, encoded := b.Header(), b.Encoded()
	if c.bytes == 0 {
		c.first = h.First
	}
	c.bytes += uint32(lengthBytes + len(encoded))
	c.records += h.Count
	if growth := int64(b.ExpandedSize() - len(encoded)); b.Compressed() && growth > 0 {
		c.growth = uint32(min(int64(c.growth)+growth, math.MaxUint32))
	}
	c.sum = crc32.Update(c.sum, castagnoli, encoded[len(encoded)-sumBytes:])
	c.last, c.lastArrivedMs = b.Last(), h.ArrivedMs
}

func (c *chunk) end() int64 { return c.offset + int64(c.bytes) }

// precedes reports whether records of a shard, from a position and arrival time on, may follow c.
func (c *chunk) precedes(shard uint32, first stream.Position, arrivedMs int64) bool {
	return c.shard < shard || c.shard == shard && c.last < first && c.lastArrivedMs <= arrivedMs
}

// parse verifies that data is the chunk that c describes, and appends its blocks, which alias data.
func (c *chunk) parse(blocks []stream.Block, data []byte) ([]stream.Block, error) {
	found := chunk{shard: c.shard, before: c.before, offset: c.offset}
	for len(data) > 0 {
		if len(data) < lengthBytes || int64(le.Uint32(data)) > int64(len(data)-lengthBytes) {
			return nil, fmt.Errorf("shard %d, byte %d: invalid block length", c.shard, found.bytes)
		}
		end := lengthBytes + int(le.Uint32(data))
		b, err := stream.ParseStoredBlock(data[lengthBytes:end:end])
		if err != nil {
			return nil, fmt.Errorf("shard %d, byte %d: %w", c.shard, found.bytes, err)
		}
		if h := b.Header(); !found.precedes(c.shard, h.First, h.ArrivedMs) {
			return nil, fmt.Errorf("shard %d, byte %d: block is out of order", c.shard, found.bytes)
		}
		found.add(b)
		blocks, data = append(blocks, b), data[end:]
	}
	found.growth = c.growth // an index of versionPlain has none
	if found != *c {
		return nil, fmt.Errorf("the blocks of shard %d do not match the index", c.shard)
	}
	return blocks, nil
}

// index lists an object's chunks, ordered by shard and position.
type index struct {
	stream     stream.StreamID
	chunks     []chunk
	compressed []page // in order; every other chunk is a page of its own
}

// storedBytes returns the size of all pages.
func (x *index) storedBytes() int64 {
	if len(x.chunks) == 0 {
		return 0
	}
	return x.pageOf(len(x.chunks) - 1).end()
}

// shard returns the range of a shard's chunks.
func (x *index) shard(shard uint32) (lo, hi int) {
	return sort.Search(len(x.chunks), func(i int) bool { return x.chunks[i].shard >= shard }),
		sort.Search(len(x.chunks), func(i int) bool { return x.chunks[i].shard > shard })
}

func (x *index) encode() []byte {
	b := make([]byte, 0, len(x.chunks)*entryBytes+footerBytes)
	for _, c := range x.chunks {
		b = le.AppendUint32(b, c.shard)
		b = le.AppendUint32(b, c.bytes)
		b = le.AppendUint32(b, c.records)
		b = le.AppendUint32(b, c.sum)
		b = le.AppendUint64(b, uint64(c.first))
		b = le.AppendUint64(b, uint64(c.last))
		b = le.AppendUint64(b, uint64(c.lastArrivedMs))
		b = le.AppendUint64(b, c.before)
	}
	version := uint32(versionPlain)
	if x.needsExtension() {
		version, b = versionCompressed, x.appendExtension(b)
	}
	b = le.AppendUint64(b, uint64(x.stream))
	b = le.AppendUint32(b, uint32(len(x.chunks)))
	b = le.AppendUint32(b, version)
	b = append(b, magic...)
	return le.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// indexOffset returns where the pages end and the index begins.
func (r Ref) indexOffset() int64 { return r.Bytes - int64(r.IndexBytes) }

func (r Ref) validate() error {
	entries := int64(r.IndexBytes) - footerBytes
	limit := maxChunks*entryBytes + extensionBytes(maxChunks, maxChunks)
	if entries < 0 || entries%entryBytes != 0 || entries > limit || r.Bytes < int64(r.IndexBytes) {
		return fmt.Errorf("an object of %d bytes cannot have an index of %d bytes", r.Bytes, r.IndexBytes)
	}
	return nil
}

// parseIndex decodes the last ref.IndexBytes of an object. ref must have been validated.
func parseIndex(b []byte, ref Ref) (*index, error) {
	entries, footer := b[:len(b)-footerBytes], b[len(b)-footerBytes:]
	count, version := int64(le.Uint32(footer[8:])), le.Uint32(footer[12:])
	extension := int64(len(entries)) - count*entryBytes
	switch sum := le.Uint32(footer[20:]); {
	case sum != crc32.Checksum(b[:len(b)-sumBytes], castagnoli):
		return nil, errors.New("the index has a wrong checksum")
	case sum != ref.Sum:
		return nil, errors.New("it is not the object that was uploaded under this name")
	case string(footer[16:20]) != magic || version != versionPlain && version != versionCompressed:
		return nil, fmt.Errorf("unknown format %q, version %d", footer[16:20], version)
	case count > maxChunks || extension < 0 || extension > 0 && version == versionPlain:
		return nil, errors.New("the index has a wrong number of entries")
	}
	x := &index{stream: stream.StreamID(le.Uint64(footer)), chunks: make([]chunk, count)}
	var previous chunk
	for i := range x.chunks {
		e := entries[i*entryBytes:]
		c := chunk{
			shard: le.Uint32(e), bytes: le.Uint32(e[4:]), records: le.Uint32(e[8:]), sum: le.Uint32(e[12:]),
			first: stream.Position(le.Uint64(e[16:])), last: stream.Position(le.Uint64(e[24:])),
			lastArrivedMs: int64(le.Uint64(e[32:])), before: le.Uint64(e[40:]), offset: previous.end(),
		}
		if c.bytes == 0 || c.bytes > maxChunkBytes || c.last < c.first || !previous.precedes(c.shard, c.first, c.lastArrivedMs) {
			return nil, fmt.Errorf("index entry %d is invalid", i)
		}
		x.chunks[i], previous = c, c
	}
	if version == versionCompressed {
		if err := x.parseExtension(entries[count*entryBytes:]); err != nil {
			return nil, err
		}
	}
	if x.storedBytes() != ref.indexOffset() {
		return nil, fmt.Errorf("the index covers %d of %d bytes", x.storedBytes(), ref.indexOffset())
	}
	return x, nil
}
