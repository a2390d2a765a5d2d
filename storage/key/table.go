package key

import "bytes"

// How many bytes of a key name its group, and of a block's key its segment.
const groupPrefix, segmentPrefix = 1 + 4, 1 + 4 + 1 + 8

// InOneSegment tells whether all keys from lo to hi are of the blocks of one segment; hi may be its end.
func InOneSegment(lo, hi []byte) bool {
	if len(lo) < segmentPrefix || lo[0] != spaceBlock {
		return false
	}
	_, end := bounds(bytes.Clone(lo[:segmentPrefix]))
	return bytes.Compare(hi, end) <= 0
}

// TableLimit tells where a table that begins at start must end at the latest;
// nil means that there is no limit. Tables never reach over the end of a
// space, and in the space of blocks never over the end of a segment. So a
// segment that is trimmed drops whole tables, and new segments overlap no table
// of an old one, which lets them move down the tree without being rewritten.
// Packs come in the order of their keys within each stream, so a table of them ends with its stream.
// The rows of indexed classes are only references to the journal, so their tables end with the class:
// a table per stream would make every flush write thousands of tiny files.
// Logs grow at their ends, too: a table with the ends of two would overlap all of the second.
// A table of key-value rows ends with its group, so that corruption in it quarantines only that group.
func TableLimit(start []byte) []byte {
	if len(start) > groupPrefix && start[0] == spaceBlock && start[groupPrefix] >= FirstIndexedClass {
		_, hi := bounds(bytes.Clone(start[:groupPrefix+1]))
		return hi
	}
	if k, err := ParseBlock(start); err == nil && k.IsPack() {
		_, hi := BlockBounds(k.Group, k.Class, k.Segment, k.Shard)
		return hi
	}
	switch {
	case len(start) == 0:
		return nil
	case start[0] == spaceBlock && len(start) >= segmentPrefix:
		_, hi := bounds(bytes.Clone(start[:segmentPrefix]))
		return hi
	case (start[0] == spaceLog || start[0] == spaceBlock || start[0] == spaceKV) && len(start) >= groupPrefix:
		_, hi := bounds(bytes.Clone(start[:groupPrefix]))
		return hi
	default:
		_, hi := bounds([]byte{start[0]})
		return hi
	}
}
