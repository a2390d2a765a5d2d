package feed

import (
	"bytes"
	"compress/gzip"
	"errors"
	"strings"
	"testing"
)

func TestReadAllLimit(t *testing.T) {
	const limit = 1 << 20
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if _, err := w.Write(bytes.Repeat([]byte(strings.Repeat("x", 999)+"\n"), 2000)); err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	fits := limit / (len("a") + recordOverhead)
	for name, c := range map[string]struct {
		input   string
		records int // 0 if the input is too large
	}{
		"as many short records as fit": {strings.Repeat("a\n", fits), fits},
		"one more":                     {strings.Repeat("a\n", fits+1), 0},
		"a small file that expands":    {packed.String(), 0},
		"a line without an end":        {strings.Repeat("a", limit+1), 0},
	} {
		all, err := ReadAll(Config{Input: strings.NewReader(c.input), MaxBytes: 1000, SkipBad: true, Key: func([]byte) (string, error) { return "", nil }}, limit)
		if _, tooLarge := errors.AsType[*TooLargeError](err); len(all) != c.records || tooLarge != (c.records == 0) {
			t.Errorf("%s: %d records, %v", name, len(all), err)
		}
	}
}
