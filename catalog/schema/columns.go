package schema

import (
	"errors"
	"fmt"
	"strings"

	"github.com/valyala/fastjson"

	"github.com/runnel-io/runnel/internal/lake/hive"
)

// columns finds the columns that a JSON Schema describes, in their order there.
type columns struct {
	root *fastjson.Value
	types
}

// types counts those of columns. References can make any number of them in a short definition.
type types int

const maxTypes = 10_000

func (n *types) another(depth int) error {
	if *n++; *n > maxTypes {
		return fmt.Errorf("the schema has more than %d columns, including nested ones", maxTypes)
	}
	if depth > maxDepth {
		return errDeep
	}
	return nil
}

func (c *columns) row() (*hive.Type, error) {
	t, err := c.typeOf(c.root, 0)
	if err == nil && t.Kind != hive.Struct {
		err = errors.New("the schema must describe an object with properties")
	}
	return t, err
}

// resolved is what a schema refers to, if it does. References lead into the definition itself.
func (c *columns) resolved(v *fastjson.Value) (*fastjson.Value, error) {
	for range maxDepth {
		ref := string(v.GetStringBytes("$ref"))
		if ref == "" {
			return v, nil
		}
		path, ok := strings.CutPrefix(ref, "#")
		if !ok {
			return nil, fmt.Errorf("reference %.100q points outside the definition", ref)
		}
		v = c.root
		for _, name := range strings.Split(path, "/")[1:] {
			v = v.Get(strings.NewReplacer("~1", "/", "~0", "~").Replace(name))
		}
		if v == nil {
			return nil, fmt.Errorf("reference %.100q cannot be resolved", ref)
		}
	}
	return nil, errDeep
}

// kindOf is the one type that a schema allows beside null, "" if it does not say so.
func kindOf(v *fastjson.Value) (kind string) {
	if one := v.GetStringBytes("type"); one != nil {
		return string(one)
	}
	for _, t := range v.GetArray("type") {
		switch name := string(t.GetStringBytes()); {
		case name == "null":
		case kind == "", kind == "integer" && name == "number":
			kind = name
		case kind != "number" || name != "integer":
			return ""
		}
	}
	return kind
}

func (c *columns) typeOf(v *fastjson.Value, depth int) (t *hive.Type, err error) {
	if err = c.another(depth); err != nil {
		return nil, err
	}
	if v, err = c.resolved(v); err != nil {
		return nil, err
	}
	switch kind := kindOf(v); kind {
	case "string":
		switch string(v.GetStringBytes("format")) {
		case "date-time":
			return &hive.Type{Kind: hive.Timestamp}, nil
		case "date":
			return &hive.Type{Kind: hive.Date}, nil
		}
		return &hive.Type{Kind: hive.String}, nil
	case "integer":
		return &hive.Type{Kind: hive.BigInt}, nil
	case "number":
		return &hive.Type{Kind: hive.Double}, nil
	case "boolean":
		return &hive.Type{Kind: hive.Boolean}, nil
	case "array":
		if v.Get("items").GetObject() == nil {
			return nil, errors.New("an array needs \"items\" to define its element type")
		}
		t = &hive.Type{Kind: hive.Array}
		t.Element, err = c.typeOf(v.Get("items"), depth+1)
		return t, err
	case "object":
		return c.object(v, depth)
	}
	return c.alternative(v, depth)
}

// alternative is the type of a schema that says with anyOf or oneOf that there may be null.
func (c *columns) alternative(v *fastjson.Value, depth int) (*hive.Type, error) {
	var one *fastjson.Value
	for _, alternative := range append(v.GetArray("anyOf"), v.GetArray("oneOf")...) {
		if string(alternative.GetStringBytes("type")) == "null" {
			continue
		}
		if one != nil {
			one = nil
			break
		}
		one = alternative
	}
	if one == nil {
		return nil, errors.New("a column must have exactly one type, optionally with null")
	}
	return c.typeOf(one, depth+1)
}

func (c *columns) object(v *fastjson.Value, depth int) (t *hive.Type, err error) {
	if members := v.GetObject("properties"); members != nil && members.Len() > 0 {
		t = &hive.Type{Kind: hive.Struct}
		members.Visit(func(name []byte, of *fastjson.Value) {
			if err != nil { // Visit goes on to the end
				return
			}
			inner, fault := c.typeOf(of, depth+1)
			if fault != nil {
				err = fmt.Errorf("property %.100q: %w", name, fault)
			}
			t.Fields = append(t.Fields, hive.Field{Name: string(name), Type: inner})
		})
		return t, err
	}
	if v.GetObject("additionalProperties") == nil {
		return nil, errors.New("an object needs \"properties\" or \"additionalProperties\" to define its contents")
	}
	t = &hive.Type{Kind: hive.Map, Key: &hive.Type{Kind: hive.String}}
	t.Element, err = c.typeOf(v.Get("additionalProperties"), depth+1)
	return t, err
}
