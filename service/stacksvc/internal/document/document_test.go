package document

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	bomb := "a0: &a0 [x, x, x, x]\n"
	for i := range 20 {
		bomb += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d, *a%[2]d]\n", i+1, i)
	}
	for text, want := range map[string]string{
		"a: !GetAtt A.Outputs.B\nb: !Ref 1\nc: !If [C, !GetAZs '', ~]":     `{"a":{"Fn::GetAtt":["A","Outputs.B"]},"b":{"Ref":"1"},"c":{"Fn::If":["C",{"Fn::GetAZs":""},null]}}`,
		"a: [2012-10-17, 012345678901, 3.10, 9007199254740993, True, '1']": `{"a":["2012-10-17","012345678901",3.10,9007199254740993,true,"1"]}`,
		"a: &x {k: 1, l: 2}\nb: {k: 3, <<: *x}":                            `"b":{"k":3,"l":2}`,
		"\xef\xbb\xbf---\r\na: |\r\n  x\r\n---\r\n":                        `{"a":"x\n"}`,
		"\xff\xfea\x00:\x00 \x001\x00":                                     `{"a":1}`,
		"{\n\t\"a\": \"\\/\\ud83d\\ude00\"\n}":                             `{"a":"/😀"}`,

		"{\n\"a\": 1\n\"b\": 2}":  "line 3",
		"{\n\"a\": 1,\n\"a\": 2}": `line 3: the key "a" appears twice`,
		"a: 1\na: 2":              `line 2: the key "a" appears twice`,
		"a: 1\n---\nb: 2":         "one YAML document",
		"a: {{resolve:ssm:x}}":    "put quotes",
		"a: caf\xe9":              "line 1",
		"[1]":                     "must be a JSON object",
		"# nothing":               "empty",
		"a: &a [*a]":              "levels deep",
		bomb:                      "expands to more than",

		strings.Repeat(`{"a":`, 99) + "1" + strings.Repeat("}", 99): "levels deep",
		"a: [" + strings.Repeat("1,", 300_000) + "]":                "separators",
	} {
		d, err := Parse([]byte(text))
		got := []byte(fmt.Sprint(err))
		if err == nil {
			got, _ = json.Marshal(d.Root)
		}
		if !strings.Contains(string(got), want) {
			t.Errorf("%.80q: got %.200s, want %s", text, got, want)
		}
	}
}
