package value

import (
	"encoding/binary"
	"errors"
)

// Each encoded value starts with a tag. Checkpoints store them; see docs/internals/formats/sql-state.md.
const (
	tagNull   = 0
	tagNumber = 1 // followed by a signed varint
	tagText   = 2 // followed by a uvarint length and the bytes
	tagRecord = 3 // followed by a uvarint count and the fields, which are not records
)

var errMalformed = errors.New("malformed SQL value")

// Append appends the encoding of v to b. Two values of one type have the same encoding exactly if
// they are not distinct, so concatenated encodings also serve as hash keys.
func Append(b []byte, v Value) []byte {
	switch {
	case v.IsNull():
		return append(b, tagNull)
	case v.isNumber():
		return binary.AppendVarint(append(b, tagNumber), v.Int())
	case v.isRecord():
		b = binary.AppendUvarint(append(b, tagRecord), uint64(len(v.Fields())))
		for _, field := range v.Fields() {
			b = Append(b, field)
		}
		return b
	}
	return append(binary.AppendUvarint(append(b, tagText), v.bits), v.Text()...)
}

// Decode returns the value at the start of b, and the remaining bytes. The value does not alias b.
func Decode(b []byte) (v Value, rest []byte, err error) {
	if len(b) == 0 {
		return Value{}, nil, errMalformed
	}
	tag, b := b[0], b[1:]
	switch tag {
	case tagNull:
		return Value{}, b, nil
	case tagNumber:
		if n, size := binary.Varint(b); size > 0 {
			return OfInt(n), b[size:], nil
		}
	case tagText, tagRecord:
		n, size := binary.Uvarint(b)
		if size <= 0 || n > uint64(len(b)-size) {
			break
		}
		if b = b[size:]; tag == tagRecord {
			return decodeFields(b, int(n))
		}
		return OfText(string(b[:n])), b[n:], nil
	}
	return Value{}, nil, errMalformed
}

func decodeFields(b []byte, count int) (v Value, rest []byte, err error) {
	fields := make([]Value, count)
	for i := range fields {
		if len(b) > 0 && b[0] == tagRecord {
			return Value{}, nil, errMalformed
		}
		if fields[i], b, err = Decode(b); err != nil {
			return Value{}, nil, err
		}
	}
	return OfFields(fields), b, nil
}
