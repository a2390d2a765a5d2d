package serde

import (
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/service/internal/textprep"
	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb"
)

// noNull stands in for the text of NULL in a format that has none, because DuckDB requires one.
const noNull = "\uFFFF" // a noncharacter

// csv reads fields by position. As in Hive, missing fields are NULL and extra ones are ignored.
// All fields are read as text, because DuckDB's scanner cannot take an empty field for NULL in a
// number and for a value in a string.
func (b *builder) csv(columns []hive.Field) string {
	types := join(columns, func(i int, _ hive.Field) string { return fmt.Sprintf("c%d: 'VARCHAR'", i) })
	list := b.selectList(columns, func(i int, c hive.Field) string {
		return b.fromDelimited(c.Type, fmt.Sprintf("c%d", i), b.separators)
	})
	d := b.Dialect
	if b.from.Standardized {
		d = textprep.Dialect{Delimiter: ",", Quote: '"'}
	} else if b.from.Quoted {
		d.Quote = '"'
	} else if b.GuessQuoting {
		d.Quote = 0
	}
	arguments := fmt.Sprintf("auto_detect = false, header = false, strict_mode = false, null_padding = true, "+
		"skip = %d, delim = %s, quote = %s, escape = %[3]s, nullstr = %s, columns = {%s}",
		d.Header, duckdb.Literal(d.Delimiter), duckdb.Literal(strings.Trim(string(d.Quote), "\x00")), duckdb.Literal(b.null), types)
	if b.Dialect.Nulls {
		arguments += ", allow_quoted_nulls = false"
	}
	if b.from.Lenient { // the parallel scanner cannot pad rows if fields contain line breaks
		arguments += fmt.Sprintf(", parallel = false, max_line_size = %d, buffer_size = %d", textprep.MaxRecordBytes, 2*textprep.MaxRecordBytes)
	}
	return list + fmt.Sprintf("%s FROM read_csv(%s, %s)", fileNumber, b.textArguments(), arguments)
}

// fromDelimited converts a field, in which each level of nesting has its own separator.
func (b *builder) fromDelimited(t *hive.Type, v string, separators []string) string {
	if len(separators) < len(b.separators) { // the scanner has seen only whole fields
		v = b.spend("nullif(" + v + ", " + duckdb.Literal(b.null) + ")")
	}
	if !Nested(t) {
		return b.fromText(t, v)
	}
	if len(separators) == 0 || len(separators) == 1 && t.Kind == hive.Map {
		b.err = fmt.Errorf("column %.100q is nested too deeply: OpenCSVSerde has no nested types, and LazySimpleSerDe has 7 levels", b.column)
		return ""
	}
	split := func(text string, level int) string {
		return "string_split(" + text + ", " + duckdb.Literal(separators[level]) + ")"
	}
	parts := fmt.Sprintf("CASE WHEN %s = '' THEN [] ELSE %s END", v, split(v, 0))
	switch t.Kind {
	case hive.Array:
		return b.each(parts, func(e string) string { return b.fromDelimited(t.Element, e, separators[1:]) })
	case hive.Map:
		return "map_from_entries(" + b.each(parts, func(e string) string {
			value := fmt.Sprintf("substr(%[1]s, nullif(strpos(%[1]s, %s), 0) + 1)", e, duckdb.Literal(separators[1]))
			return "{k: " + b.fromText(t.Key, split(e, 1)+"[1]") + ", v: " + b.fromDelimited(t.Element, value, separators[2:]) + "}"
		}) + ")"
	}
	return b.let(parts, func(p string) string {
		return "CASE WHEN " + p + " IS NOT NULL THEN " + packStruct(t.Fields, func(i int, f hive.Field) string {
			return b.fromDelimited(f.Type, fmt.Sprintf("%s[%d]", p, i+1), separators[1:])
		}) + " END"
	})
}
