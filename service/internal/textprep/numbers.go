package textprep

import (
	"bufio"
	"bytes"
	"io"

	"github.com/runnel-io/runnel/internal/lake/hive"
)

// DuckDB parses a JSON number with a fraction as a double, even for a string column. The functions in this
// file find the numbers that would lose digits or their spelling, and turn them into strings.

func inNumber(c byte) bool {
	return '0' <= c && c <= '9' || c == '.' || c == '-' || c == '+' || c == 'e' || c == 'E'
}

func isLong(number []byte) bool {
	return len(number) > hive.DoubleDigits+1 && bytes.Count(number, []byte(".")) == 1 && !hive.FitsDouble(string(number))
}

// isRespelled reports whether DuckDB might print a fraction without an exponent in another way.
func isRespelled(number []byte) bool {
	number = bytes.TrimPrefix(number, []byte("-"))
	return len(number) > hive.DoubleDigits+1 || bytes.HasPrefix(number, []byte("0.0000")) ||
		bytes.HasSuffix(number, []byte("0")) && !bytes.HasSuffix(number, []byte(".0"))
}

// betweenValues returns a scanner of large pieces of text, none of which ends inside a number or before a value.
func betweenValues(r io.Reader) *bufio.Scanner {
	pieces := bufio.NewScanner(r)
	pieces.Buffer(make([]byte, 64<<10), MaxRecordBytes)
	pieces.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		end := len(data)
		if !atEOF {
			end = bytes.LastIndexAny(data, ",}") + 1
		}
		if end == 0 {
			return 0, nil, nil
		}
		return end, data[:end], nil
	})
	return pieces
}

// Numbers describes the numbers in JSON text. For speed, CheckNumbers does not follow strings, so text in a
// string can set a flag too.
type Numbers struct {
	Long    bool // a fraction has more digits than a double keeps, or would be spelled differently in a string
	Unusual bool // a numeric key has a value that DuckDB would convert, such as 0.5 for an integer, or true
}

// NumberKinds are the types that a key's values must fit.
type NumberKinds struct{ Integer, Double, Text bool }

// CheckNumbers reads JSON text. The numeric keys are in lower case. Long fractions of other keys than those
// of strings count only with anyLong.
func CheckNumbers(r io.Reader, keys map[string]NumberKinds, anyLong bool) (n Numbers, err error) {
	pieces := betweenValues(r)
	for pieces.Scan() {
		if n.checkKeys(pieces.Bytes(), keys); n.Long || anyLong && hasLong(pieces.Bytes()) {
			return Numbers{Long: true, Unusual: true}, nil
		}
	}
	return n, pieces.Err()
}

func numberEnd(text []byte, from int) int {
	for from < len(text) && inNumber(text[from]) {
		from++
	}
	return from
}

func hasLong(text []byte) bool {
	for {
		start := bytes.IndexByte(text, '.')
		if start < 0 {
			return false
		}
		end := numberEnd(text, start)
		for start > 0 && inNumber(text[start-1]) {
			start--
		}
		if (end == len(text) || text[end] <= ' ' || text[end] == ',' || text[end] == ']' || text[end] == '}') && isLong(text[start:end]) {
			return true
		}
		text = text[end:]
	}
}

func (n *Numbers) checkKeys(text []byte, keys map[string]NumberKinds) {
	var lower []byte
	for at := 0; len(keys) > 0; {
		next := bytes.IndexByte(text[at:], ':')
		if next < 0 {
			return
		}
		end := at + next
		for at = end + 1; end > 0 && text[end-1] <= ' '; {
			end--
		}
		if end--; end < 0 || text[end] != '"' {
			continue
		}
		lower = lower[:0]
		for _, c := range text[bytes.LastIndexByte(text[:end], '"')+1 : end] {
			if 'A' <= c && c <= 'Z' {
				c += 'a' - 'A'
			} else if c == '\\' {
				n.Unusual = true // the key may be a numeric one in another spelling
			}
			lower = append(lower, c)
		}
		if kinds, numeric := keys[string(lower)]; numeric {
			n.checkValue(text[at:], kinds)
		}
	}
}

// checkValue judges the value that text begins with. It leaves long fractions to hasLong.
func (n *Numbers) checkValue(text []byte, kinds NumberKinds) {
	for len(text) > 0 && text[0] <= ' ' {
		text = text[1:]
	}
	number := text[:numberEnd(text, 0)]
	var fraction, exponent bool
	for _, c := range number {
		fraction, exponent = fraction || c == '.', exponent || c == 'e' || c == 'E'
	}
	switch {
	case len(number) == 0:
		n.Unusual = n.Unusual || (kinds.Integer || kinds.Double) && !bytes.HasPrefix(text, []byte("null"))
	case kinds.Text && (exponent || fraction && isRespelled(number)):
		n.Long = true
	case kinds.Integer && (fraction || exponent), kinds.Double && (exponent || !fraction) && !hive.FitsDouble(string(number)):
		n.Unusual = true
	}
}
