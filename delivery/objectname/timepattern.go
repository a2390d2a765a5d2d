package objectname

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// timePattern is a pattern of Java's DateTimeFormatter, taken apart.
type timePattern []timeField

// timeField is a literal, or a letter and how often it stands there.
type timeField struct {
	literal string
	letter  byte
	count   int
}

// parseTimePattern reads a pattern. Letters that have no use in names are refused.
func parseTimePattern(text string) (timePattern, error) {
	var p timePattern
	for i := 0; i < len(text); {
		c := text[i]
		switch {
		case c == '\'':
			literal, n, err := quoted(text[i:])
			if err != nil {
				return nil, err
			}
			p = append(p, timeField{literal: literal})
			i += n
		case c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z':
			n := len(text[i:]) - len(strings.TrimLeft(text[i:], string(c)))
			f := timeField{letter: c, count: n}
			if err := f.check(); err != nil {
				return nil, err
			}
			p = append(p, f)
			i += n
		case strings.IndexByte("[]{}#", c) >= 0:
			return nil, fmt.Errorf("the pattern %q contains %q, which must be in single quotes", text, string(c))
		default:
			p = append(p, timeField{literal: string(c)})
			i++
		}
	}
	return p, nil
}

// quoted reads a literal in single quotes, in which two quotes stand for one, and tells
// how long it is.
func quoted(text string) (literal string, n int, err error) {
	if strings.HasPrefix(text, "''") {
		return "'", 2, nil
	}
	var b strings.Builder
	for i := 1; i < len(text); i++ {
		if text[i] != '\'' {
			b.WriteByte(text[i])
			continue
		}
		if i+1 < len(text) && text[i+1] == '\'' {
			b.WriteByte('\'')
			i++
			continue
		}
		return b.String(), i + 1, nil
	}
	return "", 0, fmt.Errorf("the pattern has an unclosed quote: %s", text)
}

// mostLetters is how often a letter may stand in a row.
var mostLetters = map[byte]int{
	'y': 9, 'u': 9, 'Y': 9, 'M': 4, 'L': 4, 'd': 2, 'D': 3, 'w': 2, 'Q': 2, 'E': 4,
	'H': 2, 'k': 2, 'K': 2, 'h': 2, 'a': 1, 'm': 2, 's': 2, 'S': 9, 'n': 9, 'A': 9,
	'X': 3, 'x': 3, 'Z': 3, 'z': 3,
}

func (f timeField) check() error {
	if most, ok := mostLetters[f.letter]; !ok || f.count > most {
		return fmt.Errorf("unknown time pattern %q", strings.Repeat(string(f.letter), f.count))
	}
	return nil
}

// appendTo appends t as the pattern has it.
func (p timePattern) appendTo(b []byte, t time.Time) []byte {
	for _, f := range p {
		switch {
		case f.letter == 0:
			b = append(b, f.literal...)
		case strings.IndexByte("EaXxZz", f.letter) >= 0 || (f.letter == 'M' || f.letter == 'L') && f.count > 2:
			b = append(b, f.word(t)...)
		case f.letter == 'S':
			b = append(b, fmt.Sprintf("%09d", t.Nanosecond())[:f.count]...)
		default:
			b = f.appendNumber(b, t)
		}
	}
	return b
}

// word is a field that is no plain number.
func (f timeField) word(t time.Time) string {
	long := f.count == 4
	switch f.letter {
	case 'E':
		if long {
			return t.Weekday().String()
		}
		return t.Weekday().String()[:3]
	case 'a':
		return t.Format("PM")
	case 'z':
		return t.Format("MST")
	case 'Z':
		return t.Format("-0700")
	case 'X', 'x':
		return f.offset(t)
	}
	if long {
		return t.Month().String()
	}
	return t.Month().String()[:3]
}

// offset is that of the zone. One letter has minutes only where there are some.
func (f timeField) offset(t time.Time) string {
	layout := [...]string{"07", "0700", "07:00"}[f.count-1]
	if _, seconds := t.Zone(); f.count == 1 && seconds%3600 != 0 {
		layout = "0700"
	}
	if f.letter == 'X' {
		return t.Format("Z" + layout)
	}
	return t.Format("-" + layout)
}

func (f timeField) appendNumber(b []byte, t time.Time) []byte {
	n := f.number(t)
	if f.count == 2 && (f.letter == 'y' || f.letter == 'u' || f.letter == 'Y') {
		n %= 100
	}
	digits := strconv.Itoa(n)
	for range f.count - len(digits) {
		b = append(b, '0')
	}
	return append(b, digits...)
}

func (f timeField) number(t time.Time) int {
	switch f.letter {
	case 'y', 'u':
		return t.Year()
	case 'Y':
		year, _ := week(t)
		return year
	case 'w':
		_, w := week(t)
		return w
	case 'M', 'L':
		return int(t.Month())
	case 'Q':
		return (int(t.Month()) + 2) / 3
	case 'd':
		return t.Day()
	case 'D':
		return t.YearDay()
	case 'H':
		return t.Hour()
	case 'k':
		return (t.Hour()+23)%24 + 1
	case 'K':
		return t.Hour() % 12
	case 'h':
		return (t.Hour()+11)%12 + 1
	case 'm':
		return t.Minute()
	case 's':
		return t.Second()
	case 'n':
		return t.Nanosecond()
	case 'A':
		return ((t.Hour()*60+t.Minute())*60+t.Second())*1000 + t.Nanosecond()/1e6
	}
	return 0
}

// week is the week-based year and the week of it as Java has them for the United States:
// weeks begin on Sunday, and the first one has the first of January.
func week(t time.Time) (year, week int) {
	saturday := t.AddDate(0, 0, int(time.Saturday-t.Weekday())) // the year of a week is that of its last day
	return saturday.Year(), (saturday.YearDay() + 6) / 7
}
