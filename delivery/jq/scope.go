package jq

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/itchyny/gojq"
)

// scope is the list of names that are visible at compile time, innermost first. Every entry
// that is not a definition has a matching env at run time.
type scope struct {
	parent *scope
	name   string  // "$variable", "function/arity" or "*$label"
	body   *filter // of a definition
}

// env holds a variable, a label, or an argument with the env of its caller.
type env struct {
	parent *env
	value  any
	arg    filter
	caller *env
}

func (s *scope) with(name string) *scope { return &scope{parent: s, name: name} }

// lookup returns the entry of a name, or nil, and how many envs lie before it.
func (s *scope) lookup(name string) (found *scope, hops int) {
	for ; s != nil && s.name != name; s = s.parent {
		if s.body == nil {
			hops++
		}
	}
	return s, hops
}

func (m *machine) ancestor(e *env, hops int) *env {
	m.step(hops / 8)
	for range hops {
		e = e.parent
	}
	return e
}

func isVariable(name string) bool { return strings.HasPrefix(name, "$") }

func signature(name string, arity int) string {
	if isVariable(name) {
		return name
	}
	return name + "/" + strconv.Itoa(arity)
}

func (c *compiler) define(defs []*gojq.FuncDef, s *scope) *scope {
	for _, def := range defs {
		s = &scope{parent: s, name: signature(def.Name, len(def.Args)), body: new(filter)}
		inner := s
		for _, arg := range def.Args {
			inner = inner.with(signature(strings.TrimPrefix(arg, "$"), 0))
		}
		// def f($a): body means def f(a): a as $a | body.
		body := def.Body
		for _, arg := range slices.Backward(def.Args) {
			if isVariable(arg) {
				source := &gojq.Query{Term: &gojq.Term{Type: gojq.TermTypeFunc, Func: &gojq.Func{Name: arg[1:]}}}
				body = &gojq.Query{Left: source, Op: gojq.OpPipe, Patterns: []*gojq.Pattern{{Name: arg}}, Right: body}
			}
		}
		*s.body = c.query(body, inner)
	}
	return s
}

// outside are the builtins of jq that reach beyond the record.
var outside = []string{
	"env", "input", "inputs", "input_filename", "input_line_number", "halt", "halt_error", "modulemeta",
	"get_search_list", "get_prog_origin", "get_jq_origin",
}

func (c *compiler) call(name string, queries []*gojq.Query, s *scope) filter {
	args := make([]filter, len(queries))
	for i, q := range queries {
		args[i] = c.query(q, s)
	}
	sig := signature(name, len(args))
	found, hops := s.lookup(sig)
	switch {
	case found == nil && builtins()[sig] != nil:
		return builtins()[sig](args)
	case found == nil && slices.Contains(outside, name):
		return c.fail("%s is not available: a query can read only its record", name)
	case found == nil:
		return c.fail("%s is not defined", sig)
	case isVariable(name):
		return func(m *machine, e *env, _ item, out emit) error { return out(item{v: m.ancestor(e, hops).value}) }
	case found.body == nil:
		return func(m *machine, e *env, in item, out emit) error {
			e = m.ancestor(e, hops)
			return e.arg(m, e.caller, in, out)
		}
	}
	return func(m *machine, e *env, in item, out emit) error {
		inner := m.ancestor(e, hops)
		for _, arg := range args {
			inner = &env{parent: inner, arg: arg, caller: e}
		}
		// Arguments stay in memory during the call, so each counts as a level.
		m.step(len(args))
		m.depth += len(args)
		err := (*found.body)(m, inner, in, out)
		m.depth -= len(args)
		return err
	}
}

// binder destructures v, and calls body with e extended by the pattern's variables.
type binder func(m *machine, e *env, v any, body func(*env) error) error

func (c *compiler) patterns(all []*gojq.Pattern, s *scope) (binder, *scope) {
	if len(all) > 1 {
		c.fail("the operator ?// is not supported; test the type with if")
	}
	return c.pattern(all[0], s)
}

func (c *compiler) pattern(p *gojq.Pattern, s *scope) (binder, *scope) {
	if p.Name != "" {
		return func(_ *machine, e *env, v any, body func(*env) error) error { return body(&env{parent: e, value: v}) }, s.with(p.Name)
	}
	bind := binder(func(_ *machine, e *env, _ any, body func(*env) error) error { return body(e) })
	addMember := func(key filter, p *gojq.Pattern) {
		before, member := bind, indexing(identity, key, false)
		var inner binder
		inner, s = c.pattern(p, s)
		bind = func(m *machine, e *env, v any, body func(*env) error) error {
			m.enter()
			defer m.leave()
			return before(m, e, v, func(e *env) error {
				return member.values(m, e, item{v: v}, func(v any) error { return inner(m, e, v, body) })
			})
		}
	}
	for i, element := range p.Array {
		addMember(constant(float64(i)), element)
	}
	for _, kv := range p.Object {
		if kv.Val == nil {
			addMember(constant(kv.Key[1:]), &gojq.Pattern{Name: kv.Key})
		} else {
			addMember(c.memberKey(kv.Key, kv.KeyString, kv.KeyQuery, s), kv.Val)
		}
	}
	return bind, s
}

// binding compiles "source as pattern | body".
func (c *compiler) binding(q *gojq.Query, s *scope) filter {
	// In jq 1.6 the source is one term: "1 + 2 as $x | f" is "1 + (2 as $x | f)".
	if left := q.Left; left.Term == nil {
		rest := &gojq.Query{Left: left.Right, Op: q.Op, Patterns: q.Patterns, Right: q.Right}
		return c.query(&gojq.Query{FuncDefs: left.FuncDefs, Left: left.Left, Op: left.Op, Patterns: left.Patterns, Right: rest}, s)
	}
	source := c.query(q.Left, s)
	bind, inner := c.patterns(q.Patterns, s)
	body := c.query(q.Right, inner)
	return func(m *machine, e *env, in item, out emit) error {
		return source.values(m, e, in, func(v any) error {
			return bind(m, e, v, func(e *env) error { return body(m, e, in, out) })
		})
	}
}

// fold runs update on a state for each result of source. It calls each with every new state,
// and done with the last.
func fold(source, start, update filter, bind binder, each, done filter) filter {
	return func(m *machine, e *env, in item, out emit) error {
		return start(m, e, in, func(state item) error {
			err := source(m, e, in, func(it item) error {
				return bind(m, e, it.v, func(e *env) error {
					before := state
					state = item{} // an update without a result leaves null
					return update(m, e, before, func(next item) error {
						state = next
						return each(m, e, next, out)
					})
				})
			})
			if err != nil {
				return err
			}
			return done(m, e, state, out)
		})
	}
}

func (c *compiler) reduce(r *gojq.Reduce, s *scope) filter {
	bind, inner := c.patterns(r.Patterns, s)
	return fold(c.query(r.Query, s), c.query(r.Start, s), c.query(r.Update, inner), bind, empty, identity)
}

func (c *compiler) foreach(f *gojq.Foreach, s *scope) filter {
	bind, inner := c.patterns(f.Patterns, s)
	return fold(c.query(f.Query, s), c.query(f.Start, s), c.query(f.Update, inner), bind, c.optional(f.Extract, inner, identity), empty)
}

// jump is the error that unwinds to a label. Its address identifies the label, so it must not
// have size zero.
type jump struct{ _ byte }

func (*jump) Error() string { return "break" }

// land returns err unless it is this jump.
func (j *jump) land(err error) error {
	if errors.Is(err, j) {
		return nil
	}
	return err
}

func (c *compiler) label(l *gojq.Label, s *scope) filter {
	body := c.query(l.Body, s.with("*"+l.Ident))
	return func(m *machine, e *env, in item, out emit) error {
		j := &jump{}
		return j.land(body(m, &env{parent: e, value: j}, in, out))
	}
}

func (c *compiler) leave(label string, s *scope) filter {
	found, hops := s.lookup("*" + label)
	if found == nil {
		return c.fail("label %s is not defined", label)
	}
	return func(m *machine, e *env, _ item, _ emit) error {
		j, _ := m.ancestor(e, hops).value.(*jump)
		return j
	}
}
