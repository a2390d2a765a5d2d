package trino

import (
	"testing"
	"time"

	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb/internal/sqltext"
)

// No text may cause a panic, and as a parameter no text may leave its parentheses.
func FuzzText(f *testing.F) {
	for _, seed := range []string{
		"cast('1' as array(int))", "unnest(a, b) t(x, y)", "date '1' - interval '1' day", "e'\\'' /* */ $a$ $a$ --",
		"ARRAY[1, row(x'00')]", "extract(dow", "1) or (1", "yyyy''T%d",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		Syntax(text)
		BareAlias(text, len(text)/2)
		_, _ = sqltext.Prepare(text, nil)
		for _, name := range []string{"date_format", "parse_datetime", "format", "transform"} {
			_, _ = Call(name, []string{text, sqltext.Quote(text)}, time.Time{})
		}
		sql, err := sqltext.Prepare("?", []string{text})
		if tokens := sqltext.Split(sql); err != nil || tokens[0].Close != len(tokens)-1 {
			t.Errorf("%q became %q, %v", text, sql, err)
		}
	})
}
