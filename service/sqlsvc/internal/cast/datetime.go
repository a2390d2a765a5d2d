package cast

import (
	"strings"
	"time"
)

// Datetimes are in the years 1 to 9999 of the proleptic Gregorian calendar.
const (
	minTimestamp = -62_135_596_800_000
	maxTimestamp = 253_402_300_799_999
	dayMs        = 86_400_000
)

// TimeOfDay returns the milliseconds since the midnight before a timestamp.
func TimeOfDay(ms int64) int64 {
	if ms %= dayMs; ms < 0 {
		return ms + dayMs
	}
	return ms
}

// ParseTimestamp reads yyyy-MM-dd, optionally followed by a space or T and a time as in ParseTime.
func ParseTimestamp(s string) (ms int64, ok bool) {
	in := scanner{rest: s}
	year := in.number(4, 4, 9999)
	in.expect('-')
	month := in.number(1, 2, 12)
	in.expect('-')
	day := in.number(1, 2, 31)
	date := time.Date(int(year), time.Month(month), int(day), 0, 0, 0, 0, time.UTC)
	if month == 0 || day == 0 || day > 28 && date.Day() != int(day) {
		return 0, false
	}
	if ms = date.UnixMilli(); in.skip(' ') || in.skip('T') {
		ms += in.clock()
	}
	return ms, in.done() && ms >= minTimestamp && ms <= maxTimestamp
}

// ParseDate reads the same texts as ParseTimestamp, and drops the time.
func ParseDate(s string) (ms int64, ok bool) {
	ms, ok = ParseTimestamp(s)
	return ms - TimeOfDay(ms), ok
}

// ParseTime reads HH:mm:ss with an optional fraction, which is cut to milliseconds, and an optional
// Z or offset. It drops a date before the time.
func ParseTime(s string) (ms int64, ok bool) {
	in := scanner{rest: s}
	if ms = in.clock(); in.done() {
		return TimeOfDay(ms), true
	}
	ms, ok = ParseTimestamp(s)
	return TimeOfDay(ms), ok && strings.Contains(s, ":")
}

// scanner reads the fields of a datetime or interval. Its first failure is sticky.
type scanner struct {
	rest   string
	failed bool
}

func (in *scanner) done() bool { return !in.failed && in.rest == "" }

func (in *scanner) skip(c byte) bool {
	if in.rest == "" || in.rest[0] != c {
		return false
	}
	in.rest = in.rest[1:]
	return true
}

func (in *scanner) expect(c byte) { in.failed = !in.skip(c) || in.failed }

func (in *scanner) number(minDigits, maxDigits int, limit int64) (n int64) {
	s, i := in.rest, 0
	for ; i < len(s) && i < maxDigits && s[i]-'0' <= 9; i++ {
		n = n*10 + int64(s[i]-'0')
	}
	in.rest, in.failed = s[i:], in.failed || i < minDigits || n > limit
	return n
}

// fraction reads an optional fraction of a second.
func (in *scanner) fraction() (ms int64) {
	if !in.skip('.') {
		return 0
	}
	s, i := in.rest, 0
	for weight := int64(100); i < len(s) && s[i]-'0' <= 9; i, weight = i+1, weight/10 {
		ms += weight * int64(s[i]-'0')
	}
	in.rest, in.failed = s[i:], in.failed || i == 0
	return ms
}

// clock reads a time and converts it to UTC, which may take it to the day before or after.
func (in *scanner) clock() (ms int64) {
	ms = in.number(1, 2, 23) * 3_600_000
	in.expect(':')
	ms += in.number(1, 2, 59) * 60_000
	in.expect(':')
	ms += in.number(1, 2, 59)*1000 + in.fraction()
	if in.rest == "" || in.skip('Z') {
		return ms
	}
	in.skip(' ')
	sign := int64(-1)
	if !in.skip('-') {
		in.expect('+')
		sign = 1
	}
	minutes := in.number(2, 2, 23) * 60
	if in.skip(':') || in.rest != "" {
		minutes += in.number(2, 2, 59)
	}
	return ms - sign*minutes*60_000
}

// AppendTimestamp appends yyyy-MM-dd HH:mm:ss.SSS.
func AppendTimestamp(b []byte, ms int64) []byte {
	return AppendTime(append(AppendDate(b, ms), ' '), ms)
}

// AppendDate appends yyyy-MM-dd.
func AppendDate(b []byte, ms int64) []byte {
	t := time.UnixMilli(ms).UTC()
	if ms < minTimestamp || ms > maxTimestamp { // such as the end of a very long window
		return t.AppendFormat(b, time.DateOnly)
	}
	year, month, day := t.Date()
	b = appendPair(appendPair(b, year/100), year%100)
	b = appendPair(append(b, '-'), int(month))
	return appendPair(append(b, '-'), day)
}

// AppendTime appends HH:mm:ss.SSS.
func AppendTime(b []byte, ms int64) []byte {
	n := int(TimeOfDay(ms))
	b = appendPair(b, n/3_600_000)
	b = appendPair(append(b, ':'), n/60_000%60)
	b = appendPair(append(b, ':'), n/1000%60)
	return appendFraction(b, n%1000)
}

func appendPair(b []byte, n int) []byte { return append(b, byte('0'+n/10), byte('0'+n%10)) }

func appendFraction(b []byte, ms int) []byte {
	return appendPair(append(b, '.', byte('0'+ms/100)), ms%100)
}
