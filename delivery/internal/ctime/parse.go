package ctime

import (
	"strconv"
	"strings"
	"time"
)

// Parsed is the result of Parse.
type Parsed struct {
	// Time has the year 1900 and otherwise zeros where the format says nothing. Weekday and YearDay
	// are then 8 and 367, as jq sets them.
	Time
	OffsetSeconds int    // read by %z, and not applied to Time
	Rest          string // the text after the format's end
}

// Parse reads the beginning of text by a strptime format, and reports whether it matches.
//
// It goes beyond glibc only where that has no useful result: it knows %f, %P, %v, %+ and %:z, ends a
// %Z at a literal that follows it, and computes the date from %G and %V. It rejects a day or week
// that is outside the year.
func Parse(text, format string) (Parsed, bool) {
	p := &parser{Parsed: Parsed{Time: Time{Year: 1900, Weekday: 8, YearDay: 367}, Rest: text}, century: -1, isoYear: -1}
	ok := p.match(format) && p.complete()
	return p.Parsed, ok
}

type parser struct {
	Parsed

	hasMonth, hasDay, hasWeekday, hasYearDay bool
	hasDate                                  bool // a year, month or day was read
	twelveHours, pm                          bool
	shortYear                                bool
	century, isoYear                         int // or -1
	isoWeek                                  int // or 0
	week                                     int
	hasSundayWeek, hasMondayWeek             bool
}

func (p *parser) match(format string) bool {
	for format != "" {
		c, ok := format[0], true
		switch format = format[1:]; {
		case strings.IndexByte(spaces, c) >= 0:
			p.skipSpace()
		case c != '%':
			ok = p.literal(c)
		default:
			format = strings.TrimLeft(strings.TrimLeft(format, "-_0^#"), digits) // flags and widths have no effect
			if len(format) > 1 && takesModifier(format[0], format[1]) {
				format = format[1:]
			}
			if format == "" {
				return false
			}
			ok, format = p.convert(format[0], format[1:]), format[1:]
		}
		if !ok {
			return false
		}
	}
	return true
}

func takesModifier(modifier, verb byte) bool {
	return strings.IndexByte(map[byte]string{'E': "cCyYxX", 'O': "bBhdeHImMSUWVwy", ':': "z"}[modifier], verb) >= 0
}

// convert reads one conversion. following is the format after it.
func (p *parser) convert(verb byte, following string) (ok bool) {
	var n int
	switch verb {
	case '%':
		return p.literal('%')
	case 'n', 't':
		p.skipSpace()
		return true
	case 'Y':
		p.Year, ok = p.number(0, 9999, 4)
		p.shortYear, p.hasDate = false, true
	case 'y':
		n, ok = p.number(0, 99, 2)
		p.Year, p.shortYear, p.hasDate = wholeYear(n), true, true
	case 'C':
		p.century, ok = p.number(0, 99, 2)
		p.hasDate = true
	case 'm':
		n, ok = p.number(1, 12, 2)
		p.Month, p.hasMonth, p.hasDate = n-1, true, true
	case 'b', 'B', 'h':
		p.Month, ok = p.name(months)
		p.hasMonth, p.hasDate = true, true
	case 'd', 'e':
		p.Day, ok = p.number(1, 31, 2)
		p.hasDay, p.hasDate = true, true
	case 'j':
		n, ok = p.number(1, 366, 3)
		p.YearDay, p.hasYearDay = n-1, true
	case 'H', 'k':
		p.Hour, ok = p.number(0, 23, 2)
		p.twelveHours = false
	case 'I', 'l':
		n, ok = p.number(1, 12, 2)
		p.Hour, p.twelveHours = n%12, true
	case 'p', 'P':
		p.pm = p.word("PM")
		return p.pm || p.word("AM")
	case 'M':
		p.Minute, ok = p.number(0, 59, 2)
	case 'S':
		p.Second, ok = p.number(0, 61, 2)
	case 'f':
		return p.digits() != ""
	case 's':
		return p.epoch()
	case 'z':
		return p.offset()
	case 'Z':
		p.zone(following)
		return true
	case 'v':
		return p.match("%e-%b-%Y")
	case '+':
		return p.match("%a %b %e %T %Z %Y")
	default:
		if format, found := shorthands[verb]; found {
			return p.match(format)
		}
		return p.convertWeek(verb)
	}
	return ok
}

func (p *parser) convertWeek(verb byte) (ok bool) {
	var n int
	switch verb {
	case 'a', 'A':
		p.Weekday, ok = p.name(weekdays)
		p.hasWeekday = true
	case 'u':
		n, ok = p.number(1, 7, 1)
		p.Weekday, p.hasWeekday = n%7, true
	case 'w':
		p.Weekday, ok = p.number(0, 6, 1)
		p.hasWeekday = true
	case 'U':
		p.week, ok = p.number(0, 53, 2)
		p.hasSundayWeek = true
	case 'W':
		p.week, ok = p.number(0, 53, 2)
		p.hasMondayWeek = true
	case 'V':
		p.isoWeek, ok = p.number(0, 53, 2)
	case 'g':
		n, ok = p.number(0, 99, 2)
		p.isoYear = wholeYear(n)
	case 'G':
		text := p.digits()
		if year, err := strconv.Atoi(text); err == nil && year <= 9999 {
			p.isoYear = year
		}
		return text != ""
	}
	return ok
}

func wholeYear(short int) int {
	if short < 69 {
		return 2000 + short
	}
	return 1900 + short
}

func (p *parser) skipSpace() { p.Rest = strings.TrimLeft(p.Rest, spaces) }

func (p *parser) literal(c byte) bool {
	if p.Rest == "" || p.Rest[0] != c {
		return false
	}
	p.Rest = p.Rest[1:]
	return true
}

func (p *parser) word(w string) bool {
	if len(p.Rest) < len(w) || !strings.EqualFold(p.Rest[:len(w)], w) {
		return false
	}
	p.Rest = p.Rest[len(w):]
	return true
}

// name reads one of the names or its first three letters, and returns its index.
func (p *parser) name(names []string) (int, bool) {
	for i, name := range names {
		if p.word(name) || p.word(name[:3]) {
			return i, true
		}
	}
	return 0, false
}

func (p *parser) digits() string {
	rest := strings.TrimLeft(p.Rest, digits)
	text := p.Rest[:len(p.Rest)-len(rest)]
	p.Rest = rest
	return text
}

func isDigit(text string, i int) bool { return i < len(text) && text[i] >= '0' && text[i] <= '9' }

// number stops early if any further digit would exceed high, so that %m%d reads "215" as February 15.
func (p *parser) number(low, high, width int) (n int, ok bool) {
	p.skipSpace()
	for i := 0; i < width && n*10 <= high && isDigit(p.Rest, 0); i++ {
		n, p.Rest, ok = n*10+int(p.Rest[0]-'0'), p.Rest[1:], true
	}
	return n, ok && n >= low && n <= high
}

func (p *parser) epoch() bool {
	const lastSecond = 67767976233532799 // of the last year that fits C's int
	seconds, err := strconv.ParseInt(p.digits(), 10, 64)
	if err != nil || seconds > lastSecond {
		return false
	}
	p.Time = Of(time.Unix(seconds, 0).UTC())
	return true
}

// offset reads Z, ±HH, ±HHMM or ±HH:MM.
func (p *parser) offset() bool {
	p.skipSpace()
	if p.OffsetSeconds = 0; p.literal('Z') {
		return true
	}
	west := p.literal('-')
	if !west && !p.literal('+') {
		return false
	}
	hours, ok := p.twoDigits()
	if isDigit(p.Rest, 1) {
		p.literal(':')
	}
	minutes := 0
	if ok && isDigit(p.Rest, 0) {
		minutes, ok = p.twoDigits()
	}
	if p.OffsetSeconds = (hours*60 + minutes) * 60; west {
		p.OffsetSeconds = -p.OffsetSeconds
	}
	return ok && minutes < 60
}

func (p *parser) twoDigits() (int, bool) {
	if !isDigit(p.Rest, 0) || !isDigit(p.Rest, 1) {
		return 0, false
	}
	return p.number(0, 99, 2)
}

// zone skips a word, whatever it is. This is why %S%Z accepts "00.250Z".
func (p *parser) zone(following string) {
	p.skipSpace()
	end := 0
	for end < len(p.Rest) && strings.IndexByte(spaces, p.Rest[end]) < 0 && (following == "" || following[0] == '%' || following[0] != p.Rest[end]) {
		end++
	}
	p.Rest = p.Rest[end:]
}

// complete derives the fields that follow from those that were read.
func (p *parser) complete() bool {
	if p.twelveHours && p.pm {
		p.Hour += 12
	}
	if p.century >= 0 {
		inCentury := 0
		if p.shortYear {
			inCentury = p.Year % 100
		}
		p.Year = p.century*100 + inCentury
	}
	if p.isoYear >= 0 && p.isoWeek > 0 && !p.hasDate {
		return p.fromISOWeek()
	}
	if p.hasDate && !p.hasWeekday {
		if p.hasYearDay && !p.fromYearDay() {
			return false
		}
		p.Weekday = int(date(p.Year, p.Month, p.Day).Weekday())
		if p.Year == 0 && p.Month < 2 { // glibc misses a leap day there
			p.Weekday = (p.Weekday + 1) % 7
		}
	}
	if p.hasDate && !p.hasYearDay {
		p.YearDay = date(p.Year, p.Month, 1).YearDay() + p.Day - 2
	}
	if p.hasWeekday && (p.hasSundayWeek || p.hasMondayWeek) {
		return p.fromWeek()
	}
	return true
}

// fromYearDay sets the month and the day, unless they were read.
func (p *parser) fromYearDay() bool {
	if p.hasMonth && p.hasDay {
		return true
	}
	day := Of(date(p.Year, 0, p.YearDay+1))
	if !p.hasMonth {
		p.Month = day.Month
	}
	if !p.hasDay {
		p.Day = day.Day
	}
	return day.Year == p.Year
}

func (p *parser) fromWeek() bool {
	first := 1 // the weekday that begins a week
	if p.hasSundayWeek {
		first = 0
	}
	if !p.hasYearDay {
		weekOne := (7 + first - int(date(p.Year, 0, 1).Weekday())) % 7
		p.YearDay = weekOne + (p.week-1)*7 + (7+p.Weekday-first)%7
	}
	return p.fromYearDay()
}

func (p *parser) fromISOWeek() bool {
	fourth := date(p.isoYear, 0, 4) // always in week 1
	days := (p.isoWeek-1)*7 - (int(fourth.Weekday())+6)%7
	if p.hasWeekday {
		days += (p.Weekday + 6) % 7
	}
	day := fourth.AddDate(0, 0, days)
	p.Time = Of(day.Add(time.Duration((p.Hour*60+p.Minute)*60+p.Second) * time.Second))
	year, _ := day.ISOWeek()
	return year == p.isoYear
}
