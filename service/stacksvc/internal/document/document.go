// Package document reads the JSON or YAML text of a template into plain values, and remembers their lines.
//
// A value is a map[string]any, []any, string, json.Number, bool or nil. YAML's short forms of the intrinsic
// functions, such as !Ref, become the long ones.
package document

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"

	"github.com/runnel-io/runnel/internal/lib/textfile"
)

// Limits of a document. Aliases count as what they expand to.
const (
	MaxBytes  = 1 << 20
	MaxDepth  = 64
	MaxValues = 100_000

	maxExpandedBytes = 2 * MaxBytes
)

// Document is a parsed template.
type Document struct {
	Text string // in UTF-8, with line feeds
	Root map[string]any
	top  *position
}

// position is the line of a value. The keys of a list's children are decimal indexes.
type position struct {
	line     int
	children map[string]*position
}

func (p *position) add(key string, child *position) {
	if p.children == nil {
		p.children = map[string]*position{}
	}
	p.children[key] = child
}

// Line returns the line of the value at path or, if there is none, of its nearest ancestor.
func (d *Document) Line(path ...string) int {
	at := d.top
	for _, key := range path {
		if at.children[key] == nil {
			break
		}
		at = at.children[key]
	}
	return at.line
}

// Parse reads a document in any encoding that package textfile accepts. Its errors name the line.
func Parse(source []byte) (*Document, error) {
	text, err := textfile.ReadAll(bytes.NewReader(source), MaxBytes)
	if err == nil {
		err = textfile.CheckUTF8(text)
	}
	if err != nil {
		return nil, err
	}
	parse := parseYAML
	if json.Valid(text) {
		parse = parseJSON // YAML rejects some of JSON's escapes and tabs
	}
	value, top, err := parse(text)
	if err != nil {
		if bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")) {
			err = cmp.Or(textfile.CheckJSON(text), err)
		}
		return nil, err
	}
	root, ok := value.(map[string]any)
	if !ok {
		return nil, errorAt(top.line, "a template must be a JSON object or a YAML mapping")
	}
	return &Document{Text: string(text), Root: root, top: top}, nil
}

func errorAt(line int, format string, args ...any) error {
	return &textfile.Error{Line: line, Err: fmt.Errorf(format, args...)}
}

// budget counts what a document has expanded to.
type budget struct{ values, size int }

func (b *budget) spend(line, depth, size int) error {
	b.values, b.size = b.values+1, b.size+size
	switch {
	case depth > MaxDepth:
		return errorAt(line, "values are nested more than %d levels deep", MaxDepth)
	case b.values > MaxValues || b.size > maxExpandedBytes:
		return errorAt(line, "the template expands to more than %d values or %d MiB", MaxValues, maxExpandedBytes>>20)
	}
	return nil
}

// setMember rejects a repeated key, unless the repetition changes nothing.
func setMember(object map[string]any, key string, value any, line int) error {
	if earlier, repeated := object[key]; repeated && !reflect.DeepEqual(earlier, value) {
		return errorAt(line, "the key %.100q appears twice with different values", key)
	}
	object[key] = value
	return nil
}
