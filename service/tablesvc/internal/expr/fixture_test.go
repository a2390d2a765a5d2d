package expr

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// typed converts plain JSON to DynamoDB's. An object such as {"SS": ["a"]} is already typed.
func typed(plain any) any {
	switch v := plain.(type) {
	case string:
		return map[string]any{"S": v}
	case float64:
		return map[string]any{"N": string(must(json.Marshal(v)))}
	case bool:
		return map[string]any{"BOOL": v}
	case []any:
		for i := range v {
			v[i] = typed(v[i])
		}
		return map[string]any{"L": v}
	case map[string]any:
		for name := range v {
			if _, ok := attr.ParseType(name); ok {
				return v
			}
			v[name] = typed(v[name])
		}
		return map[string]any{"M": v}
	}
	return map[string]any{"NULL": true}
}

func wire(plain string) []byte {
	var v any
	if err := json.Unmarshal([]byte(plain), &v); err != nil {
		panic(err)
	}
	return must(json.Marshal(typed(v)))
}

func item(plain string) attr.Item { return must(attr.ParseValue(wire(plain))).Fields() }

var (
	sample = item(`{"n": 2, "s": "ab", "b": {"B": "AAE="}, "ss": {"SS": ["a", "b"]}, "ns": {"NS": ["1"]},
		"l": [0, 1, {"x": 1, "y": 2}], "m": {"x": 1, "l": [1]}, "z": null, "t": true, "m.x": 10, "emoji": "😀"}`)
	operands = item(`{":1": 1, ":2": 2, ":10": 10, ":tenth": 0.1, ":huge": 9e125, ":a": "a", ":b": "b", ":empty": "", ":SS": "SS",
		":byte": {"B": "AA=="}, ":null": null, ":list": [1], ":ba": {"SS": ["b", "a"]}, ":bc": {"SS": ["b", "c"]}, ":ones": {"NS": ["1.0"]}}`)
	valuePlaceholder = regexp.MustCompile(`:\w+`)
)

// compile compiles one expression, defining those placeholders of the fixture that it uses.
func compile(kind, source string) (Compiled, error) {
	var r Request
	*map[string]**string{"Condition": &r.Condition, "Update": &r.Update, "Projection": &r.Projection, "Key": &r.KeyCondition}[kind] = &source
	if used := operands.Pick(valuePlaceholder.FindAllString(source, -1)...); len(used) > 0 {
		r.Values = used.AppendJSON(nil)
	}
	if strings.Contains(source, "#dotted") {
		r.Names = map[string]string{"#dotted": "m.x"}
	}
	return Compile(&r)
}

// sampleWith returns the sample item with changes. The string "gone" removes an attribute.
func sampleWith(changes string) attr.Item {
	it := sample
	for _, f := range item(changes) {
		if f.Value == attr.String("gone") {
			f.Value = attr.Value{}
		}
		it = it.With(f.Name, f.Value)
	}
	return it
}

func wantError(t *testing.T, input any, err error, want string) {
	t.Helper()
	if e, ok := err.(*attr.Error); !ok || !strings.Contains(e.Message, want) {
		t.Errorf("%.80v: error %v, want %q", input, err, want)
	}
}
