package matroska

import (
	"encoding/binary"
	"math/bits"
	"time"
)

// Tag is a SimpleTag with a text value.
type Tag struct{ Name, Value string }

// AppendTags appends one Tags element.
func AppendTags(dst []byte, tags ...Tag) []byte {
	var all []byte
	for _, t := range tags {
		name := appendElement(nil, idTagName, []byte(t.Name))
		all = appendElement(all, idSimpleTag, appendElement(name, idTagString, []byte(t.Value)))
	}
	return appendElement(dst, idTags, appendElement(nil, idTag, all))
}

// AppendCluster appends the start of a cluster, which blockBytes of blocks must follow. If that is
// negative, the cluster's size is unknown.
func (h *Header) AppendCluster(dst []byte, t time.Duration, blockBytes int64) []byte {
	timestamp := appendElement(nil, idTimestamp, appendUint(nil, uint64(t/h.Scale)))
	size := int64(len(timestamp)) + blockBytes
	if blockBytes < 0 {
		size = unknownSize
	}
	return append(appendHead(dst, idCluster, size), timestamp...)
}

// MoveBlock rewrites the element of b so that it plays at b.Time in a cluster at clusterTime. It reports
// whether the difference fits in a block.
func (h *Header) MoveBlock(element []byte, b Block, clusterTime time.Duration) bool {
	ticks := (b.Time - clusterTime) / h.Scale
	binary.BigEndian.PutUint16(element[b.timeAt:], uint16(ticks))
	return ticks == time.Duration(int16(ticks))
}

func appendElement(dst []byte, id uint64, content []byte) []byte {
	return append(appendHead(dst, id, int64(len(content))), content...)
}

func appendHead(dst []byte, id uint64, size int64) []byte {
	dst = appendUint(dst, id)
	if size == unknownSize {
		return append(dst, 0xFF)
	}
	n := (bits.Len64(uint64(size)+1) + 6) / 7 // all ones would mean unknown
	return appendUint(dst, 1<<(7*n)|uint64(size))
}

// appendUint appends v without leading zero bytes.
func appendUint(dst []byte, v uint64) []byte {
	for shift := (bits.Len64(v|1) - 1) &^ 7; shift >= 0; shift -= 8 {
		dst = append(dst, byte(v>>shift))
	}
	return dst
}
