package schema

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// meter counts what it takes to compare a record with a schema.
type meter struct {
	budget
	silent bool // nobody asks for reasons
}

// stepsPerReason is for the memory that one takes.
const stepsPerReason = 10

// noReason stands for all reasons that nobody asks for, which would take memory.
var noReason = &jsonschema.ValidationError{}

// must ends the comparison when too much is spent. The library has no other way to end early.
func (m *meter) must(spend int) {
	if err := m.spend(spend); err != nil {
		panic(err)
	}
}

// guarded makes errors of panics. Those of the library are of the schema that it was given, and
// must not end more than its use.
func guarded(do func() error) (err error) {
	defer func() {
		switch fault := recover().(type) {
		case nil:
		case error:
			err = fmt.Errorf("the schema cannot be used: %w", fault)
		default:
			err = fmt.Errorf("the schema cannot be used: %.200v", fault)
		}
	}()
	return do()
}

// part is a schema of a definition, or one within it. It stands before what the library has made of
// it, as that counts nothing by itself.
type part struct {
	work   *meter
	weight int
	unique bool
	inner  *jsonschema.Schema
}

// Validate implements jsonschema.SchemaExt.
func (p *part) Validate(ctx *jsonschema.ValidatorContext, v any) {
	steps := p.weight
	switch v := v.(type) {
	case string:
		steps += len(v) / bytesPerStep
	case []any:
		steps += len(v)
	case map[string]any:
		steps += len(v)
	}
	if p.unique {
		steps += weigh(v)
	}
	p.work.must(steps)
	err := ctx.Validate(p.inner, v, nil)
	switch {
	case err == nil:
		return
	case p.work.silent:
		err = noReason
	default:
		p.work.must(stepsPerReason)
	}
	ctx.AddErr(err)
}

// parts are the schemas of a definition.
type parts struct {
	work *meter
	all  []*part
	at   []*jsonschema.Schema
}

// add is called for each object that is a schema, when the library has read it.
func (p *parts) add(ctx *jsonschema.CompilerContext, said map[string]any) (jsonschema.SchemaExt, error) {
	if said["$dynamicRef"] != nil || said["$recursiveRef"] != nil {
		return nil, errors.New("$dynamicRef and $recursiveRef are not supported; use $ref")
	}
	if cheap(said) {
		return nil, nil
	}
	one := &part{work: p.work, weight: 1, unique: said["uniqueItems"] == true}
	for word, v := range said {
		switch list, _ := v.([]any); word {
		case "enum", "const", "dependencies", "dependentRequired", "dependentSchemas":
			one.weight += weigh(v) / 4 // to look at one is less than a step
		default:
			one.weight += len(list)
		}
	}
	p.all, p.at = append(p.all, one), append(p.at, ctx.Enqueue(nil))
	return nil, nil
}

// cheap tells whether a schema takes so little that the steps of the one around it are enough.
func cheap(said map[string]any) bool {
	for word := range said {
		if word != "type" && word != "minimum" && word != "maximum" && !slices.Contains(notes, word) {
			return false
		}
	}
	return true
}

// insert puts each part before its schema.
func (p *parts) insert() error {
	known := map[*jsonschema.Schema]int{}
	for _, s := range p.at {
		if length(s, known) > maxChain {
			return fmt.Errorf("the definition has a reference cycle, or a chain of more than %d references for one value", maxChain)
		}
	}
	for i, s := range p.at {
		inner := *s
		if inner.Format != nil && inner.Format.Name == "regex" {
			inner.Format = &jsonschema.Format{Name: "regex", Validate: p.pattern}
		}
		p.all[i].inner = &inner
		*s = jsonschema.Schema{DraftVersion: s.DraftVersion, Location: s.Location, Extensions: []jsonschema.SchemaExt{p.all[i]}}
	}
	return nil
}

// pattern is the format of strings that are regular expressions.
func (p *parts) pattern(v any) error {
	text, ok := v.(string)
	if !ok {
		return nil
	}
	p.work.must(len(text))
	_, err := parsePattern(text)
	return err
}

// maxChain is how many schemas may look at the same value, one within the other. Each takes some of
// the stack.
const maxChain = 50

const endless = maxChain + 1

// length is that of the longest chain from a schema on.
func length(s *jsonschema.Schema, known map[*jsonschema.Schema]int) int {
	if s == nil {
		return 0
	}
	if n, ok := known[s]; ok {
		return n
	}
	known[s] = endless // if it comes back to itself
	longest := 0
	for _, next := range ofSameValue(s) {
		longest = max(longest, length(next, known))
	}
	known[s] = min(1+longest, endless)
	return known[s]
}

// ofSameValue are the schemas that look at the value that a schema looks at.
func ofSameValue(s *jsonschema.Schema) []*jsonschema.Schema {
	all := []*jsonschema.Schema{s.Ref, s.Not, s.If, s.Then, s.Else}
	all = append(append(append(all, s.AllOf...), s.AnyOf...), s.OneOf...)
	all = slices.AppendSeq(all, maps.Values(s.DependentSchemas))
	for _, one := range s.Dependencies {
		if one, ok := one.(*jsonschema.Schema); ok {
			all = append(all, one)
		}
	}
	return all
}
