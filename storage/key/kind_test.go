package key

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

func TestEveryParserIsAKind(t *testing.T) {
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	var parsers, listed []string
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`(?m)^func Parse(\w+)\(`).FindAllSubmatch(source, -1) {
			parsers = append(parsers, string(m[1]))
		}
	}
	for _, kind := range rowKinds {
		listed = append(listed, kind.name)
	}
	slices.Sort(parsers)
	slices.Sort(listed)
	if !slices.Equal(parsers, listed) {
		t.Errorf("the package parses\n%v\nbut rowKinds lists\n%v", parsers, listed)
	}
}

func TestKindOf(t *testing.T) {
	for k, want := range map[string]string{
		string(MetaDocument("a/b")): "MetaDocument",
		string(Log(1, 2)):           "Log",
		string(Log(1, 2)) + "x":     "",
		"\x09?":                     "",
		"":                          "",
	} {
		if got := KindOf([]byte(k)); got != want {
			t.Errorf("KindOf(%x) = %q, want %q", k, got, want)
		}
	}
}
