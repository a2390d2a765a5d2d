package expr

import (
	"math"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

var textFunctions = map[string]function{
	"||":            operator(concat, anyArg, anyArg),
	"CHAR_LENGTH":   define("text", returning(integerType, unary(charLength)), textArg),
	"OCTET_LENGTH":  define("text or binary", returning(integerType, unary(octetLength)), stringArg),
	"UPPER":         changeCase(true, true),
	"LOWER":         changeCase(false, false),
	"INITCAP":       changeCase(true, false),
	"POSITION":      define("text IN text", position, stringArg, stringArg),
	"SUBSTRING":     define("text, start [, length]", substring, stringArg, anyArg, anyArg).withOptional(1),
	"OVERLAY":       define("text PLACING text FROM start [FOR length]", overlay, stringArg, stringArg, integerArg, integerArg).withOptional(1),
	"TRIM":          trim(strings.Trim),
	"TRIM LEADING":  trim(strings.TrimLeft),
	"TRIM TRAILING": trim(strings.TrimRight),
}

// stringKind is VARCHAR, whose positions count code points, or VARBINARY, whose positions count bytes.
type stringKind value.Kind

// stringKindOf fails if args mixes text and binary values.
func stringKindOf(args ...*Expr) (stringKind, error) {
	t, err := Common(args[0].Type, args[len(args)-1].Type)
	if t.Kind.IsBinary() {
		return stringKind(value.VarBinary), nil
	}
	return stringKind(value.VarChar), err
}

func (k stringKind) isBinary() bool { return value.Kind(k).IsBinary() }

func (k stringKind) withLength(n int) value.Type {
	return value.Type{Kind: value.Kind(k), Length: max(1, min(n, value.MaxLength))}
}

func (k stringKind) count(s string) int64 {
	if k.isBinary() {
		return int64(len(s))
	}
	return int64(utf8.RuneCountInString(s))
}

// offset returns the index in s of a position that counts from 1, or the nearest end of s.
func (k stringKind) offset(s string, position int64) int {
	n := int(min(max(position, 1)-1, int64(len(s))))
	if k.isBinary() {
		return n
	}
	return len(cast.Prefix(s, n))
}

// span returns the indexes in s of length characters from the position start.
func (k stringKind) span(s string, start, length int64) (from, to int, err error) {
	if length < 0 {
		return 0, 0, value.InvalidArgument.Errorf("length %d is negative", length)
	}
	end := start + length
	if end < start {
		end = math.MaxInt64
	}
	return k.offset(s, start), k.offset(s, end), nil
}

func (k stringKind) join(env *environment, parts ...string) (value.Value, error) {
	b := env.buffer()
	for _, part := range parts {
		b = append(b, part...)
	}
	if k.isBinary() && len(b) > value.MaxLength {
		return null, errTextTooLong
	}
	return env.text(b)
}

func concat(args []*Expr) (e *Expr, err error) {
	const longest = 32 // enough for any number, datetime or interval
	for i, arg := range args {
		if kind := arg.Type.Kind; kind != value.Null && !stringArg.accepts(kind) {
			if args[i], err = convert(arg, varChar(longest)); err != nil {
				return nil, errArguments
			}
		}
	}
	kind, err := stringKindOf(args...)
	if err != nil {
		return nil, errArguments
	}
	t := kind.withLength(args[0].Type.Length + args[1].Type.Length)
	return node(t, args, strict(func(env *environment, v []value.Value) (value.Value, error) {
		return kind.join(env, v[0].Text(), v[1].Text())
	})), nil
}

func charLength(v value.Value) (value.Value, error) {
	return value.OfInt(int64(utf8.RuneCountInString(v.Text()))), nil
}

func octetLength(v value.Value) (value.Value, error) { return value.OfInt(int64(len(v.Text()))), nil }

// changeCase defines a function that sets the case of the first and the other letters of each word.
// It maps each code point to one code point, so the result keeps the argument's type.
func changeCase(upperFirst, upperRest bool) function {
	emit := strict(func(env *environment, v []value.Value) (value.Value, error) {
		b, upper := env.buffer(), upperFirst
		for _, r := range v[0].Text() {
			if upper {
				b = utf8.AppendRune(b, unicode.ToUpper(r))
			} else {
				b = utf8.AppendRune(b, unicode.ToLower(r))
			}
			upper = upperRest || upperFirst && r == ' '
		}
		return env.text(b)
	})
	return define("text", func(args []*Expr) (*Expr, error) { return node(args[0].Type, args, emit), nil }, textArg)
}

func position(args []*Expr) (*Expr, error) {
	kind, err := stringKindOf(args...)
	return node(integerType, args, binary(func(part, whole value.Value) (value.Value, error) {
		if before, _, found := strings.Cut(whole.Text(), part.Text()); found {
			return value.OfInt(kind.count(before) + 1), nil
		}
		return value.OfInt(0), nil
	})), err
}

func substring(args []*Expr) (*Expr, error) {
	if args[1].Type.Kind.IsText() {
		return operator(substringMatching, textArg, textArg, textArg).withOptional(1).apply(args)
	}
	return operator(substringAt, stringArg, integerArg, integerArg).withOptional(1).apply(args)
}

func substringAt(args []*Expr) (*Expr, error) {
	kind, err := stringKindOf(args[0])
	return node(kind.withLength(args[0].Type.Length), args, strict(func(_ *environment, v []value.Value) (value.Value, error) {
		s := v[0].Text()
		if len(v) == 2 {
			return value.OfText(s[kind.offset(s, v[1].Int()):]), nil
		}
		from, to, err := kind.span(s, v[1].Int(), v[2].Int())
		if err != nil {
			return null, err
		}
		return value.OfText(s[from:to]), nil
	})), err
}

func overlay(args []*Expr) (*Expr, error) {
	kind, err := stringKindOf(args[:2]...)
	t := kind.withLength(args[0].Type.Length + args[1].Type.Length)
	return node(t, args, strict(func(env *environment, v []value.Value) (value.Value, error) {
		s, replacement := v[0].Text(), v[1].Text()
		length := kind.count(replacement)
		if len(v) == 4 {
			length = v[3].Int()
		}
		from, to, err := kind.span(s, v[2].Int(), length)
		if err != nil {
			return null, err
		}
		return kind.join(env, s[:from], replacement, s[to:])
	})), err
}

func trim(cut func(s, cutset string) string) function {
	emit := strict(func(_ *environment, v []value.Value) (value.Value, error) {
		char := " "
		if len(v) == 2 {
			char = v[1].Text()
		}
		if utf8.RuneCountInString(char) != 1 {
			return null, value.InvalidArgument.Errorf("TRIM needs exactly one character to remove, not %s", cast.Quote(char))
		}
		return value.OfText(cut(v[0].Text(), char)), nil
	})
	return define("[character FROM] text", func(args []*Expr) (*Expr, error) {
		return node(varChar(args[0].Type.Length), args, emit), nil
	}, textArg, textArg).withOptional(1)
}
