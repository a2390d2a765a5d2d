package format

import (
	"slices"
	"strconv"
	"strings"
)

// member is a JSON member that can become a column of a plain schema.
type member struct {
	Column
	keys     []string // from the top of the document
	optional bool
}

// plainColumns returns the columns that give one row per document, and the optional ones: objects as
// JSON text, and the members of the objects in arrays.
func (s *jsonSampler) plainColumns() (columns, optional []Column) {
	members := s.collect(nil, &s.root, "$", nil, false)
	nameMembers(members)
	for _, m := range members {
		if m.optional {
			optional = append(optional, m.Column)
		} else {
			columns = append(columns, m.Column)
		}
	}
	return columns, optional
}

func (s *jsonSampler) collect(members []member, object *shape, parent string, parentKeys []string, inArray bool) []member {
	for _, key := range object.keys {
		found, short := object.members[key], len(key) <= maxKeyBytes
		m := member{keys: append(slices.Clone(parentKeys), key), optional: inArray}
		m.Column = Column{Mapping: memberPath(parent, key), Type: found.wideType(), Inferred: true}
		switch {
		case short && found.isObject():
			m.optional = true
			members = s.collect(append(members, m), found, m.Mapping, m.keys, inArray)
		case short && found.isArray() && found.element.isObject() && !inArray:
			members = s.collect(append(members, m), found.element, m.Mapping+"[0:]", m.keys, true)
		default:
			members = append(members, m)
			s.warnings = found.appendWarning(s.warnings, m.Mapping)
		}
	}
	return members
}

// nameMembers gives a key's name to the member that is nearest to the top, and numbers the deeper
// ones. If several nested members are equally near, the name would be a guess, so all of them are
// named after their paths. Keys that differ only in case compete too, because a query ignores case.
func nameMembers(members []member) {
	type nearest struct {
		depth   int
		parents map[string]bool
	}
	fold := func(m *member) string { return strings.ToUpper(m.keys[len(m.keys)-1]) }
	byKey, byDepth := map[string]nearest{}, make([]*member, len(members))
	for i := range members {
		byDepth[i] = &members[i]
		members[i].Name = columnName(members[i].keys[len(members[i].keys)-1], i)
	}
	slices.SortStableFunc(byDepth, func(a, b *member) int { return len(a.keys) - len(b.keys) })
	wanted := map[string]bool{}
	for _, m := range byDepth {
		if _, seen := byKey[fold(m)]; !seen {
			byKey[fold(m)] = nearest{len(m.keys), map[string]bool{}}
		}
		if n := byKey[fold(m)]; n.depth == len(m.keys) {
			n.parents[strings.Join(m.keys[:n.depth-1], "\x00")] = true
		}
		wanted[strings.ToUpper(m.Name)] = true
	}
	taken := map[string]bool{}
	for i, m := range byDepth {
		n := byKey[fold(m)]
		yields := n.depth < len(m.keys)
		if len(n.parents) > 1 {
			m.Name = columnName(strings.Join(m.keys, "_"), i)
			yields = wanted[strings.ToUpper(m.Name)]
		}
		for base, number := m.Name, 0; yields || taken[m.Name]; number++ {
			m.Name = base + strconv.Itoa(number)
			yields = wanted[strings.ToUpper(m.Name)]
		}
		taken[m.Name] = true
	}
}

// ExpandedArray returns the path of the array for each of whose elements the column gives a row, or "".
func (c Column) ExpandedArray() string {
	steps, err := parsePath(c.Mapping)
	at := slices.Index(steps, step{index: allElements})
	if err != nil || at < 0 || at == len(steps)-1 {
		return ""
	}
	path := "$"
	for _, s := range steps[:at] {
		path = s.below(path)
	}
	return path
}
