package mirror

import (
	"unsafe"

	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/stream"
)

// Stored is a copied record in a data group. Its stamps are a prefix of the stored partition key, which
// docs/internals/formats/copies.md draws.
type Stored struct {
	stream.Record
	// Place has an arrival time that never decreases within the shard. That of a record with a foreign
	// number is later than the source's by RaisedMs.
	Place
	RaisedMs int64
	Previous stream.Position // of the shard's record before this one, or 0
}

const (
	storedVersion = 1
	// MaxPrefixBytes is the most by which a stored key exceeds the record's own.
	MaxPrefixBytes = 192
	// MaxAheadMs is how far a copied arrival time may be ahead of the group's clock. A promotion advances
	// that clock to the last of them, for all streams of the group.
	MaxAheadMs = 2000
)

// AppendKey appends the stored partition key.
func (s *Stored) AppendKey(dst []byte) []byte {
	dst = varint.Append(append(dst, storedVersion), uint64(s.Position), uint64(s.Position-s.Previous), uint64(s.ArrivedMs), uint64(s.RaisedMs))
	return append(varint.AppendSized(dst, s.Number), s.PartitionKey...)
}

// ParseStored reverses AppendKey. The result aliases the record.
func ParseStored(record stream.Record) (s Stored, err error) {
	key := record.PartitionKey
	r := varint.NewReader(unsafe.Slice(unsafe.StringData(key), len(key)))
	r.Require(r.Byte() == storedVersion)
	s.Position = stream.Position(r.AtMost(uint64(stream.MaxPosition - 1)))
	s.Previous = s.Position - stream.Position(r.AtMost(uint64(s.Position)))
	s.ArrivedMs, s.RaisedMs = r.Int64(), r.Int64()
	digits := int(r.AtMost(maxNumberDigits))
	if r.Failed() || digits > r.Len() || s.Previous == s.Position {
		return Stored{}, stream.Errorf(stream.CodeCorrupt, "a copied record has an invalid prefix")
	}
	rest := key[len(key)-r.Len():]
	s.Number, s.PartitionKey, s.Data = rest[:digits], rest[digits:], record.Data
	return s, nil
}
