package regex

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/library"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/sqltype"
)

func constant(s string) library.Value {
	return library.Value{SQL: library.Quote(s), Type: sqltype.Of(sqltype.Varchar), Constant: &s}
}

// FuzzPattern checks that any pattern compiles or is refused, and that its translation keeps the groups.
// If both engines read it alike, the translation must also find what the original does.
func FuzzPattern(f *testing.F) {
	for _, seed := range []string{
		`(a|b)+\d{1,2}$`, `(?i)[^a-c\s]x*?`, `(?<=a)(?<n>b)(?!cd)`, `\b[\w-.&&[^[:alpha:]]]\Q(\E`, `(?mx)^ a #b`, `[a-`, `\P{Lu}\u00e9(`,
		"[1\n&&l]",
	} {
		f.Add(seed, "ab12 X$1")
	}
	l := library.New()
	Register(l)
	common, plainText := regexp.MustCompile(commonPattern), regexp.MustCompile(`^[ -~]*$`)
	intersection := regexp.MustCompile(classIntersection)
	f.Fuzz(func(t *testing.T, text, subject string) {
		env := &library.Env{Library: l}
		_, err := env.Call("regexp_replace", constant(subject), constant(text), constant(subject))
		if err != nil {
			if !strings.Contains(err.Error(), "Trino") && !strings.Contains(text, "(?P") && !strings.Contains(text, "(?U") {
				t.Fatalf("the error does not name Trino: %v", err)
			}
			return
		}
		p, err := parse(text)
		if err != nil {
			return
		}
		translated, err := regexp.Compile(translate(p.groups[0], allGroups, edges{}).text)
		if err != nil {
			t.Fatal(err)
		}
		if len(p.inexact) == 0 && translated.NumSubexp() != len(p.groups)-1 {
			t.Fatalf("%s has %d groups, want %d", translated, translated.NumSubexp(), len(p.groups)-1)
		}
		original, err := regexp.Compile(text)
		if err != nil || !common.MatchString(text) || intersection.MatchString(text) || !plainText.MatchString(subject) ||
			strings.HasPrefix(text, "(?") && strings.Contains(text, `\W`) {
			return
		}
		if got, want := translated.FindStringSubmatchIndex(subject), original.FindStringSubmatchIndex(subject); !slices.Equal(got, want) {
			t.Fatalf("%s finds %v, want %v", translated, got, want)
		}
	})
}

func TestLimits(t *testing.T) {
	for name, text := range map[string]string{
		"length":         strings.Repeat("a", maxPatternBytes+1),
		"nested groups":  strings.Repeat("(", 10000),
		"nested classes": strings.Repeat("[", 10000),
		"nested flags":   strings.Repeat("a(?i)", 10000),
		"complements":    strings.Repeat(`\P{Alpha}`, 1000),
		"properties":     strings.Repeat(`\pL`, 10000),
		"folded ranges":  "(?i)" + strings.Repeat(`[\W]`, 1000),
	} {
		if _, err := parse(text); !errors.As(err, new(*library.UnsupportedError)) {
			t.Errorf("%s: got %v, want a rejection", name, err)
		}
	}
}
