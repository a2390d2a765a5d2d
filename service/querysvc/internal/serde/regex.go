package serde

import (
	"errors"
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/service/internal/textprep"
	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb"
)

const maxPatternBytes, maxLookaheads = 16 << 10, 8

func (f *Format) readRegex(p *properties) {
	pattern, fold := strings.CutPrefix(p.values["input.regex"], "(?i)")
	fold = p.flag("input.regex.case.insensitive", false) || fold
	if f.Kind, f.caseSensitive = Regex, !fold; pattern == "" || len(pattern) > maxPatternBytes {
		p.wrong("input.regex", fmt.Sprintf("a regular expression of up to %d KiB, with a group for each column", maxPatternBytes>>10))
		return
	}
	var excluded []string
	for range maxLookaheads {
		if parts := leadingLookahead.FindStringSubmatch(pattern); parts != nil {
			excluded, pattern = append(excluded, parts[1]), parts[2]
		}
	}
	var err error
	if f.pattern, err = translatePattern(pattern, fold); err == nil && excluded != nil {
		if f.excluded, err = translatePattern(strings.Join(excluded, "|"), fold); f.pattern.alternates {
			err = errors.New("a look-ahead in one of several alternatives is not supported")
		}
	}
	if err != nil {
		p.fail("the property input.regex: %v; %s", err, UseTrino)
	}
}

// regex gives each column the group at its position. A line that does not match as a whole is a row of NULLs.
func (b *builder) regex(columns []hive.Field) string {
	pattern, groups := duckdb.Literal(b.pattern.text+"$"), min(b.pattern.groups, len(columns))
	list := b.selectList(columns, func(i int, c hive.Field) string {
		v := fmt.Sprintf(`"$groups"['g%d']`, i)
		if i >= groups {
			v = "CAST(NULL AS VARCHAR)"
		} else if c.Type.Kind == hive.Boolean || TypeSQL(c.Type) == "VARCHAR" { // only regexp_extract_all tells an unused group from an empty one
			v = b.spend(fmt.Sprintf(`coalesce(nullif(%s, ''), regexp_extract_all("$line", %s, %d)[1])`, v, pattern, i+1))
		}
		return b.fromGroup(c.Type, v)
	})
	line, extracted := "line", "NULL"
	if b.excluded.text != "" {
		line = "CASE WHEN NOT regexp_matches(line, " + duckdb.Literal(b.excluded.text) + ") THEN line END"
	}
	if !b.caseSensitive { // RE2 takes them for k and s, and Java does not
		line = fmt.Sprintf(`CASE WHEN regexp_matches(line, '[\x{212a}\x{17f}]') THEN error(%s) ELSE %s END`,
			duckdb.Literal("input.regex cannot ignore case in a line with U+212A or U+017F; "+UseTrino), line)
	}
	if groups > 0 {
		extracted = fmt.Sprintf("regexp_extract(%s, %s, [%s])", line, pattern, join(columns[:groups], func(i int, _ hive.Field) string { return fmt.Sprintf("'g%d'", i) }))
	}
	arguments := fmt.Sprintf("quote = '', escape = '', skip = %d", b.Dialect.Header)
	if b.from.Standardized {
		arguments = `quote = '"', escape = '"', allow_quoted_nulls = false`
	}
	if b.from.Lenient {
		arguments += fmt.Sprintf(", parallel = false, max_line_size = %d, buffer_size = %d", textprep.MaxRecordBytes, 2*textprep.MaxRecordBytes)
	}
	return list + fmt.Sprintf(`%s FROM (SELECT %s AS "$line", %s AS "$groups", %s, %s`+
		` FROM read_csv(%s, auto_detect = false, header = false, delim = %s, columns = {line: 'VARCHAR'}, %s))`,
		FileNumber, line, extracted, fileName, fileNumber, b.textArguments(), duckdb.Literal(textprep.LineDelimiter), arguments)
}

// fromGroup converts text as Java's parsers do, with NULL for what they reject. The rare spellings that only they
// understand, such as hexadecimal fractions and the 32nd day of a month, fail the query.
func (b *builder) fromGroup(t *hive.Type, v string) string {
	const number, day, space = `[-+]?(?:\d+\.?\d*|\.\d+)`, `\d{4}-\d\d?-\d\d?`, `[\x00- ]*`
	var usual, rare string // the first group of usual is what DuckDB converts
	switch t.Kind {
	case hive.String, hive.Char, hive.Varchar:
		return truncated(t, v)
	case hive.Boolean:
		return "lower(" + v + ") = 'true'"
	case hive.TinyInt, hive.SmallInt, hive.Int, hive.BigInt:
		usual, rare = `([-+]?\d+)`, `[-+]?\d*[^\P{Nd}\d]\p{Nd}*`
	case hive.Decimal:
		usual, rare = "("+number+")", `[-+.\d]+[eE][-+]?\d+|[-+.\d]*[^\P{Nd}\d].*`
	case hive.Float, hive.Double:
		usual = space + "(" + number + `(?:[eE][-+]?\d+)?|[-+]?(?:NaN|Infinity))` + space
		rare = space + "(?:" + number + `(?:[eE][-+]?\d+)?[dDfF]?|[-+]?0[xX].*[pP].*)` + space
	case hive.Date:
		usual, rare = space+"("+day+")(?: .*)?", space+`[-+]?\d+(?:-[-+]?\d+){2}(?:[\x00- ].*)?`
	case hive.Timestamp:
		usual, rare = "("+day+` \d\d?:\d\d:\d\d(?:\.\d{1,9})?|\d{4}-\d\d-\d\dT(?:[01]\d|2[0-3]):\d\d:\d\d(?:\.\d{1,9})?)`,
			space+`[-+]?\d+(?:-[-+]?\d+){2}[ Tt].*[^Z]`
	default:
		b.err = fmt.Errorf("column %.100q: RegexSerDe has no binary or nested types", b.column)
	}
	return b.spend(fmt.Sprintf(`coalesce(TRY_CAST(regexp_extract(%s, %s, 1) AS %s), CASE WHEN regexp_full_match(%[1]s, %[4]s)`+
		` THEN error(%s || %s || ' has the value "' || left(%[1]s, 100) || %[7]s) END)`,
		v, duckdb.Literal("^"+usual+"$"), TypeSQL(t), duckdb.Literal(rare),
		duckdb.Literal("column "+b.column+" in "), fileName, duckdb.Literal(`", whose spelling is not supported; declare the column as a string, or `+UseTrino)))
}
