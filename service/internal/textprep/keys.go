package textprep

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
)

// AnyDepth selects the keys of all objects, however deeply they are nested. Depth 1 is the records themselves.
const AnyDepth = math.MaxInt

const maxTwins = 1000

// Twins collects JSON keys that one object has in several letter cases, such as t and T. They name
// different values, so they cannot share a column. The zero value is ready for use.
type Twins struct{ keys map[string]bool }

// Find adds the twins in JSON text, down to a depth.
func (t *Twins) Find(text []byte, depth int) error {
	type object struct {
		start     int
		spellings map[string]string // by the key in lower case
	}
	var open []object // by depth
	eachKey(text, depth, func(k key) {
		for len(open) < k.depth {
			open = append(open, object{-1, map[string]string{}})
		}
		o := &open[k.depth-1]
		if o.start != k.object {
			o.start = k.object
			clear(o.spellings)
		}
		lower := strings.ToLower(k.name)
		if other, found := o.spellings[lower]; !found {
			o.spellings[lower] = k.name
		} else if other != k.name && len(t.keys) <= maxTwins {
			if t.keys == nil {
				t.keys = map[string]bool{}
			}
			t.keys[other], t.keys[k.name] = true, true
		}
	})
	if len(t.keys) > maxTwins {
		return fmt.Errorf("more than %d keys differ from others only in letter case", maxTwins)
	}
	return nil
}

// Keys returns the twins in sorted order.
func (t *Twins) Keys() []string { return slices.Sorted(maps.Keys(t.keys)) }

// TwinNames returns a column name for each twin. A key in lower case keeps its name, and the others get
// the first suffix from _2 on that is not taken. It adds the new names to taken.
func TwinNames(twins []string, taken map[string]bool) map[string]string {
	names := map[string]string{}
	for _, key := range slices.Sorted(slices.Values(twins)) {
		lower := strings.ToLower(key)
		name := lower
		for n := 2; key != lower && (name == lower || taken[name]); n++ {
			name = fmt.Sprint(lower, "_", n)
		}
		names[key], taken[name] = name, true
	}
	return names
}

// CheckTwinMentions returns an error if a query spells a name like a twin whose column has another name. SQL
// ignores letter case, so the query would get the other twin. columns has the column name of each twin.
func CheckTwinMentions(mentioned []string, columns map[string]string) error {
	for _, name := range mentioned {
		if column, lower := columns[name], strings.ToLower(name); column != "" && name != lower && column != lower {
			return fmt.Errorf("the key %.100q is column %s, because another key differs from it only in letter case, and SQL names ignore case", name, column)
		}
	}
	return nil
}

// RenameKeys returns a copy of JSON text in which the keys down to a depth have new names.
func RenameKeys(text []byte, depth int, names map[string]string) (renamed []byte) {
	copied := 0
	eachKey(text, depth, func(k key) {
		if name, ok := names[k.name]; ok {
			quoted, _ := json.Marshal(name) // a string always encodes
			renamed, copied = append(append(renamed, text[copied:k.start]...), quoted...), k.end
		}
	})
	return append(renamed, text[copied:]...)
}

// DropRepeatedKeys returns valid JSON text in which each object has only the last of the members with one key.
func DropRepeatedKeys(text []byte) []byte {
	type member struct {
		object int
		name   string
	}
	starts, latest := map[member]int{}, map[int]int{} // of the last key with a name, and of the last key in an object
	next := map[int]int{}                             // the start of the key that follows a key in its object
	var dropped []int
	eachKey(text, AnyDepth, func(k key) {
		if start, found := starts[member{k.object, k.name}]; found {
			dropped = append(dropped, start)
		}
		next[latest[k.object]] = k.start
		starts[member{k.object, k.name}], latest[k.object] = k.start, k.start
	})
	if dropped == nil {
		return text
	}
	slices.Sort(dropped)
	var kept []byte
	copied := 0
	for _, start := range dropped {
		if start >= copied { // otherwise it is inside a dropped member
			kept, copied = append(kept, text[copied:start]...), next[start]
		}
	}
	return append(kept, text[copied:]...)
}

type key struct {
	name       string
	depth      int
	object     int // the offset of the object that has the key
	start, end int // with the quotes
}

// eachKey visits the keys in JSON text, which may be malformed or cut off.
func eachKey(text []byte, depth int, visit func(key)) {
	const deepest = 1000 // no column has a field this deep
	var objects []int
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '{':
			objects = append(objects, i)
		case '}':
			objects = objects[:max(0, len(objects)-1)]
		case '"':
			start, escapes := i, false
			for i++; i < len(text) && text[i] != '"'; i++ {
				if text[i] == '\\' {
					i, escapes = i+1, true
				}
			}
			if i >= len(text) || len(objects) == 0 || len(objects) > min(depth, deepest) ||
				!bytes.HasPrefix(bytes.TrimLeft(text[i+1:], " \t\r\n"), []byte(":")) {
				continue
			}
			name := string(text[start+1 : i])
			if !escapes || json.Unmarshal(text[start:i+1], &name) == nil {
				visit(key{name, len(objects), objects[len(objects)-1], start, i + 1})
			}
		}
	}
}
