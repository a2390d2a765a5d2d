package wire

import (
	"encoding/binary"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/runnel-io/runnel/stream"
)

// A put has one entry and one result for each record, and parsing them field by field costs half as much
// as compressing the records. The functions here read only the layout that encoders normally write: known
// fields, once each, in order. They report false for anything else, which the general parser then reads.

// tagByte returns the tag of a field whose number is below 16.
func tagByte(num protowire.Number, typ protowire.Type) byte { return byte(num)<<3 | byte(typ) }

// cutBytes removes a length-delimited field of less than 16 KiB from the start of msg. If there is no
// such field, value is nil and rest is msg.
func cutBytes(msg []byte, num protowire.Number) (value, rest []byte) {
	if len(msg) < 3 || msg[0] != tagByte(num, protowire.BytesType) || msg[1]&msg[2] >= 0x80 {
		return nil, msg
	}
	begin, size := 2, int(msg[1])
	if size >= 0x80 {
		begin, size = 3, size&0x7f|int(msg[2])<<7
	}
	if end := begin + size; end <= len(msg) {
		return msg[begin:end:end], msg[end:]
	}
	return nil, msg
}

// cutVarint removes a varint field from the start of msg. If there is no such field, it returns 0 and msg.
func cutVarint(msg []byte, num protowire.Number) (value uint64, rest []byte) {
	if len(msg) > 0 && msg[0] == tagByte(num, protowire.VarintType) {
		if value, n := binary.Uvarint(msg[1:]); n > 0 {
			return value, msg[1+n:]
		}
	}
	return 0, msg
}

// parseCanonicalEntry parses a PutEntry into e, except for its key. It changes e only if it succeeds.
func parseCanonicalEntry(msg []byte, e *PutEntry) (key []byte, ok bool) {
	key, msg = cutBytes(msg, entryKey)
	hash, msg := cutBytes(msg, entryHash)
	data, msg := cutBytes(msg, entryData)
	if len(msg) > 0 {
		return nil, false
	}
	if hash != nil {
		const lo = hashSize / 2
		if len(hash) != hashSize || hash[0] != tagByte(hashHi, protowire.Fixed64Type) || hash[lo] != tagByte(hashLo, protowire.Fixed64Type) {
			return nil, false
		}
		e.HasHash, e.Hash.Hi, e.Hash.Lo = true, binary.LittleEndian.Uint64(hash[1:]), binary.LittleEndian.Uint64(hash[lo+1:])
	}
	e.Data = data
	return key, true
}

// cutCanonicalResults appends the successful results at the start of msg to a, and returns the rest.
func (a *PutAnswer) cutCanonicalResults(msg []byte) []byte {
	for {
		result, rest := cutBytes(msg, answerResults)
		sequence, others := cutBytes(result, resultSequence)
		created, sequence := cutVarint(sequence, seqCreated)
		position, sequence := cutVarint(sequence, seqPosition)
		arrived, sequence := cutVarint(sequence, seqArrived)
		shard, sequence := cutVarint(sequence, seqShard)
		if result == nil || len(others) > 0 || len(sequence) > 0 {
			return msg
		}
		a.Results, msg = append(a.Results, PutResult{}), rest
		s := &a.Results[len(a.Results)-1].Sequence
		s.CreatedSec, s.Position, s.ArrivedSec, s.Shard = int64(created), stream.Position(position), int64(arrived), uint32(shard)
	}
}
