package termsafe

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
)

// through writes text to a Writer in pieces of the given size.
func through(t *testing.T, text string, size int) string {
	t.Helper()
	var out strings.Builder
	w := NewWriter(&out)
	for ; text != ""; text = text[min(size, len(text)):] {
		piece := text[:min(size, len(text))]
		if n, err := w.Write([]byte(piece)); n != len(piece) || err != nil {
			t.Fatalf("Write(%q) = %d, %v", piece, n, err)
		}
	}
	if err := w.Flush(); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestWriter(t *testing.T) {
	for text, want := range map[string]string{
		"plain\tcafé 日本 🙂 \ufffd\n": "plain\tcafé 日本 🙂 \ufffd\n",
		"\x1b]0;title\a":            `\x1b]0;title\x07`,
		"a\rb\b\x00\x7f":            `a\rb\x08\x00\u007f`,
		"\u009b2J \x9b2J":           `\u009b2J \x9b2J`,
		"\u202egnp.exe\u2066":       `\u202egnp.exe\u2066`,
		"cut \xe6\x97":              `cut \xe6\x97`,
	} {
		for _, size := range []int{1, 2, 100} {
			if got := through(t, text, size); got != want {
				t.Errorf("%q in pieces of %d: got %q, want %q", text, size, got, want)
			}
		}
	}
}

func TestLineEscapesLayout(t *testing.T) {
	if got, want := Line("a\tb\nc\x1b"), `a\tb\nc\x1b`; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzWriter(f *testing.F) {
	f.Add("a\x1b[2J\u009b\x7f\xff\u202e🙂", uint8(1))
	f.Fuzz(func(t *testing.T, text string, size uint8) {
		got := through(t, text, int(size)+1)
		if whole := through(t, text, len(text)); got != whole {
			t.Errorf("in pieces %q, whole %q", got, whole)
		}
		if !utf8.ValidString(got) || strings.ContainsFunc(got, func(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\t' }) {
			t.Errorf("%q reaches the terminal", got)
		}
		doc, _ := json.Marshal(text)
		var back string
		if err := json.Unmarshal([]byte(through(t, string(doc), 1)), &back); err != nil || utf8.ValidString(text) && back != text {
			t.Errorf("JSON of %q reads back as %q, %v", text, back, err)
		}
	})
}
