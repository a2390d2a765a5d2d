package engine

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// origin is the time that tests and documentation write as 0.
var origin = time.Date(2024, 3, 5, 10, 0, 0, 0, time.UTC).UnixMilli()

var (
	declaration = regexp.MustCompile(`(?s)^([^(]+)\((.*)\)$`)
	columnText  = regexp.MustCompile(`([^\s,]+)\s+([^,(]+(?:\([^)]*\))?)`)
	rowLine     = regexp.MustCompile(`^(?:([^\s:]+) )?(-?[\d.]+):\s*(.*)$`)
)

// session runs SQL on rows that are written as text. See testdata/README.md.
type session struct {
	t        testing.TB
	catalog  Catalog
	table    [][]value.Value
	limits   Limits
	program  *Program
	isQuery  bool
	instance *Instance
	output   strings.Builder
}

func newSession(t testing.TB) *session {
	s := &session{t: t}
	s.declareInput("SOURCE_SQL_STREAM_001 (TICKER VARCHAR(4), PRICE DOUBLE)")
	return s
}

// started returns a session that runs code on the declared input.
func started(t testing.TB, input, code string, limits Limits) *session {
	t.Helper()
	s := &session{t: t, limits: limits}
	s.declareInput(input)
	s.must(s.compile(code))
	return s
}

func (s *session) must(err error) {
	if err != nil {
		s.t.Helper()
		s.t.Fatal(err)
	}
}

func (s *session) parseDeclaration(text string) (names []string, columns []value.Column) {
	parts := declaration.FindStringSubmatch(strings.TrimSpace(text))
	if parts == nil {
		s.t.Fatalf("%q is not of the form NAME (COLUMN TYPE, …)", text)
	}
	for _, column := range columnText.FindAllStringSubmatch(parts[2], -1) {
		columnType, err := syntax.ParseType(column[2])
		s.must(err)
		columns = append(columns, value.Column{Name: strings.Trim(column[1], `"`), Type: columnType})
	}
	return strings.Fields(strings.ReplaceAll(parts[1], ",", " ")), columns
}

func (s *session) declareInput(text string) {
	s.catalog.Inputs, s.catalog.Columns = s.parseDeclaration(text)
}

func (s *session) declareTable(text string) {
	head, rows, _ := strings.Cut(text, "\n")
	names, columns := s.parseDeclaration(head)
	s.catalog.Table, s.catalog.TableColumns, s.table = names[0], columns, nil
	for line := range strings.Lines(rows) {
		s.table = append(s.table, s.parseValues(line, columns))
	}
}

// parseValues reads a CSV line. Missing fields are NULL.
func (s *session) parseValues(line string, columns []value.Column) []value.Value {
	reader := csv.NewReader(strings.NewReader(line))
	reader.TrimLeadingSpace, reader.LazyQuotes = true, true
	fields, err := reader.Read()
	if err != nil || len(fields) > len(columns) {
		s.t.Fatalf("%q is not a row of at most %d columns: %v", line, len(columns), err)
	}
	values := make([]value.Value, len(columns))
	for i, field := range fields {
		if field != "NULL" {
			values[i], err = cast.Parser(columns[i].Type)(field)
			s.must(err)
		}
	}
	return values
}

func (s *session) parseTime(seconds string) int64 {
	f, err := strconv.ParseFloat(seconds, 64)
	s.must(err)
	return origin + int64(math.Round(f*1000))
}

func formatTime(timeMs int64) string {
	return strconv.FormatFloat(float64(timeMs-origin)/1000, 'f', -1, 64)
}

func formatValues(values []value.Value, columns []value.Column) string {
	texts := make([]string, len(values))
	for i, v := range values {
		switch t := columns[i].Type; {
		case v.IsNull():
			texts[i] = "NULL"
		case t.Kind == value.Record:
			texts[i] = formatValues(v.Fields(), t.Fields)
		default:
			texts[i] = string(cast.AppendText(nil, v, t))
		}
	}
	return strings.Join(texts, ", ")
}

// compile starts a script or a query.
func (s *session) compile(code string) (err error) {
	if s.isQuery = syntax.IsQuery(code); s.isQuery {
		s.program, err = CompileQuery(code, s.catalog)
	} else {
		s.program, err = Compile(code, s.catalog)
	}
	if s.instance = nil; err == nil {
		err = s.start()
	}
	return err
}

// start replaces the instance with an empty one.
func (s *session) start() error {
	s.instance = s.program.New(s.limits)
	err := s.instance.SetTable(s.table)
	for _, stream := range s.program.Streams()[len(s.catalog.Inputs):] {
		s.instance.Subscribe(stream.Name, func(row value.Row) { s.print(stream, row) })
	}
	return err
}

func (s *session) print(stream Stream, row value.Row) {
	if stream.Name == ErrorStream {
		fmt.Fprintf(&s.output, "error %s: %s: %s\n", row.Values[6].Text(), row.Values[2].Text(), row.Values[3].Text())
		return
	}
	if !s.isQuery {
		s.output.WriteString(stream.Name + " ")
	}
	fmt.Fprintf(&s.output, "%s: %s\n", formatTime(row.Time), formatValues(row.Values, stream.Columns))
}

// restart moves the state to a new instance, and checks that nothing about it changes.
func (s *session) restart() {
	s.t.Helper()
	describe := func() string {
		bound, ok := s.instance.NextTimer()
		return fmt.Sprintf("%d bytes, timer %d %t", s.instance.StateBytes(), bound, ok)
	}
	snapshot, before := s.instance.Snapshot(nil), describe()
	s.must(s.start())
	s.must(s.instance.Restore(snapshot))
	if after := describe(); after != before {
		s.t.Fatalf("a restore changed %s to %s", before, after)
	}
	if again := s.instance.Snapshot(nil); !bytes.Equal(again, snapshot) {
		s.t.Fatalf("a restore changed the snapshot\n%x to\n%x", snapshot, again)
	}
}

// push sends rows and bounds, with a restart after each, and returns what they produced.
func (s *session) push(lines string) string {
	s.t.Helper()
	if s.instance == nil {
		return "no code is running\n"
	}
	for line := range strings.Lines(lines) {
		if err := s.send(strings.TrimSpace(line)); err != nil {
			fmt.Fprintf(&s.output, "stopped: %v\n", err)
			break
		}
		s.restart()
	}
	defer s.output.Reset()
	return s.output.String()
}

func (s *session) send(line string) error {
	if line == "end" {
		return s.instance.Advance(math.MaxInt64)
	}
	if bound, ok := strings.CutPrefix(line, "bound "); ok {
		return s.instance.Advance(s.parseTime(bound))
	}
	input, row := s.parseRow(line)
	return s.instance.Push(input, []value.Row{row})
}

// parseRow leaves unused columns NULL, as a decoder does.
func (s *session) parseRow(line string) (input int, row value.Row) {
	parts := rowLine.FindStringSubmatch(line)
	if parts == nil {
		s.t.Fatalf("%q is not of the form [INPUT] TIME: VALUES", line)
	}
	if parts[1] != "" {
		input = slices.Index(s.catalog.Inputs, parts[1])
	}
	row = value.Row{Time: s.parseTime(parts[2]), Values: s.parseValues(parts[3], slices.Concat(s.catalog.Columns, value.SourceColumns))}
	if arrival := &row.Values[len(s.catalog.Columns)]; arrival.IsNull() {
		*arrival = value.OfInt(row.Time)
	}
	for i, used := range s.program.UsedColumns() {
		if !used {
			row.Values[i] = value.Value{}
		}
	}
	return input, row
}

// evaluate returns the value of an expression, or its error.
func evaluate(t testing.TB, expression string, withType bool) string {
	s := newSession(t)
	if err := s.compile("SELECT STREAM\n" + expression + "\nFROM SOURCE_SQL_STREAM_001"); err != nil {
		_, message, _ := strings.Cut(err.Error(), ": ")
		return message
	}
	prefix, result, _ := strings.Cut(strings.TrimSuffix(s.push("0: NULL"), "\n"), ": ")
	if withType && prefix == "0" {
		result += " :: " + s.program.Result().Columns[0].Type.String()
	}
	return result
}
