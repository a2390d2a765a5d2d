package invocation

import (
	"errors"
	"math"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/stream"
)

// Field is the number of the field of PutStreamRequest in which nodes forward calls; see docs/internals/formats/peer.md.
const Field = 9

// AppendField appends c as one element of Field. Its records are consecutive in the message, from first on.
func (c *Call) AppendField(dst []byte, first int) []byte {
	body := be.AppendUint64(be.AppendUint64(be.AppendUint64(make([]byte, 0, 64), c.ID.Hi), c.ID.Lo), c.Nonce)
	body = varint.Append(body, uint64(c.Attempt), uint64(first), uint64(len(c.Indexes)))
	for _, index := range c.Indexes {
		body = varint.Append(body, uint64(index))
	}
	return protowire.AppendBytes(protowire.AppendTag(dst, Field, protowire.BytesType), body)
}

// ParseField reverses AppendField for the value of one element.
func ParseField(value []byte) (c *Call, first int, err error) {
	r := varint.NewReader(value)
	var fixed [3 * 8]byte
	r.Fill(fixed[:])
	c = &Call{ID: ID{Hi: be.Uint64(fixed[:]), Lo: be.Uint64(fixed[8:])}, Nonce: be.Uint64(fixed[16:]), Attempt: uint16(r.AtMost(math.MaxUint16))}
	first = int(r.AtMost(stream.MaxPutRecords - 1))
	c.Indexes = make([]uint16, r.AtMost(stream.MaxPutRecords))
	for i := range c.Indexes {
		c.Indexes[i] = uint16(r.AtMost(stream.MaxPutRecords - 1))
	}
	if r.Failed() || r.Len() != 0 || len(c.Indexes) == 0 {
		return nil, 0, errors.New("the identity of a forwarded call is malformed")
	}
	return c, first, nil
}
