// Package logparse splits lines of text into the typed fields of a record, for the SQL functions
// whose names end in _LOG_PARSE.
//
// Its types are immutable. Methods that split a line fill a slice of NULLs that has one element for
// each column, and their errors are *value.RowError. Text and binary fields keep their length, so
// that the caller can count the values that it cuts.
package logparse

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/datefmt"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

const maxColumns = 1000

var (
	defaultType = value.Type{Kind: value.VarChar, Length: 1024}
	errCount    = fmt.Errorf("a record must have 1 to %d fields", maxColumns)
)

// Columns describes the fields of a record.
type Columns []column

type column struct {
	value.Column
	parse         func(string) (value.Value, error)
	start, length int // in code points, of a fixed column
}

// Numbered returns the text columns COLUMN1 to COLUMNn.
func Numbered(n int64) (Columns, error) {
	if n < 1 || n > maxColumns {
		return nil, errCount
	}
	columns := make(Columns, n)
	for i := range columns {
		columns[i] = column{Column: value.Column{Name: "COLUMN" + strconv.Itoa(i+1), Type: defaultType}}
	}
	return columns, nil
}

var columnSyntax = regexp.MustCompile(`(?i)^\s*(?P<name>"(?:[^"]|"")+"|[\pL_][\pL\pN_$]*)` +
	`(?:\s+TYPE\b)?\s*(?P<type>\b[a-z][a-z\s]*?(?:\([\d\s,]*\))?)?` +
	`\s*(?P<pattern>'(?:[^']|'')*')?\s*(?P<notNull>\bNOT\s+NULL)?` +
	`\s*(?:\bSTART\s+(?P<start>\d{1,9})(?:\s+FOR\s+(?P<length>\d{1,9}))?)?\s*(?P<comma>,|$)`)

// ParseColumns reads a list such as `id TYPE INTEGER NOT NULL, "at" TYPE TIME 'HH:mm'`. If fixed is
// set, each column ends with START p [FOR n].
func ParseColumns(list string, fixed bool) (Columns, error) {
	var columns Columns
	seen, padding := map[string]bool{}, 0
	for more := true; more; {
		match := columnSyntax.FindStringSubmatch(list)
		if match == nil {
			return nil, fmt.Errorf("invalid column description at %s; expected name TYPE type", cast.Quote(list))
		}
		part := func(name string) string { return match[columnSyntax.SubexpIndex(name)] }
		c, err := newColumn(part, fixed)
		if c.Type.Kind == value.Char || c.Type.Kind == value.Binary {
			padding += c.Type.Length
		}
		switch {
		case err != nil:
			return nil, fmt.Errorf("column %q: %w", c.Name, err)
		case seen[c.Name]:
			return nil, fmt.Errorf("column %q is listed twice", c.Name)
		case len(columns) == maxColumns:
			return nil, errCount
		case padding > value.MaxRowBytes:
			return nil, fmt.Errorf("the CHAR and BINARY columns exceed the row limit of %d bytes", value.MaxRowBytes)
		}
		columns, seen[c.Name] = append(columns, c), true
		list, more = list[len(match[0]):], part("comma") != ""
	}
	return columns, nil
}

// newColumn builds a column from the groups of columnSyntax.
func newColumn(part func(string) string, fixed bool) (c column, err error) {
	c.Column = value.Column{Name: strings.ToUpper(part("name")), Type: defaultType, NotNull: part("notNull") != ""}
	if c.Name[0] == '"' {
		c.Name = unquote(part("name"))
	}
	if text := part("type"); text != "" {
		if c.Type, err = syntax.ParseType(text); err != nil || c.Type.Kind == value.Interval {
			return c, fmt.Errorf("%s is not a column type", cast.Quote(text))
		}
	}
	if fixed != (part("start") != "") {
		return c, errors.New("START is required in FIXED_COLUMN_LOG_PARSE, and allowed only there")
	}
	c.start, c.length = numberOr(part("start"), 0), numberOr(part("length"), value.MaxRowBytes)
	if c.parse = cast.Parser(c.Type); part("pattern") == "" {
		return c, nil
	}
	kind := c.Type.Kind
	if !kind.IsDatetime() {
		return c, errors.New("only DATE, TIME and TIMESTAMP take a pattern")
	}
	pattern, err := datefmt.Compile(unquote(part("pattern")))
	c.parse = func(s string) (value.Value, error) { return pattern.ParseAs(s, kind) }
	return c, err
}

func unquote(s string) string { return strings.ReplaceAll(s[1:len(s)-1], s[:1]+s[:1], s[:1]) }

func numberOr(digits string, otherwise int) int {
	if n, err := strconv.Atoi(digits); err == nil {
		return n
	}
	return otherwise
}

// Type returns the type of the record. Its fields are nullable, because the record may be NULL.
func (columns Columns) Type() value.Type {
	fields := lists.Map(columns, func(c column) value.Column { return value.Column{Name: c.Name, Type: c.Type} })
	return value.Type{Kind: value.Record, Fields: fields}
}

// Convert returns the value of column i. It is NULL if the line has no such field, or if the field is
// blank and not of a text type.
func (columns Columns) Convert(i int, text string, present bool) (v value.Value, err error) {
	c := &columns[i]
	switch kind := c.Type.Kind; {
	case !present, !kind.IsText() && strings.TrimSpace(text) == "":
	case kind.IsText(), kind.IsBinary():
		v = value.OfText(text)
	default:
		v, err = c.parse(text)
	}
	if err == nil && v.IsNull() && c.NotNull {
		err = value.NullValue.Errorf("field %q is NOT NULL", c.Name)
	}
	return v, err
}

// SplitFixed takes each field from its position.
func (columns Columns) SplitFixed(fields []value.Value, line string) (err error) {
	for i := 0; i < len(columns) && err == nil; i++ {
		rest := line[len(cast.Prefix(line, columns[i].start)):]
		fields[i], err = columns.Convert(i, cast.Prefix(rest, columns[i].length), rest != "")
	}
	return err
}
