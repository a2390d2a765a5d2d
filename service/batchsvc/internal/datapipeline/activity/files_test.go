package activity

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/runnel-io/runnel/service/batchsvc/internal/datapipeline/definition"
)

func readAll(text []byte, separator string) (rows [][]*string, err error) {
	err = readRows("f", bytes.NewReader(text), definition.Data{Separator: separator}, func(r row) error {
		rows = append(rows, r.values)
		return nil
	})
	return rows, err
}

func TestReadCSV(t *testing.T) {
	for text, want := range map[string]string{
		"\ufeffa,b\r\n\r\nc,d":          `[["a","b"],[null],["c","d"]]`,
		"a,b\rc,d\r":                    `[["a","b"],["c","d"]]`,
		"\xff\xfea\x00,\x00b\x00":       `[["a","b"]]`,
		`,"",\N,a\,b, "c""\"`:           `[[null,"",null,"a\\","b","c\"\\"]]`,
		"a\n\"b\nc":                     "f:2: a quote is not closed",
		"caf\xe9":                       "f:1 is not UTF-8, or has a NUL character",
		strings.Repeat(",", maxColumns): "f:1 has more than 1600 values",
	} {
		rows, err := readAll([]byte(text), "")
		got, _ := json.Marshal(rows)
		if err != nil {
			got = []byte(err.Error())
		}
		if string(got) != want {
			t.Errorf("%.50q: got %s, want %s", text, got, want)
		}
	}
}

// What a copy writes, another reads back. Only TSV rejects the text \N.
func FuzzRoundTrip(f *testing.F) {
	for _, seed := range []string{"", " ", `\N`, `a\`, "\"a\",\tb\r\n", "\ufeffa", "\r"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, value string) {
		for _, separator := range []string{"", "\t"} {
			if !utf8.ValidString(value) || strings.Contains(value, "\x00") {
				continue
			}
			var text []byte
			want := [][]*string{{&value, nil, &value}, {nil}, {&value}}
			for _, values := range want {
				line, err := appendRow(nil, values, definition.Data{Separator: separator, MarkNull: separator != ""})
				if err == errNullText && separator != "" && value == nullText {
					return
				}
				text = append(text, line...)
			}
			if got, err := readAll(text, separator); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%q is not read back: %v", text, err)
			}
		}
	})
}
