package collector

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/runnel-io/runnel/storage/key"
)

// The collector's rows are rows of the node whose names begin with these prefixes.
const (
	countName    = "values/f"
	linkName     = "values/s"
	deletionName = "values/d"
	markName     = "values/e"

	prefixSize = len(key.SegmentPrefix{})
)

var be = binary.BigEndian

// countKey is the row that counts a segment's bytes in a file.
func countKey(file uint32, p key.SegmentPrefix) []byte {
	return append(be.AppendUint32(key.Node(countName), file), p[:]...)
}

// countBounds returns the limits of the counts of the files from first to last.
func countBounds(first, last uint32) (lo, hi []byte) {
	return countKey(first, key.SegmentPrefix{}), countKey(last, key.SegmentPrefix{0xff})
}

func parseCountKey(k []byte) (file uint32, p key.SegmentPrefix, err error) {
	b, err := fields(k, countName, 4+prefixSize)
	if err != nil {
		return 0, p, err
	}
	return be.Uint32(b), key.SegmentPrefix(b[4:]), nil
}

// markKey is the row that says since when a file has held a deleted value.
func markKey(file uint32) []byte { return be.AppendUint32(key.Node(markName), file) }

// linkKey is the row that leads from a segment to a file with some of its values.
func linkKey(p key.SegmentPrefix, file uint32) []byte {
	return be.AppendUint32(append(key.Node(linkName), p[:]...), file)
}

func parseLinkKey(k []byte) (p key.SegmentPrefix, file uint32, err error) {
	b, err := fields(k, linkName, prefixSize+4)
	if err != nil {
		return p, 0, err
	}
	return key.SegmentPrefix(b), be.Uint32(b[prefixSize:]), nil
}

// deletion is the row that says that the segments in [First, Limit) must be counted again.
type deletion struct {
	Epoch        uint64
	First, Limit key.SegmentPrefix
}

func (d deletion) Key() []byte {
	return append(append(be.AppendUint64(key.Node(deletionName), d.Epoch), d.First[:]...), d.Limit[:]...)
}

func deletionBounds() (lo, hi []byte) { return key.Node(deletionName), key.Node(deletionName + "\xff") }

func parseDeletion(k []byte) (deletion, error) {
	b, err := fields(k, deletionName, 8+2*prefixSize)
	if err != nil {
		return deletion{}, err
	}
	return deletion{be.Uint64(b), key.SegmentPrefix(b[8:]), key.SegmentPrefix(b[8+prefixSize:])}, nil
}

// fields returns the size bytes that follow the name in k.
func fields(k []byte, name string, size int) ([]byte, error) {
	b, ok := bytes.CutPrefix(k, key.Node(name))
	if !ok || len(b) != size {
		return nil, fmt.Errorf("%w: %x is not a %s key", key.ErrMalformed, k, name)
	}
	return b, nil
}
