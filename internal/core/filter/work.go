package filter

import (
	"bytes"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Work estimates time, in units of about a nanosecond, from the input alone. Each estimate is for the slowest
// input of its kind. BenchmarkCPUPerCost compares them with the real time.
const (
	valueWork   = 32   // a member or an array element
	ruleWork    = 14   // a comparison
	exactWork   = 1024 // a comparison of numbers from exactBelow on
	addressWork = 128  // parsing an IP address
)

// validationWork is what validJSON takes beyond the work that a record's size pays for.
func validationWork(data []byte) int {
	return 12*bytes.Count(data, []byte{','}) + 24*bytes.Count(data, []byte{'\\'})
}

// passWork is the work of walking over a value once.
func passWork(value []byte) int { return 2*len(value) + 4*bytes.Count(value, []byte{'\\'}) }

// unescapeWork is the work of decoding a string that has an escape.
func unescapeWork(quoted []byte) int { return 256 + 16*len(quoted) }

// numberWork is the work of ParseFloat. Any number with an exponent or over 15 digits may take its slow path,
// which shifts a decimal of up to 800 digits, a few places at a time.
func numberWork(text string) int {
	places := len(text)
	if i := exponentAt(text); i < len(text) {
		exponent, _ := strconv.ParseInt(text[i+1:], 10, 16) // the nearest limit if it is out of range
		places += int(max(exponent, -exponent))
	} else if len(text) <= 15 {
		return 48
	}
	places = min(places, 800)
	return 256 + 8*len(text) + places*places/2
}

// exponentAt returns the length of a number without its exponent.
func exponentAt(number string) int {
	if i := max(strings.IndexByte(number, 'e'), strings.IndexByte(number, 'E')); i >= 0 {
		return i
	}
	return len(number)
}

// foldWork is the work of changing or ignoring the case of s. Other characters than ASCII need a search in tables.
func foldWork(s string) int {
	work := 48 + 4*len(s)
	for i := range len(s) {
		if s[i] >= utf8.RuneSelf {
			work += 48
		}
	}
	return work
}

// wildcardWork is the work of one search for each part of a wildcard. A search may compare its part at every offset.
func wildcardWork(wildcard, s string) int {
	return 8*min(len(wildcard), 2*len(s)) + len(s)*(4+len(wildcard)/32)
}
