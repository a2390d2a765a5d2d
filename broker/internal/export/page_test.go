package export

import (
	"os"
	"testing"
)

// A page of rows is the only response that is not JSON.
func TestGoldenPageOfRows(t *testing.T) {
	raw, err := os.ReadFile("../../testdata/calls/backup.rows.response")
	if err != nil {
		t.Fatal(err)
	}
	page, err := parseHeldRows(raw)
	if err != nil || string(page.Next) != "n" || string(page.Rows) != "\x01\x01kv" {
		t.Errorf("%q, %v", page, err)
	}
}
