package attr

import (
	"encoding/base64"
	"errors"
	"slices"
	"strings"
)

const (
	// maxOperandsSize limits the total Size of a request's ExpressionAttributeValues.
	maxOperandsSize = 2 << 20
	maxNameBytes    = 1<<16 - 1
)

var (
	errItemSize     = Invalidf("Item size has exceeded the maximum allowed size")
	errOperandsSize = Invalidf("The total size of ExpressionAttributeValues has exceeded the maximum allowed size")
	errNesting      = Invalidf("Nesting Levels have exceeded supported limits: Attributes in the item have nested levels beyond supported limit")
	errNoType       = Invalidf("Supplied AttributeValue is empty, must contain exactly one of the supported datatypes")
	errSeveralTypes = Invalidf("Supplied AttributeValue has more than one datatypes set, must contain exactly one of the supported datatypes")
)

// ParseItem parses and validates an item in DynamoDB's JSON. It stops as soon as the item exceeds
// MaxItemSize or MaxDepth. The result does not alias data.
func ParseItem(data []byte) (Item, error) {
	p := newParser(data, MaxItemSize, errItemSize)
	item := p.fields(1)
	if err := p.end(); err != nil {
		return nil, err
	}
	return item, nil
}

// ParseValue is like ParseItem for one attribute value.
func ParseValue(data []byte) (Value, error) {
	p := newParser(data, MaxItemSize, errItemSize)
	v := p.value(1)
	if err := p.end(); err != nil {
		return Value{}, err
	}
	return v, nil
}

// ParseOperands parses ExpressionAttributeValues, which together may be larger than an item.
func ParseOperands(data []byte) (Item, error) {
	p := newParser(data, maxOperandsSize, errOperandsSize)
	operands := p.fields(1)
	err := p.end()
	if err == nil {
		return operands, nil
	}
	if e, ok := errors.AsType[*Error](err); ok && !e.Malformed && p.budget >= 0 {
		err = Invalidf("ExpressionAttributeValues contains invalid value: %s for key %s", e.Message, p.attribute)
	}
	return nil, err
}

// CheckName returns an error if name cannot be the name of an attribute.
func CheckName(name string) error {
	switch {
	case name == "":
		return Invalidf("Empty attribute name")
	case len(name) > maxNameBytes:
		return Invalidf(InvalidParameter+"Attribute name is too large, must be less than %d bytes", maxNameBytes+1)
	}
	return nil
}

type parser struct {
	scanner
	budget    int    // how much more Size is allowed
	tooLarge  error  // reported when the budget is exceeded
	attribute string // the top-level attribute being read
}

func newParser(data []byte, budget int, tooLarge error) parser {
	return parser{scanner: scanner{rest: string(data)}, budget: budget, tooLarge: tooLarge}
}

func (p *parser) spend(size int) {
	if p.budget -= size; p.budget < 0 {
		p.fail(p.tooLarge)
	}
}

// fields reads an item, or a map whose values are at the given nesting level.
func (p *parser) fields(level int) Item {
	fields := Item{}
	p.object(func(name string) {
		if level == 1 {
			p.attribute = name
		}
		if err := CheckName(name); err != nil {
			p.fail(err)
		}
		p.spend(len(name))
		fields = append(fields, Field{name, p.value(level)})
	})
	if p.err != nil {
		return nil
	}
	return normalize(fields)
}

func (p *parser) value(level int) (v Value) {
	switch {
	case level > MaxDepth:
		p.fail(errNesting)
	case p.take("null"):
		p.fail(errNoType)
	case level > 1:
		p.spend(1)
	}
	p.object(func(name string) {
		switch t, known := ParseType(name); {
		case p.take("null"): // the same as leaving the member out
		case !known: // ignored, as in every structure of the protocol
			p.spend(1)
			p.skip()
		case v.Exists():
			p.fail(errSeveralTypes)
		default:
			v = p.content(t, level)
		}
	})
	if !v.Exists() {
		p.fail(errNoType)
	}
	return v
}

// content reads what follows the name of a type.
func (p *parser) content(t Type, level int) Value {
	switch t {
	case S, N, B:
		return p.scalar(t, p.text())
	case M:
		p.spend(containerSize)
		return Map(p.fields(level + 1))
	case L:
		p.spend(containerSize)
		var list ListBuilder
		p.array(func() { list.Append(p.value(level + 1)) })
		return list.Value()
	case Null:
		if p.spend(1); !p.boolean() {
			p.fail(Invalidf(InvalidParameter + "Null attribute value types must have the value of true"))
		}
		return Value{typ: Null}
	case Bool:
		if p.spend(1); p.boolean() {
			return Value{Bool, truePayload}
		}
		return Value{Bool, falsePayload}
	}
	return p.set(t)
}

func (p *parser) scalar(t Type, text string) Value {
	v := String(text)
	switch t {
	case N:
		var err error
		if v, err = ParseNumber(text); err != nil {
			p.fail(err)
		}
	case B:
		data, err := base64.StdEncoding.DecodeString(text)
		if err != nil {
			p.fail(malformed("Invalid binary attribute value: " + err.Error()))
		}
		v = Binary(string(data))
	}
	if p.spend(v.Size()); p.err != nil {
		return Value{}
	}
	return v
}

var emptySetMessages = [...]string{
	SS: "An string set  may not be empty",
	NS: "An number set  may not be empty",
	BS: "Binary sets should not be empty",
}

func (p *parser) set(t Type) Value {
	const maxEchoed = 100
	var members, echoed []string
	hasEmpty := false
	p.array(func() {
		text := p.text()
		if len(echoed) < maxEchoed {
			echoed = append(echoed, text)
		}
		member := p.scalar(t.member(), text).payload
		// Empty members have no size, so the budget would not limit their number.
		if member == "" && hasEmpty {
			p.fail(duplicatesError(t, echoed))
		}
		members, hasEmpty = append(members, member), hasEmpty || member == ""
	})
	slices.Sort(members)
	switch {
	case len(members) == 0:
		p.fail(Invalidf(InvalidParameter+"%s", emptySetMessages[t]))
	case len(slices.Compact(members)) < len(members):
		p.fail(duplicatesError(t, echoed))
	}
	return newSet(t, members)
}

func duplicatesError(t Type, members []string) error {
	switch t {
	case NS:
		return Invalidf("Input collection contains duplicates")
	case BS:
		return Invalidf(InvalidParameter+"Input collection [%s]of type BS contains duplicates.", strings.Join(members, ", "))
	}
	return Invalidf(InvalidParameter+"Input collection [%s] contains duplicates.", strings.Join(members, ", "))
}
