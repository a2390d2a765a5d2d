package expr

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// function is an operator or a built-in function.
type function struct {
	usage    string // of the arguments, for error messages; empty for an operator
	params   []param
	optional int  // how many of the last params may be left out
	variadic bool // whether the last param may repeat

	// build returns an unfinished node. It owns args, which match params. It may return errArguments.
	build builder
}

type builder func(args []*Expr) (*Expr, error)

// errArguments makes Call describe the given and the expected arguments.
var errArguments = errors.New("wrong arguments")

// param describes the arguments that a function accepts in one place. NULL fits every kind.
type param struct {
	accepts  func(value.Kind) bool
	as       value.Kind // the kind to convert the argument to, if any
	constant bool
}

var (
	anyArg       = param{accepts: func(value.Kind) bool { return true }}
	booleanArg   = param{accepts: func(k value.Kind) bool { return k == value.Boolean }}
	textArg      = param{accepts: value.Kind.IsText}
	stringArg    = param{accepts: func(k value.Kind) bool { return k.IsText() || k.IsBinary() }}
	numberArg    = param{accepts: value.Kind.IsNumeric}
	signedArg    = param{accepts: func(k value.Kind) bool { return k.IsNumeric() || k == value.Interval }}
	integerArg   = param{accepts: value.Kind.IsNumeric, as: value.BigInt}
	doubleArg    = param{accepts: value.Kind.IsNumeric, as: value.Double}
	timestampArg = param{accepts: func(k value.Kind) bool { return k.IsDatetime() || k.IsText() }, as: value.Timestamp}
)

func define(usage string, build builder, params ...param) function {
	return function{usage: usage, params: params, build: build}
}

func operator(build builder, params ...param) function { return define("", build, params...) }

func (f function) withOptional(n int) function { f.optional = n; return f }
func (f function) repeating() function         { f.variadic = true; return f }

// returning builds a function whose type and code do not depend on its arguments.
func returning(t value.Type, emit emitter) builder {
	return func(args []*Expr) (*Expr, error) { return node(t, args, emit), nil }
}

var functions = func() map[string]function {
	all := map[string]function{}
	for _, group := range []map[string]function{
		arithmeticOperators, comparisonOperators, logicFunctions, numericFunctions, textFunctions,
		datetimeFunctions, periodOperators, patternFunctions, logFunctions,
	} {
		maps.Copy(all, group)
	}
	return all
}()

var synonyms = map[string]string{
	"!=": "<>", "CEILING": "CEIL", "CHARACTER_LENGTH": "CHAR_LENGTH", "TRIM BOTH": "TRIM",
	"FAST_REGEX_LOG_PARSER": "FAST_REGEX_LOG_PARSE",
}

// IsFunction reports whether Call knows the name.
func IsFunction(name string) bool { return functions[cmp.Or(synonyms[name], name)].build != nil }

// Functions returns the sorted names of the scalar functions, without operators.
func Functions() []string {
	names := slices.AppendSeq(slices.Collect(maps.Keys(functions)), maps.Keys(synonyms))
	names = append(slices.DeleteFunc(names, func(name string) bool {
		return functions[cmp.Or(synonyms[name], name)].usage == "" || strings.Contains(name, " ")
	}), "CAST", "EXTRACT")
	slices.Sort(names)
	return names
}

// Call applies an operator or function. The name is in upper case, with one space between words,
// and has no NOT. Arguments are in the order of the SQL text, except that TRIM takes the text first.
func Call(name string, args ...*Expr) (*Expr, error) {
	name = cmp.Or(synonyms[name], name)
	f, ok := functions[name]
	if !ok {
		return nil, fmt.Errorf("unknown function %s", name)
	}
	e, err := f.apply(slices.Clone(args))
	switch {
	case err == nil:
		return e.finish(name), nil
	case !errors.Is(err, errArguments) && f.usage == "":
		return nil, plain(err)
	case !errors.Is(err, errArguments):
		return nil, fmt.Errorf("%s: %w", name, plain(err))
	}
	types := lists.Map(args, func(arg *Expr) string { return arg.Type.String() })
	if f.usage == "" {
		return nil, fmt.Errorf("cannot apply %s to %s", name, strings.Join(types, " and "))
	}
	return nil, fmt.Errorf("cannot call %s(%s); expected %[1]s(%[3]s)", name, strings.Join(types, ", "), f.usage)
}

func (f function) apply(args []*Expr) (e *Expr, err error) {
	if len(args) < len(f.params)-f.optional || len(args) > len(f.params) && !f.variadic {
		return nil, errArguments
	}
	for i, arg := range args {
		p := f.params[min(i, len(f.params)-1)]
		if arg.Type.Kind != value.Null && !p.accepts(arg.Type.Kind) {
			return nil, errArguments
		}
		if p.constant && arg.Value.IsNull() {
			return nil, fmt.Errorf("argument %d must be a constant other than NULL, because it sets the fields of the result", i+1)
		}
		if p.as != value.Null {
			if args[i], err = convert(arg, value.Type{Kind: p.as}); err != nil {
				return nil, err
			}
		}
	}
	return f.build(args)
}
