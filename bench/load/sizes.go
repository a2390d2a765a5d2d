package load

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"sort"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/stream"
)

// Sizes draws how many bytes of data a record has.
type Sizes struct {
	bytes []int
	upTo  []float64 // the weights of all sizes up to this one
}

// Fixed is one size for all.
func Fixed(bytes int) Sizes { return Sizes{[]int{bytes}, []float64{1}} }

// Histogram returns the sizes of a set of records. counts has the number of records of each size,
// and must not be empty.
func Histogram(counts map[int]int) Sizes {
	s, total := Sizes{bytes: slices.Sorted(maps.Keys(counts))}, 0
	for _, size := range s.bytes {
		total += counts[size]
		s.upTo = append(s.upTo, float64(total))
	}
	return s
}

// maxSizes bounds how long a histogram may be.
const maxSizes = 100_000

// ReadSizes reads a histogram: a line for each size, its bytes and how often it comes, in any unit. What
// follows # is a comment.
func ReadSizes(r io.Reader) (Sizes, error) {
	var s Sizes
	total := 0.0
	lines := bufio.NewScanner(r)
	for n := 1; lines.Scan(); n++ {
		text, _, _ := strings.Cut(lines.Text(), "#")
		fields := strings.FieldsFunc(text, func(c rune) bool { return c == ' ' || c == '\t' || c == ',' })
		if len(fields) == 0 {
			continue
		}
		if len(fields) != 2 || len(s.bytes) == maxSizes {
			return Sizes{}, fmt.Errorf("line %d: expected BYTES WEIGHT on each line, and at most %d lines", n, maxSizes)
		}
		bytes, err := strconv.Atoi(fields[0])
		if err != nil || bytes < 0 || bytes > stream.MaxRecordBytes {
			return Sizes{}, fmt.Errorf("line %d: %q is not a size between 0 and %d bytes", n, fields[0], stream.MaxRecordBytes)
		}
		weight, err := strconv.ParseFloat(fields[1], 64)
		if err != nil || !(weight >= 0 && weight < 1e18) {
			return Sizes{}, fmt.Errorf("line %d: %q is not a valid weight; use a non-negative number", n, fields[1])
		}
		total += weight
		s.bytes, s.upTo = append(s.bytes, bytes), append(s.upTo, total)
	}
	if err := lines.Err(); err != nil {
		return Sizes{}, err
	}
	if total == 0 {
		return Sizes{}, errors.New("at least one size must have a weight above 0")
	}
	return s, nil
}

// Size draws a size.
func (s Sizes) Size(random *rand.Rand) int {
	if len(s.bytes) == 1 {
		return s.bytes[0]
	}
	at := random.Float64() * s.upTo[len(s.upTo)-1]
	return s.bytes[sort.Search(len(s.upTo)-1, func(i int) bool { return s.upTo[i] > at })]
}

// Max is the largest size.
func (s Sizes) Max() int { return slices.Max(s.bytes) }

// Mean is the size that records have on average.
func (s Sizes) Mean() float64 {
	sum, before := 0.0, 0.0
	for i, b := range s.bytes {
		sum += float64(b) * (s.upTo[i] - before)
		before = s.upTo[i]
	}
	return sum / before
}
