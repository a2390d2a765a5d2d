// Package filter matches stream records against event patterns, in the syntax that Lambda and
// EventBridge share. docs/functions/triggers.md lists the operators.
package filter

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"
)

// Limits of a filter. Each field costs one pass over the object that contains it.
const (
	MaxPatternLength = 4096 // in characters
	maxPatterns      = 10
	maxFields        = 100 // in one pattern, at all levels
)

const dataField = "data"

// metadataFields are the members of a Kinesis event record that a pattern can name beside data.
var metadataFields = []string{
	"partitionKey", "sequenceNumber", "approximateArrivalTimestamp", "kinesisSchemaVersion",
	"eventID", "eventName", "eventSource", "eventSourceARN", "eventVersion", "awsRegion", "invokeIdentityArn",
}

// Filter is a set of patterns. It is safe for concurrent use.
type Filter struct{ patterns []*pattern }

// pattern matches an object if all its fields match, and one of its alternatives if it has any.
type pattern struct {
	fields       []field
	alternatives []*pattern
}

// field is a condition on one member: either a nested pattern, or rules for a scalar.
type field struct {
	name     string
	nested   *pattern
	rules    []rule
	ifAbsent bool // {"exists": false}
}

// Compile returns the filter that passes a record if any of the patterns matches it.
func Compile(patterns []string) (*Filter, error) {
	if len(patterns) > maxPatterns {
		return nil, fmt.Errorf("there are %d patterns, and the limit is %d", len(patterns), maxPatterns)
	}
	f := &Filter{}
	for i, text := range patterns {
		if utf8.RuneCountInString(text) > MaxPatternLength {
			return nil, fmt.Errorf("pattern %d is longer than %d characters", i+1, MaxPatternLength)
		}
		var tree any
		decoder := json.NewDecoder(strings.NewReader(text))
		decoder.UseNumber()
		if !json.Valid([]byte(text)) || decoder.Decode(&tree) != nil {
			return nil, fmt.Errorf("pattern %d is not valid JSON", i+1)
		}
		p, err := new(compiler).pattern(tree)
		if err == nil {
			err = p.checkTopLevel()
		}
		if err != nil {
			return nil, fmt.Errorf("pattern %d: %w", i+1, err)
		}
		f.patterns = append(f.patterns, p)
	}
	return f, nil
}

type compiler struct{ fields int }

func (c *compiler) pattern(tree any) (*pattern, error) {
	object, _ := tree.(map[string]any)
	if len(object) == 0 {
		return nil, errors.New("expected an object with at least one field")
	}
	p := &pattern{}
	for _, name := range slices.Sorted(maps.Keys(object)) {
		if c.fields++; c.fields > maxFields {
			return nil, fmt.Errorf("the pattern has more than %d fields", maxFields)
		}
		value, add := object[name], c.addField
		if first, rest, dotted := strings.Cut(name, "."); dotted {
			name, value = first, map[string]any{rest: value}
		} else if name == "$or" {
			add = c.addAlternatives
		}
		if err := add(p, name, value); err != nil {
			return nil, fmt.Errorf("%q: %w", name, err)
		}
	}
	return p, nil
}

func (c *compiler) addAlternatives(p *pattern, _ string, value any) error {
	list, _ := value.([]any)
	if len(list) < 2 {
		return errors.New("expected a list of at least two patterns")
	}
	for _, tree := range list {
		alternative, err := c.pattern(tree)
		if err != nil {
			return err
		}
		p.alternatives = append(p.alternatives, alternative)
	}
	return nil
}

func (c *compiler) addField(p *pattern, name string, value any) (err error) {
	f := field{name: name}
	switch value := value.(type) {
	case map[string]any:
		f.nested, err = c.pattern(value)
	case []any:
		f.rules, f.ifAbsent, err = compileRules(value)
	default:
		err = errors.New("expected an object, or values in a list")
	}
	p.fields = append(p.fields, f)
	return err
}

// checkTopLevel rejects fields that no record has, because such a pattern would drop every record.
func (p *pattern) checkTopLevel() error {
	for _, f := range p.fields {
		switch {
		case f.name == dataField && f.nested == nil:
			return errors.New(`"data" must be an object, because only JSON data can be filtered`)
		case f.name != dataField && (f.nested != nil || !slices.Contains(metadataFields, f.name)):
			return fmt.Errorf(`records have no such field as %q; put fields of the payload under "data", or list values for one of %s`,
				f.name, strings.Join(metadataFields, ", "))
		}
	}
	for _, alternative := range p.alternatives {
		if err := alternative.checkTopLevel(); err != nil {
			return err
		}
	}
	return nil
}

// Match reports whether a record passes. metadata must be a valid JSON object. data can be anything,
// but no condition on it holds unless it is JSON.
func (f *Filter) Match(metadata, data []byte) bool {
	if !json.Valid(data) {
		data = nil
	}
	return slices.ContainsFunc(f.patterns, func(p *pattern) bool {
		return p.holds(func(f *field) bool {
			if f.name == dataField {
				return data != nil && f.nested.matchValue(data)
			}
			return f.match(metadata, "")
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

func (p *pattern) matchObject(object []byte, prefix string) bool {
	return p.holds(func(f *field) bool { return f.match(object, prefix) })
}

// matchValue matches an object, or any one object in an array. In other values every field is absent.
func (p *pattern) matchValue(value []byte) bool {
	found := false
	for element := range elements(value) {
		if element[0] == '{' {
			if found = true; p.matchObject(element, "") {
				return true
			}
		}
	}
	return !found && p.matchObject(nil, "")
}

// match tests the member prefix+f.name. The prefix makes {"a.b": 1} equivalent to {"a": {"b": 1}}.
func (f *field) match(object []byte, prefix string) bool {
	var value []byte
	want, dotted := prefix+f.name, false
	for name, v := range members(object) {
		if rest, ok := bytes.CutPrefix(name, []byte(want)); ok && len(rest) == 0 {
			value = v
		} else if ok && rest[0] == '.' {
			dotted = true
		}
	}
	if f.nested != nil {
		return dotted && f.nested.matchObject(object, want+".") || (value != nil || !dotted) && f.nested.matchValue(value)
	}
	found := false
	for element := range elements(value) {
		if element[0] != '{' {
			if found = true; anyRule(f.rules, parseScalar(element)) {
				return true
			}
		}
	}
	return !found && f.ifAbsent
}
