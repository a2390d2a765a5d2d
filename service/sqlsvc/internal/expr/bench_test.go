package expr

import (
	"maps"
	"slices"
	"testing"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// hotPaths returns typical expressions, and a row on which each gives a value.
func hotPaths() (map[string]*Expr, *value.Row) {
	row := &value.Row{Time: 1709633862000}
	column := func(e *Expr) *Expr {
		row.Values = append(row.Values, e.Value)
		return Column(len(row.Values)-1, e.Type)
	}
	n, price, ratio, word := column(number("42")), column(number("19.99")), column(number("1.25e0")), column(Text("red,green,blue"))
	line := column(Text(`192.0.2.1 - ann [05/Mar/2024:10:15:00 +0200] "GET /index.html HTTP/1.1" 200 512`))
	return map[string]*Expr{
		"filter":       call("AND", call(">", ratio, number("1")), call("<>", word, Text("x"))),
		"integer":      call("+", call("*", n, n), number("1")),
		"decimal":      call("/", call("*", price, n), number("1.19")),
		"in":           call("IN", n, number("1"), number("42")),
		"between":      call("BETWEEN", price, number("1"), n),
		"case":         must(Case(n, []*Expr{number("42")}, []*Expr{price}, nil)),
		"step":         call("STEP", RowTime(), interval("10", value.Second)),
		"round":        must(Cast(ratio, decimalType(5, 1))),
		"pad":          must(Cast(word, value.Type{Kind: value.Char, Length: 20})),
		"concat":       call("||", call("UPPER", word), ratio),
		"substring":    call("SUBSTRING", word, number("2"), number("5")),
		"like":         call("LIKE", line, Text("%GET%")),
		"similar":      call("SIMILAR TO", line, Text("%(GET|PUT)%")),
		"replace":      call("REGEX_REPLACE", word, Text(`(\w+),`), Text("$1;")),
		"format time":  call("TIMESTAMP_TO_CHAR", Text("yyyy-MM-dd HH:mm:ss"), RowTime()),
		"parse time":   call("CHAR_TO_TIMESTAMP", Text("dd/MMM/yyyy:HH:mm:ss z"), column(Text("05/Mar/2024:10:15:00 +0200"))),
		"regex log":    call("REGEX_LOG_PARSE", line, Text(`(\S+) .*"(\w+) (.*)" (\d+)`)),
		"access log":   call("W3C_LOG_PARSE", line, Text("COMMON")),
		"syslog":       call("SYS_LOG_PARSE", column(Text("Mar  5 10:17:42 up"))),
		"split":        call("VARIABLE_COLUMN_LOG_PARSE", word, number("3"), Text(",")),
		"split quoted": call("VARIABLE_COLUMN_LOG_PARSE", line, number("8"), Text(" "), Text(`\`), Text(`"`)),
	}, row
}

// Texts and records come from chunks, so they cost a small fraction of an allocation each.
func TestHotPathsDoNotAllocate(t *testing.T) {
	cases, row := hotPaths()
	for name, e := range cases {
		f, limit := Compile(e), 0.0
		if e.Type.Kind.IsText() || e.Type.Kind == value.Record {
			limit = 10
		}
		allocs := testing.AllocsPerRun(20, func() {
			for range 100 {
				if v, err := f(row); err != nil || v.IsNull() {
					t.Fatalf("%s has no value: %v", name, err)
				}
			}
		})
		if allocs > limit {
			t.Errorf("%s allocates %v times in 100 rows", name, allocs)
		}
	}
}

func BenchmarkEvaluate(b *testing.B) {
	cases, row := hotPaths()
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			f := Compile(cases[name])
			for b.Loop() {
				if _, err := f(row); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
