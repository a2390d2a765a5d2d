//go:build release

package release

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"
)

// document is a JSON value flattened into its leaves, by path.
type document map[string]any

// add flattens the JSON encoding of value under name.
func (d document) add(t testing.TB, name string, value any) {
	t.Helper()
	text, err := json.Marshal(value)
	check(t, err)
	decoder := json.NewDecoder(strings.NewReader(string(text)))
	decoder.UseNumber()
	var decoded any
	check(t, decoder.Decode(&decoded))
	d.flatten(name, decoded)
}

func (d document) flatten(path string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for name, member := range value {
			d.flatten(path+"."+name, member)
		}
	case []any:
		d[path+".length"] = json.Number(strconv.Itoa(len(value)))
		for i, element := range value {
			d.flatten(fmt.Sprintf("%s[%d]", path, i), element)
		}
	default:
		d[path] = value
	}
}

// types returns a document that has the type of each value in its place.
func (d document) types() document {
	types := document{}
	for path, value := range d {
		types[path] = fmt.Sprintf("%T", value)
	}
	return types
}

// diffDocuments reports the values of old that new lacks or changes. New may
// have additional members, but no additional array elements.
func diffDocuments(old, new document) (found breaks) {
	for path, was := range old {
		if is, ok := new[path]; !ok {
			found.addf("%s: missing, was %v", path, was)
		} else if is != was {
			found.addf("%s: changed from %v to %v", path, was, is)
		}
	}
	return found
}

func TestDocumentsFindPlantedBreaks(t *testing.T) {
	t.Parallel()
	const old = `{"name": "a", "shards": [{"next": 9007199254740993}]}`
	parse := func(text string) document {
		d := document{}
		d.add(t, "out", json.RawMessage(text))
		return d
	}
	for _, c := range []struct{ name, from, to, want, wantOfTypes string }{
		{"member added", `"a",`, `"a", "more": 1,`, "", ""},
		{"member renamed", `"name"`, `"id"`, "out.name: missing", "out.name: missing"},
		{"large number changed", "993", "992", "out.shards[0].next: changed", ""},
		{"type changed", "9007199254740993", `"9007199254740993"`, "out.shards[0].next: changed", "from json.Number to string"},
		{"element added", "}]", "}, {}]", "out.shards.length: changed from 1 to 2", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			was, is := parse(old), parse(strings.Replace(old, c.from, c.to, 1))
			diffDocuments(was, is).want(t, c.want)
			diffDocuments(was.types(), is.types()).want(t, c.wantOfTypes)
		})
	}
}
