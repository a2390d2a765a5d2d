package jq

import (
	"math"
	"slices"
	"unicode/utf8"
)

// location is where a value is within the input of path(f) or of an assignment. The input itself
// has a location without a parent.
type location struct {
	parent *location
	key    any
}

// child returns v as the member key of it.
func (it item) child(key, v any) item {
	if it.at == nil {
		return item{v: v}
	}
	return item{v, &location{it.at, key}}
}

// paths calls each with the path of every result of f.
func (m *machine) paths(f filter, e *env, in any, each func(path []any) error) error {
	return f(m, e, item{in, &location{}}, func(it item) error {
		if it.at == nil {
			return m.throw("Invalid path expression with result %s", m.excerpt(it.v, 29))
		}
		var path []any
		for at := it.at; at.parent != nil; at = at.parent {
			path = m.push(path, at.key)
		}
		slices.Reverse(path)
		return each(path)
	})
}

// iterate emits the elements of in, as .[] does.
func (m *machine) iterate(in item, out emit) error {
	values, err := m.elements(in.v)
	for i := 0; i < len(values) && err == nil; i++ {
		m.step(1)
		var key any
		if o, ok := in.v.(*object); ok && in.at != nil {
			key = o.keys[i]
		} else if in.at != nil {
			key = float64(i)
		}
		err = out(in.child(key, values[i]))
	}
	return err
}

// index returns v[key]. A slice's key is an object with start and end.
func (m *machine) index(v, key any) (any, error) {
	array, isArray := v.([]any)
	switch k := key.(type) {
	case string:
		if o, ok := v.(*object); ok {
			return m.get(o, k), nil
		}
		if v == nil {
			return nil, nil
		}
		return nil, m.throw("Cannot index %s with string \"%s\"", typeOf(v), k)
	case float64:
		if isArray || v == nil {
			return element(array, k), nil
		}
	case []any:
		if isArray {
			return m.indices(array, k), nil
		}
	case *object:
		if s, ok := v.(string); ok {
			return m.substring(s, k)
		}
		if isArray {
			from, to, err := m.bounds(k, len(array), "array")
			return array[from:to:to], err
		}
		if v == nil {
			return nil, nil
		}
	}
	return nil, m.throw("Cannot index %s with %s", typeOf(v), typeOf(key))
}

func element(array []any, i float64) any {
	if i < 0 {
		i += float64(len(array))
	}
	if i < 0 || i >= float64(len(array)) || i != math.Trunc(i) {
		return nil
	}
	return array[int(i)]
}

func (m *machine) substring(s string, slice *object) (any, error) {
	m.step(len(s) / 8)
	from, to, err := m.bounds(slice, utf8.RuneCountInString(s), "string")
	s = s[byteOffset(s, from):]
	return s[:byteOffset(s, to-from)], err
}

func byteOffset(s string, runes int) int {
	for i := range s {
		if runes == 0 {
			return i
		}
		runes--
	}
	return len(s)
}

// bounds resolves a slice of something with n elements.
func (m *machine) bounds(slice *object, n int, kind string) (from, to int, err error) {
	ends := [2]float64{0, float64(n)}
	for i, name := range [2]string{"start", "end"} {
		v := m.get(slice, name)
		f, ok := v.(float64)
		if !ok && (v != nil || m.find(slice, name) < 0) {
			return 0, 0, m.throw("Start and end indices of an %s slice must be numbers", kind)
		}
		if f < 0 {
			f += float64(n)
		}
		if ok && !math.IsNaN(f) {
			ends[i] = max(0, min(f, float64(n)))
		}
	}
	return int(ends[0]), int(math.Ceil(max(ends[0], ends[1]))), nil
}

func (m *machine) indices(array, sub []any) (found []any) {
	for i := 0; len(sub) > 0 && i+len(sub) <= len(array); i++ {
		if slices.EqualFunc(array[i:i+len(sub)], sub, m.equal) {
			found = m.push(found, float64(i))
		}
	}
	return found
}

func (m *machine) getPath(v any, path []any) (_ any, err error) {
	for i := 0; i < len(path) && err == nil; i++ {
		m.step(1)
		v, err = m.index(v, path[i])
	}
	return v, err
}

func (m *machine) setPath(v any, path []any, to any) (any, error) {
	if len(path) == 0 {
		return to, nil
	}
	m.enter()
	defer m.leave()
	inner, err := m.index(v, path[0])
	if err == nil {
		inner, err = m.setPath(inner, path[1:], to)
	}
	if err != nil {
		return nil, err
	}
	return m.set(v, path[0], inner)
}

// set returns a copy of v with v[key] replaced.
func (m *machine) set(v, key, to any) (any, error) {
	array, isArray := v.([]any)
	switch k := key.(type) {
	case string:
		if o, ok := v.(*object); ok {
			o = m.clone(o)
			m.put(o, k, to)
			return o, nil
		}
		if v == nil {
			return m.newObject(k, to), nil
		}
	case float64:
		if isArray || v == nil {
			return m.setElement(array, toInt(k), to)
		}
	case *object:
		if isArray || v == nil {
			return m.setSlice(array, k, to)
		}
	}
	return nil, m.throw("Cannot update field at %s index of %s", typeOf(key), typeOf(v))
}

func (m *machine) setElement(array []any, i int, to any) (any, error) {
	if i < 0 {
		i += len(array)
	}
	if i < 0 {
		return nil, m.throw("Out of bounds negative array index")
	}
	n := max(len(array), min(i, maxBytes)+1)
	m.alloc(n * (elementBytes / 2))
	out := make([]any, n)
	copy(out, array)
	out[i] = to
	return out, nil
}

func (m *machine) setSlice(array []any, slice *object, to any) (any, error) {
	from, end, err := m.bounds(slice, len(array), "array")
	if err != nil {
		return nil, err
	}
	if _, ok := to.([]any); !ok {
		return nil, m.throw("A slice of an array can only be assigned another array")
	}
	return m.sum([]any{array[:from], to, array[end:]})
}

func (m *machine) deletePaths(v, list any) (any, error) {
	all, ok := list.([]any)
	if !ok {
		return nil, m.throw("Paths must be specified as an array")
	}
	all = m.push(nil, all...)
	slices.SortStableFunc(all, m.compare)
	paths := make([][]any, len(all))
	for i := range all {
		if paths[i], ok = all[i].([]any); !ok {
			return nil, m.throw("Path must be specified as array, not %s", typeOf(all[i]))
		}
	}
	switch {
	case len(paths) == 0:
		return v, nil
	case len(paths[0]) == 0:
		return nil, nil
	}
	return m.deleteSorted(v, paths, 0)
}

// deleteSorted deletes sorted paths, whose first depth keys lead to v.
func (m *machine) deleteSorted(v any, paths [][]any, depth int) (any, error) {
	m.enter()
	defer m.leave()
	var keys []any
	for len(paths) > 0 {
		key, n := paths[0][depth], 1
		for n < len(paths) && m.equal(paths[n][depth], key) {
			n++
		}
		group := paths[:n]
		if paths = paths[n:]; len(group[0]) == depth+1 {
			keys = append(keys, key)
			continue
		}
		inner, err := m.index(v, key)
		if err == nil && inner != nil {
			if inner, err = m.deleteSorted(inner, group, depth+1); err == nil {
				v, err = m.set(v, key, inner)
			}
		}
		if err != nil {
			return nil, err
		}
	}
	if v == nil || len(keys) == 0 {
		return v, nil
	}
	switch v := v.(type) {
	case []any:
		return m.deleteElements(v, keys)
	case *object:
		return m.deleteMembers(v, keys)
	}
	return nil, m.throw("Cannot delete fields from %s", typeOf(v))
}

func (m *machine) deleteElements(array, keys []any) (any, error) {
	m.alloc(len(array))
	gone := make([]bool, len(array))
	for _, key := range keys {
		var from, to int
		switch k := key.(type) {
		case float64:
			if from = toInt(k); k < 0 {
				from += len(array)
			}
			to = from + 1
		case *object:
			var err error
			if from, to, err = m.bounds(k, len(array), "array"); err != nil {
				return nil, err
			}
		default:
			return nil, m.throw("Cannot delete %s element of array", typeOf(key))
		}
		m.scan(to - from)
		for i := max(from, 0); i < min(to, len(array)); i++ {
			gone[i] = true
		}
	}
	var rest []any
	for i, v := range array {
		if !gone[i] {
			rest = m.push(rest, v)
		}
	}
	return rest, nil
}

func (m *machine) deleteMembers(o *object, keys []any) (any, error) {
	m.alloc(len(o.keys))
	gone := make([]bool, len(o.keys))
	for _, key := range keys {
		name, ok := key.(string)
		if !ok {
			return nil, m.throw("Cannot delete %s field of object", typeOf(key))
		}
		if i := m.find(o, name); i >= 0 {
			gone[i] = true
		}
	}
	rest := m.newObject()
	for i, key := range o.keys {
		if !gone[i] {
			m.put(rest, key, o.values[i])
		}
	}
	return rest, nil
}
