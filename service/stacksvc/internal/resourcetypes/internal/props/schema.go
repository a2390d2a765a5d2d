package props

import (
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi/shape"
)

// jsonText is a string that a template may also give as an object or list, such as a policy.
var jsonText = &shape.Shape{Kind: shape.String}

var scalars = map[string]*shape.Shape{
	"": {Kind: shape.String}, "int": {Kind: shape.Long}, "num": {Kind: shape.Double}, "bool": {Kind: shape.Boolean},
	"time": {Kind: shape.Timestamp}, "any": {Kind: shape.Document}, "json": jsonText,
}

// Schema returns the structure that text describes. Members are separated by white space:
//
//	Name          as the member of base with that name, or else a string
//	Name=Other    as the member Other of base
//	Name!         required
//	-Name         not supported, so it must be empty or false
//	Name:int      also :num, :bool, :time, :json and :any
//	Name(a|b)     an enumeration
//	Name{A B}     a structure
//	Name[:int]    a list; Name[] is a list of strings
//	Name<:int>    a map
//	*             all members of base that have not been named
//
// base may be nil. text is part of the program, so Schema panics if it is malformed.
func Schema(text string, base *shape.Shape) *shape.Shape {
	p := parser(text + "}")
	s := p.structure(base)
	if p != "" {
		panic("props: unexpected text after a schema: " + p)
	}
	return s
}

// parser is the text that is left.
type parser string

func (p *parser) take(prefix string) bool {
	rest, ok := strings.CutPrefix(string(*p), prefix)
	*p = parser(rest)
	return ok
}

func (p *parser) until(delimiters string) string {
	word := (*p)[:strings.IndexAny(string(*p), delimiters)]
	*p = (*p)[len(word):]
	return string(word)
}

func (p *parser) word() string { return p.until(" \t\n!=:({}[]<>") }

func (p *parser) structure(base *shape.Shape) *shape.Shape {
	s := &shape.Shape{Kind: shape.Structure}
	for {
		*p = parser(strings.TrimSpace(string(*p)))
		switch {
		case p.take("}"):
			return s
		case !p.take("*"):
			s.Members = append(s.Members, p.member(base))
		case base != nil:
			named := func(m shape.Member) bool { return member(s, m.Name) != nil }
			s.Members = append(s.Members, slices.DeleteFunc(slices.Clone(base.Members), named)...)
		}
	}
}

func (p *parser) member(base *shape.Shape) shape.Member {
	m := shape.Member{Missing: p.take("-"), Name: p.word(), Required: p.take("!")}
	inherited := member(base, m.Name)
	if p.take("=") {
		inherited = member(base, p.word())
	}
	if m.Shape = p.shape(); m.Name == "" || m.Shape == nil {
		panic("props: malformed schema before " + *p)
	}
	if m.Shape == scalars[""] && inherited != nil {
		m.Shape, m.Missing = inherited.Shape, m.Missing || inherited.Missing
	}
	return m
}

func (p *parser) shape() *shape.Shape {
	switch {
	case p.take("{"):
		return p.structure(nil)
	case p.take("["):
		defer p.take("]")
		return &shape.Shape{Kind: shape.List, Element: p.shape()}
	case p.take("<"):
		defer p.take(">")
		return &shape.Shape{Kind: shape.Map, Element: p.shape()}
	case p.take("("):
		defer p.take(")")
		return &shape.Shape{Kind: shape.String, Enum: strings.Split(p.until(")"), "|")}
	case p.take(":"):
		return scalars[p.word()]
	}
	return scalars[""]
}

// member returns the first of the named members that s has, or nil. It ignores case, in which
// CloudFormation and the APIs often differ.
func member(s *shape.Shape, names ...string) *shape.Member {
	if s == nil {
		return nil
	}
	for _, name := range names {
		if i := slices.IndexFunc(s.Members, func(m shape.Member) bool { return strings.EqualFold(m.Name, name) }); i >= 0 {
			return &s.Members[i]
		}
	}
	return nil
}
