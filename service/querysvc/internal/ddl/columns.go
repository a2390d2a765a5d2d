package ddl

import (
	"cmp"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/lib/sqltoken"
)

// duckDBTypes are the Hive types for those of DuckDB that the catalog does not know. The sum of
// integers is a HUGEINT in DuckDB and a bigint in Athena.
var duckDBTypes = map[string]string{
	"hugeint": "bigint", "utinyint": "smallint", "usmallint": "int", "uinteger": "bigint", "ubigint": "decimal(20,0)",
	"timestamp_s": "timestamp", "timestamp_ms": "timestamp", "timestamp_ns": "timestamp", `"null"`: "int",
}

// HiveType returns the catalog's spelling of a type that is written as in Hive, Trino or DuckDB.
func HiveType(text string) (string, error) {
	var b strings.Builder
	for s := (sqltoken.Scanner{Text: text}); s.Peek().Kind != sqltoken.End; {
		before := s.Offset
		t := s.Next()
		if t.Start > before {
			b.WriteByte(' ')
		}
		word, next := text[t.Start:t.End], s.Peek()
		if isField := next.Kind == sqltoken.Word || next.Kind == sqltoken.Quoted || next.Is(":"); !isField {
			word = cmp.Or(duckDBTypes[strings.ToLower(word)], word)
		}
		b.WriteString(word)
	}
	columns, err := catalog.ParseColumns("c " + b.String())
	if err != nil {
		return "", invalid("%s", strings.TrimPrefix(err.Error(), `line 1: column "c": `))
	}
	return columns[0].Type, nil
}

// column parses a name, a type and an optional comment.
func (p *parser) column() catalog.Column {
	c := catalog.Column{Name: p.identifier()}
	start := p.Peek().Start
	for depth := 0; p.Peek().Kind != sqltoken.End && !p.sees(";") && (depth > 0 || !p.sees(",", ")", "COMMENT")); {
		if depth == 0 && p.sees("NOT NULL", "PRIMARY KEY", "UNIQUE") {
			p.fail("constraints such as NOT NULL are not supported")
		}
		if t := p.Next(); t.Is("(") || t.Is("<") {
			depth++
		} else if t.Is(")") || t.Is(">") {
			depth--
		}
	}
	var err error
	if p.Offset <= start {
		p.expected("the type of column " + c.Name)
	} else if c.Type, err = HiveType(p.Text[start:p.Offset]); err != nil {
		p.failAt(start, "column %s: %v", c.Name, err)
	}
	if p.take("COMMENT") {
		c.Comment = p.text()
	}
	return c
}

func (p *parser) columns() (all []catalog.Column) {
	p.list("(", ")", func() { all = append(all, p.column()) })
	return all
}

// IndexOf returns the index of the column that has a name in any case, or -1.
func IndexOf(columns []catalog.Column, name string) int {
	return slices.IndexFunc(columns, func(c catalog.Column) bool { return strings.EqualFold(c.Name, name) })
}

// SetColumns gives t its columns. Those that t names as partition keys without a type become the keys.
func SetColumns(t *catalog.TableInput, columns []catalog.Column) error {
	seen := map[string]bool{}
	for _, c := range columns {
		if err := checkName(c.Name); err != nil {
			return err
		}
		name := strings.ToLower(c.Name)
		if seen[name] {
			return invalid("Column name %q specified more than once", name) // awswrangler looks for these words
		}
		seen[name] = true
	}
	columns = slices.Clone(columns)
	for i, key := range t.PartitionKeys {
		if key.Type == "" {
			at := IndexOf(columns, key.Name)
			if at < 0 {
				return invalid("partition key %.255q is not among the columns, or is named twice", key.Name)
			}
			key = columns[at]
			t.PartitionKeys[i], columns = key, slices.Delete(columns, at, at+1)
		}
		if strings.Contains(key.Type, "<") || key.Type == "binary" {
			return invalid("partition key %q cannot have the type %.100s", key.Name, key.Type)
		}
	}
	if len(columns) == 0 {
		return invalid("a table needs at least one column that is not a partition key")
	}
	t.StorageDescriptor.Columns = columns
	return nil
}
