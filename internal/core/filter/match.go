package filter

import (
	"bytes"
	"math"
	"slices"
)

// matcher holds the state of matching one stored record.
type matcher struct {
	// work may exceed maxWork by one step, such as a pass over the data. From then on, results mean nothing.
	work, maxWork int

	data           []byte
	checked, valid bool // whether data has been validated, and the result
}

// Match reports whether a record passes. metadata must be a valid JSON object. data can be anything,
// but no condition on it holds unless it is JSON.
func (f *Filter) Match(metadata, data []byte) bool {
	m := matcher{data: data, maxWork: math.MaxInt}
	return slices.ContainsFunc(f.patterns, func(p *pattern) bool {
		return p.holds(func(f *field) bool {
			if f.name == dataField {
				return m.matchData(f.nested)
			}
			return m.matchField(f, metadata, "")
		})
	})
}

func (p *pattern) holds(test func(*field) bool) bool {
	for i := range p.fields {
		if !test(&p.fields[i]) {
			return false
		}
	}
	return p.alternatives == nil || slices.ContainsFunc(p.alternatives, func(a *pattern) bool { return a.holds(test) })
}

func (m *matcher) exhausted() bool { return m.work > m.maxWork }

func (m *matcher) matchData(p *pattern) bool {
	if !m.checked {
		m.checked, m.valid = true, validJSON(m.data)
		m.work += validationWork(m.data)
	}
	return m.valid && m.matchValue(p, trimSpace(m.data))
}

func (m *matcher) matchObject(p *pattern, object []byte, prefix string) bool {
	return p.holds(func(f *field) bool { return !m.exhausted() && m.matchField(f, object, prefix) })
}

// matchValue matches an object, or any one object in an array. In other values every field is absent.
func (m *matcher) matchValue(p *pattern, value []byte) bool {
	if len(value) > 0 && value[0] == '{' { // saves a pass
		return m.matchObject(p, value, "")
	}
	m.work += passWork(value)
	found := false
	for element := range elements(value) {
		if m.work += valueWork; element[0] == '{' {
			if found = true; m.exhausted() || m.matchObject(p, element, "") {
				return true
			}
		}
	}
	return !found && m.matchObject(p, nil, "")
}

// matchField tests the member prefix+f.name. The prefix makes {"a.b": 1} equivalent to {"a": {"b": 1}}.
func (m *matcher) matchField(f *field, object []byte, prefix string) bool {
	var value []byte
	want, dotted := prefix+f.name, false
	m.work += passWork(object) + valueWork + len(want)/2
	for name, v := range members(object) {
		m.work += valueWork
		if m.chargeEscapes(name); m.exhausted() {
			return false
		}
		switch name = unquote(name); {
		case len(name) < len(want) || string(name[:len(want)]) != want:
		case len(name) == len(want):
			value = v
		case name[len(want)] == '.':
			dotted = true
		}
	}
	if f.nested != nil {
		return dotted && m.matchObject(f.nested, object, want+".") || (value != nil || !dotted) && m.matchValue(f.nested, value)
	}
	m.work += passWork(value)
	found := false
	for element := range elements(value) {
		if m.work += valueWork; element[0] != '{' {
			if found = true; m.exhausted() || m.matchScalar(f.rules, m.scalar(element, f.onNumbers)) {
				return true
			}
		}
	}
	return !found && f.ifAbsent
}

// scalar decodes a value. It parses a number only if parse is set.
func (m *matcher) scalar(value []byte, parse bool) scalar {
	m.chargeEscapes(value)
	s := scanScalar(value)
	if !parse || !s.isNumber {
		return s
	}
	m.work += numberWork(s.text)
	return s.parsed()
}

func (m *matcher) chargeEscapes(value []byte) {
	if bytes.IndexByte(value, '\\') >= 0 {
		m.work += unescapeWork(value)
	}
}

func (m *matcher) matchScalar(rules []rule, s scalar) bool {
	for _, r := range rules {
		if m.work += r.work(s); m.exhausted() || r.test(s) {
			return true
		}
	}
	return false
}
