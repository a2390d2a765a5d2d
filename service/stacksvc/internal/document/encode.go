package document

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"strconv"

	"github.com/runnel-io/runnel/internal/lib/sorting"
)

// Encode returns Root as JSON in which the values are on their original lines, so that errors about an
// edited document still point into the user's file.
func (d *Document) Encode() []byte {
	e := encoder{line: 1}
	e.value(d.Root, d.top)
	return e.text
}

type encoder struct {
	text []byte
	line int
}

func (e *encoder) value(value any, at *position) {
	for ; e.line < at.line; e.line++ {
		e.text = append(e.text, '\n')
	}
	child := func(key string) *position { return cmp.Or(at.children[key], &position{}) }
	switch v := value.(type) {
	case map[string]any:
		byLine := func(a, b string) int { return cmp.Or(child(a).line-child(b).line, cmp.Compare(a, b)) }
		e.text = append(e.text, '{')
		for _, key := range sorting.Sorted(maps.Keys(v), byLine) {
			e.value(key, child(key))
			e.text = append(e.text, ':')
			e.value(v[key], child(key))
			e.text = append(e.text, ',')
		}
		e.text = append(bytes.TrimSuffix(e.text, []byte(",")), '}')
	case []any:
		e.text = append(e.text, '[')
		for i, item := range v {
			e.value(item, child(strconv.Itoa(i)))
			e.text = append(e.text, ',')
		}
		e.text = append(bytes.TrimSuffix(e.text, []byte(",")), ']')
	default:
		encoded, _ := json.Marshal(v) // every scalar of a document has an encoding
		e.text = append(e.text, encoded...)
	}
}
