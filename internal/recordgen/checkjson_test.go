package recordgen

import (
	"strings"
	"testing"
)

func TestParseJSONTriesTheGivenKeys(t *testing.T) {
	for _, c := range []struct{ template, key, want string }{
		{`{"id": {{key}}}`, "42", ""},
		{`{"id": {{key}}}`, "user", "line 1, column 8: the output is not JSON"},
		{`{"id": "{{key}}"}`, `a"b`, "line 1, column 9: the output is not JSON"},
		{`{"id": 1}{{end}}`, "42", "line 1, column 10: {{end}} is outside a block"},
	} {
		_, err := ParseJSON(c.template, 1000, func(*State) string { return c.key })
		if (err == nil) != (c.want == "") || err != nil && !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%s with the key %s: %v", c.template, c.key, err)
		}
	}
}
