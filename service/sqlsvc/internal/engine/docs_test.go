package engine

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	codeBlock     = regexp.MustCompile("(?ms)^```([^\n]*)\n(.*?)^```")
	inlineExample = regexp.MustCompile("`([^`\n]+)` → `([^`\n]*)`")
)

// TestDocs runs the examples in the SQL manual, as testdata/README.md describes.
func TestDocs(t *testing.T) {
	pages, err := filepath.Glob("../../../../docs/services/sql/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("found no pages: %v", err)
	}
	references, err := filepath.Glob("../../../../docs/reference/sql-*.md")
	if err != nil || len(references) == 0 {
		t.Fatalf("found no reference pages: %v", err)
	}
	for _, path := range append(pages, references...) {
		t.Run(filepath.Base(path), func(t *testing.T) {
			page, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			runBlocks(t, codeBlock.FindAllStringSubmatch(string(page), -1))
			for _, example := range inlineExample.FindAllStringSubmatch(strings.ReplaceAll(string(page), `\|`, "|"), -1) {
				if got := evaluate(t, example[1], false); got != example[2] {
					t.Errorf("%s gives %q, but the page says %q", example[1], got, example[2])
				}
			}
		})
	}
}

func runBlocks(t *testing.T, blocks [][]string) {
	s, rows := newSession(t), ""
	for i := 0; i < len(blocks); i++ {
		switch kind, text := blocks[i][1], blocks[i][2]; kind {
		case "text input":
			text, rows, _ = strings.Cut(text, "\n")
			s.declareInput(text)
		case "text table":
			s.declareTable(text)
		case "text output":
			t.Errorf("this output does not directly follow a sql block:\n%s", text)
		case "sql":
			err := s.compile(text)
			got := fmt.Sprintln(err)
			if err == nil {
				got, err = s.push(rows+"end"), s.instance.Err()
			}
			if i+1 < len(blocks) && blocks[i+1][1] == "text output" {
				if i++; got != blocks[i][2] {
					t.Errorf("%sgives\n%sbut the page says\n%s", text, got, blocks[i][2])
				}
			} else if err != nil {
				t.Errorf("%sfails: %v", text, err)
			}
		}
	}
}
