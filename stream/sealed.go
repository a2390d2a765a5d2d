package stream

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"sync"
	"sync/atomic"
)

// Sealed blocks are drawn in docs/internals/formats/block.md.
const (
	sealedHeaderSize = 64
	saltSize         = 16
	tagSize          = 16
	aesKeySize       = 32
	checkSize        = 4
	sealInfo         = "runnel block 1"

	// SealOverhead is the number of bytes that encryption adds to a block.
	SealOverhead = sealedHeaderSize - blockHeaderSize + tagSize

	// saltBytes is how much is sealed under one salt.
	saltBytes = 1 << 40
)

// DataKeySize is the length of a data key's secret in bytes.
const DataKeySize = 32

// A DataKey encrypts (seals) and decrypts (opens) the blocks of one stream. It is safe for
// concurrent use.
type DataKey struct {
	number uint32
	secret [DataKeySize]byte
	random io.Reader

	mu      sync.Mutex // held while a salt is drawn
	sealing atomic.Pointer[Seal]
	opening [16]atomic.Pointer[salted] // by salt: blocks of one time have few
}

// NewDataKey returns a data key. number identifies the key within its stream, starting at 1. Salts
// are read from random, which must be cryptographically secure; the key never reads it
// concurrently.
func NewDataKey(number uint32, secret [DataKeySize]byte, random io.Reader) *DataKey {
	return &DataKey{number: number, secret: secret, random: random}
}

// salted is a data key under one salt.
type salted struct {
	salt  [saltSize]byte
	check [checkSize]byte
	aead  cipher.AEAD
}

// Seal encrypts blocks with the key derived from one salt, using a unique nonce for each block.
type Seal struct {
	salted
	key   uint32
	count atomic.Uint64 // of blocks
	bytes atomic.Uint64
}

// KeyNumber returns the number of the data key, or 0 if s is nil.
func (s *Seal) KeyNumber() uint32 {
	if s == nil {
		return 0
	}
	return s.key
}

// Seal returns the current Seal. Call it for each block or request instead of caching the result,
// because the salt is rotated after a fixed amount of data.
func (k *DataKey) Seal() (*Seal, error) {
	if s := k.sealing.Load(); s != nil && s.bytes.Load() < saltBytes {
		return s, nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if s := k.sealing.Load(); s != nil && s.bytes.Load() < saltBytes {
		return s, nil
	}
	var salt [saltSize]byte
	if _, err := io.ReadFull(k.random, salt[:]); err != nil {
		return nil, fmt.Errorf("generate a salt: %w", err)
	}
	under, err := k.under(salt)
	if err != nil {
		return nil, err
	}
	s := &Seal{salted: *under, key: k.number}
	k.sealing.Store(s)
	return s, nil
}

func (k *DataKey) under(salt [saltSize]byte) (*salted, error) {
	place := &k.opening[salt[0]%uint8(len(k.opening))]
	if s := place.Load(); s != nil && s.salt == salt {
		return s, nil
	}
	secret, err := hkdf.Key(sha256.New, k.secret[:], salt[:], sealInfo, aesKeySize+checkSize)
	if err != nil {
		return nil, fmt.Errorf("derive a key: %w", err)
	}
	block, err := aes.NewCipher(secret[:aesKeySize])
	if err != nil {
		return nil, fmt.Errorf("derive a key: %w", err)
	}
	s := &salted{salt: salt, check: [checkSize]byte(secret[aesKeySize:])}
	if s.aead, err = cipher.NewGCM(block); err != nil {
		return nil, fmt.Errorf("derive a key: %w", err)
	}
	place.Store(s)
	return s, nil
}

// binding is what GCM authenticates beside the records, and the nonce.
type binding struct {
	nonce [12]byte
	data  [sealedHeaderSize + 12]byte
}

var bindings = sync.Pool{New: func() any { return new(binding) }}

func bind(header []byte, shard ShardID) *binding {
	c := bindings.Get().(*binding)
	copy(c.data[:], header[:sealedHeaderSize])
	binary.LittleEndian.PutUint64(c.data[sealedHeaderSize:], uint64(shard.Stream))
	binary.LittleEndian.PutUint32(c.data[sealedHeaderSize+8:], shard.Index)
	binary.BigEndian.PutUint64(c.nonce[4:], binary.LittleEndian.Uint64(header[56:]))
	return c
}

// AppendSealedBlock is like AppendBlock, but encrypts the block in place. It allocates only if dst
// has less than BlockSize(records)+SealOverhead bytes of spare capacity.
func AppendSealedBlock(dst []byte, h BlockHeader, records []Record, shard ShardID, seal *Seal) []byte {
	size := BlockSize(records)
	dst = slices.Grow(dst, size+SealOverhead)
	begin := len(dst)
	dst = seal.appendHeader(appendHeader(dst, formSealed, h, records), size)
	return seal.finish(appendRecords(dst, records), begin, shard)
}

// appendHeader completes the header of a sealed block of about size bytes, which uses up one nonce.
func (s *Seal) appendHeader(dst []byte, size int) []byte {
	dst = binary.LittleEndian.AppendUint32(dst, s.key)
	dst = append(dst, s.check[:]...)
	dst = append(dst, s.salt[:]...)
	s.bytes.Add(uint64(size))
	return binary.LittleEndian.AppendUint64(dst, s.count.Add(1)-1)
}

// finish encrypts the body of the block at dst[begin:] in place, and appends the tag and the checksum.
func (s *Seal) finish(dst []byte, begin int, shard ShardID) []byte {
	plain := begin + sealedHeaderSize
	c := bind(dst[begin:], shard)
	dst = s.aead.Seal(dst[:plain], c.nonce[:], dst[plain:], c.data[:])
	bindings.Put(c)
	return binary.LittleEndian.AppendUint32(dst, crc32.Checksum(dst[begin:], castagnoli))
}

// ErrOtherKey is returned for a block that was encrypted with a different data key.
var ErrOtherKey = Errorf(CodeKeyInvalidState, "the records were encrypted with a data key that does not match the stream's")

// Open decrypts a sealed block of the given shard into newly allocated memory. It returns
// ErrOtherKey if the key does not match, and an error with CodeCorrupt if the block was modified.
// A compressed block stays compressed.
func (k *DataKey) Open(b Block, shard ShardID) (Block, error) {
	if !b.Sealed() || b.KeyNumber() != k.number {
		return Block{}, ErrOtherKey
	}
	under, err := k.under([saltSize]byte(b.b[40:56]))
	if err != nil {
		return Block{}, err
	}
	if under.check != [checkSize]byte(b.b[36:40]) {
		return Block{}, ErrOtherKey
	}
	body := b.b[sealedHeaderSize : len(b.b)-blockSumSize]
	out := make([]byte, blockHeaderSize, blockHeaderSize+len(body)-tagSize+blockSumSize)
	copy(out, b.b)
	out[1] = formOpened
	c := bind(b.b, shard)
	out, err = under.aead.Open(out, c.nonce[:], body, c.data[:])
	bindings.Put(c)
	if err != nil {
		return Block{}, Errorf(CodeCorrupt, "encrypted block at position %d failed authentication", b.header.First)
	}
	var opened Block
	if err := opened.wrap(binary.LittleEndian.AppendUint32(out, crc32.Checksum(out, castagnoli))); err != nil {
		return Block{}, err
	}
	opened.key = k.number
	return opened, nil
}

// checkSealed checks what can be checked without a key, and notes its number.
func (b *Block) checkSealed() error {
	h := &b.header
	table, rest := uint64(h.Count)*blockEntrySize, uint64(max(len(b.b)-blockSumSize-sealedHeaderSize-tagSize, 0))
	if b.Compressed() {
		if err := b.checkCompressed(int(rest)); err != nil {
			return err
		}
	} else if h.Count == 0 || table > rest || rest-table != h.Bytes {
		return Errorf(CodeCorrupt, "encrypted block of %d bytes does not match its header (%d records, %d bytes)", len(b.b), h.Count, h.Bytes)
	}
	if b.key = binary.LittleEndian.Uint32(b.b[32:]); b.key == 0 {
		return Errorf(CodeCorrupt, "encrypted block has no key number")
	}
	return nil
}
