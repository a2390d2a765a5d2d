package ctime

import (
	"strconv"
	"strings"
)

// Format returns t in a strftime format, or false if the result would exceed maxBytes. It prints the
// fields as they are, and copies a conversion that it does not know.
func Format(t Time, format string, maxBytes int) (string, bool) {
	var out strings.Builder
	for {
		literal, _, found := strings.Cut(format, "%")
		out.WriteString(literal)
		if !found || out.Len() > maxBytes {
			return out.String(), out.Len() <= maxBytes
		}
		c := readConversion(format[len(literal):])
		if c.width > maxBytes {
			return "", false
		}
		out.WriteString(c.apply(&t))
		format = format[len(literal)+len(c.source):]
	}
}

// conversion is a part of a format such as %-d or %010EY.
type conversion struct {
	source          string
	padding         byte // the last of the flags _, - and 0, or zero
	upper, swapCase bool // the flags ^ and #
	width           int
	verb            byte // zero if it is missing or does not take its modifier
}

func readConversion(format string) (c conversion) {
	const maxWidth = 1 << 30
	i := 1
	for ; i < len(format) && strings.IndexByte("_-0^#", format[i]) >= 0; i++ {
		switch format[i] {
		case '^':
			c.upper = true
		case '#':
			c.swapCase = true
		default:
			c.padding = format[i]
		}
	}
	for ; isDigit(format, i); i++ {
		c.width = min(c.width, maxWidth/10)*10 + int(format[i]-'0')
	}
	rejected := ""
	if i < len(format) && format[i] == 'E' {
		rejected, i = "aAbBhdDeFgGHIjklmMSUVwW", i+1
	} else if i < len(format) && format[i] == 'O' {
		rejected, i = "aAcDFxXY", i+1
	}
	if i < len(format) {
		if strings.IndexByte(rejected, format[i]) < 0 {
			c.verb = format[i]
		} else if format[i] == 'b' || format[i] == 'h' { // glibc applies # before it rejects the modifier
			c.upper = c.upper || c.swapCase
		}
		i++
	}
	c.source = format[:i]
	return c
}

func (c conversion) apply(t *Time) string {
	if n, width, ok := t.number(c.verb); ok {
		if strings.IndexByte("ekl", c.verb) >= 0 && c.padding == 0 {
			c.padding = '_'
		}
		return c.number(int64(n), max(width, c.width))
	}
	text := c.source
	switch c.verb {
	case 's':
		return c.number(t.Unix(), 1)
	case 'z':
		return c.pad("+") + c.number(0, max(4, c.width))
	case '%':
		text = "%"
	case 'n':
		text = "\n"
	case 't':
		text = "\t"
	case 'a', 'A':
		text, c.upper = name(weekdays, t.Weekday, c.verb == 'A'), c.upper || c.swapCase
	case 'b', 'B', 'h':
		text, c.upper = name(months, t.Month, c.verb == 'B'), c.upper || c.swapCase
	case 'p', 'P', 'Z':
		if text = "AM"; c.verb == 'Z' {
			text = "UTC"
		} else if t.Hour >= 12 {
			text = "PM"
		}
		if c.swapCase || c.verb == 'P' {
			return c.pad(strings.ToLower(text))
		}
	default:
		if format, ok := shorthands[c.verb]; ok {
			text, _ = Format(*t, format, 100) // six numbers of 32 bits fit
		}
	}
	if c.upper && text[len(text)-1] < 0x80 { // an unknown verb can be the first byte of a character
		text = strings.ToUpper(text)
	}
	return c.pad(text)
}

func name(names []string, i int, whole bool) string {
	switch {
	case i < 0 || i >= len(names):
		return "?"
	case whole:
		return names[i]
	}
	return names[i][:3]
}

func (c conversion) pad(text string) string {
	fill := " "
	if c.padding == '0' {
		fill = "0"
	}
	return strings.Repeat(fill, max(0, c.width-len(text))) + text
}

func (c conversion) number(n int64, width int) string {
	text := strconv.FormatInt(n, 10)
	missing := width - len(text)
	switch {
	case missing <= 0 || c.padding == '-':
		return c.pad(text)
	case c.padding == '_':
		return strings.Repeat(" ", missing) + text
	case n < 0:
		return "-" + strings.Repeat("0", missing) + text[1:]
	}
	return strings.Repeat("0", missing) + text
}

// number returns the value of a numeric conversion and its usual width.
func (t *Time) number(verb byte) (n, width int, ok bool) {
	inCentury := func(year int) int { return (year%100 + 100) % 100 }
	switch width = 2; verb {
	case 'Y':
		n, width = t.Year, 1
	case 'C':
		n, width = (t.Year-inCentury(t.Year))/100, 1
	case 'y':
		n = inCentury(t.Year)
	case 'm':
		n = t.Month + 1
	case 'd', 'e':
		n = t.Day
	case 'j':
		n, width = t.YearDay+1, 3
	case 'H', 'k':
		n = t.Hour
	case 'I', 'l':
		if n = t.Hour; n > 12 {
			n -= 12
		} else if n == 0 {
			n = 12
		}
	case 'M':
		n = t.Minute
	case 'S':
		n = t.Second
	case 'w':
		n, width = t.Weekday, 1
	case 'u':
		n, width = (t.Weekday+6)%7+1, 1
	case 'U':
		n = (t.YearDay + 7 - t.Weekday) / 7
	case 'W':
		n = (t.YearDay + 7 - (t.Weekday+6)%7) / 7
	case 'G':
		n, _ = t.isoWeek()
		width = 1
	case 'g':
		n, _ = t.isoWeek()
		n = inCentury(n)
	case 'V':
		_, n = t.isoWeek()
	default:
		return 0, 0, false
	}
	return n, width, true
}

// isoWeek goes by Weekday and YearDay alone. A week belongs to the year of its Thursday.
func (t *Time) isoWeek() (year, week int) {
	year, thursday := t.Year, t.YearDay+3-((t.Weekday+6)%7+7)%7
	if thursday < 0 {
		year--
		thursday += daysIn(year)
	} else if thursday >= daysIn(year) {
		thursday -= daysIn(year)
		year++
	}
	return year, thursday/7 + 1
}
