package jq

import (
	"math"
	"strings"
	"time"

	"github.com/itchyny/timefmt-go"
)

// The local time zone of a query is UTC, so that all nodes agree.
func timeBuiltins() map[string]builtin {
	return map[string]builtin{
		"now/0":           ofInput(func(m *machine, _ any) (any, error) { return float64(m.now.UnixMicro()) / 1e6, nil }),
		"gmtime/0":        ofInput(func(m *machine, in any) (any, error) { return gmtime(m, in, "gmtime") }),
		"localtime/0":     ofInput(func(m *machine, in any) (any, error) { return gmtime(m, in, "localtime") }),
		"mktime/0":        ofInput(mktime),
		"fromdate/0":      ofInput(fromdate),
		"strftime/1":      strftime("strftime"),
		"strflocaltime/1": strftime("strflocaltime"),
		"strptime/1":      withArgument(strptime),
	}
}

// breakDown returns jq's array for the wall clock of t. The month, the weekday and the day of the
// year count from 0.
func (m *machine) breakDown(t time.Time) (array []any) {
	for _, n := range [...]int{t.Year(), int(t.Month()) - 1, t.Day(), t.Hour(), t.Minute(), t.Second(), int(t.Weekday()), t.YearDay() - 1} {
		array = m.push(array, float64(n))
	}
	return array
}

// timeOf is the inverse of breakDown. It reads day 0 of a month as dayZero.
func timeOf(v any, dayZero int) (t time.Time, ok bool) {
	array, _ := v.([]any)
	var n [8]int
	for i := range n {
		f, ok := element(array, float64(i)).(float64)
		if !ok {
			return t, false
		}
		n[i] = toInt(f)
	}
	if n[2] == 0 {
		n[2] = dayZero
	}
	return time.Date(n[0], time.Month(n[1]+1), n[2], n[3], n[4], n[5], 0, time.UTC), true
}

func gmtime(m *machine, in any, name string) (any, error) {
	const maxSeconds = 6.7e16 // about the last time whose year fits C's int
	seconds, ok := in.(float64)
	if !ok {
		return nil, m.throw("%s() requires numeric inputs", name)
	}
	if !(math.Abs(seconds) < maxSeconds) {
		return nil, m.throw("error converting number of seconds since epoch to datetime")
	}
	t := time.Unix(int64(seconds), 0).UTC()
	array := m.breakDown(t)
	array[5] = float64(t.Second()) + (seconds - math.Floor(seconds))
	return array, nil
}

func mktime(m *machine, in any) (any, error) {
	if _, ok := in.([]any); !ok {
		return nil, m.throw("mktime requires array inputs")
	}
	t, ok := timeOf(in, 0)
	if !ok {
		return nil, m.throw("mktime requires parsed datetime inputs")
	}
	if t.Unix() == -1 {
		return nil, m.throw("invalid gmtime representation")
	}
	return float64(t.Unix()), nil
}

// These translate the formats of glibc, which jq calls, to those of timefmt.
var (
	forFormatting = strings.NewReplacer("%%", "%%", "%E", "%", "%O", "%", "%f", "%%f", "%v", "%%v", "%+", "%%+", "%:", "%%:")
	forParsing    = strings.NewReplacer("%%", "%%", "%E", "%", "%O", "%", "%-", "%", "%_", "%", "%0", "%")
)

func strftime(name string) builtin {
	return withArgument(func(m *machine, in, arg any) (_ any, err error) {
		if _, ok := in.(float64); ok {
			if in, err = gmtime(m, in, name); err != nil {
				return nil, err
			}
		}
		t, ok := timeOf(in, 1) // jq prints the month that the array has
		if !ok {
			return nil, m.throw("%s/1 requires parsed datetime inputs", name)
		}
		format, ok := arg.(string)
		if !ok {
			return nil, m.throw("%s/1 requires a string format", name)
		}
		const maxWidth = 1024 // of one conversion in timefmt
		m.alloc(4*len(format) + maxWidth*strings.Count(format, "%"))
		s := timefmt.Format(t, forFormatting.Replace(format))
		if s == "" || len(s) >= len(format)+100 { // the size of jq's buffer
			return nil, m.throw("%s/1: unknown system failure", name)
		}
		return validUTF8(s), nil
	})
}

// strptime reads a zone offset and then ignores it, as jq 1.6 does.
func strptime(m *machine, in, arg any) (any, error) {
	s, format, ok := both[string](in, arg)
	if !ok {
		return nil, m.throw("strptime/1 requires string inputs and arguments")
	}
	m.alloc(16 * (len(s) + len(format))) // timefmt quotes both in an error
	// glibc takes any run of white space for one space, as in "Mar  4".
	squeeze := func(s string) string { return strings.Join(strings.Fields(s), " ") }
	layout := forParsing.Replace(squeeze(format))
	t, err := timefmt.ParseInLocation(squeeze(s), layout, time.UTC)
	if err != nil || t.Unix() < 0 && hasConversion(layout, "s") { // glibc's %s has no sign
		return nil, m.throw(`date "%s" does not match format "%s"`, s, format)
	}
	array := m.breakDown(t)
	if !hasConversion(layout, "cdDeFjsUVvWx+") { // without a day, jq leaves day 0
		array[2], array[6], array[7] = 0.0, float64((t.Weekday()+6)%7), float64(t.YearDay()-2)
	}
	return array, nil
}

// fromdate also accepts a zone offset and applies it. That is an error in jq 1.6, but stored
// queries rely on it.
func fromdate(m *machine, in any) (any, error) {
	if s, ok := in.(string); ok && len(s) <= len(time.RFC3339) && !strings.HasSuffix(s, "Z") {
		if t, err := timefmt.Parse(s, "%Y-%m-%dT%H:%M:%S%z"); err == nil {
			return float64(t.Unix()), nil
		}
	}
	parsed, err := strptime(m, in, "%Y-%m-%dT%H:%M:%SZ")
	if err != nil {
		return nil, err
	}
	return mktime(m, parsed)
}

func hasConversion(format, verbs string) bool {
	for i := 0; i+1 < len(format); i++ {
		if format[i] == '%' {
			if i++; strings.IndexByte(verbs, format[i]) >= 0 {
				return true
			}
		}
	}
	return false
}
