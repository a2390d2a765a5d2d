package jq

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

// A value is nil, a bool, a float64, a string of valid UTF-8, a []any or an *object. Values are
// shared, and never change once their creator has passed them on.

// object keeps its members in the order of insertion.
type object struct {
	keys   []string
	values []any
	index  map[string]int // built on demand for large objects
}

func (m *machine) find(o *object, key string) int {
	const linear = 16
	if len(o.keys) <= linear {
		m.scan(len(key) * len(o.keys))
		return slices.Index(o.keys, key)
	}
	if o.index == nil {
		m.alloc(len(o.keys) * memberBytes)
		o.index = make(map[string]int, len(o.keys))
		for i, k := range o.keys {
			m.scan(len(k))
			o.index[k] = i
		}
	}
	m.scan(len(key))
	if i, ok := o.index[key]; ok {
		return i
	}
	return -1
}

func (m *machine) get(o *object, key string) any {
	if i := m.find(o, key); i >= 0 {
		return o.values[i]
	}
	return nil
}

// put changes an object that is not shared yet.
func (m *machine) put(o *object, key string, v any) {
	if i := m.find(o, key); i >= 0 {
		o.values[i] = v
		return
	}
	m.alloc(memberBytes)
	if o.index != nil {
		m.alloc(memberBytes)
		o.index[key] = len(o.keys)
	}
	o.keys, o.values = append(o.keys, key), append(o.values, v)
}

// newObject returns an object of alternating keys and values.
func (m *machine) newObject(members ...any) *object {
	m.alloc(memberBytes + elementBytes)
	o := &object{}
	for i := 0; i < len(members); i += 2 {
		key, _ := members[i].(string)
		m.put(o, key, members[i+1])
	}
	return o
}

func (m *machine) clone(o *object) *object {
	m.alloc((len(o.keys) + 2) * elementBytes)
	return &object{keys: slices.Clip(o.keys), values: slices.Clone(o.values)}
}

// push appends to an array that is not shared yet.
func (m *machine) push(a []any, v ...any) []any {
	m.alloc(len(v) * elementBytes)
	return append(a, v...)
}

func (m *machine) sortedKeys(o *object) []string {
	m.alloc(len(o.keys) * elementBytes / 2)
	keys := slices.Clone(o.keys)
	slices.SortFunc(keys, m.compareStrings)
	return keys
}

// elements returns what .[] yields.
func (m *machine) elements(v any) ([]any, error) {
	switch v := v.(type) {
	case []any:
		return v, nil
	case *object:
		return v.values, nil
	}
	return nil, m.throw("Cannot iterate over %s", m.describe(v))
}

func truthy(v any) bool { return v != nil && v != false }

// rank orders the kinds of values as jq sorts them.
func rank(v any) int {
	switch v := v.(type) {
	case nil:
		return 0
	case bool:
		if v {
			return 2
		}
		return 1
	case float64:
		return 3
	case string:
		return 4
	case []any:
		return 5
	}
	return 6
}

func typeOf(v any) string {
	return [...]string{"null", "boolean", "boolean", "number", "string", "array", "object"}[rank(v)]
}

// both returns a and b if both have type T.
func both[T any](a, b any) (x, y T, ok bool) {
	x, okA := a.(T)
	y, okB := b.(T)
	return x, y, okA && okB
}

func (m *machine) compareStrings(a, b string) int {
	m.scan(min(len(a), len(b)))
	return strings.Compare(a, b)
}

func (m *machine) compare(a, b any) int {
	m.enter()
	defer m.leave()
	if x, y, ok := both[float64](a, b); ok {
		if math.IsNaN(x) {
			return -1 // less than every number, itself included
		}
		return cmp.Compare(x, y)
	}
	if x, y, ok := both[string](a, b); ok {
		return m.compareStrings(x, y)
	}
	if x, y, ok := both[[]any](a, b); ok {
		return slices.CompareFunc(x, y, m.compare)
	}
	if x, y, ok := both[*object](a, b); ok {
		keys := m.sortedKeys(x)
		order := slices.CompareFunc(keys, m.sortedKeys(y), m.compareStrings)
		for i := 0; order == 0 && i < len(keys); i++ {
			order = m.compare(m.get(x, keys[i]), m.get(y, keys[i]))
		}
		return order
	}
	return cmp.Compare(rank(a), rank(b))
}

func (m *machine) equal(a, b any) bool { return m.compare(a, b) == 0 }

func (m *machine) contains(a, b any) bool {
	m.enter()
	defer m.leave()
	if x, y, ok := both[string](a, b); ok {
		return m.search(x, y) >= 0
	}
	if x, y, ok := both[[]any](a, b); ok {
		return !slices.ContainsFunc(y, func(wanted any) bool {
			return !slices.ContainsFunc(x, func(v any) bool { return m.contains(v, wanted) })
		})
	}
	if x, y, ok := both[*object](a, b); ok {
		for i, key := range y.keys {
			if at := m.find(x, key); at < 0 || !m.contains(x.values[at], y.values[i]) {
				return false
			}
		}
		return true
	}
	return m.equal(a, b)
}

// search is strings.Index, whose worst case is the product of the lengths.
func (m *machine) search(s, sub string) int {
	const short = 32
	head := sub[:min(len(sub), short)]
	for from := 0; len(s)-from >= len(sub); from++ {
		i := strings.Index(s[from:], head)
		if i < 0 {
			m.scan(len(s) - from)
			break
		}
		m.scan(i + len(sub))
		if from += i; strings.HasPrefix(s[from:], sub) {
			return from
		}
	}
	return -1
}

// export converts a value to the types of encoding/json.
func (m *machine) export(v any) any {
	m.enter()
	defer m.leave()
	switch v := v.(type) {
	case string:
		m.alloc(len(v))
		return strings.Clone(v) // a key must not keep its whole record in memory
	case []any:
		m.alloc((len(v) + 1) * elementBytes)
		out := make([]any, len(v))
		for i := range v {
			out[i] = m.export(v[i])
		}
		return out
	case *object:
		m.alloc((len(v.keys) + 5) * memberBytes)
		out := make(map[string]any, len(v.keys))
		for i, key := range v.keys {
			m.alloc(len(key))
			out[strings.Clone(key)] = m.export(v.values[i])
		}
		return out
	}
	return v
}

// toInt converts as C does on x86-64, where a value out of range becomes the smallest int.
func toInt(f float64) int {
	if !(f > math.MinInt32 && f < math.MaxInt32+1) {
		return math.MinInt32
	}
	return int(f)
}

func toInt64(f float64) int64 {
	if !(f > math.MinInt64 && f < math.MaxInt64) {
		return math.MinInt64
	}
	return int64(f)
}
