package analytics

import (
	"slices"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/control"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
)

const (
	notUsed = "stored and returned, but not used"
	roleDoc = "see [access](../../services/sql/aws-api.md#access)"
)

var (
	namePattern = shape.Regexp(`[a-zA-Z0-9_.-]+`, "a", "!")
	sqlPattern  = shape.Regexp(`[^-\s<>&]*`, "a", "<")
	pathPattern = shape.Regexp(`\$\S*`, "$", "a")

	nameShape    = shapes.Matching(1, 128, namePattern)
	idShape      = shapes.Matching(1, 50, namePattern)
	arnShape     = shapes.Matching(1, 2048, shape.Regexp(`arn:.*`, "arn:", "a"))
	codeShape    = shapes.Text(0, control.MaxCodeLength)
	formatShape  = shapes.Enum(string(format.JSON), string(format.CSV))
	booleanShape = &shape.Shape{Kind: shape.Boolean}

	applicationName = shapes.Required("ApplicationName", nameShape, "the application")
	positionShape   = structure(shapes.Optional("InputStartingPosition",
		shapes.Enum(string(app.Now), string(app.TrimHorizon), string(app.LastStoppedPoint)), "NOW by default"))
)

func list(element *shape.Shape) *shape.Shape { return &shape.Shape{Kind: shape.List, Element: element} }

// structure leaves out the members that onlyIf has cleared.
func structure(members ...shape.Member) *shape.Shape {
	return &shape.Shape{Kind: shape.Structure, Members: slices.DeleteFunc(members, func(m shape.Member) bool { return m.Name == "" })}
}

func onlyIf(present bool, m shape.Member) shape.Member {
	if !present {
		return shape.Member{}
	}
	return m
}

// v2Text is a string to which only version 2 applies the pattern.
func (s api) v2Text(low, high int64, p *shape.Pattern) *shape.Shape {
	if !s.v2 {
		p = nil
	}
	return shapes.Matching(low, high, p)
}

// form declares and reads the parts of an application. The API has each part twice: as it is
// created, and as it is updated, where the members are optional and their names end in "Update".
// Creating a part is therefore read as updating an empty one.
type form struct {
	api
	updating bool
}

func (s api) creation() form { return form{api: s} }
func (s api) updates() form  { return form{api: s, updating: true} }

// name returns the name that a member has in this form.
func (f form) name(member string) string {
	if f.updating {
		return member + "Update"
	}
	return member
}

// listName returns the name of a list of elements in this form, such as Inputs or InputUpdates.
func (f form) listName(element string) string { return f.name(element) + "s" }

// needed declares a member that is required on creation.
func (f form) needed(name string, s *shape.Shape, doc string) shape.Member {
	return shape.Member{Name: f.name(name), Shape: s, Required: !f.updating, Doc: doc}
}

func (f form) optional(name string, s *shape.Shape, doc string) shape.Member {
	return shapes.Optional(f.name(name), s, doc)
}

func (f form) id(name string) shape.Member {
	return onlyIf(f.updating, idMember(name))
}

// role declares a role of version 1. Version 2 has one role for the whole application.
func (f form) role(name string) shape.Member { return onlyIf(!f.v2, f.needed(name, arnShape, roleDoc)) }

func (f form) sqlName(name, doc string) shape.Member {
	return f.needed(name, f.v2Text(1, control.MaxSQLNameLength, sqlPattern), doc)
}

// inner returns a structure member, and whether the request has it.
func (f form) inner(v shape.Struct, member string) (shape.Struct, bool) {
	return v.Inner(f.name(member)), v.Has(f.name(member))
}

// readText sets *to if the request has the member.
func (f form) readText(v shape.Struct, member string, to *string) {
	shapes.ReadText(v, f.name(member), to)
}

func (f form) readRole(v shape.Struct, member string, to *string) {
	if !f.v2 {
		f.readText(v, member, to)
	}
}
