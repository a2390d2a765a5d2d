package analytics

import (
	"cmp"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
)

// kindNames begin the names of members such as KinesisStreamsInput and LambdaOutput.
var kindNames = map[app.Kind]string{app.Stream: "KinesisStreams", app.Delivery: "KinesisFirehose", app.Function: "Lambda"}

func (f form) resourceShape() *shape.Shape {
	return structure(f.needed("ResourceARN", arnShape, "in the caller's account and region"), f.role("RoleARN"))
}

func (f form) readResource(v shape.Struct, kind app.Kind, to *app.Resource) {
	to.Kind = kind
	f.readText(v, "ResourceARN", &to.ARN)
	f.readRole(v, "RoleARN", &to.Role)
}

// readOneOf reads the member that selects a resource's kind. direction is "Input" or "Output".
func (f form) readOneOf(v shape.Struct, direction string, to *app.Resource, kinds ...app.Kind) error {
	var found string
	for _, kind := range kinds {
		member := f.name(kindNames[kind] + direction)
		if !v.Has(member) {
			continue
		}
		if found != "" {
			return invalid("%s and %s cannot be combined.", found, member)
		}
		found = member
		f.readResource(v.Inner(member), kind, to)
	}
	return nil
}

// view describes an application in one version of the API.
type view struct {
	*app.Application
	v2 bool
}

func (s api) view(a *app.Application) view { return view{a, s.v2} }

// writeRole gives version 1 the application's role for a part that was created through version 2.
func (v view) writeRole(o shape.Out, member, role string) {
	if !v.v2 {
		role = cmp.Or(role, v.Role)
	}
	shapes.WriteText(o, member, role)
}

func (v view) writeResource(o shape.Out, member string, r app.Resource) {
	o.Struct(member, func(o shape.Out) {
		o.Text("ResourceARN", r.ARN)
		v.writeRole(o, "RoleARN", r.Role)
	})
}

// writeSingle writes a list that has one element if present is true, and otherwise none.
func writeSingle(o shape.Out, member string, present bool, element shape.Reply) {
	o.List(member, func(o shape.Out) {
		if present {
			o.Item(element)
		}
	})
}
