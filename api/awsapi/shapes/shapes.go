// Package shapes has what the AWS services share to describe and read their requests, and to page
// and write their responses. Its constructors build the shape of an operation's input:
//
//	Input: shapes.Structure("DeleteThingInput",
//		shapes.Required("Name", shapes.Text(1, 128), "the thing"),
//		shapes.Optional("Mode", shapes.Enum("SOFT", "HARD"), "`SOFT` by default"))
//
// A new service generates its shapes from AWS's model with the program in shapegen instead.
package shapes

import (
	"regexp"
	"sync"

	"github.com/runnel-io/runnel/api/awsapi/shape"
)

// Required returns a member that a request must have. doc describes it in the API reference.
func Required(name string, s *shape.Shape, doc string) shape.Member {
	return shape.Member{Name: name, Shape: s, Required: true, Doc: doc}
}

// Optional returns a member that a request may leave out.
func Optional(name string, s *shape.Shape, doc string) shape.Member {
	return shape.Member{Name: name, Shape: s, Doc: doc}
}

// Unsupported returns a member of AWS's model that the service rejects; see FindUnsupported. Its shape
// must be of the right kind, or the caller gets an error about the type instead.
func Unsupported(name string, s *shape.Shape) shape.Member {
	return shape.Member{Name: name, Shape: s, Missing: true}
}

// Structure returns a structure. Validation errors print its name.
func Structure(name string, members ...shape.Member) *shape.Shape {
	return &shape.Shape{Kind: shape.Structure, Name: name, Members: members}
}

// Text returns a string of least to most characters.
func Text(least, most int64) *shape.Shape { return Matching(least, most, nil) }

// Matching is like Text, for a string that must also match a pattern.
func Matching(least, most int64, p *shape.Pattern) *shape.Shape {
	return &shape.Shape{Kind: shape.String, Bounds: shape.Between(least, most), Pattern: p}
}

// Enum returns a string that must be one of values.
func Enum(values ...string) *shape.Shape { return &shape.Shape{Kind: shape.String, Enum: values} }

// Integer returns a 32-bit number from least to most.
func Integer(least, most int64) *shape.Shape {
	return &shape.Shape{Kind: shape.Integer, Bounds: shape.Between(least, most)}
}

// List returns a list of least to most elements.
func List(element *shape.Shape, least, most int64) *shape.Shape {
	return &shape.Shape{Kind: shape.List, Element: element, Bounds: shape.Between(least, most)}
}

// Pattern returns a pattern that errors print as text, and that a whole string satisfies if it
// matches expression. The expression is compiled on first use, to keep the program's start short.
func Pattern(text, expression string) *shape.Pattern {
	compiled := sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(?:` + expression + `)$`) })
	return &shape.Pattern{Text: text, Match: func(b []byte) bool { return compiled().Match(b) }}
}
