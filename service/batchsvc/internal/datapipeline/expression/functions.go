package expression

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/lib/joda"
)

var unaryFunctions = map[string]func(time.Time) value{
	"year":         func(t time.Time) value { return int64(t.Year()) },
	"month":        func(t time.Time) value { return int64(t.Month()) },
	"day":          func(t time.Time) value { return int64(t.Day()) },
	"dayOfYear":    func(t time.Time) value { return int64(t.YearDay()) },
	"hour":         func(t time.Time) value { return int64(t.Hour()) },
	"minute":       func(t time.Time) value { return int64(t.Minute()) },
	"firstOfMonth": func(t time.Time) value { return t.AddDate(0, 0, 1-t.Day()) },
	"midnight":     func(t time.Time) value { return t.Truncate(24 * time.Hour) },
	"sunday":       func(t time.Time) value { return t.AddDate(0, 0, -int(t.Weekday())) },
	"yesterday":    func(t time.Time) value { return t.AddDate(0, 0, -1) },
}

func call(name string, arguments []value) (value, error) {
	t, err := ParseTime(toText(arguments[0]))
	last := toText(arguments[len(arguments)-1])
	unit, sign := strings.TrimPrefix(name, "plus"), 1
	if unit == name {
		unit, sign = strings.TrimPrefix(name, "minus"), -1
	}
	step, shifts := units[strings.TrimSuffix(strings.ToLower(unit), "s")]
	switch n := len(arguments); {
	case name == "makeDate" && n == 3, name == "makeDateTime" && n == 5:
		parts := []any{"", "", "", "", ""}
		for i, a := range arguments {
			parts[i] = toText(a)
		}
		return ParseTime(fmt.Sprintf("%04s-%02s-%02sT%02s:%02s:00", parts...))
	case unaryFunctions[name] != nil && n == 1:
		return unaryFunctions[name](t), err
	case n != 2, name != "format" && (unit == name || !shifts && unit != "Period"):
		return nil, fmt.Errorf("the function %.60s with %d arguments is not supported", name, n)
	case err != nil:
		return nil, err
	case name == "format":
		return format(t, last)
	case unit == "Period":
		step, err = ParsePeriod(last)
		return step.Add(t, sign), err
	}
	count, err := strconv.ParseInt(last, 10, 32)
	if t = step.Add(t, sign*int(count)); err != nil || t.Year() < 1 || t.Year() > 9999 {
		return nil, fmt.Errorf("%s needs an integer that gives a year from 1 to 9999, not %.60q", name, last)
	}
	return t, nil
}

// format prints a time in UTC with a pattern of Joda-Time.
func format(t time.Time, pattern string) (string, error) {
	weekYear, week := t.ISOWeek()
	numbers := map[byte]int{
		'y': t.Year(), 'Y': t.Year(), 'x': weekYear, 'w': week, 'M': int(t.Month()), 'D': t.YearDay(), 'd': t.Day(), 'e': int(t.Weekday()+6)%7 + 1,
		'H': t.Hour(), 'k': (t.Hour()+23)%24 + 1, 'K': t.Hour() % 12, 'h': (t.Hour()+11)%12 + 1, 'm': t.Minute(), 's': t.Second(), 'S': 0,
	}
	var out []byte
	for _, token := range joda.Tokenize(pattern) {
		letters := strings.Repeat(string(token.Letter), token.Count)
		switch n, numeric := numbers[token.Letter]; {
		case token.Letter == 0:
			out = append(out, token.Literal...)
		case layouts[letters] != "":
			out = t.AppendFormat(out, layouts[letters])
		case letters == "xx":
			out = fmt.Appendf(out, "%02d", n%100)
		case numeric && (token.Letter != 'M' || token.Count <= 2):
			out = fmt.Appendf(out, "%0*d", token.Count, n)
		default:
			return "", fmt.Errorf("format does not support %.20s in a pattern; put literal letters in single quotes", letters)
		}
	}
	return string(out), nil
}

// layouts has Go's equivalents of the pattern letters that are not padded numbers.
var layouts = map[string]string{
	"yy": "06", "YY": "06", "MMM": "Jan", "MMMM": "January", "E": "Mon", "EE": "Mon", "EEE": "Mon", "EEEE": "Monday",
	"a": "PM", "aa": "PM", "z": "MST", "zz": "MST", "zzz": "MST", "Z": "-0700", "ZZ": "-07:00", "ZZZ": "MST",
}
