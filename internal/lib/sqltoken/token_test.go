package sqltoken

import (
	"slices"
	"strings"
	"testing"
)

func TestSplit(t *testing.T) {
	want := []string{
		`SELECT ';''', "a;", $$;$$, e'\';' /* ; /* ; */ WHERE a LIKE b ESCAPE '\'`,
		"create external table `a;` (b int COMMENT 'it\\'s;') -- ;\nLOCATION \"\\\";\"",
		"SELECT 'not closed; DROP TABLE t",
	}
	if got := Split("-- first; \r\n;" + strings.Join(want, " ; ;\n")); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestHiveEscapes(t *testing.T) {
	s := Scanner{Text: `'\t\001\u00e9\0\\\'\"\;\a'`, Hive: true}
	if got := s.Next(); got.Kind != String || got.Value != "\t\x01é\x00\\'\";a" {
		t.Errorf("got %#v", got)
	}
}
