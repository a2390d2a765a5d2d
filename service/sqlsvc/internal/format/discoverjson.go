package format

import (
	"cmp"
	"errors"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// flattenedLevels is how many levels of objects inside a document are split into columns.
const flattenedLevels = 2

// maxShapes bounds the memory of discovery. A column needs a shape for each key of its path.
const maxShapes = MaxColumns * (flattenedLevels + 2)

// shape summarizes the sample values at one path.
type shape struct {
	inference
	objects, arrays, scalars bool
	keys                     []string // in order of first appearance
	members                  map[string]*shape
	element                  *shape
}

func (s *shape) isObject() bool { return s != nil && len(s.keys) > 0 && !s.arrays && !s.scalars }
func (s *shape) isArray() bool  { return s.arrays && !s.objects && !s.scalars }

// jsonSampler infers columns from JSON documents.
type jsonSampler struct {
	scanner
	root     shape
	tuple    []inference // by position, of documents that are arrays of other values than objects
	shapes   int
	columns  []Column
	expanded bool
	warnings []string
}

// looksLikeJSON tells JSON, even if it is malformed, from log lines that start with a bracket.
func looksLikeJSON(text string) bool {
	s := scanner{text: text}
	i := s.nextDocument(0)
	if s.at(i) != '[' {
		// JSON below a comment or a title must not be split at its commas.
		_, second, _ := strings.Cut(text, "\n")
		return s.at(i) == '{' || strings.HasPrefix(strings.TrimPrefix(second, "["), `{"`)
	}
	if s.at(s.skipSpace(i+1)) == '{' {
		return true
	}
	if i = s.value(i, nil, 0); i == failed {
		return false
	}
	i = s.nextDocument(i)
	return i == len(text) || s.at(i) == '[' && s.value(i, nil, 0) != failed
}

func discoverJSON(samples []string, style Style) (*Discovery, error) {
	var s jsonSampler
	var fault string
	for _, s.text = range samples {
		for i := s.nextDocument(0); i < len(s.text); i = s.nextDocument(i) {
			start := i
			if i = s.document(i); i == failed {
				if fault == "" {
					fault = s.fault()
				}
				i = s.afterFault(start)
			}
		}
	}
	var optional []Column
	if style == Plain {
		s.columns, optional = s.plainColumns()
	} else {
		s.addMembers(&s.root, "$")
		nameColumns(s.columns)
	}
	if len(s.columns) == 0 {
		for i, f := range s.tuple {
			index := strconv.Itoa(i)
			c := Column{Name: "COL" + index, Mapping: "$[" + index + "]", Type: f.sqlType()}
			if style == Plain {
				c.Type, c.Inferred, s.warnings = f.wideType(), true, f.appendWarning(s.warnings, c.Name)
			}
			s.columns = append(s.columns, c)
		}
	}
	switch {
	case s.shapes > maxShapes, len(s.columns) > MaxColumns:
		return nil, errTooManyColumns
	case len(s.columns) == 0:
		return nil, errors.New(cmp.Or(fault, "the sampled JSON documents have no members"))
	}
	return newDiscovery(Schema{Format: JSON, RowPath: "$", Columns: s.columns, Optional: optional}, samples, s.warnings)
}

func (s *jsonSampler) document(i int) int {
	if s.at(i) != '[' {
		return s.observe(i, &s.root, 0)
	}
	if s.at(s.skipSpace(i+1)) == '{' {
		return s.elements(i+1, func(i int) int { return s.observe(i, &s.root, 0) })
	}
	index := 0
	return s.elements(i+1, func(i int) int {
		if index == len(s.tuple) {
			s.tuple = append(s.tuple, inference{})
		}
		position := shape{inference: s.tuple[index]}
		i = s.observe(i, &position, flattenedLevels+1)
		s.tuple[index], index = position.inference, min(index+1, MaxColumns)
		return i
	})
}

// observe adds the value at i to into, if it is valid.
func (s *jsonSampler) observe(i int, into *shape, level int) int {
	if s.value(i, nil, 0) == failed {
		return failed
	}
	t := s.ignored.token
	text, end := s.textOf(&t), t.end
	switch t.kind {
	case tokenNull:
		return end
	case tokenTrue, tokenFalse:
		into.add(value.Boolean, text)
	case tokenDecimal, tokenNumber:
		into.add(numberKind(text), text)
	case tokenASCII, tokenString:
		into.add(stringKind(text), text)
		end++ // the closing quote
	case tokenObject:
		into.add(value.VarChar, text)
		if into.objects = true; level <= flattenedLevels {
			s.observeMembers(t.start+1, into, level+1)
		}
	case tokenArray:
		into.add(value.VarChar, text)
		if into.arrays = true; level <= flattenedLevels {
			s.observeElements(t.start+1, into, level)
		}
	}
	into.scalars = into.scalars || !t.isContainer()
	return end
}

func (s *jsonSampler) observeMembers(i int, into *shape, level int) {
	if into.members == nil {
		into.members = map[string]*shape{}
	}
	for first := true; s.at(s.skipSpace(i)) != '}' && s.shapes <= maxShapes; first = false {
		var t token
		i = s.key(s.skipSpace(i), first, &t)
		key := s.textOf(&t)
		if into.members[key] == nil {
			into.members[key], into.keys = &shape{}, append(into.keys, key)
			s.shapes++
		}
		i = s.observe(i, into.members[key], level)
	}
}

func (s *jsonSampler) observeElements(i int, into *shape, level int) {
	if into.element == nil {
		into.element = &shape{}
	}
	s.elements(i, func(i int) int {
		if s.at(i) == '[' { // arrays of arrays are never expanded
			return s.observe(i, into.element, flattenedLevels+1)
		}
		return s.observe(i, into.element, level)
	})
}

// maxKeyBytes limits the key of a flattened object, which each of its columns repeats in its path.
const maxKeyBytes = 1024

func (s *jsonSampler) addMembers(object *shape, parent string) {
	for _, key := range object.keys {
		member, path, short := object.members[key], memberPath(parent, key), len(key) <= maxKeyBytes
		if member.isArray() {
			path += "[0:]"
		}
		switch {
		case short && member.isObject():
			s.addMembers(member, path)
		case short && member.isArray() && member.element.isObject() && !s.expanded:
			s.expanded = true
			s.addMembers(member.element, path)
		default:
			s.columns = append(s.columns, Column{Name: key, Mapping: path, Type: member.sqlType()})
		}
	}
}
