// Package filter matches stream records against event patterns, in the syntax that Lambda and
// EventBridge share. Triggers use a Filter, and subscriptions a Pattern. docs/streams/filters.md lists the operators.
package filter

import (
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

const dataField, keyField = "data", "partitionKey"

// metadataFields are the members of a Kinesis event record that a pattern can name beside data.
var metadataFields = []string{
	keyField, "sequenceNumber", "approximateArrivalTimestamp", "kinesisSchemaVersion",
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
	name      string
	nested    *pattern
	rules     []rule
	ifAbsent  bool // {"exists": false}
	onNumbers bool // one of the rules is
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
		tree, ok := parse(text)
		if !ok {
			return nil, fmt.Errorf("pattern %d is not valid JSON", i+1)
		}
		p, err := compile(tree, metadataFields)
		if err != nil {
			return nil, fmt.Errorf("pattern %d: %w", i+1, err)
		}
		f.patterns = append(f.patterns, p)
	}
	return f, nil
}

func parse(text string) (tree any, ok bool) {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	ok = json.Valid([]byte(text)) && decoder.Decode(&tree) == nil
	return tree, ok
}

// compile returns a pattern that may name the data and the given fields of a record.
func compile(tree any, metadata []string) (*pattern, error) {
	p, err := new(compiler).pattern(tree)
	if err != nil {
		return nil, err
	}
	return p, p.prepareTopLevel(metadata)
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
		f.onNumbers = onNumbers(f.rules)
	default:
		err = errors.New("expected an object, or values in a list")
	}
	p.fields = append(p.fields, f)
	return err
}

// prepareTopLevel rejects fields that no record has, because such a pattern would drop every record.
// It also moves the conditions on data to the end, so that a record which fails another is not parsed.
func (p *pattern) prepareTopLevel(metadata []string) error {
	var others, data []field
	for _, f := range p.fields {
		switch {
		case f.name == dataField && f.nested == nil:
			return errors.New(`"data" must be an object, because only JSON data can be filtered`)
		case f.name != dataField && (f.nested != nil || !slices.Contains(metadata, f.name)):
			return fmt.Errorf(`records have no such field as %q; put fields of the payload under "data", or list values for %s`,
				f.name, strings.Join(metadata, " or "))
		case f.name == dataField:
			data = append(data, f)
		default:
			others = append(others, f)
		}
	}
	p.fields = append(others, data...)
	for _, alternative := range p.alternatives {
		if err := alternative.prepareTopLevel(metadata); err != nil {
			return err
		}
	}
	return nil
}
