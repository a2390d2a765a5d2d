package kinesis

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestCompatibilityDocument checks that docs/reference/compatibility.md lists every operation.
func TestCompatibilityDocument(t *testing.T) {
	const root = "../../.."
	text, err := os.ReadFile(filepath.Join(root, "docs", "reference", "compatibility.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(text), "\n## Operations\n")
	table, _, _ = strings.Cut(table, "\n## ")
	for _, op := range Service(&fake{t: t}, Config{}).Operations {
		if len(regexp.MustCompile(`\b`+op.Name+`\b`).FindAllString(table, -1)) != 1 {
			t.Errorf("%s is not in the table of operations once", op.Name)
		}
	}
}
