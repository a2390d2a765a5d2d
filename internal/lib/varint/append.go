package varint

import "encoding/binary"

// Append appends each value as an unsigned varint.
func Append[T int64 | uint64](b []byte, values ...T) []byte {
	for _, v := range values {
		b = binary.AppendUvarint(b, uint64(v))
	}
	return b
}

// AppendSized appends the length of value and its bytes, which Reader.Text and Reader.Bytes read.
func AppendSized[T string | []byte](b []byte, value T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(value))), value...)
}
