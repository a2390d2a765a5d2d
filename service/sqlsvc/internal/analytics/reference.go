package analytics

import (
	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/control"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
)

func (f form) referenceShape() *shape.Shape {
	return structure(
		f.id("ReferenceId"),
		f.needed("TableName", shapes.Text(1, control.MaxSQLNameLength), "case-sensitive, as if quoted"),
		f.needed("S3ReferenceDataSource", f.objectShape("ReferenceRoleARN"), "the object"),
		f.needed("ReferenceSchema", f.creation().schemaShape(), "maps the object to rows"))
}

func (f form) objectShape(role string) *shape.Shape {
	return structure(f.needed("BucketARN", arnShape, "the bucket"), f.needed("FileKey", shapes.Text(1, control.MaxKeyLength), "the object's key"), f.role(role))
}

func (f form) readObject(v shape.Struct, role string, to *app.Object) {
	f.readText(v, "BucketARN", &to.BucketARN)
	f.readText(v, "FileKey", &to.Key)
	f.readRole(v, role, &to.Role)
}

func hasReference(v shape.Struct, d *app.Definition) bool {
	return d.Reference != nil && d.Reference.ID == v.Text("ReferenceId")
}

func (f form) readReference(v shape.Struct, d *app.Definition) error {
	switch {
	case f.updating && !hasReference(v, d):
		return unknownID(v, "ReferenceId")
	case !f.updating && d.Reference != nil:
		return onlyOne("reference table")
	case !f.updating:
		d.Reference = &app.Reference{}
	}
	f.readText(v, "TableName", &d.Reference.Table)
	f.readObject(v.Inner(f.name("S3ReferenceDataSource")), "ReferenceRoleARN", &d.Reference.Object)
	if schema, ok := f.inner(v, "ReferenceSchema"); ok { // unlike an input's schema, it is replaced as a whole
		d.Reference.Schema = format.Schema{}
		f.creation().readSchema(schema, &d.Reference.Schema)
	}
	return nil
}

func (v view) writeReferences(o shape.Out) {
	r := v.Reference
	writeSingle(o, "ReferenceDataSourceDescriptions", r != nil, func(o shape.Out) {
		o.Text("ReferenceId", r.ID)
		o.Text("TableName", r.Table)
		o.Struct("S3ReferenceDataSourceDescription", func(o shape.Out) {
			o.Text("BucketARN", r.Object.BucketARN)
			o.Text("FileKey", r.Object.Key)
			v.writeRole(o, "ReferenceRoleARN", r.Object.Role)
		})
		o.Struct("ReferenceSchema", schemaReply(r.Schema))
	})
}

func (s api) addReference() awsapi.Operation {
	f := s.creation()
	return s.changeOperation(change{
		name: "AddApplicationReferenceDataSource", doc: "Adds a table that is loaded from an object at each start and update. An application has at most one.",
		members: []shape.Member{shapes.Required("ReferenceDataSource", f.referenceShape(), "the table")},
		edit: func(r shape.Struct, d *app.Definition) error {
			return f.readReference(r.Inner("ReferenceDataSource"), d)
		},
		reply: versionAnd(view.writeReferences),
	})
}

func (s api) deleteReference() awsapi.Operation {
	return s.changeOperation(change{
		name: "DeleteApplicationReferenceDataSource", doc: "Removes the reference table.",
		members: []shape.Member{idMember("ReferenceId")},
		edit: func(r shape.Struct, d *app.Definition) error {
			if !hasReference(r, d) {
				return unknownID(r, "ReferenceId")
			}
			d.Reference = nil
			return nil
		},
		reply: versionAnd(),
	})
}
