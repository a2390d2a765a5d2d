package flow

import "github.com/runnel-io/runnel/stream"

// Sizes returns the memory that blocks hold. Credit and pacing count their expanded size instead.
func Sizes(blocks []stream.ReadBlock) (all, largest int) {
	for i := range blocks {
		n := len(blocks[i].Block.Encoded())
		all += n
		largest = max(largest, n)
	}
	return all, largest
}

// Fitting returns how many blocks fit the credit and one message, and their expanded size. A single
// block may exceed maxMessage.
func Fitting(blocks []stream.ReadBlock, credit, maxMessage uint64) (n int, bytes uint64) {
	for n < len(blocks) {
		more := uint64(blocks[n].Block.ExpandedSize())
		if bytes+more > credit || n > 0 && bytes+more > maxMessage {
			break
		}
		bytes += more
		n++
	}
	return n, bytes
}
