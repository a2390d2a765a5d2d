package stream

import (
	"encoding/binary"
	"hash/crc32"
	"iter"
	"slices"
	"unsafe"
)

// Record is a partition key and its data. The key is empty if the producer gave none.
type Record struct {
	PartitionKey string
	Data         []byte
}

// Size returns the size that counts against quotas and limits: data plus UTF-8 key, in bytes.
func (r Record) Size() int { return len(r.PartitionKey) + len(r.Data) }

// BlockHeader holds the fields shared by all records of a block.
type BlockHeader struct {
	First     Position // position of the first record; the others are consecutive
	ArrivedMs int64    // arrival time of all records, in Unix milliseconds
	Count     uint32
	Bytes     uint64 // total size of the records, as by Record.Size
}

// The layout is drawn in docs/internals/formats/block.md. All integers are little-endian.
const (
	blockVersion    = 1
	blockHeaderSize = 32
	blockEntrySize  = 6
	blockSumSize    = 4

	formPlain  = 0
	formSealed = 1
	formOpened = 2 // sealed where it is stored
	formLost   = 3 // stands for lost records
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// BlockSize returns the exact size of the block that encodes records.
func BlockSize(records []Record) int {
	n := blockHeaderSize + blockSumSize + blockEntrySize*len(records)
	for i := range records {
		n += records[i].Size()
	}
	return n
}

// The encoding overhead of a block in bytes: per record, and per block.
const (
	BlockRecordOverhead = blockEntrySize
	BlockOverhead       = blockHeaderSize + blockSumSize
)

// AppendBlock encodes one or more records as a block and appends it to dst. It computes h.Count and
// h.Bytes itself. The caller must have enforced the record limits: keys of 64 KiB or data of 4 GiB
// cannot be encoded.
//
// It costs one copy and one CRC32C, and allocates only if dst has less than BlockSize(records)
// bytes of spare capacity.
func AppendBlock(dst []byte, h BlockHeader, records []Record) []byte {
	dst = slices.Grow(dst, BlockSize(records))
	begin := len(dst)
	dst = appendRecords(appendHeader(dst, formPlain, h, records), records)
	return binary.LittleEndian.AppendUint32(dst, crc32.Checksum(dst[begin:], castagnoli))
}

// AppendDerived is like AppendBlock for records that were read from b. It also returns the new block, which
// is Encrypted if b is.
func (b Block) AppendDerived(dst []byte, h BlockHeader, records []Record) ([]byte, Block, error) {
	begin, form := len(dst), byte(formPlain)
	if b.Encrypted() {
		form = formOpened
	}
	dst = appendRecords(appendHeader(slices.Grow(dst, BlockSize(records)), form, h, records), records)
	dst = binary.LittleEndian.AppendUint32(dst, crc32.Checksum(dst[begin:], castagnoli))
	var derived Block
	err := derived.wrap(dst[begin:len(dst):len(dst)])
	derived.key = b.key
	return dst, derived, err
}

func appendHeader(dst []byte, form byte, h BlockHeader, records []Record) []byte {
	h.Count, h.Bytes = uint32(len(records)), 0
	for i := range records {
		h.Bytes += uint64(records[i].Size())
	}
	return h.appendTo(dst, form)
}

func (h BlockHeader) appendTo(dst []byte, form byte) []byte {
	dst = append(dst, blockVersion, form, 0, 0)
	dst = binary.LittleEndian.AppendUint32(dst, h.Count)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(h.First))
	dst = binary.LittleEndian.AppendUint64(dst, uint64(h.ArrivedMs))
	return binary.LittleEndian.AppendUint64(dst, h.Bytes)
}

func appendRecords(dst []byte, records []Record) []byte {
	return appendKeysAndData(appendTable(dst, records), records)
}

func appendTable(dst []byte, records []Record) []byte {
	for i := range records {
		dst = binary.LittleEndian.AppendUint16(dst, uint16(len(records[i].PartitionKey)))
		dst = binary.LittleEndian.AppendUint32(dst, uint32(len(records[i].Data)))
	}
	return dst
}

func appendKeysAndData(dst []byte, records []Record) []byte {
	for i := range records {
		dst = append(dst, records[i].PartitionKey...)
		dst = append(dst, records[i].Data...)
	}
	return dst
}

// Block is an encoded block whose structure and checksum have been verified. It aliases the bytes
// it was parsed from, which must not change while the Block or any of its records, including
// partition keys, is in use. The zero Block has no records. A Block is safe for concurrent use.
//
// A sealed (encrypted) or compressed Block exposes only its header and yields no records. Use
// DataKey.Open to decrypt it, and then Expand.
type Block struct {
	header BlockHeader
	b      []byte
	key    uint32 // number of the data key that it is or was sealed with, if known
}

// ParseBlock verifies the version, structure and checksum of b, which must be exactly one block as
// sent to readers, not a sealed or compressed one. It does not copy b, and allocates only on failure.
// Errors have CodeCorrupt.
func ParseBlock(b []byte) (Block, error) {
	block, err := ParseCompressedBlock(b)
	if err == nil && block.Compressed() {
		return Block{}, Errorf(CodeCorrupt, "block of %d bytes is still compressed", len(b))
	}
	return block, err
}

// ParseStoredBlock is like ParseBlock, for a block read from storage, which may be sealed or
// compressed.
func ParseStoredBlock(b []byte) (Block, error) {
	block, err := parse(b)
	if err == nil && b[1] == formOpened {
		return Block{}, errStoredOpened(b)
	}
	return block, err
}

func errStoredOpened(b []byte) error {
	return Errorf(CodeCorrupt, "stored block of %d bytes is marked as decrypted", len(b))
}

func parse(b []byte) (block Block, err error) {
	if len(b) < BlockOverhead {
		return Block{}, Errorf(CodeCorrupt, "block of %d bytes is truncated", len(b))
	}
	body := b[:len(b)-blockSumSize]
	if binary.LittleEndian.Uint32(b[len(body):]) != crc32.Checksum(body, castagnoli) {
		return Block{}, Errorf(CodeCorrupt, "block of %d bytes has a wrong checksum", len(b))
	}
	if err := block.wrap(b); err != nil {
		return Block{}, err
	}
	return block, nil
}

// wrap checks all of an encoded block but its checksum, and makes b of it. After an error b is of no use.
func (b *Block) wrap(encoded []byte) error {
	b.b, b.key = encoded, 0
	version, form := encoded[0], encoded[1]
	if version != blockVersion || form > formLost || encoded[2] > flagCompressed || encoded[3] != 0 {
		return Errorf(CodeCorrupt, "block has unknown version %d or form %d", version, form)
	}
	h := &b.header
	h.Count = binary.LittleEndian.Uint32(encoded[4:])
	h.First = Position(binary.LittleEndian.Uint64(encoded[8:]))
	h.ArrivedMs = int64(binary.LittleEndian.Uint64(encoded[16:]))
	h.Bytes = binary.LittleEndian.Uint64(encoded[24:])
	if h.First == 0 || h.First >= MaxPosition || uint64(h.Count) > uint64(MaxPosition-h.First) {
		return Errorf(CodeCorrupt, "block of %d records has invalid first position %d", h.Count, h.First)
	}
	if h.ArrivedMs < 0 {
		return Errorf(CodeCorrupt, "block has invalid arrival time %d", h.ArrivedMs)
	}
	if form == formSealed {
		return b.checkSealed()
	}
	if form == formLost {
		return b.checkLost()
	}
	if b.Compressed() {
		return b.checkCompressed(len(encoded) - BlockOverhead)
	}
	return b.checkPlain()
}

func (b *Block) checkPlain() error {
	h := &b.header
	table, rest := uint64(h.Count)*blockEntrySize, uint64(len(b.b)-BlockOverhead)
	if h.Count == 0 || table > rest || rest-table != h.Bytes {
		return Errorf(CodeCorrupt, "block of %d bytes does not match its header (%d records, %d bytes)", len(b.b), h.Count, h.Bytes)
	}
	var sum uint64
	for i := range int(h.Count) {
		key, data := entry(b.b, i)
		sum += uint64(key) + uint64(data)
	}
	if sum != h.Bytes {
		return Errorf(CodeCorrupt, "block's records total %d bytes, but its header declares %d", sum, h.Bytes)
	}
	return nil
}

func entry(b []byte, i int) (key, data int) {
	at := blockHeaderSize + i*blockEntrySize
	return int(binary.LittleEndian.Uint16(b[at:])), int(binary.LittleEndian.Uint32(b[at+2:]))
}

// Header returns the block's header.
func (b Block) Header() BlockHeader { return b.header }

// Sealed reports whether the block must be decrypted before its records can be read.
func (b Block) Sealed() bool { return len(b.b) > 0 && b.b[1] == formSealed }

// Encrypted reports whether the records are encrypted at rest. It remains true after DataKey.Open.
func (b Block) Encrypted() bool { return len(b.b) > 0 && b.b[1] != formPlain && !b.Lost() }

// KeyNumber returns the number of the data key that the block is sealed with, or that DataKey.Open
// decrypted it with. Otherwise it returns 0.
func (b Block) KeyNumber() uint32 { return b.key }

// Last returns the position of the last record, or 0 if the block is empty.
func (b Block) Last() Position {
	if b.header.Count == 0 {
		return 0
	}
	return b.header.First + Position(b.header.Count) - 1
}

// Encoded returns the block's bytes, without copying them.
func (b Block) Encoded() []byte { return b.b }

// All returns an iterator over the records, in order. Keys and data alias the block.
func (b Block) All() iter.Seq2[Position, Record] { return b.From(0) }

// From returns an iterator over the records at or after position p. It does not allocate per
// record.
func (b Block) From(p Position) iter.Seq2[Position, Record] {
	return func(yield func(Position, Record) bool) {
		if b.Sealed() || b.Lost() || b.Compressed() {
			return
		}
		at := blockHeaderSize + int(b.header.Count)*blockEntrySize
		for i := range int(b.header.Count) {
			key, data := entry(b.b, i)
			pos := b.header.First + Position(i)
			if pos >= p {
				r := Record{PartitionKey: alias(b.b[at : at+key]), Data: b.b[at+key : at+key+data : at+key+data]}
				if !yield(pos, r) {
					return
				}
			}
			at += key + data
		}
	}
}

// alias is b as a string without a copy; blocks never change.
func alias(b []byte) string {
	if len(b) == 0 {
		return ""
	}
	return unsafe.String(&b[0], len(b))
}
