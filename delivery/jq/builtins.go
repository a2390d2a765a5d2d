package jq

import (
	_ "embed"
	"maps"
	"math"
	"sync"
	"unicode/utf8"

	"github.com/itchyny/gojq"
)

//go:embed prelude.jq
var preludeText string

// prelude returns the scope that every query starts with.
var prelude = sync.OnceValue(func() *scope {
	q, err := gojq.Parse(preludeText)
	if err != nil {
		panic(err) // the text is constant
	}
	c := &compiler{}
	s := c.define(q.FuncDefs, nil)
	if c.err != nil {
		panic(c.err)
	}
	return s
})

// builtin returns the filter for a call with the given arguments.
type builtin func(args []filter) filter

// builtins returns the builtins that are written in Go, by name and arity.
var builtins = sync.OnceValue(func() map[string]builtin {
	all := coreBuiltins()
	for _, more := range []map[string]builtin{arrayBuiltins(), stringBuiltins(), mathBuiltins(), timeBuiltins(), regexpBuiltins()} {
		maps.Copy(all, more)
	}
	return all
})

// generator is a builtin that is called with each combination of the values of its arguments.
// The first argument varies fastest.
func generator(f func(m *machine, in item, args []any, out emit) error) builtin {
	return func(args []filter) filter {
		return func(m *machine, e *env, in item, out emit) error {
			if len(args) == 0 {
				return f(m, in, nil, out)
			}
			chosen := make([]any, len(args))
			var choose func(i int) error
			choose = func(i int) error {
				if i < 0 {
					return f(m, in, chosen, out)
				}
				return args[i].values(m, e, in, func(v any) error {
					chosen[i] = v
					return choose(i - 1)
				})
			}
			return choose(len(args) - 1)
		}
	}
}

// function is a generator with one result.
func function(f func(m *machine, in any, args []any) (any, error)) builtin {
	return generator(func(m *machine, in item, args []any, out emit) error { return out.result(f(m, in.v, args)) })
}

// withArgument is a function of its input and one argument.
func withArgument(f operator) builtin {
	return function(func(m *machine, in any, args []any) (any, error) { return f(m, in, args[0]) })
}

// ofInput is a function without arguments.
func ofInput(f func(m *machine, in any) (any, error)) builtin {
	return function(func(m *machine, in any, _ []any) (any, error) { return f(m, in) })
}

func coreBuiltins() map[string]builtin {
	return map[string]builtin{
		"empty/0":         func([]filter) filter { return empty },
		"$ENV":            ofInput(func(m *machine, _ any) (any, error) { return m.newObject(), nil }),
		"not/0":           ofInput(func(_ *machine, in any) (any, error) { return !truthy(in), nil }),
		"type/0":          ofInput(func(_ *machine, in any) (any, error) { return typeOf(in), nil }),
		"length/0":        ofInput(length),
		"keys/0":          ofInput(func(m *machine, in any) (any, error) { return keys(m, in, true) }),
		"keys_unsorted/0": ofInput(func(m *machine, in any) (any, error) { return keys(m, in, false) }),
		"has/1":           withArgument(has),
		"contains/1": withArgument(func(m *machine, a, b any) (any, error) {
			if rank(a) != rank(b) {
				return nil, m.mismatch2(a, b, "cannot have their containment checked")
			}
			return m.contains(a, b), nil
		}),
		"error/1": generator(func(_ *machine, _ item, args []any, _ emit) error {
			if args[0] == nil {
				return nil // jq 1.6 treats it as empty
			}
			return &exception{args[0]}
		}),
		"path/1": func(args []filter) filter {
			return func(m *machine, e *env, in item, out emit) error {
				return m.paths(args[0], e, in.v, func(path []any) error { return out(item{v: path}) })
			}
		},
		"getpath/1":  generator(getPath),
		"setpath/2":  function(setPath),
		"delpaths/1": withArgument((*machine).deletePaths),
		"range/2":    func(args []filter) filter { return generator(count)([]filter{args[1], args[0]}) },
		"_range/3":   generator(countBy),
		"_limit/2":   limit,
		"any/2":      quantifier(true, 1),
		"all/2":      quantifier(false, 0),
		"repeat/1":   repeat,
	}
}

func length(m *machine, in any) (any, error) {
	switch v := in.(type) {
	case nil:
		return 0.0, nil
	case float64:
		return math.Abs(v), nil
	case string:
		m.step(len(v) / 16)
		return float64(utf8.RuneCountInString(v)), nil
	case []any:
		return float64(len(v)), nil
	case *object:
		return float64(len(v.keys)), nil
	}
	return nil, m.mismatch(in, "has no length")
}

func keys(m *machine, in any, sorted bool) (any, error) {
	var all []any
	switch v := in.(type) {
	case []any:
		for i := range v {
			all = m.push(all, float64(i))
		}
	case *object:
		names := v.keys
		if sorted {
			names = m.sortedKeys(v)
		}
		for _, name := range names {
			all = m.push(all, name)
		}
	default:
		return nil, m.mismatch(in, "has no keys")
	}
	return all, nil
}

func has(m *machine, in, key any) (any, error) {
	switch v := in.(type) {
	case nil:
		return false, nil
	case *object:
		if name, ok := key.(string); ok {
			return m.find(v, name) >= 0, nil
		}
	case []any:
		if i, ok := key.(float64); ok {
			return toInt(i) >= 0 && toInt(i) < len(v), nil
		}
	}
	return nil, m.throw("Cannot check whether %s has a %s key", typeOf(in), typeOf(key))
}

func getPath(m *machine, in item, args []any, out emit) error {
	path, ok := args[0].([]any)
	if !ok {
		return m.throw("Path must be specified as an array")
	}
	v, err := m.getPath(in.v, path)
	if err != nil {
		return err
	}
	for i := 0; in.at != nil && i < len(path); i++ {
		m.alloc(elementBytes)
		in = in.child(path[i], nil)
	}
	return out(item{v, in.at})
}

func setPath(m *machine, in any, args []any) (any, error) {
	path, ok := args[0].([]any)
	if !ok {
		return nil, m.throw("Path must be specified as an array")
	}
	return m.setPath(in, path, args[1])
}

// count is range/2, with its arguments swapped because the end varies fastest.
func count(m *machine, in item, args []any, out emit) error {
	if _, _, ok := both[float64](args[0], args[1]); !ok {
		return m.throw("Range bounds must be numeric")
	}
	return countBy(m, in, []any{args[1], args[0], 1.0}, out)
}

func countBy(m *machine, _ item, args []any, out emit) (err error) {
	v, end, step := args[0], args[1], args[2]
	for direction := m.compare(step, 0.0); err == nil && direction*m.compare(v, end) < 0; {
		if err = out(item{v: v}); err == nil {
			v, err = add(m, v, step)
		}
	}
	return err
}

// limit follows jq 1.6, in which a limit of 0 gives one result and a negative one gives all.
func limit(args []filter) filter {
	return func(m *machine, e *env, in item, out emit) error {
		return args[0].values(m, e, in, func(left any) error {
			if m.compare(left, 0.0) < 0 {
				return args[1](m, e, in, out)
			}
			done := &jump{}
			return done.land(args[1](m, e, in, func(it item) (err error) {
				if left, err = subtract(m, left, 1.0); err == nil {
					err = out(it)
				}
				if err == nil && m.compare(left, 0.0) <= 0 {
					return done
				}
				return err
			}))
		})
	}
}

// repeat follows jq 1.6, which runs f on the same input each time.
func repeat(args []filter) filter {
	return func(m *machine, e *env, in item, out emit) (err error) {
		for err == nil {
			err = args[0](m, e, in, out)
		}
		return err
	}
}

// quantifier returns any or all: it counts the tests whose result is decisive, and reports whether
// there are as many as wanted. As in jq 1.6, it takes one more value from the source before it
// stops, and a test without a result stops all but not any.
func quantifier(decisive bool, wanted int) builtin {
	return func(args []filter) filter {
		return func(m *machine, e *env, in item, out emit) error {
			count, last, done := 0, !decisive, &jump{}
			err := args[0].values(m, e, in, func(v any) error {
				if last == decisive {
					return done
				}
				last = false
				return args[1].values(m, e, item{v: v}, func(result any) error {
					if last = truthy(result); last == decisive {
						count++
					}
					return nil
				})
			})
			return out.result(count == wanted, done.land(err))
		}
	}
}
