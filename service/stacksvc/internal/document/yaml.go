package document

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

func parseYAML(text []byte) (any, *position, error) {
	// The library builds all nodes before they can be counted, and each needs one of these characters.
	separators := 0
	for _, c := range []byte(",:-?[{") {
		separators += bytes.Count(text, []byte{c})
	}
	if separators > 2*MaxValues {
		return nil, nil, errorAt(1, "the template has more than %d of YAML's separators; split it into nested stacks", 2*MaxValues)
	}
	var first *yaml.Node
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var next yaml.Node
		switch err := decoder.Decode(&next); {
		case errors.Is(err, io.EOF) && first == nil:
			return nil, nil, errorAt(1, "the template is empty")
		case errors.Is(err, io.EOF):
			return new(yamlReader).value(first, 0)
		case err != nil:
			return nil, nil, syntaxError(text, err)
		case len(next.Content) == 0 || next.Content[0].Tag == "!!null":
		case first != nil:
			return nil, nil, errorAt(next.Line, "a template must be one YAML document")
		default:
			first = next.Content[0]
		}
	}
}

// syntaxError adds a likely cause, which the library does not name. It is only a hint, because strings may contain the same text.
func syntaxError(text []byte, err error) error {
	message := strings.TrimPrefix(err.Error(), "yaml: ")
	for _, hint := range []struct{ pattern, cause string }{
		{"^```", "is a Markdown fence; remove it"},
		{`^/[/*]`, "is a comment that neither JSON nor YAML allows; remove it"},
		{`^\t`, "is indented with a tab; use spaces"},
		{`(^ *|[:-])\x{A0}`, "has a non-breaking space; use a plain one"},
	} {
		if at := regexp.MustCompile("(?m)" + hint.pattern).FindIndex(text); at != nil {
			return fmt.Errorf("%s (line %d %s)", message, 1+bytes.Count(text[:at[0]], []byte("\n")), hint.cause)
		}
	}
	return errors.New(message)
}

type yamlReader struct{ budget }

func (r *yamlReader) value(n *yaml.Node, depth int) (value any, at *position, err error) {
	if err := r.spend(n.Line, depth, len(n.Value)+len(n.Tag)); err != nil {
		return nil, nil, err
	}
	at = &position{line: n.Line}
	switch n.Kind {
	case yaml.AliasNode:
		return r.value(n.Alias, depth+1) // the limit on depth ends an alias that contains itself
	case yaml.MappingNode:
		value, err = r.mapping(n, at, depth)
	case yaml.SequenceNode:
		value, err = r.sequence(n, at, depth)
	default:
		value = scalar(n)
	}
	function, short := strings.CutPrefix(n.Tag, "!")
	if err != nil || !short || function == "" || function[0] == '!' {
		return value, at, err
	}
	if text, ok := value.(string); ok && function == "GetAtt" {
		if id, attribute, found := strings.Cut(text, "."); found {
			value = []any{id, attribute}
		}
	}
	if function != "Ref" && function != "Condition" {
		function = "Fn::" + function
	}
	call := &position{line: n.Line}
	call.add(function, at)
	return map[string]any{function: value}, call, nil
}

// scalar keeps the text of dates, and of numbers such as an account ID with a leading zero.
func scalar(n *yaml.Node) any {
	switch n.Tag {
	case "!!null":
		return nil
	case "!!bool":
		return strings.EqualFold(n.Value, "true")
	case "!!int", "!!float":
		if _, err := strconv.ParseFloat(n.Value, 64); err == nil && json.Valid([]byte(n.Value)) {
			return json.Number(n.Value)
		}
	}
	return n.Value
}

func (r *yamlReader) sequence(n *yaml.Node, at *position, depth int) ([]any, error) {
	list := []any{}
	for i, element := range n.Content {
		item, child, err := r.value(element, depth+1)
		if err != nil {
			return nil, err
		}
		at.add(strconv.Itoa(i), child)
		list = append(list, item)
	}
	return list, nil
}

func (r *yamlReader) mapping(n *yaml.Node, at *position, depth int) (map[string]any, error) {
	object := map[string]any{}
	var merged []any
	for pair := range slices.Chunk(n.Content, 2) {
		key := pair[0]
		if key.Kind != yaml.ScalarNode || !strings.HasPrefix(key.Tag, "!!") {
			return nil, errorAt(key.Line, "a key must be plain text; put quotes around a value that begins with {{")
		}
		r.size += len(key.Value)
		member, child, err := r.value(pair[1], depth+1)
		if err != nil {
			return nil, err
		}
		if key.Tag == "!!merge" {
			list, ok := member.([]any)
			if !ok {
				list = []any{member}
			}
			merged = append(merged, list...)
			continue
		}
		if err := setMember(object, key.Value, member, key.Line); err != nil {
			return nil, err
		}
		child.line = key.Line
		at.add(key.Value, child)
	}
	for _, source := range merged {
		members, ok := source.(map[string]any)
		if !ok {
			return nil, errorAt(n.Line, "<< needs a mapping or a list of mappings")
		}
		for key, member := range members {
			if _, set := object[key]; !set {
				object[key] = member
			}
		}
	}
	return object, nil
}
