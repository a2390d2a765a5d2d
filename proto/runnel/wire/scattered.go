package wire

import (
	"encoding/binary"
	"io"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
)

// scattered reads a message in the buffers that it arrived in, one for each HTTP/2 frame. It copies only the
// values that span buffers.
type scattered struct {
	current []byte
	buffers mem.BufferSlice // after current
	left    int             // bytes in both
}

// some removes at least one and at most n bytes. The message must not be at its end.
func (s *scattered) some(n int) []byte {
	for len(s.current) == 0 {
		s.current, s.buffers = s.buffers[0].ReadOnlyData(), s.buffers[1:]
	}
	n = min(n, len(s.current))
	b := s.current[:n:n]
	s.current, s.left = s.current[n:], s.left-n
	return b
}

// ReadByte implements io.ByteReader.
func (s *scattered) ReadByte() (byte, error) {
	if s.left == 0 {
		return 0, io.EOF
	}
	return s.some(1)[0], nil
}

// cutBytes removes a length-delimited field whose number is below 16. If the message continues with
// anything else, it returns false and s must not be used again.
func (s *scattered) cutBytes(num protowire.Number) (value []byte, ok bool) {
	if value, rest := cutBytes(s.current, num); value != nil {
		s.current, s.left = rest, s.left-(len(s.current)-len(rest))
		return value, true
	}
	if tag, err := s.ReadByte(); err != nil || tag != tagByte(num, protowire.BytesType) {
		return nil, false
	}
	size, err := binary.ReadUvarint(s)
	if err != nil || size > uint64(s.left) {
		return nil, false
	}
	value = make([]byte, 0, size)
	for len(value) < int(size) {
		value = append(value, s.some(int(size)-len(value))...)
	}
	return value, true
}
