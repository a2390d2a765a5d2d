package format

import (
	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// dayCache speeds up timestamps, which would otherwise take a third of the time of decoding a typical
// record. Consecutive values of a column usually share their date.
type dayCache struct {
	date       [len("2024-03-05")]byte
	valid      bool
	midnightMs int64
}

// parse reads a timestamp with fixed-width fields in UTC. If it returns false,
// cast.ParseTimestamp decides.
func (c *dayCache) parse(s string) (value.Value, bool) {
	const shortest, longest = len("2024-03-05 10:17:42"), len("2024-03-05T10:17:42.123456789Z")
	if len(s) < shortest || len(s) > longest || s[10] != ' ' && s[10] != 'T' || s[13] != ':' || s[16] != ':' {
		return value.Value{}, false
	}
	if date := s[:len(c.date)]; date != string(c.date[:]) {
		copy(c.date[:], date)
		c.midnightMs, c.valid = cast.ParseTimestamp(date)
	}
	hour, minute, second := twoDigits(s[11], s[12]), twoDigits(s[14], s[15]), twoDigits(s[17], s[18])
	ms, rest := c.midnightMs+((hour*60+minute)*60+second)*1000, s[shortest:]
	if len(rest) > 1 && rest[0] == '.' && rest[1]-'0' <= 9 {
		fraction, end := readDigits(rest[:min(len(rest), len(".123"))], 1, 0)
		ms += fraction * powersOfTen[len(".123")-end]
		_, end = readDigits(rest, end, 0)
		rest = rest[end:]
	}
	return value.OfInt(ms), c.valid && hour < 24 && minute < 60 && second < 60 && (rest == "" || rest == "Z")
}

// twoDigits returns 100 unless both bytes are digits.
func twoDigits(tens, ones byte) int64 {
	if tens-'0' > 9 || ones-'0' > 9 {
		return 100
	}
	return int64(tens-'0')*10 + int64(ones-'0')
}
