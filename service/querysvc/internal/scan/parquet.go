package scan

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/service/internal/textprep"
	"github.com/runnel-io/runnel/service/querysvc/internal/serde"
)

// inspectParquet finds the columns in which DuckDB's cast from a file's type to the table's would round.
func (s *scanner) inspectParquet(f *file, v verdict) (verdict, error) {
	in, err := os.Open(f.path)
	if err != nil {
		return v, err
	}
	defer in.Close()
	stored, _ := textprep.ParquetFields(io.NewSectionReader(in, 0, f.Size)) // DuckDB reports a corrupt footer
	for i, column := range s.fields {
		from := fieldType(stored, column.Name)
		switch crawled := f.folder.format.Crawled; {
		case !rounds(from, column.Type, crawled):
		case isInteger(column.Type): // programs often store integers that have NULLs as doubles, so the values decide
			v.layout.Fractional += "\x00" + s.names[i] + "\x00"
		default:
			remedy := "change the column's type"
			if crawled {
				remedy = "crawl again"
			}
			return v, fmt.Errorf("its column %s is more precise than the table's type %s; %s", s.names[i], strings.ToLower(serde.TypeSQL(column.Type)), remedy)
		}
	}
	return v, nil
}

func fieldType(fields []hive.Field, name string) *hive.Type {
	if i := slices.IndexFunc(fields, func(f hive.Field) bool { return strings.EqualFold(f.Name, name) }); i >= 0 {
		return fields[i].Type
	}
	return nil
}

func isInteger(t *hive.Type) bool { return t.Kind >= hive.TinyInt && t.Kind <= hive.BigInt }

// rounds reports whether a cast can drop a fraction, or for a guessed type any digits or the time of day.
func rounds(from, to *hive.Type, guessed bool) bool {
	if from == nil || to == nil {
		return false
	}
	floating := from.Kind == hive.Float || from.Kind == hive.Double
	switch {
	case serde.Nested(to):
		return rounds(from.Element, to.Element, guessed) || slices.ContainsFunc(to.Fields, func(f hive.Field) bool {
			return rounds(fieldType(from.Fields, f.Name), f.Type, guessed)
		})
	case isInteger(to):
		return floating || from.Scale > 0
	case to.Kind == hive.Decimal:
		return guessed && (floating || from.Scale > to.Scale)
	}
	return guessed && (to.Kind == hive.Float && from.Kind == hive.Double || to.Kind == hive.Date && from.Kind == hive.Timestamp)
}
