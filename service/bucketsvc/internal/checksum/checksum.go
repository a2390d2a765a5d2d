// Package checksum computes S3's checksums of objects and of multipart objects. Algorithms have S3's
// names, such as CRC32C, and values are base64 of the big-endian sum.
package checksum

import (
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/binary"
	"hash"
	"hash/crc32"
	"hash/crc64"
	"strconv"
	"sync"
)

const nvme = 0x9a6c9329ac4bc9b5

var (
	nvmeTable = sync.OnceValue(func() *crc64.Table { return crc64.MakeTable(nvme) })
	// polynomials are in reversed bit order.
	polynomials = map[string]uint64{"CRC32": crc32.IEEE, "CRC32C": crc32.Castagnoli, "CRC64NVME": nvme}
)

// Algorithms are the names that New knows.
var Algorithms = []string{"CRC32", "CRC32C", "CRC64NVME", "SHA1", "SHA256", "SHA512"}

// New returns a hash, or nil if the algorithm is unknown.
func New(algorithm string) hash.Hash {
	switch algorithm {
	case "CRC32", "CRC32C":
		return crc32.New(crc32.MakeTable(uint32(polynomials[algorithm])))
	case "CRC64NVME":
		return crc64.New(nvmeTable())
	case "SHA1":
		return sha1.New()
	case "SHA256":
		return sha256.New()
	case "SHA512":
		return sha512.New()
	}
	return nil
}

// Value returns the checksum of what h has been given.
func Value(h hash.Hash) string { return base64.StdEncoding.EncodeToString(h.Sum(nil)) }

// IsCRC reports whether Combine supports an algorithm.
func IsCRC(algorithm string) bool { return polynomials[algorithm] != 0 }

// Part is the checksum of one part of an object, as Value returned it.
type Part struct {
	Value string
	Size  int64
}

func (p Part) bytes() []byte {
	b, _ := base64.StdEncoding.DecodeString(p.Value) // a malformed value gives a checksum that matches nothing
	return b
}

// Composite returns the checksum of the parts' checksums, followed by a hyphen and their number.
func Composite(algorithm string, parts []Part) string {
	h := New(algorithm)
	for _, p := range parts {
		h.Write(p.bytes())
	}
	return Value(h) + "-" + strconv.Itoa(len(parts))
}

// Combine returns the CRC of the concatenated parts without reading them. It uses the identity
// crc(A‖B) = crc(A)·x^bits(B) + crc(B), modulo the CRC's polynomial over GF(2).
func Combine(algorithm string, parts []Part) string {
	size, polynomial := New(algorithm).Size(), polynomials[algorithm]
	one := uint64(1) << (8*size - 1) // the highest bit stands for x^0
	multiply := func(a, b uint64) (product uint64) {
		for bit := one; bit != 0; bit >>= 1 {
			if a&bit != 0 {
				product ^= b
			}
			b = b>>1 ^ polynomial*(b&1)
		}
		return product
	}
	var crc uint64
	for _, p := range parts {
		for n, power := p.Size, one>>8; n > 0; n, power = n>>1, multiply(power, power) {
			if n&1 != 0 {
				crc = multiply(crc, power)
			}
		}
		var next uint64
		for _, b := range p.bytes() {
			next = next<<8 | uint64(b)
		}
		crc ^= next
	}
	return base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint64(nil, crc)[8-size:])
}
