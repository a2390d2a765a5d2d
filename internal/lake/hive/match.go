package hive

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"
)

// matcher assigns the members of a JSON object to the fields of one struct.
type matcher struct {
	reading *Reading
	byKey   map[string][]candidate // by folded key; several fields can read one key
	picks   []pick                 // by field, reused for every object
	nested  []*matcher             // by field; nil unless it is a struct

	// Objects tend to repeat their keys in the same order. expected holds, by field, the candidate that
	// followed it last time, if that is the only one for its key. latest is the field that was offered last.
	expected []*candidate
	latest   int
}

// candidate is a key that a field reads.
type candidate struct {
	field int
	key   string
	best  fit // the fit of a key that is spelled exactly so
}

// fit is how well a key matches a field. Each field takes the member that fits best.
type fit uint8

const (
	noFit      fit = iota
	wrongCase      // differs in case, although case matters
	loose          // differs in case or dots, which the options allow
	equivalent     // another spelling of the field's name
	exact
)

type pick struct {
	key, value raw
	fit        fit
	rival      raw  // another key that fits equally well and has another value
	matched    bool // the field's own matcher has picked the members of value
}

func newMatcher(fields []Field, how *Reading, top bool) *matcher {
	m := &matcher{reading: how, byKey: map[string][]candidate{}, picks: make([]pick, len(fields))}
	m.nested = make([]*matcher, len(fields))
	m.expected = make([]*candidate, max(1, len(fields)))
	mappings := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(how.Keys)) {
		mappings[strings.ToLower(bare(name))] = how.Keys[name]
	}
	for i, f := range fields {
		name := cmp.Or(f.spelling, f.Name)
		lower := strings.ToLower(bare(name))
		key, mapped := how.Keys[name]
		if !mapped {
			key, mapped = mappings[lower]
		}
		joined := joinedName(f, fields)
		if !mapped && joined != "" {
			key, mapped = mappings[joined]
		}
		if !mapped {
			m.add(candidate{i, name, exact}, candidate{i, bare(name), equivalent})
			if how.OpenX {
				m.add(candidate{i, lower, equivalent}) // the name as AWS Glue stores it
			}
			if joined != "" {
				m.add(candidate{i, joined, equivalent})
			}
			continue
		}
		// OpenX applies a mapping at every depth. A nested field may share its name with the
		// mapped column by chance, so it reads its own name too.
		m.add(candidate{i, key, exact})
		if !top {
			m.add(candidate{i, name, equivalent})
		}
	}
	return m
}

// joinedName returns the name of a struct's field without its white space, as the first release
// matched it. It returns "" if that is the name of f itself or of another field.
func joinedName(f Field, all []Field) string {
	joined := strings.ToLower(strings.Join(strings.Fields(f.spelling), ""))
	if joined == "" || joined == f.Name || slices.ContainsFunc(all, func(o Field) bool { return o.Name == joined }) {
		return ""
	}
	return joined
}

// bare removes the quotes that DDL leaves around a name, and the invisible characters that come
// with a file or pasted text: white space, a byte-order mark, a zero-width space.
func bare(name string) string {
	name = strings.TrimFunc(name, func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) })
	if inner, rest, ok := cutQuoted(name); ok && rest == "" {
		return inner
	}
	if last := len(name) - 1; last > 1 && (name[0] == '\'' && name[last] == '\'' || name[0] == '[' && name[last] == ']') {
		return name[1:last]
	}
	return name
}

func (m *matcher) add(candidates ...candidate) {
	for _, c := range candidates {
		folded := m.undot(strings.ToLower(c.key))
		if !slices.ContainsFunc(m.byKey[folded], func(o candidate) bool { return o.field == c.field && o.key == c.key }) {
			m.byKey[folded] = append(m.byKey[folded], c)
		}
	}
}

func (m *matcher) undot(key string) string {
	if m.reading.DotsInKeys {
		return strings.ReplaceAll(key, ".", "_")
	}
	return key
}

func (m *matcher) fit(c candidate, key []byte) fit {
	switch {
	case string(key) == c.key:
		return c.best
	case !m.reading.CaseSensitive || m.undot(string(key)) == m.undot(c.key):
		return loose
	}
	return wrongCase
}

// match fills m.picks from an object, or by position from an array.
func (m *matcher) match(v raw) error {
	if v.isObject() {
		_, err := m.matchObject(v, 0)
		return err
	}
	clear(m.picks)
	i := 0
	for _, value := range v.items() {
		if i == len(m.picks) {
			return fmt.Errorf("the list has more elements than the %d fields of the struct", len(m.picks))
		}
		m.picks[i] = pick{value: value, fit: exact}
		i++
	}
	return nil
}

// cutAndMatch is cut for data that starts with a value. If that is an object, the same pass fills m.picks.
func (m *matcher) cutAndMatch(data []byte) (v raw, rest []byte, err error) {
	if !raw(data).isObject() {
		return cut(data, 0)
	}
	rest, err = m.matchObject(data, 0)
	return data[:len(data)-len(rest)], rest, err
}

// matchObject is walk for an object, and fills m.picks. It fills those of nested structs in the same pass
// wherever their keys are the expected ones, so that their text is not scanned twice.
func (m *matcher) matchObject(b []byte, depth int) (rest []byte, err error) {
	clear(m.picks)
	if b = skipSpace(b[1:]); len(b) > 0 && b[0] == '}' {
		return b[1:], nil
	}
	for {
		if b, err = m.matchMember(skipSpace(b), depth+1); err != nil {
			return nil, err
		}
		switch b = skipSpace(b); {
		case len(b) > 0 && b[0] == '}':
			return b[1:], nil
		case len(b) == 0 || b[0] != ',':
			return nil, unexpected(b, "a comma or }")
		}
		b = b[1:]
	}
}

// matchMember offers the member that b starts with, whose value is at that depth.
func (m *matcher) matchMember(b []byte, depth int) (rest []byte, err error) {
	key, b, err := cutKey(b)
	if err != nil {
		return nil, err
	}
	var value raw
	c := m.expected[m.latest]
	if c == nil || string(key[1:len(key)-1]) != c.key || m.picks[c.field].fit != noFit {
		if value, rest, err = cut(b, depth); err == nil {
			m.lookUp(key, value)
		}
		return rest, err
	}
	p, nested := &m.picks[c.field], m.nested[c.field]
	if b = skipSpace(b); nested != nil && len(b) > 0 && raw(b).isObject() && depth < maxNesting {
		rest, err = nested.matchObject(b, depth)
		value, p.matched = b[:len(b)-len(rest)], true
	} else {
		value, rest, err = cut(b, depth)
	}
	p.key, p.value, p.fit = key, value, c.best
	m.latest = c.field
	return rest, err
}

// lookUp offers a member to every field that may read its key.
func (m *matcher) lookUp(key, value raw) {
	name := key.bytes()
	candidates, ok := m.byKey[string(name)]
	if !ok {
		candidates = m.byKey[m.undot(strings.ToLower(string(name)))]
	}
	if len(candidates) == 1 && string(name) == candidates[0].key && string(name) == string(key[1:len(key)-1]) {
		m.expected[m.latest] = &candidates[0]
		m.latest = candidates[0].field
	}
	best := noFit
	for _, c := range candidates {
		best = max(best, m.fit(c, name))
	}
	for _, c := range candidates {
		next, old := pick{key: key, value: value, fit: m.fit(c, name)}, &m.picks[c.field]
		// Where case matters, a key that is spelled for one field is not offered to its namesakes.
		if m.reading.CaseSensitive && next.fit < best && (next.fit == wrongCase || next.fit == equivalent) {
			continue
		}
		if next.fit == old.fit {
			if next.rival = old.rival; next.contradicts(old) {
				next.rival = old.key
			}
		}
		if next.beats(old) {
			*old = next
		}
	}
}

// contradicts reports whether two different keys have different values other than null.
func (p *pick) contradicts(old *pick) bool {
	return !p.value.isNull() && !old.value.isNull() && string(p.value) != string(old.value) && p.key.text() != old.key.text()
}

// beats reports whether p replaces old. Of two keys that fit equally the later wins, but a null
// does not hide a value under another accepted spelling.
func (p *pick) beats(old *pick) bool {
	if p.fit > wrongCase && old.fit > wrongCase && string(p.key) != string(old.key) && p.value.isNull() != old.value.isNull() {
		return old.value.isNull()
	}
	return p.fit >= old.fit
}

// check rejects a value that only a key in the wrong case supplies, if the user has asked OpenX
// to distinguish case. The key may or may not mean this field, so both the value and NULL could
// be wrong. Without OpenX, as for Iceberg, case only decides between keys, and the value is used.
// It also rejects a choice between two keys that only their order would decide.
func (m *matcher) check(p *pick) error {
	if p.rival != nil {
		return fmt.Errorf("the keys %.100s and %.100s both match it and have different values; spell one of them as the name", p.rival, p.key)
	}
	if p.fit == wrongCase && m.reading.OpenX && !p.value.isNull() {
		return fmt.Errorf("the key %.100s differs in case and CaseInsensitive is false; spell the name as the key, or map it in ColumnToJsonKeyMappings", p.key)
	}
	return nil
}
