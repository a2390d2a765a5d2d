package hive

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/lib/joda"
)

// timeFormat is one entry of TimestampFormats.
type timeFormat struct {
	parse  func(text string) (time.Time, bool)
	millis bool
}

func parseMillis(text string) (time.Time, bool) {
	n, ok := parseEpoch(text)
	if !ok {
		return time.Time{}, false
	}
	return n.in(time.Millisecond)
}

func timeFormats(patterns []string) (formats []timeFormat, err error) {
	for _, pattern := range patterns {
		switch {
		case strings.Trim(pattern, "'") == "": // matches no time, and stored configurations may have it
		case strings.EqualFold(pattern, "millis"):
			formats = append(formats, timeFormat{parseMillis, true})
		default:
			p, err := joda.Compile(pattern)
			if err != nil {
				return nil, fmt.Errorf("timestamp format %.100q: %w", pattern, err)
			}
			formats = append(formats, timeFormat{parse: p.Parse})
		}
	}
	return formats, nil
}

const timeRemedy = "send ISO 8601, such as 2026-03-04T05:06:07Z, or give HiveJsonSerDe the pattern in TimestampFormats"

// written parses text with the configured formats in order, and then with the usual forms.
// It returns an error if only a pattern matches, and that match may be an accident.
func (t *Table) written(text string, kind Kind) (at time.Time, ok bool, err error) {
	for _, f := range t.times {
		at, ok := f.parse(text)
		switch {
		case !ok || !inRange(at), f.millis && kind == Date && !surelyMillis(text):
		case !f.millis && !plausible(at) && strings.Trim(text, "0123456789") == "":
			// yyyyMMddHHmmss reads the milliseconds 1772101112123 as a time in 1772.
			err = fmt.Errorf("%.100s is ambiguous: a pattern in TimestampFormats reads it as the year %d, but it could be a count since 1970; %s", text, at.Year(), timeRemedy)
		default:
			return at, true, nil
		}
	}
	if err != nil {
		return at, false, err
	}
	at, ok = usualTime(strings.TrimSpace(text))
	return at, ok, nil
}

// plausible reports whether digits that can be read as this time are likely to mean it.
func plausible(at time.Time) bool { return at.Year() >= 1900 && at.Year() < 2200 }

// surelyMillis reports whether a number for a date column cannot be a count of days, seconds or
// microseconds, or a date without separators.
func surelyMillis(text string) bool {
	n, _ := parseEpoch(text)
	return n.whole == "0" || len(n.whole) >= 11 && len(n.whole) <= 13 && !n.looksLikeDate(false)
}

// inRange reports whether a time has a year that ISO 8601 writes with four digits. Many readers
// fail on others.
func inRange(at time.Time) bool { return at.Year() >= 0 && at.Year() <= 9999 }

func (t *Table) timestamp(v raw) (any, error) {
	text := t.stringOf(v.bytes())
	if at, ok, err := t.written(text, Timestamp); err != nil {
		return nil, err
	} else if ok {
		return box(&t.integers, at.UnixMicro()), nil
	}
	n, ok := parseEpoch(text)
	if !ok {
		return nil, unlike(v, "a timestamp in a known form; "+timeRemedy)
	}
	unit, doubt := n.unit(v.isString())
	if doubt != "" {
		return nil, fmt.Errorf("%.100s is ambiguous: %s; %s", v, doubt, timeRemedy)
	}
	at, ok := n.in(unit)
	if !ok {
		return nil, errRange
	}
	return at.UnixMicro(), nil
}

// date returns the day as it is written, whatever time and zone follow it.
func (t *Table) date(v raw) (any, error) {
	text := v.text()
	at, ok, err := t.written(text, Date)
	if err != nil {
		return nil, err
	}
	if !ok {
		if _, number := parseEpoch(text); number {
			return nil, fmt.Errorf("%.100s is ambiguous: it could be a date without separators or a count since 1970; %s", v, timeRemedy)
		}
		return nil, unlike(v, "a date in a known form; "+timeRemedy)
	}
	return time.Date(at.Year(), at.Month(), at.Day(), 0, 0, 0, 0, time.UTC).Unix() / 86400, nil
}

// The usual forms start with the year and have separators, so that each has only one reading.
// A zone abbreviation or name may follow an offset. Alone only UTC and GMT are accepted, because
// CST, IST and others mean several zones.
const (
	usualFraction = `(?:[.,](\d+))?`
	usualZone     = ` ?(?:[Zz]|UTC|GMT|(?:UTC|GMT)?([+-])(\d\d)(?::?(\d\d))?(?: [A-Z+-][A-Za-z\d]{2,4})?)?(\[[\w/:+-]+\])?`
)

var usualForms = []*regexp.Regexp{
	regexp.MustCompile(`^(\d{4})[-/](\d\d?)[-/](\d\d?)(?:[Tt ](\d\d?):(\d\d)(?::(\d\d)` + usualFraction + `)?` + usualZone + `)?$`),
	regexp.MustCompile(`^(\d{4})(\d\d)(\d\d)[Tt](\d\d)(\d\d)(\d\d)` + usualFraction + usualZone + `$`),
}

func usualTime(text string) (time.Time, bool) {
	if !strings.ContainsAny(text, "-/Tt:") {
		return time.Time{}, false // a number
	}
	for _, layout := range []string{time.RFC3339, time.DateTime, time.DateOnly} { // far faster than the expressions
		if at, err := time.Parse(layout, text); err == nil {
			return at, true
		}
	}
	for _, form := range usualForms {
		if m := form.FindStringSubmatch(text); m != nil {
			return assemble(m)
		}
	}
	for _, layout := range []string{"Mon, 2 Jan 2006 15:04:05 GMT", "Mon, 2 Jan 2006 15:04:05 -0700"} { // HTTP and mail
		if at, err := time.Parse(layout, text); err == nil {
			return at, true
		}
	}
	return time.Time{}, false
}

// assemble builds a time from a match of usualForms.
func assemble(m []string) (time.Time, bool) {
	number := func(s string) int {
		n, _ := strconv.Atoi(s) // an absent part is 0
		return n
	}
	fraction, sign, hours, minutes, region := m[7], m[8], number(m[9]), number(m[10]), m[11]
	if region != "" && sign == "" && !strings.Contains(m[0], "Z[") {
		return time.Time{}, false // a region without its offset
	}
	offset := hours*3600 + minutes*60
	if sign == "-" {
		offset = -offset
	}
	var n [6]int
	for i := range n {
		n[i] = number(m[i+1])
	}
	at := time.Date(n[0], time.Month(n[1]), n[2], n[3], n[4], n[5], number((fraction + "000000000")[:9]), time.FixedZone("", offset))
	exists := n == [6]int{at.Year(), int(at.Month()), at.Day(), at.Hour(), at.Minute(), at.Second()}
	return at, exists && hours < 24 && minutes < 60
}

// epoch is a count since 1970 whose unit is not known yet.
type epoch struct {
	negative        bool
	whole, fraction string // digits
}

func parseEpoch(text string) (n epoch, ok bool) {
	if strings.ContainsAny(text, "eE") { // as Java prints a double: 1.7726007671E9
		r, ok := rational(text)
		if !ok {
			return n, false
		}
		text = strings.TrimSuffix(r.FloatString(9), ".000000000")
	}
	text, n.negative = strings.CutPrefix(strings.TrimPrefix(text, "+"), "-")
	n.whole, n.fraction, _ = strings.Cut(text, ".")
	return n, n.whole != "" && strings.Trim(n.whole+n.fraction, "0123456789") == ""
}

// looksLikeDate reports whether n could be a date without separators. A string is more likely
// than a JSON number to be one, so more layouts apply.
func (n epoch) looksLikeDate(quoted bool) bool {
	layouts := []string{"20060102", "200601021504", "20060102150405"}
	if quoted {
		layouts = append(layouts, "2006010215", "060102150405")
	}
	return !n.negative && slices.ContainsFunc(layouts, func(layout string) bool {
		if len(layout) != len(n.whole) {
			return false
		}
		at, err := time.Parse(layout, n.whole)
		return err == nil && plausible(at)
	})
}

// unit infers the unit from the number of digits, or returns why it cannot.
func (n epoch) unit(quoted bool) (unit time.Duration, doubt string) {
	switch digits := len(n.whole); {
	case !n.negative && (n.looksLikeDate(quoted) || quoted && n.whole != "0" && (digits < 9 || n.whole[0] == '0')):
		return 0, "it could be a date without separators or a count since 1970"
	case digits <= 10:
		return time.Second, ""
	case digits == 12 || digits == 13:
		return time.Millisecond, ""
	case digits == 15:
		if at, _ := n.in(time.Millisecond); at.Year() == 9999 {
			return 0, "it could be microseconds since 1970, or the year 9999 in milliseconds, which often stands for never"
		}
		return time.Microsecond, ""
	case digits == 16:
		return time.Microsecond, ""
	case digits == 19:
		return time.Nanosecond, ""
	}
	return 0, fmt.Sprintf("%d digits are not a recent time in seconds, milliseconds, microseconds or nanoseconds since 1970", len(n.whole))
}

// in returns the time that n denotes in a unit, rounded to microseconds if n has a fraction.
func (n epoch) in(unit time.Duration) (time.Time, bool) {
	whole, err := strconv.ParseInt(n.whole, 10, 64)
	perSecond := int64(time.Second / unit)
	billionths, _ := strconv.ParseInt((n.fraction + "000000000")[:9], 10, 64)
	seconds, nanos := whole/perSecond, whole%perSecond*int64(unit)+billionths/perSecond
	if n.negative {
		seconds, nanos = -seconds, -nanos
	}
	at := time.Unix(seconds, nanos).UTC()
	if n.fraction != "" {
		at = at.Round(time.Microsecond)
	}
	return at, err == nil && inRange(at)
}
