//go:build integration || (real && linux)

package compare

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// jsonSchema returns the schema of columns written as "A INTEGER, B DECIMAL(5,2)".
func jsonSchema(columns string) format.Schema {
	s := format.Schema{Format: format.JSON}
	for column := range strings.SplitSeq(columns, ", ") {
		name, sqlType, _ := strings.Cut(column, " ")
		s.Columns = append(s.Columns, format.Column{Name: name, Mapping: "$." + name, Type: sqlType})
	}
	return s
}
