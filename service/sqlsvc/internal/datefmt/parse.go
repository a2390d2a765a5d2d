package datefmt

import (
	"strings"
	"time"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// Parse returns the timestamp at the start of text, in milliseconds since 1970. Missing fields come
// from 1970-01-01 00:00:00. It reports false if text does not match or the date does not exist.
func (p *Pattern) Parse(text string) (ms int64, ok bool) {
	in := parser{rest: text, year: 1970, month: 1, weekday: -1}
	for i, part := range p.parts {
		for part.letter != 0 && in.rest != "" && (in.rest[0] == ' ' || in.rest[0] == '\t') {
			in.rest = in.rest[1:]
		}
		switch {
		case part.letter == 0:
			in.rest, ok = strings.CutPrefix(in.rest, part.text)
		case !part.isNumber():
			ok = in.name(part.letter)
		case i+1 < len(p.parts) && p.parts[i+1].isNumber():
			ok = in.number(part, part.count)
		default:
			ok = in.number(part, len(in.rest))
		}
		if !ok {
			return 0, false
		}
	}
	date, ok := in.date()
	if in.afternoon && in.hour < 12 && !in.clock24 {
		in.hour += 12
	}
	minutes := in.hour*60 + in.minute - in.offsetMinutes
	return date.UnixMilli() + int64(minutes*60_000+in.second*1000+in.milli), ok
}

// parser collects fields. Those that count from 1 are 0 while unset.
type parser struct {
	rest string

	year, month, day, yearDay           int
	yearWeek, monthWeek, weekdayInMonth int
	weekday                             time.Weekday // -1 while unset
	hour, minute, second, milli         int
	offsetMinutes                       int
	afternoon, clock24                  bool
}

// digits reads at most limit digits. The number saturates above the range of every field.
func (in *parser) digits(limit int) (n, count int) {
	for ; count < min(limit, len(in.rest)) && in.rest[count]-'0' <= 9; count++ {
		n = min(n*10+int(in.rest[count]-'0'), 1e6)
	}
	in.rest = in.rest[count:]
	return n, count
}

func (in *parser) number(p part, limit int) bool {
	if p.letter == 'S' {
		// More than three digits cannot be a count of milliseconds. In logs they are a fraction, so
		// the surplus is dropped.
		n, count := in.digits(min(limit, 3))
		in.milli = n
		in.digits(limit - count)
		return count > 0
	}
	n, count := in.digits(limit)
	least, most := 1, 0
	switch p.letter {
	case 'y', 'Y':
		if p.count <= 2 && count == 2 {
			n = 1950 + (n+50)%100
		} // Java's window moves with the clock
		in.year, most = n, 9999
	case 'M':
		in.month, most = n, 12
	case 'd':
		in.day, most = n, 31
	case 'D':
		in.yearDay, most = n, 366
	case 'w':
		in.yearWeek, most = n, 53
	case 'W':
		in.monthWeek, most = n, 6
	case 'F':
		in.weekdayInMonth, most = n, 5
	case 'u':
		in.weekday, most = time.Weekday(n%7), 7
	case 'H':
		in.hour, in.clock24, least, most = n, true, 0, 23
	case 'k':
		in.hour, in.clock24, most = n%24, true, 24
	case 'K':
		in.hour, in.clock24, least, most = n, false, 0, 11
	case 'h': // often written where H is meant, so 0 and 13 to 23 are accepted
		if in.hour, in.clock24, least, most = n, false, 0, 23; n == 12 {
			in.hour = 0
		}
	case 'm':
		in.minute, least, most = n, 0, 59
	case 's':
		in.second, least, most = n, 0, 59
	}
	return count > 0 && n >= least && n <= most
}

// skip consumes word in any case.
func (in *parser) skip(word string) bool {
	if len(in.rest) < len(word) || !strings.EqualFold(in.rest[:len(word)], word) {
		return false
	}
	in.rest = in.rest[len(word):]
	return true
}

// skipName consumes the name of a month or day, or its first three letters.
func (in *parser) skipName(name string) bool {
	if !in.skip(name[:3]) {
		return false
	}
	in.skip(name[3:])
	return true
}

func (in *parser) name(letter byte) bool {
	switch letter {
	case 'G':
		return in.skip("AD")
	case 'a':
		in.afternoon = in.skip("PM")
		return in.afternoon || in.skip("AM")
	case 'M':
		for in.month = 1; in.month <= 12; in.month++ {
			if in.skipName(time.Month(in.month).String()) {
				return true
			}
		}
		return false
	case 'E':
		for in.weekday = time.Sunday; in.weekday <= time.Saturday; in.weekday++ {
			if in.skipName(in.weekday.String()) {
				return true
			}
		}
		return false
	}
	return in.zone()
}

// zones holds the offsets, in minutes, of the common abbreviations. Ambiguous ones such as IST are left out.
var zones = []struct {
	name   string
	offset int
}{
	{"Z", 0},
	{utcName, 0},
	{"WET", 0},
	{"WEST", 60},
	{"BST", 60},
	{"CET", 60},
	{"CEST", 120},
	{"EET", 120},
	{"EEST", 180},
	{"MSK", 180},
	{"HKT", 480},
	{"SGT", 480},
	{"JST", 540},
	{"KST", 540},
	{"AEST", 600},
	{"AEDT", 660},
	{"NZST", 720},
	{"NZDT", 780},
	{"EST", -300},
	{"EDT", -240},
	{"CST", -360},
	{"CDT", -300},
	{"MST", -420},
	{"MDT", -360},
	{"PST", -480},
	{"PDT", -420},
	{"AKST", -540},
	{"AKDT", -480},
	{"HST", -600},
}

func (in *parser) zone() bool {
	universal := in.skip("GMT") || in.skip("UTC")
	before := in.rest
	if in.offset() {
		return true
	}
	if in.rest, in.offsetMinutes = before, 0; universal {
		return true
	}
	for _, zone := range zones {
		if in.skip(zone.name) {
			in.offsetMinutes = zone.offset
			return true
		}
	}
	return false
}

// offset reads +02, +0200 or +2:00.
func (in *parser) offset() bool {
	sign := 1
	if in.skip("-") {
		sign = -1
	} else if !in.skip("+") {
		return false
	}
	hours, hourDigits := in.digits(2)
	colon := in.skip(":")
	minutes, minuteDigits := in.digits(2)
	in.offsetMinutes = sign * (hours*60 + minutes)
	return hourDigits > 0 && hours < 24 && minutes < 60 && (minuteDigits == 2 || minuteDigits == 0 && !colon)
}

// date combines the fields. The most specific one decides, and the others are not checked against it.
func (in *parser) date() (time.Time, bool) {
	at := func(month, day int) time.Time {
		return time.Date(in.year, time.Month(month), day, 0, 0, 0, 0, time.UTC)
	}
	// inFirstWeek returns the day of the month that the weekday has in week 1. It may be 0 or negative.
	inFirstWeek := func(month int) int { return 1 + int(max(in.weekday, time.Sunday)-at(month, 1).Weekday()) }
	day := 1
	switch {
	case in.day > 0:
		day = in.day
	case in.yearDay > 0:
		t := at(1, in.yearDay)
		return t, t.Year() == in.year
	case in.yearWeek > 0:
		t := at(1, inFirstWeek(1)+7*(in.yearWeek-1))
		return t, saturday(t).Year() == in.year
	case in.monthWeek > 0:
		day = inFirstWeek(in.month) + 7*(in.monthWeek-1)
	case in.weekdayInMonth > 0 || in.weekday >= 0:
		day = (inFirstWeek(in.month)+6)%7 + 1 + 7*max(in.weekdayInMonth-1, 0)
	}
	t := at(in.month, day)
	return t, t.Day() == day
}

// ParseAs is like Parse, but returns a DATE, TIME or TIMESTAMP, or a *value.RowError.
func (p *Pattern) ParseAs(text string, kind value.Kind) (value.Value, error) {
	ms, ok := p.Parse(text)
	switch {
	case !ok || !cast.FitsInteger(ms, kind):
		return value.Value{}, value.CoercionError.Errorf("%s is not a valid %s in the pattern %s", cast.Quote(text), kind, cast.Quote(p.source))
	case kind == value.Date:
		ms -= cast.TimeOfDay(ms)
	case kind == value.Time:
		ms = cast.TimeOfDay(ms)
	}
	return value.OfInt(ms), nil
}
