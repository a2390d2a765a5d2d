package expr

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// The results of single functions are tested in SQL, in ../engine/testdata/scalar-*. The tests here
// cover what must hold for all of them.

func must(e *Expr, err error) *Expr {
	if err != nil {
		panic(err)
	}
	return e
}

func call(name string, args ...*Expr) *Expr { return must(Call(name, args...)) }
func number(text string) *Expr              { return must(Number(text)) }

func interval(text string, unit value.Unit) *Expr {
	return must(Literal(value.Type{Kind: value.Interval, From: unit, To: unit}, text))
}

// samples returns ordinary, extreme and NULL values of every kind.
func samples() []*Expr {
	list := []*Expr{Null(), Bytes("\xff\x00"), call("SYS_LOG_PARSE", Text("Mar 5 10:17:42 up"))}
	add := func(t value.Type, texts ...string) {
		list = append(list, Const(t, null))
		for _, text := range texts {
			list = append(list, must(Literal(t, text)))
		}
	}
	add(booleanType, "true", "false")
	add(value.Type{Kind: value.TinyInt}, "-128")
	add(integerType, "0", "2", "-1", "-2147483648")
	add(bigIntType, "9223372036854775807", "-9223372036854775808")
	add(decimalType(4, 2), "2", "0.1")
	add(decimalType(19, 19), "0.1", "-0.9")
	add(value.Type{Kind: value.Real}, "0.1", "3e38")
	add(doubleType, "2", "0.1", "-1e308")
	add(value.Type{Kind: value.Char, Length: 3}, "é")
	add(varChar(3), "", "é", "(.)", "%h", "y")
	add(value.Type{Kind: value.Date}, "0001-01-01", "2024-01-31")
	add(value.Type{Kind: value.Time}, "23:59:59.5")
	add(timestampType, "2024-01-31", "9999-12-31 23:59:59.999")
	add(value.Type{Kind: value.Interval, From: value.Second, To: value.Second}, "7", "-9223372036854774")
	add(value.Type{Kind: value.Interval, From: value.Day, To: value.Day}, "1", "106751991166")
	add(value.Type{Kind: value.Interval, From: value.Month, To: value.Month}, "-1", "999999999999999999")
	return list
}

// conforms reports whether v is held as package value prescribes for t.
func conforms(v value.Value, t value.Type) bool {
	switch {
	case v.IsNull():
		return true
	case t.Kind == value.Record:
		return slices.EqualFunc(v.Fields(), t.Fields, func(v value.Value, c value.Column) bool { return conforms(v, c.Type) })
	case stringArg.accepts(t.Kind):
		return cast.Fit(v.Text(), t) == v.Text() && (t.Kind.IsBinary() || utf8.ValidString(v.Text()))
	case t.Kind == value.Interval:
		return v.Text() == ""
	}
	again, err := cast.Parser(t)(string(cast.AppendText(nil, v, t)))
	return err == nil && again.Equal(v)
}

// checkCall builds an expression with its first n arguments in columns, for every n. All versions that
// compile must give the same valid value, or all a row error.
func checkCall(t *testing.T, build builder, constants ...*Expr) {
	args, row := slices.Clone(constants), new(value.Row)
	var results []string
	for n := 0; n <= len(args); n++ {
		if n > 0 {
			args[n-1], row.Values = Column(n-1, args[n-1].Type), append(row.Values, args[n-1].Value)
		}
		e, err := build(args)
		if err != nil {
			return
		}
		v, err := Compile(e)(row)
		if _, isRowError := errors.AsType[*value.RowError](err); err != nil && !isRowError || !conforms(v, e.Type) {
			t.Fatalf("%s on %s gives %q as %s, %v", e, constants, cast.AppendText(nil, v, e.Type), e.Type, err)
		}
		if results = append(results, fmt.Sprint(Const(e.Type, v), err)); results[n] != results[0] {
			t.Fatalf("%s on %s gives %q", e, constants, results)
		}
	}
}

func calling(name string) builder {
	return func(args []*Expr) (*Expr, error) { return Call(name, args...) }
}

func TestEveryFunctionOnEveryType(t *testing.T) {
	r, all := rand.New(rand.NewPCG(1, 5)), samples()
	for _, name := range slices.Sorted(maps.Keys(functions)) {
		f := functions[name]
		for range 600 {
			args := make([]*Expr, len(f.params)-r.IntN(f.optional+1))
			if f.variadic {
				args = append(args, nil)
			}
			for i := range args {
				for args[i] == nil || args[i].Type.Kind != value.Null && !f.params[min(i, len(f.params)-1)].accepts(args[i].Type.Kind) {
					args[i] = all[r.IntN(len(all))]
				}
			}
			checkCall(t, calling(name), args...)
		}
	}
	for _, a := range all {
		for _, b := range all {
			for _, name := range []string{"+", "-", "*", "/", "<", "STEP"} {
				checkCall(t, calling(name), a, b)
			}
			checkCall(t, func(x []*Expr) (*Expr, error) { return Cast(x[0], b.Type) }, a)
			checkCall(t, func(x []*Expr) (*Expr, error) { return Case(x[0], x[1:], x[:1], x[1]) }, a, b)
			checkCall(t, func(x []*Expr) (*Expr, error) { return TimeDiff(x[0], x[1], interval("1", value.Month).Type) }, a, b)
		}
		for unit := value.Year; unit <= value.Second; unit++ {
			for _, name := range []string{"FLOOR", "CEIL", "EXTRACT"} {
				checkCall(t, func(x []*Expr) (*Expr, error) { return CallUnit(name, unit, x[0]) }, a)
			}
		}
	}
}

func TestKeysAndComparatorsAgreeWithEquality(t *testing.T) {
	all := samples()
	for _, a := range all {
		for _, b := range all {
			x, y, err := JoinKeys(a, b)
			if err != nil {
				continue
			}
			same := !x.Value.IsNull() && bytes.Equal(value.Append(nil, x.Value), value.Append(nil, y.Value))
			if same != call("=", a, b).Value.Bool() {
				t.Errorf("%s and %s have the keys %s and %s", a, b, x, y)
			}
			lower := call("<", a, b).Value.Bool() || a.Value.IsNull() && !b.Value.IsNull()
			if a.Type.Equal(b.Type) && lower != (Comparator(a.Type)(a.Value, b.Value) < 0) {
				t.Errorf("%s and %s are in the wrong order", a, b)
			}
		}
	}
}

func TestStructure(t *testing.T) {
	build := func() []*Expr {
		x, narrow := Column(0, integerType), decimalType(2, 1)
		return append(samples(), x, Column(1, integerType), call("-", x), call("-", x, x), must(Cast(x, narrow)),
			must(Assign(x, value.Column{Type: narrow}, "")), must(Assign(x, value.Column{Type: narrow, NotNull: true}, "")),
			must(CallUnit("FLOOR", value.Hour, RowTime())), must(CallUnit("FLOOR", value.Day, RowTime())))
	}
	copies := build()
	for i, a := range build() {
		for j, b := range copies {
			if Equal(a, b) != (i == j) || (a.String() == b.String()) != (i == j) {
				t.Errorf("%s and %s: Equal is %t", a, b, Equal(a, b))
			}
		}
	}
	// Checkpoints depend on this form.
	e := call("||", call("STEP", RowTime(), interval("1", value.Second)), call("||", Column(2, varChar(4)), Text("a")))
	if want := `(|| (cast (STEP ROWTIME 1000:INTERVAL SECOND) VARCHAR(32)) (|| $2:VARCHAR(4) "a":VARCHAR(1)))`; e.String() != want {
		t.Errorf("got %s, want %s", e, want)
	}
}

func TestRewrite(t *testing.T) {
	original := call("+", Column(0, integerType), number("1"))
	moved := Rewrite(original, func(e *Expr) *Expr {
		if e.Op == OpColumn {
			return Column(1, e.Type)
		}
		return nil
	})
	row := &value.Row{Values: []value.Value{value.OfInt(10), value.OfInt(20)}}
	for e, want := range map[*Expr]int64{original: 11, moved: 21} {
		if v, err := Compile(e)(row); err != nil || v.Int() != want {
			t.Errorf("%s = %d, %v", e, v.Int(), err)
		}
	}
}

func TestResultsOutliveLaterCalls(t *testing.T) {
	line := call("UPPER", Column(0, varChar(value.MaxLength)))
	f := Compile(call("VARIABLE_COLUMN_LOG_PARSE", line, Text("a TYPE VARCHAR(9000)"), Text(",")))
	text := func(i int) string { return strings.Repeat(strconv.Itoa(i), 1+i*i%1500) }
	results := make([]value.Value, 300)
	for i := range results {
		results[i], _ = f(&value.Row{Values: []value.Value{value.OfText(text(i))}})
	}
	for i, v := range results {
		if v.Fields()[0].Text() != text(i) {
			t.Fatalf("result %d was overwritten", i)
		}
	}
}

func TestPatternFromColumn(t *testing.T) {
	f := Compile(call("SIMILAR TO", Text("ab"), Column(0, varChar(9))))
	for _, pattern := range []string{"", "a%", "a%", "(", "(", "b%", "(ab){900}", "(ab){900}", "a%"} {
		v, err := f(&value.Row{Values: []value.Value{value.OfText(pattern)}})
		if v.Bool() != (pattern == "a%") || (err != nil) != (pattern == "(") {
			t.Errorf("%q gives %t, %v", pattern, v.Bool(), err)
		}
	}
}

func TestMeter(t *testing.T) {
	row := &value.Row{Values: []value.Value{value.OfText(strings.Repeat("a", 12)), value.OfText(strings.Repeat("a", 5000))}}
	short, long := Column(0, varChar(12)), Column(1, varChar(9000))
	for e, least := range map[*Expr]int{
		call("UPPER", short):                                    0,
		call("UPPER", long):                                     10_000,
		call("=", long, Text("a")):                              5000,
		call("SIMILAR TO", short, Text("(a+)+b")):               1 << 12,
		call("COALESCE", slices.Repeat([]*Expr{short}, 300)...): 300,
	} {
		var steps [2]int
		run := 0
		f := Meter(func(n int) { steps[run] += n }).Compile(e)
		for run = range steps {
			if _, err := f(row); err != nil {
				t.Fatal(err)
			}
		}
		if steps[0] != steps[1] || steps[0] < least || steps[0] > 20*least {
			t.Errorf("%s reports %v steps, want about %d each time", e.Op, steps, least)
		}
	}
}

func FuzzLogParsers(f *testing.F) {
	f.Add(`1,"é""b",c\,d`, `n TYPE INT NOT NULL, "w" TYPE CHAR(4), t TYPE TIME 'H'`, ",", `\`, `"`)
	f.Add("aé123", "n TYPE DECIMAL(4,1) START 2 FOR 3, s START 1", "é", "", "[]")
	f.Add(`h [d z] "a\"b" 5%`, `%h %{a b}t "%[X]i" %>s%%%U%q`, "", "", "")
	f.Add("Feb 29 10:17:42 up", `(\d+)|(x)`, "a INT, b", "", "")
	f.Fuzz(func(t *testing.T, a, b, c, d, e string) {
		var args []*Expr
		for _, s := range []string{a, b, c, d, e} {
			args = append(args, Text(strings.ToValidUTF8(s, "é")))
		}
		for name, parser := range logFunctions {
			checkCall(t, calling(name), args[:len(parser.params)]...)
		}
	})
}
