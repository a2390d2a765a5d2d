package datefmt

import (
	"strconv"
	"time"
)

// MaxExpansion is the most characters that Append writes for each character of a pattern.
const MaxExpansion = 7

// Append appends the text of a timestamp, which is in milliseconds since 1970.
func (p *Pattern) Append(b []byte, ms int64) []byte {
	t := time.UnixMilli(ms).UTC()
	for _, part := range p.parts {
		switch {
		case part.letter == 0:
			b = append(b, part.text...)
		case part.isNumber():
			b = appendPadded(b, part.number(t), part.count)
		default:
			b = append(b, part.name(t)...)
		}
	}
	return b
}

func appendPadded(b []byte, n, width int) []byte {
	for rest := n; rest >= 10; rest /= 10 {
		width--
	}
	for ; width > 1; width-- {
		b = append(b, '0')
	}
	return strconv.AppendInt(b, int64(n), 10)
}

// saturday returns the last day of t's week. A week belongs to the year in which it ends.
func saturday(t time.Time) time.Time { return t.AddDate(0, 0, int(time.Saturday-t.Weekday())) }

func (p part) number(t time.Time) int {
	switch p.letter {
	case 'y', 'Y':
		if p.letter == 'Y' {
			t = saturday(t)
		}
		if p.count == 2 {
			return t.Year() % 100
		}
		return t.Year()
	case 'M':
		return int(t.Month())
	case 'w':
		return (saturday(t).YearDay() + 6) / 7
	case 'W':
		return (t.Day() + int(time.Saturday-t.Weekday()) + 6) / 7
	case 'D':
		return t.YearDay()
	case 'd':
		return t.Day()
	case 'F':
		return (t.Day() + 6) / 7
	case 'u':
		return (int(t.Weekday())+6)%7 + 1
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
	}
	return t.Nanosecond() / 1e6
}

const utcName = "Coordinated Universal Time"

func (p part) name(t time.Time) (name string) {
	switch p.letter {
	case 'G':
		return "AD"
	case 'a':
		return [...]string{"AM", "PM"}[t.Hour()/12]
	case 'X':
		return "Z"
	case 'Z':
		return "+0000"
	case 'z':
		if p.count < 4 {
			return "UTC"
		}
		return utcName
	case 'M':
		name = t.Month().String()
	default:
		name = t.Weekday().String()
	}
	if p.count < 4 {
		return name[:3]
	}
	return name
}
