// Package attempts remembers where the recent put calls of AWS SDKs stored their records, so that a retry stores
// only the missing ones. A data group replicates a mark for each attempt with the entry that holds its records, and
// each node indexes the marks of its replicas in memory. docs/internals/formats/shardlog.md draws the marks, and
// docs/internals/design/streams.md#retries-of-aws-sdks explains the protocol.
package attempts

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/runnel-io/runnel/internal/core/invocation"
	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/stream"
)

// Head identifies the request that a mark is about.
type Head struct {
	ID      invocation.ID `json:"ID"`
	Nonce   uint64        `json:"Nonce"`
	Attempt uint16        `json:"Attempt"`
	// Others is how many other attempts of the call the group knew. If fewer are found later, some have been forgotten.
	Others uint16 `json:"Others"`
}

// Mark says that a group has seen a request, and which of its records one entry has stored.
type Mark struct {
	Head
	ArrivedMs int64   `json:"ArrivedMs"`
	Pieces    []Piece `json:"Pieces"`
}

// Piece is records of a request that have consecutive positions in one shard.
type Piece struct {
	Shard   uint32          `json:"Shard"`
	First   stream.Position `json:"First"`
	Indexes []uint16        `json:"Indexes"` // in the request
}

var be = binary.BigEndian

// fixedBytes is the size of the ID and the nonce, with which an encoded mark begins.
const fixedBytes = 3 * 8

// Append appends the mark, with its length, to a list of marks.
func (m *Mark) Append(dst []byte) []byte {
	start := len(dst)
	dst = be.AppendUint64(be.AppendUint64(be.AppendUint64(append(dst, 0, 0), m.ID.Hi), m.ID.Lo), m.Nonce)
	base := stream.MaxPosition
	for i := range m.Pieces {
		base = min(base, m.Pieces[i].First)
	}
	dst = varint.Append(dst, uint64(m.Attempt), uint64(m.Others))
	if len(m.Pieces) > 0 {
		dst = varint.Append(dst, uint64(m.ArrivedMs), uint64(base))
	}
	for i := range m.Pieces {
		p := &m.Pieces[i]
		dst = varint.Append(dst, uint64(p.Shard), uint64(p.First-base))
		for n, index := range p.Indexes {
			more := uint64(min(len(p.Indexes)-1-n, 1))
			dst = binary.AppendUvarint(dst, uint64(index)<<1|more)
		}
	}
	be.PutUint16(dst[start:], uint16(len(dst)-start-2)) // 500 pieces take less than 9 KiB
	return dst
}

var errMalformed = errors.New("the mark of a put attempt is malformed")

// cut returns the first mark of a list, still encoded and with its length, or nil if the list is malformed.
func cut(list []byte) (mark, rest []byte) {
	if len(list) < 2 {
		return nil, nil
	}
	end := 2 + int(be.Uint16(list))
	if end < 2+fixedBytes || end > len(list) {
		return nil, nil
	}
	return list[:end], list[end:]
}

// Check returns an error unless the lengths of the marks fit the list. Their contents are decoded only for a retry.
func Check(list []byte) error {
	for len(list) > 0 {
		var mark []byte
		if mark, list = cut(list); mark == nil {
			return errMalformed
		}
	}
	return nil
}

func idOf(mark []byte) invocation.ID {
	return invocation.ID{Hi: be.Uint64(mark[2:]), Lo: be.Uint64(mark[10:])}
}

// decode decodes what cut has returned.
func decode(mark []byte) (Mark, error) {
	r := varint.NewReader(mark[2+fixedBytes:])
	m := Mark{Head: Head{ID: idOf(mark), Nonce: be.Uint64(mark[18:]), Attempt: uint16(r.AtMost(math.MaxUint16)), Others: uint16(r.AtMost(math.MaxUint16))}}
	var base uint64
	if r.Len() > 0 {
		m.ArrivedMs, base = r.Int64(), r.AtMost(uint64(stream.MaxPosition))
	}
	for r.Len() > 0 && !r.Failed() {
		p := Piece{Shard: r.Uint32(), First: stream.Position(base + r.AtMost(math.MaxUint32))}
		for more := true; more && !r.Failed(); {
			v := r.AtMost(2*stream.MaxPutRecords - 1)
			p.Indexes, more = append(p.Indexes, uint16(v>>1)), v&1 == 1
		}
		m.Pieces = append(m.Pieces, p)
	}
	if r.Failed() {
		return Mark{}, errMalformed
	}
	return m, nil
}

// Without returns a list that has passed Check, less the pieces that begin at a rejected position.
func Without(list []byte, rejected func(stream.Position) bool) (kept []byte, err error) {
	for len(list) > 0 {
		var encoded []byte
		encoded, list = cut(list)
		m, err := decode(encoded)
		if err != nil {
			return nil, err
		}
		all := m.Pieces
		m.Pieces = all[:0]
		for _, p := range all {
			if !rejected(p.First) {
				m.Pieces = append(m.Pieces, p)
			}
		}
		kept = m.Append(kept)
	}
	return kept, nil
}
