package copycommand

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"pgregory.net/rapid"
)

func encoder(options, paths string, table ...Column) (*Encoder, error) {
	command, err := Parse("t", "", options)
	if err != nil {
		return nil, err
	}
	f, err := command.Format()
	if err != nil {
		return nil, err
	}
	return command.Encoder(&f, table, []byte(paths))
}

// encode returns the rows of a record without the last line feed, or "error: " and the message.
func encode(options, paths, record string, table ...Column) string {
	e, err := encoder(options, paths, table...)
	var runs []Run
	if err == nil {
		runs, err = e.Encode([]byte(record))
	}
	if err != nil {
		return "error: " + err.Error()
	}
	var text []byte
	for _, run := range runs {
		text = append(text, run.Text...)
	}
	return strings.TrimSuffix(string(text), "\n")
}

// matches compares a result with an exact text, or with "error: " and a part of the message.
func matches(got, want string) bool {
	part, isError := strings.CutPrefix(want, "error: ")
	return got == want || isError && strings.HasPrefix(got, "error: ") && strings.Contains(got, part)
}

func TestValues(t *testing.T) {
	const utc = "2026-03-04 05:06:07+00"
	for _, c := range []struct{ options, columnType, json, want string }{
		{"", "int8", `12.0`, "12"},
		{"", "int8", `1.000`, "1"},
		{"", "int8", `9.007199254740993e15`, "9007199254740993"},
		{"", "int8", `"-12.00"`, "-12"},
		{"", "int8", `"010.0"`, "10"},
		{"", "int8", `" "`, `\N`},
		// PostgreSQL rejects these.
		{"", "int8", `12.5`, "12.5"},
		{"", "int8", `1e999999999`, "1e999999999"},
		{"", "int8", `"1.000"`, "1.000"},
		{"", "int8", `"1.23457E+11"`, "1.23457E+11"},

		{"", "text", `12.0`, "12.0"},
		{"", "text", `""`, ""},
		{"emptyasnull", "text", `""`, `\N`},
		{"emptyasnull", "text", `" "`, " "},
		{"blanksasnull", "text", `" \t"`, `\N`},
		{"trimblanks", "text", `" a "`, " a"},
		{"", "varchar", `"äöüß"`, "äöüß"},
		{"truncatecolumns", "varchar", `"äöüß"`, "äöü"},
		{"", "jsonb", `"plain"`, `"plain"`},
		{"", "jsonb", `"{\"a\":1}"`, `{"a":1}`},

		{"", "timestamp", `"2026-03-04T10:36:07+05:30"`, utc},
		{"timeformat 'auto'", "timestamptz", `"2026-03-04 05:06:07"`, utc},
		// Without a format, the server's TimeZone and DateStyle apply.
		{"", "timestamptz", `"2026-03-04 05:06:07"`, "2026-03-04 05:06:07"},
		{"", "timestamptz", `"2026-03-04"`, "2026-03-04 00:00:00"},
		{"", "timestamptz", `"2026-03-04 05:06:07 UTC"`, utc},
		{"", "timestamptz", `"03/04/2026 05:06"`, "03/04/2026 05:06"},
		{"", "date", `"03/04/2026"`, "03/04/2026"},
		{"", "date", `"a\tb"`, `a\tb`},
		{"", "timestamptz", `"2026-03-04 05:06:07.123456+00:00"`, "2026-03-04 05:06:07.123456+00"},
		{"", "timestamptz", `"2026-03-03 21:06:07-08"`, utc},
		{"", "timestamptz", `"2026-03-04 06:06:07 +0100 CET"`, utc},
		{"", "timestamptz", `"2026-03-04 05:06:07 Europe/Berlin"`, "2026-03-04 05:06:07 Europe/Berlin"},
		{"", "timestamp", `"2026-03-04 05:06:07 PST"`, "error: names a time zone"},
		{"timeformat 'auto'", "timestamp", `"2026-03-04 05:06:07 GMT+1"`, "error: recognized form"},
		{"", "timestamp", `"Wed, 04 Mar 2026 05:06:07 GMT"`, utc},
		{"", "timestamp", `"Wed Mar 04 05:06:07 +0000 2026"`, utc},
		{"", "timestamp", `"04/Mar/2026:06:06:07 +0100"`, utc},
		{"timeformat 'auto'", "timestamp", `"March 4, 2026 12:06 am"`, "2026-03-04 00:06:00+00"},
		{"", "timestamp", `"20260304T050607Z"`, utc},
		{"timeformat 'auto'", "timestamp", `20260304050607`, utc},
		{"timeformat 'auto'", "timestamp", `"2026-03-04"`, "2026-03-04 00:00:00+00"},
		{"", "timestamp", `"infinity"`, "infinity"},
		{"timeformat 'auto'", "timestamp", `"now"`, "error: TIMEFORMAT"},
		{"timeformat 'auto'", "timestamp", `1772600767`, "error: TIMEFORMAT"},
		{"timeformat 'auto'", "timestamp", `"2026-03-04 25:00:00"`, "error: not a valid"},
		{"", "date", `"2026-03-04T01:00:00+05:30"`, "2026-03-04"},
		{"", "date", `"2026/3/4"`, "2026-03-04"},
		{"", "date", `"13.03.2026"`, "2026-03-13"},
		{"", "date", `"03/13/2026"`, "2026-03-13"},
		{"dateformat 'auto'", "date", `"04.03.2026"`, "error: ambiguous"},
		{"dateformat 'auto'", "date", `"26-03-04"`, "error: DATEFORMAT"},
		{"dateformat 'auto'", "date", `"2026-02-30"`, "error: not a valid"},
		{"dateformat 'auto'", "date", `"0000-00-00"`, "error: not a valid"},
		{"acceptanydate", "date", `"0000-00-00"`, `\N`},

		{"timeformat 'epochsecs'", "timestamp", `1772600767`, utc},
		{"timeformat 'epochsecs'", "timestamp", `1.77260076725E9`, "2026-03-04 05:06:07.25+00"},
		{"timeformat 'epochsecs'", "timestamp", `1772600767000`, "error: years 1 to 9999"},
		{"timeformat 'epochsecs'", "timestamp", `1e99`, "error: years 1 to 9999"},
		{"timeformat as 'epochmillisecs'", "timestamptz", `"1772600767000"`, utc},
		{"timeformat 'epochmillisecs'", "timestamptz", `"2026-03-04T05:06:07Z"`, utc},
		{"timeformat 'YYYY-MM-DDTHH:MI:SS'", "timestamp", `"2026-03-04T06:06:07.5+01:00"`, "2026-03-04 05:06:07.5+00"},
		{`timeformat 'yyyy-mm-dd"T"hh24:mi:ss.SSSZ'`, "timestamp", `"2026-03-04T05:06:07.000Z"`, utc},
		{"timeformat 'MM/DD/YY HH12:MI:SS AM'", "timestamp", `"3/4/26 5:06:07 PM"`, "2026-03-04 17:06:07+00"},
		{"dateformat 'DD.MM.YYYY'", "date", `"04.03.2026"`, "2026-03-04"},
		{"dateformat 'DD.MM.YYYY'", "date", `"03.13.2026"`, "error: not a valid"},
		{"dateformat 'DD.MM.YYYY'", "date", `"2026-03-04"`, "error: does not match"},
		{"dateformat 'MON DD, YYYY'", "date", `"March 4, 2026"`, "2026-03-04"},
		{"dateformat 'DDMMYY'", "date", `"040370"`, "1970-03-04"},
		{"dateformat 'YYYYMMDD'", "date", `2026111`, "error: does not match"},
	} {
		got := encode("json 'auto' "+c.options, "", `{"a":`+c.json+`}`, Column{Name: "a", Type: c.columnType, Length: map[string]int{"varchar": 3}[c.columnType]})
		if !matches(got, c.want) {
			t.Errorf("%s into %s with %q: got %q, want %q", c.json, c.columnType, c.options, got, c.want)
		}
	}
}

// With 'auto', a time in any usual layout is either read correctly or rejected.
func TestNeverAnotherTime(t *testing.T) {
	layouts := []string{
		time.RFC3339Nano, time.RFC1123Z, time.RFC822Z, time.RubyDate, "2006-01-02 15:04:05 -0700 MST", "02.01.2006 15:04:05 -07:00", "1/2/2006 3:04:05 PM -0700",
		"2/1/06 15:04:05-0700", "06-01-02 15:04:05-0700", "20060102150405-0700", "02/Jan/2006:15:04:05 -0700", "Monday, January 2, 2006 3:04:05pm -07:00",
	}
	rapid.Check(t, func(t *rapid.T) {
		at := time.Unix(rapid.Int64Range(-1e9, 5e9).Draw(t, "seconds"), 0).In(time.FixedZone("XYZ", rapid.IntRange(-48, 56).Draw(t, "offset")*900))
		for _, layout := range layouts {
			got := encode("delimiter '|' timeformat 'auto'", "", at.Format(layout), Column{Name: "a", Type: "timestamp"})
			mayFail := !strings.Contains(layout, "2006") || strings.Contains(layout, ".2006") || strings.Contains(layout, "2/2006")
			if got != at.UTC().Format("2006-01-02 15:04:05+00") && (!mayFail || !strings.HasPrefix(got, "error: ")) {
				t.Fatalf("%s is read as %s", at.Format(layout), got)
			}
		}
	})
}

func TestJSONPaths(t *testing.T) {
	const record = `{"a": {"b": [1, {"c.d": "x"}]}, "e": null}`
	for paths, want := range map[string]string{
		`{"jsonpaths": ["$.a.b[0]", "$['a']['b'][1]['c.d']"]}`: "1\tx",
		`{"jsonpaths": ["$.a.b[2]", "$.e.f"]}`:                 `\N` + "\t" + `\N`,
		`{"jsonpaths": ["$[0]", "$"]}`:                         `\N` + "\t" + record,
		`{"jsonpaths": ["$.a"]}`:                               "error: 1 paths for 2 columns",
		`{"jsonpaths": ["$.a", "$.secret[*]"]}`:                "error: path 2",
		`{"jsonpaths": ["$..a", "secret"]}`:                    "error: path 1",
		`secret`:                                               "error: not of the form",
	} {
		if got := encode("json 's3://b/k'", paths, record, Column{Name: "x"}, Column{Name: "y"}); !matches(got, want) || strings.Contains(got, "secret") {
			t.Errorf("%s: got %q, want %q", paths, got, want)
		}
	}
}

func TestRowsOfARecordAreLimited(t *testing.T) {
	wide := make([]Column, 1000)
	for i := range wide {
		wide[i].Name = fmt.Sprint("c", i)
	}
	whole := `{"jsonpaths": [` + strings.Join(slices.Repeat([]string{`"$"`}, len(wide)), ",") + `]}`
	for options, record := range map[string]string{
		"json 'auto'":     strings.Repeat(`{"c0":1}`, 100_000),
		"csv fillrecord":  strings.Repeat("1\n", 100_000),
		"json 's3://b/k'": `["` + strings.Repeat("x", 900_000) + `"]`,
	} {
		if got := encode(options, whole, record, wide...); !matches(got, "error: more than 16 MiB") {
			t.Errorf("%s: %.100s", options, got)
		}
	}
}

// Options stay one statement for Redshift, and any record yields an error or valid COPY text.
func FuzzOptions(f *testing.F) {
	f.Add("json 'auto' timeformat 'epochsecs' truncatecolumns;", "", `{"n":12.0,"At":1e9,"s":"abcd"}`)
	f.Add("json 's3://b/k' acceptinvchars", `{"jsonpaths":["$[0]","$.a","$['b']","$"]}`, `[1]{"a":"4 Mar 2026 5:06 PM"}`)
	f.Add(`csv delimiter '\t' ignoreheader 1 dateformat 'DD.MM.YY' null as ''''`, "", "n\n1\t2026-03-04\t4.3.26\t\"a\"")
	f.Add("removequotes escape fillrecord encoding utf8 timeformat 'YYYYMMDD HH12:MI AM'", "", `'1'|20260304 5:06 PM`)
	table := []Column{{Name: "n", Type: "int8", HasDefault: true}, {Name: "at", Type: "timestamp"}, {Name: "day", Type: "date"}, {Name: "s", Type: "varchar", Length: 3}}
	f.Fuzz(func(t *testing.T, options, paths, record string) {
		command, err := Parse("t", "", options)
		if err != nil {
			return
		}
		again, err := Parse("t", "", command.Options())
		if err != nil || !slices.Equal(again.options, command.options) || strings.HasSuffix(command.Options(), ";") {
			t.Fatalf("%q is written as %q: %v", options, command.Options(), err)
		}
		e, err := encoder(options, paths, table...)
		if err != nil {
			return
		}
		runs, _ := e.Encode([]byte(record))
		for _, run := range runs {
			if !utf8.Valid(run.Text) || bytes.ContainsAny(run.Text, "\x00\r") || !bytes.HasSuffix(run.Text, []byte("\n")) || !strings.HasSuffix(e.Target(run.Omitted), ")") {
				t.Fatalf("%q with %q becomes %q", record, options, run.Text)
			}
		}
	})
}
