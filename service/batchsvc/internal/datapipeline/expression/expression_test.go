package expression

import (
	"fmt"
	"strings"
	"testing"
)

func expand(text string) (string, error) {
	fields := map[string][]string{
		"t": {"2011-05-24T17:10:00"}, "n": {"02"}, "word": {"a"}, "list": {"x", "y"}, "pattern": {"MM"}, "loop": {"a#{loop}"}, "bomb0": {""},
	}
	for i := range 15 {
		fields[fmt.Sprint("bomb", i+1)] = []string{strings.Repeat(fmt.Sprintf("#{bomb%d}", i), 10)}
	}
	var e Evaluator
	var lookup Lookup
	lookup = func(name string) ([]string, error) {
		if len(fields[name]) != 1 {
			return fields[name], nil
		}
		return e.Expand(fields[name][0], lookup)
	}
	values, err := e.Expand(text, lookup)
	return strings.Join(values, "|"), err
}

var valid = map[string]string{
	"":                "",
	"${#a} # {x} }":   "${#a} # {x} }",
	"#{ word } #{n} ": "a 02 ",
	"#{list}":         "x|y",
	"#{1+2*3} #{(1+2)*3} #{7-2-1} #{-7/2} #{1.0/2} #{2^3^2} #{-2^2}":           "7 9 4 -3 0.5 512.0 -4.0",
	`#{'0' + 5} #{n + 1} #{word + n} #{0+n+n} #{''+n+n} #{"\"}"}`:              `05 3 a02 4 0202 "}`,
	"#{year(t)} #{month(t)} #{day(t)} #{dayOfYear(t)} #{hour(t)} #{minute(t)}": "2011 5 24 144 17 10",
	"#{firstOfMonth(t)} #{midnight(t)}":                                        "2011-05-01T17:10:00 2011-05-24T00:00:00",
	"#{sunday(sunday(t))} #{yesterday(t)}":                                     "2011-05-22T17:10:00 2011-05-23T17:10:00",
	"#{minusMonths(makeDate(2024, 3, 31), 1)}":                                 "2024-02-29T00:00:00",
	"#{plusYears(makeDateTime(2024,2,29,1,2),1)}":                              "2025-02-28T01:02:00",
	"#{minusWeeks(plusHours(t, #{n}), n)}":                                     "2011-05-10T19:10:00",
	"#{plusPeriod(minusMinutes(t, 11), '1 Day')}":                              "2011-05-25T16:59:00",
	`#{format(t, "YYYY-MM-dd'T'hh.mm.ss.SSS a z")}`:                            "2011-05-24T05.10.00.000 PM UTC",
	"#{format(t, 'yy/#{pattern}/DD EEE MMMM ZZ')}":                             "11/05/144 Tue May +00:00",
	"#{format(makeDate(2027,1,1), 'YYYY xxxx-ww-e k h')}":                      "2027 2026-53-5 24 12",
}

var invalid = map[string]string{
	"#{":                             "needs a value",
	"#{1 2}":                         "needs }",
	"#{'a}":                          "not closed",
	"#{1/0}":                         "undefined",
	"#{99999999*99999999}":           "15 digits",
	"#{word*2}":                      "not a number",
	"#{n+n}":                         "ambiguous",
	"a#{list}":                       "a list",
	"#{loop}":                        "refers to itself",
	"#{bomb15}":                      "expand to more",
	"#{inTimeZone(t, 'CET')}":        "inTimeZone",
	"#{days(t, 1)}":                  "not supported",
	"#{day(word)}":                   "not a time",
	"#{makeDate(2023,2,29)}":         "not a time",
	"#{plusYears(t,2000000000)}":     "9999",
	"#{format(t, 'yyyyTHH')}":        "support T",
	"#{" + strings.Repeat("(-", 100): "nested",
}

func TestExpand(t *testing.T) {
	for text, want := range valid {
		if got, err := expand(text); got != want || err != nil {
			t.Errorf("%s = %q, %v; want %q", text, got, err, want)
		}
	}
	for text, want := range invalid {
		if got, err := expand(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s = %q, %v; want an error with %q", text, got, err, want)
		}
	}
}

// The result is bounded, and text without an expression stays as it is.
func FuzzExpand(f *testing.F) {
	for _, cases := range []map[string]string{valid, invalid} {
		for text := range cases {
			f.Add(text)
		}
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := expand(text)
		if err == nil && (len(got) > maxWorkBytes || !strings.Contains(text, "#{") && got != text) {
			t.Errorf("%q = %.100q", text, got)
		}
	})
}
