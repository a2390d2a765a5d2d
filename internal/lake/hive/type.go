// Package hive has the column types of Apache Hive, which tables of a Glue catalogue have,
// and makes typed rows of JSON by them.
package hive

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

// Kind is what a type is.
type Kind uint8

// Kinds of types. The comments say what a value is in Go; a null is nil.
const (
	Boolean   Kind = iota + 1 // bool
	TinyInt                   // int64
	SmallInt                  // int64
	Int                       // int64
	BigInt                    // int64
	Float                     // float64
	Double                    // float64
	Decimal                   // *big.Int, times 10 to the power of Scale
	String                    // string
	Char                      // string
	Varchar                   // string
	Binary                    // string
	Date                      // int64, days since 1970
	Timestamp                 // int64, microseconds since 1970
	Array                     // []any
	Map                       // []any, keys and values in turn
	Struct                    // []any, by field
)

var words = map[string]Kind{
	"boolean": Boolean, "tinyint": TinyInt, "smallint": SmallInt, "int": Int, "integer": Int, "bigint": BigInt, "float": Float, "double": Double,
	"decimal": Decimal, "string": String, "char": Char, "varchar": Varchar, "binary": Binary, "date": Date, "timestamp": Timestamp,
	"array": Array, "map": Map, "struct": Struct,
}

// Type is a type of values. It is immutable.
type Type struct {
	Kind             Kind
	Precision, Scale int     // of a Decimal
	Length           int     // most characters of a Char or Varchar
	Key, Element     *Type   // of a Map; of an Array Element alone
	Fields           []Field // of a Struct

	// What only other formats of tables have.
	Zoneless         bool // of a Timestamp: it is of no zone
	ElementRequired  bool // no Element of an Array or Map is null
	KeyID, ElementID int  // that files have, 0 for none
}

// Field is a named part of a Struct.
type Field struct {
	Name     string
	Type     *Type
	ID       int  // that files have, 0 for none
	Required bool // it is not null

	spelling string // of Name in the text that Parse read; Name is in lower case, as in Hive
}

// Spelling returns the name of a field in the letter case in which its type was written.
func Spelling(f Field) string { return cmp.Or(f.spelling, f.Name) }

// Limits of types, against those that nobody means.
const (
	maxDepth     = 32
	maxPrecision = 38
	maxLength    = 65535
)

// Parse reads a type as Hive writes it, array<struct<a:int,b:decimal(10,2)>> for example.
// A field name may contain spaces, and in backquotes any character.
func Parse(text string) (*Type, error) {
	p := &parser{rest: text}
	t, err := p.parse(0)
	if err == nil && strings.TrimSpace(p.rest) != "" {
		err = fmt.Errorf("unexpected %.50q after the type", p.rest)
	}
	if err != nil {
		return nil, fmt.Errorf("type %.200q: %w", text, err)
	}
	return t, nil
}

type parser struct{ rest string }

// word returns a type name or a number, in lower case and without white space.
func (p *parser) word() string {
	return strings.ToLower(strings.Join(strings.Fields(p.untilSign()), ""))
}

// name returns the name of a field as it is spelled.
func (p *parser) name() string {
	if name, rest, ok := cutQuoted(strings.TrimSpace(p.rest)); ok {
		p.rest = rest
		return name
	}
	return strings.TrimSpace(p.untilSign())
}

// cutQuoted splits a name in backquotes or double quotes off text. Inside, a doubled quote stands
// for one.
func cutQuoted(text string) (name, rest string, ok bool) {
	if text == "" || text[0] != '`' && text[0] != '"' {
		return "", "", false
	}
	quote := text[:1]
	for rest = text[1:]; ; rest = rest[1:] {
		if _, rest, ok = strings.Cut(rest, quote); !ok {
			return "", "", false
		}
		if !strings.HasPrefix(rest, quote) {
			return strings.ReplaceAll(text[1:len(text)-len(rest)-1], quote+quote, quote), rest, true
		}
	}
}

func (p *parser) untilSign() string {
	end := strings.IndexFunc(p.rest, func(r rune) bool { return strings.ContainsRune("<>(),:", r) })
	if end < 0 {
		end = len(p.rest)
	}
	word := p.rest[:end]
	p.rest = p.rest[end:]
	return word
}

func (p *parser) take(sign string) bool {
	rest, found := strings.CutPrefix(strings.TrimSpace(p.rest), sign)
	p.rest = rest
	return found
}

func (p *parser) expect(sign string) error {
	if !p.take(sign) {
		return fmt.Errorf("%q is missing before %.50q", sign, p.rest)
	}
	return nil
}

func (p *parser) parse(depth int) (*Type, error) {
	word := p.word()
	t := &Type{Kind: words[word]}
	switch {
	case t.Kind == 0:
		return nil, fmt.Errorf("unknown type %.50q", word)
	case depth > maxDepth:
		return nil, fmt.Errorf("the type is nested deeper than %d levels", maxDepth)
	}
	var err error
	switch t.Kind {
	case Decimal:
		t.Precision = 10
		if p.take("(") {
			if t.Precision, err = p.number(1, maxPrecision); err == nil && p.take(",") {
				t.Scale, err = p.number(0, t.Precision)
			}
			err = first(err, p.expect(")"))
		}
	case Char, Varchar:
		if err = p.expect("("); err == nil {
			t.Length, err = p.number(1, maxLength)
			err = first(err, p.expect(")"))
		}
	case Array, Map, Struct:
		if err = p.expect("<"); err == nil {
			err = first(p.inside(t, depth+1), p.expect(">"))
		}
	}
	return t, err
}

func first(errs ...error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *parser) number(least, most int) (int, error) {
	word := p.word()
	n, err := strconv.Atoi(word)
	if err != nil || n < least || n > most {
		return 0, fmt.Errorf("%.20q is not a number from %d to %d", word, least, most)
	}
	return n, nil
}

func (p *parser) inside(t *Type, depth int) (err error) {
	switch t.Kind {
	case Array:
		t.Element, err = p.parse(depth)
	case Map:
		if t.Key, err = p.parse(depth); err != nil {
			return err
		}
		if t.Key.Kind >= Array {
			return fmt.Errorf("the key of a map cannot be a list, map or struct")
		}
		if err = p.expect(","); err == nil {
			t.Element, err = p.parse(depth)
		}
	case Struct:
		for more := true; more && err == nil; more = p.take(",") {
			name := p.name()
			f := Field{Name: strings.ToLower(name), spelling: name}
			if f.Name == "" {
				return fmt.Errorf("a field of a struct has no name")
			}
			if err = p.expect(":"); err == nil {
				f.Type, err = p.parse(depth)
			}
			t.Fields = append(t.Fields, f)
		}
	}
	return err
}

// Leaves returns the number of primitive types in t, which are its columns in a Parquet file.
func Leaves(t *Type) int {
	switch t.Kind {
	case Array:
		return Leaves(t.Element)
	case Map:
		return 1 + Leaves(t.Element)
	case Struct:
		n := 0
		for _, f := range t.Fields {
			n += Leaves(f.Type)
		}
		return n
	}
	return 1
}
