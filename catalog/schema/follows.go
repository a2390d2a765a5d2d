package schema

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// Reads compares what the schemas say, keyword by keyword. New properties are taken to be new to
// everybody: nobody has used their names before.
func (s *jsonSchema) Reads(older Schema) error {
	c := comparing(older.(*jsonSchema), s)
	if reflect.DeepEqual(c.older, c.newer) {
		return nil
	}
	if draftOf(c.older) != draftOf(c.newer) {
		return errors.New("$schema has changed, which may change the meaning of the other keywords")
	}
	return c.reads(c.older, c.newer, 0)
}

func comparing(older, newer *jsonSchema) *comparison {
	id := "$id"
	if strings.Contains(draftOf(newer.document), "draft-04") {
		id = "id"
	}
	return &comparison{
		older: older.document, newer: newer.document, work: budget{maxComparison}, seen: map[[2]uintptr]bool{},
		rebased: rebased(older.document, id, true) || rebased(newer.document, id, true),
	}
}

// Bounds of a comparison: its steps, and how deep it goes.
const (
	maxComparison     = 200_000
	maxComparisonDeep = 500
)

var errIncomparable = errors.New("the schemas are too large to compare")

// comparison is of two documents that are not equal.
type comparison struct {
	older, newer any
	work         budget
	seen         map[[2]uintptr]bool // what is compared already, or is being compared further up
	rebased      bool                // there are references that do not begin at the root
}

func draftOf(document any) string {
	s, _ := document.(map[string]any)
	draft, _ := s["$schema"].(string)
	if draft == "" {
		return "json-schema.org/draft-07/schema"
	}
	_, draft, _ = strings.Cut(strings.TrimSuffix(draft, "#"), "://")
	return draft
}

// refers is what a schema refers to, or itself. Only references from the root are followed.
func (c *comparison) refers(s map[string]any, root any) (any, error) {
	if s["$ref"] == nil {
		return s, nil
	}
	ref, _ := s["$ref"].(string)
	if ref != "#" && !strings.HasPrefix(ref, "#/") || strings.Contains(ref, "%") || c.rebased {
		return nil, fmt.Errorf("$ref %.100q cannot be compared: references must begin with #/, and only the root may have an $id", ref)
	}
	at := root
	for _, name := range strings.Split(ref, "/")[1:] {
		inner, _ := at.(map[string]any)
		at = inner[strings.NewReplacer("~1", "/", "~0", "~").Replace(name)]
	}
	if at == nil {
		return nil, fmt.Errorf("$ref %.100q cannot be compared", ref)
	}
	return at, nil
}

// rebased tells whether references in a part of a document begin elsewhere than at its root.
func rebased(v any, id string, root bool) bool {
	switch v := v.(type) {
	case []any:
		return slices.ContainsFunc(v, func(one any) bool { return rebased(one, id, false) })
	case map[string]any:
		if _, is := v[id].(string); is && !root {
			return true
		}
		for _, one := range v {
			if rebased(one, id, false) {
				return true
			}
		}
	}
	return false
}

// notes are keywords that say nothing of what is allowed.
var notes = []string{"$schema", "$id", "id", "$comment", "title", "description", "default", "examples", "readOnly", "writeOnly", "deprecated", "definitions", "$defs"}

// about are those, and keywords that are looked at with others.
var about = append([]string{"type", "enum", "const", "required", "properties", "additionalProperties", "items", "uniqueItems"}, notes...)

// Bounds, which may only become wider.
var (
	most  = []string{"maximum", "exclusiveMaximum", "maxLength", "maxItems", "maxProperties"}
	least = []string{"minimum", "exclusiveMinimum", "minLength", "minItems", "minProperties"}
)

// reach are keywords that say what others are not about.
var reach = map[string]string{"patternProperties": "additionalProperties", "prefixItems": "items", "minContains": "contains"}

// reads tells why something that fits the older schema may not fit the newer one.
func (c *comparison) reads(older, newer any, depth int) error {
	if depth > maxComparisonDeep || c.work.spend(1) != nil {
		return errIncomparable
	}
	if newer == true || older == false {
		return nil
	}
	was, _ := older.(map[string]any) // true allows as much as an empty one
	is, ok := newer.(map[string]any)
	if !ok {
		return errors.New("no value is allowed any more")
	}
	pair := [2]uintptr{reflect.ValueOf(was).Pointer(), reflect.ValueOf(is).Pointer()}
	if c.seen[pair] { // the first difference ends all, so that there is none yet
		return nil
	}
	c.seen[pair] = true
	if was["$ref"] != nil || is["$ref"] != nil {
		return c.referred(was, is, depth)
	}
	if c.work.spend(toRead(was)+toRead(is)) != nil {
		return errIncomparable
	}
	if err := narrowed(was, is); err != nil {
		return err
	}
	if err := c.properties(was, is, depth); err != nil {
		return err
	}
	if items := is["items"]; items != nil {
		compare := func() error { return c.reads(orAny(was["items"]), items, depth+1) }
		if _, tuple := items.([]any); tuple {
			compare = func() error { return c.same("items", was, is) }
		}
		if err := compare(); err != nil {
			return fmt.Errorf("items: %w", err)
		}
	}
	for word, other := range reach {
		if was[word] != nil && is[other] != nil && !reflect.DeepEqual(was[word], is[word]) {
			return fmt.Errorf("%s has changed, so %s may accept fewer values", word, other)
		}
	}
	for _, word := range slices.Sorted(maps.Keys(is)) {
		if slices.Contains(about, word) || slices.Contains(most, word) || slices.Contains(least, word) {
			continue
		}
		if err := c.same(word, was, is); err != nil {
			return err
		}
	}
	return nil
}

// toRead is what it takes to look at a schema without those in it.
func toRead(s map[string]any) int {
	properties, _ := s["properties"].(map[string]any)
	return len(s) + len(properties) + weigh(s["enum"]) + weigh(s["const"]) + weigh(s["required"])
}

// referred compares what schemas refer to. What stands beside a reference counts in later drafts.
func (c *comparison) referred(was, is map[string]any, depth int) error {
	if is["$ref"] != nil {
		for word := range is {
			if word != "$ref" && !slices.Contains(notes, word) && changed(word, was, is) {
				return fmt.Errorf("%.50s has changed next to a $ref, and may accept fewer values", word)
			}
		}
	}
	older, err := c.refers(was, c.older)
	if err != nil {
		return err
	}
	newer, err := c.refers(is, c.newer)
	if err != nil {
		return err
	}
	return c.reads(older, newer, depth+1)
}

// orAny returns true, which allows every value, for an absent schema.
func orAny(schema any) any { return cmp.Or[any](schema, true) }

// changed tells whether a keyword may have another meaning. What is not evaluated depends on all that
// stands beside it, and on what that refers to.
func changed(word string, was, is map[string]any) bool {
	if strings.HasPrefix(word, "unevaluated") {
		inner, outer := references(is)
		return inner || outer || !reflect.DeepEqual(was, is)
	}
	return !reflect.DeepEqual(was[word], is[word])
}

// same refuses every change of a keyword whose meaning is not looked into.
func (c *comparison) same(word string, was, is map[string]any) error {
	if c.work.spend(weigh(is[word])) != nil {
		return errIncomparable
	}
	if changed(word, was, is) {
		return fmt.Errorf("%.50s has changed, and may accept fewer values", word)
	}
	inner, outer := references(is[word])
	if !inner && !outer {
		return nil
	}
	outer = outer || c.rebased
	older, _ := c.older.(map[string]any)
	newer, _ := c.newer.(map[string]any)
	for _, place := range []string{"definitions", "$defs"} {
		if c.work.spend(weigh(newer[place])) != nil {
			return errIncomparable
		}
		_, leaves := references(newer[place])
		if outer = outer || leaves; outer || !reflect.DeepEqual(older[place], newer[place]) {
			return fmt.Errorf("%.50s refers to a schema that may have changed, and may accept fewer values", word)
		}
	}
	return nil
}

// references tells whether there are some to definitions, and to anything else.
func references(v any) (inner, outer bool) {
	switch v := v.(type) {
	case []any:
		for _, one := range v {
			i, o := references(one)
			inner, outer = inner || i, outer || o
		}
	case map[string]any:
		for name, one := range v {
			if ref, is := one.(string); is && name == "$ref" {
				within := strings.HasPrefix(ref, "#/definitions/") || strings.HasPrefix(ref, "#/$defs/")
				inner, outer = inner || within, outer || !within
				continue
			}
			i, o := references(one)
			inner, outer = inner || i, outer || o
		}
	}
	return inner, outer
}

// narrowed looks at what a schema says of a value itself.
func narrowed(was, is map[string]any) error {
	if is["type"] != nil {
		now := listOf(is["type"])
		before := listOf(was["type"])
		if was["type"] == nil {
			return errors.New("a type constraint was added")
		}
		for _, t := range before {
			if !slices.Contains(now, t) && (t != "integer" || !slices.Contains(now, any("number"))) {
				return fmt.Errorf("type %v is not allowed any more", t)
			}
		}
	}
	if allowed := valuesOf(is); allowed != nil {
		before := valuesOf(was)
		if before == nil {
			return errors.New("an enum constraint was added")
		}
		known := setOf(allowed)
		for _, v := range before {
			if !known[textOf(v)] {
				return fmt.Errorf("value %.100v is not allowed any more", v)
			}
		}
	}
	if is["uniqueItems"] == true && was["uniqueItems"] != true {
		return errors.New("a uniqueItems constraint was added")
	}
	for _, word := range slices.Concat(most, least) {
		if is[word] == nil {
			continue
		}
		before, ok := was[word].(float64)
		now, number := is[word].(float64)
		if number && ok && (slices.Contains(most, word) && before <= now || slices.Contains(least, word) && before >= now) {
			continue
		}
		if !reflect.DeepEqual(was[word], is[word]) {
			return fmt.Errorf("%s accepts fewer values", word)
		}
	}
	return nil
}

// textOf is the same for values that are equal.
func textOf(v any) string {
	text, _ := json.Marshal(v) // which came from JSON
	return string(text)
}

func setOf(values []any) map[string]bool {
	all := map[string]bool{}
	for _, v := range values {
		all[textOf(v)] = true
	}
	return all
}

func listOf(v any) []any {
	if all, ok := v.([]any); ok {
		return all
	}
	return []any{v}
}

func valuesOf(s map[string]any) []any {
	if one, ok := s["const"]; ok {
		return []any{one}
	}
	all, _ := s["enum"].([]any)
	return all
}

func (c *comparison) properties(was, is map[string]any, depth int) error {
	required := setOf(listOf(was["required"]))
	needed, _ := is["required"].([]any)
	for _, name := range needed {
		if !required[textOf(name)] {
			return fmt.Errorf("property %.100v has become required", name)
		}
	}
	before, _ := was["properties"].(map[string]any)
	now, _ := is["properties"].(map[string]any)
	othersBefore, others := orAny(was["additionalProperties"]), orAny(is["additionalProperties"])
	for _, name := range slices.Sorted(maps.Keys(now)) {
		older, there := before[name]
		if !there {
			if older = othersBefore; older == true {
				continue
			}
			if was["patternProperties"] != nil { // which may be about it
				older = true
			}
		}
		if err := c.reads(older, now[name], depth+1); err != nil {
			return fmt.Errorf("property %.100s: %w", name, err)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if _, there := now[name]; there {
			continue
		}
		if err := c.reads(before[name], others, depth+1); err != nil {
			return fmt.Errorf("removed property %.100s: %w", name, err)
		}
	}
	if err := c.reads(othersBefore, others, depth+1); err != nil {
		return fmt.Errorf("additionalProperties: %w", err)
	}
	return nil
}
