package key

import "bytes"

// IsBlock reports whether k is in the space of blocks and packs.
func IsBlock(k []byte) bool { return len(k) > 0 && k[0] == spaceBlock }

// OverlapsBlocks reports whether [lo, hi) may contain blocks. A nil bound is no limit.
func OverlapsBlocks(lo, hi []byte) bool {
	return (len(lo) == 0 || lo[0] <= spaceBlock) && (len(hi) == 0 || hi[0] >= spaceBlock)
}

// SegmentPrefix is the start that the keys of all blocks of one segment share.
type SegmentPrefix [segmentPrefix]byte

// SegmentPrefixOf returns the first bytes of k, padded with zeros. It preserves the order of keys.
func SegmentPrefixOf(k []byte) (p SegmentPrefix) {
	copy(p[:], k)
	return p
}

// Bounds returns the limits of the keys for which SegmentPrefixOf returns p.
func (p SegmentPrefix) Bounds() (lo, hi []byte) {
	lo, hi = bounds(p[:])
	return bytes.TrimRight(lo, "\x00"), hi
}

// Compare orders prefixes like their keys.
func (p SegmentPrefix) Compare(q SegmentPrefix) int { return bytes.Compare(p[:], q[:]) }
