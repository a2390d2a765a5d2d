// Package salvage reconstructs a row of blocks of which no replica has an intact copy: from several damaged
// copies, from tiered storage, or with placeholders for the blocks that are lost.
package salvage

import (
	"bytes"
	"slices"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// Intact reports whether the value of a block row passes all of its checksums and belongs to its key.
func Intact(k, v []byte) bool {
	parsed, err := key.ParseBlock(k)
	return err == nil && shardlog.EachBlock(parsed, v, func(key.BlockKey, stream.Block) {}) == nil
}

const (
	// maxGuesses keeps the chance that a wrong guess passes a 32-bit checksum below one in eight million.
	maxGuesses = 256
	// Differences that are fewer bytes apart count as one place.
	placeGap = 8
	// A run of so many zeros may be an unreadable sector.
	minHole = 16
)

// Merge combines copies of the same bytes that are damaged in different places. It returns the
// combination that is valid, or nil. The copies must have the same length.
func Merge(copies [][]byte, valid func([]byte) bool) []byte {
	if len(copies) == 0 {
		return nil
	}
	// A long hole would join the damage of the other copies into one place. The zeros may also be the
	// true contents, so the copies are tried as they are too.
	if merged := search(withHolesFilled(copies), valid); merged != nil {
		return merged
	}
	return search(copies, valid)
}

// withHolesFilled replaces each run of zeros with the bytes of the first copy that has none there.
func withHolesFilled(copies [][]byte) [][]byte {
	var filled [][]byte
	var holes [][]bool
	for _, c := range copies {
		filled, holes = append(filled, bytes.Clone(c)), append(holes, holesOf(c))
	}
	for at := range copies[0] {
		donor := slices.IndexFunc(holes, func(hole []bool) bool { return !hole[at] })
		for i := range copies {
			if donor >= 0 && holes[i][at] {
				filled[i][at] = copies[donor][at]
			}
		}
	}
	return filled
}

func holesOf(b []byte) []bool {
	holes := make([]bool, len(b))
	for start, end := 0, 0; start < len(b); start = end + 1 {
		for end = start; end < len(b) && b[end] == 0; {
			end++
		}
		for at := start; at < end && end-start >= minHole; at++ {
			holes[at] = true
		}
	}
	return holes
}

// place is a range in which the copies differ.
type place struct {
	at       int
	variants [][]byte
}

// search tries the majority of each byte first, and then the combinations of the places' variants.
func search(copies [][]byte, valid func([]byte) bool) []byte {
	guess, places := vote(copies)
	for n := range maxGuesses {
		for _, p := range places {
			copy(guess[p.at:], p.variants[n%len(p.variants)])
			n /= len(p.variants)
		}
		if n > 0 {
			break // every combination has been tried
		}
		if valid(guess) {
			return guess
		}
	}
	return nil
}

func vote(copies [][]byte) (majority []byte, places []place) {
	majority = bytes.Clone(copies[0])
	var ranges [][2]int
	column := make([]byte, len(copies))
	for at := range majority {
		for i, c := range copies {
			column[i] = c[at]
		}
		votes := bytes.Count(column, column[:1])
		if votes == len(copies) {
			continue
		}
		for i, b := range column {
			if n := bytes.Count(column, column[i:i+1]); n > votes {
				majority[at], votes = b, n
			}
		}
		if n := len(ranges); n > 0 && at-ranges[n-1][1] < placeGap {
			ranges[n-1][1] = at + 1
		} else {
			ranges = append(ranges, [2]int{at, at + 1})
		}
	}
	for _, r := range ranges[:min(len(ranges), maxGuesses)] {
		p := place{at: r[0], variants: [][]byte{bytes.Clone(majority[r[0]:r[1]])}}
		for _, c := range copies {
			if v := c[r[0]:r[1]]; !slices.ContainsFunc(p.variants, func(seen []byte) bool { return bytes.Equal(seen, v) }) {
				p.variants = append(p.variants, v)
			}
		}
		places = append(places, p)
	}
	return majority, places
}
