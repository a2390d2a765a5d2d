package analytics

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/control"
)

func (s api) create() awsapi.Operation {
	f := s.creation()
	return awsapi.Operation{
		Name: "CreateApplication", Doc: "Creates an application in state READY. Its code is checked when it starts.",
		Resource: namedApplication,
		Input: structure(slices.Concat(
			[]shape.Member{applicationName, shapes.Optional("ApplicationDescription", shapes.Text(0, control.MaxDescriptionLength), "any text")},
			f.definitionMembers(),
			[]shape.Member{shapes.Optional("Tags", shapes.List(tagShape, 0, 200), "see TagResource")})...),
		Errors: []string{awsapi.CodeInvalidArgument, awsapi.CodeLimitExceeded, awsapi.CodeResourceInUse, codeTooManyTags},
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			d := app.Definition{Description: r.Text("ApplicationDescription")}
			if err := f.readDefinition(r.Struct, &d); err != nil {
				return nil, err
			}
			a, err := s.manager.Create(ctx, &r.Caller, r.Authorize, keyOf(r), d, shapes.ReadTags(r.Struct))
			if err != nil {
				return nil, err
			}
			if s.v2 {
				return s.view(a).writeDetail, nil
			}
			return func(o shape.Out) { o.Struct("ApplicationSummary", s.view(a).writeSummary) }, nil
		},
	}
}

func (s api) update() awsapi.Operation {
	f := s.updates()
	c := change{
		name: "UpdateApplication", token: true, members: f.definitionMembers(), edit: f.readDefinition, reply: view.writeDetail,
		doc: "Changes the code or existing parts of an application. Absent members keep their values. " +
			"A running application reloads its reference table, and rejects code that does not compile.",
		notes: []string{"Pumps whose definitions are unchanged keep their open windows."},
	}
	if !s.v2 {
		c.members = []shape.Member{shapes.Required("ApplicationUpdate", structure(c.members...), "the changes")}
		c.edit = func(r shape.Struct, d *app.Definition) error {
			return f.readDefinition(r.Inner("ApplicationUpdate"), d)
		}
	}
	return s.changeOperation(c)
}

func (f form) parts(element string, s *shape.Shape, doc string) shape.Member {
	return shapes.Optional(f.listName(element), list(s), doc)
}

// hasReferences is false for CreateApplication of version 1, which takes no reference table.
func (f form) hasReferences() bool { return f.v2 || f.updating }

func (f form) definitionMembers() []shape.Member {
	logging := f.parts("CloudWatchLoggingOption", f.loggingShape(), "at most one")
	sql := []shape.Member{
		f.parts("Input", f.inputShape(), "at most one"),
		f.parts("Output", f.outputShape(), "at most three"),
		onlyIf(f.hasReferences(), f.parts("ReferenceDataSource", f.referenceShape(), "at most one")),
	}
	if !f.v2 {
		return append(sql, f.optional("ApplicationCode", codeShape, "SQL statements"), logging)
	}
	return []shape.Member{
		f.needed("RuntimeEnvironment", shapes.Text(1, 64), "only "+sqlRuntime),
		onlyIf(!f.updating, shapes.Optional("ApplicationMode", shapes.Enum("STREAMING", "INTERACTIVE"), "only STREAMING")),
		f.needed("ServiceExecutionRole", arnShape, roleDoc),
		f.optional("ApplicationConfiguration", f.configurationShape(structure(sql...)), "the definition"),
		onlyIf(f.updating, shapes.Optional("RunConfigurationUpdate", structure(flinkRunMembers()...), "must be empty")),
		logging,
	}
}

func (f form) configurationShape(sql *shape.Shape) *shape.Shape {
	zip := flinkOnly(f.name("ZipFileContent"))
	zip.Shape = &shape.Shape{Kind: shape.Blob}
	return structure(
		f.optional("SqlApplicationConfiguration", sql, "the input, outputs and reference table"),
		f.optional("ApplicationCodeConfiguration", structure(
			f.needed("CodeContentType", shapes.Enum("PLAINTEXT", "ZIPFILE"), "only PLAINTEXT"),
			f.optional("CodeContent", structure(
				f.optional("TextContent", codeShape, "SQL statements"), zip, flinkOnly(f.name("S3ContentLocation")),
			), "the code"),
		), "the code and its type"),
		f.parts("VpcConfiguration", f.vpcShape(), "at most one"),
		onlyIf(!f.updating, flinkOnly("EnvironmentProperties")),
		onlyIf(f.updating, flinkOnly("EnvironmentPropertyUpdates")),
		flinkOnly(f.name("FlinkApplicationConfiguration")),
		flinkOnly(f.name("ZeppelinApplicationConfiguration")),
		flinkOnly(f.name("ApplicationSnapshotConfiguration")),
		flinkOnly(f.name("ApplicationSystemRollbackConfiguration")),
		flinkOnly(f.name("ApplicationEncryptionConfiguration")))
}

func (f form) readDefinition(v shape.Struct, d *app.Definition) error {
	if err := f.readParts(v, "CloudWatchLoggingOption", d, f.readLogging); err != nil {
		return err
	}
	if !f.v2 {
		f.readText(v, "ApplicationCode", &d.Code)
		return f.readSQLParts(v, d)
	}
	if !f.updating {
		if err := f.supportOnly(v, "ApplicationMode", "STREAMING"); err != nil {
			return err
		}
	}
	configuration := v.Inner(f.name("ApplicationConfiguration"))
	code := configuration.Inner(f.name("ApplicationCodeConfiguration"))
	f.readText(v, "ServiceExecutionRole", &d.Role)
	f.readText(code.Inner(f.name("CodeContent")), "TextContent", &d.Code)
	return cmp.Or(
		f.supportOnly(v, "RuntimeEnvironment", sqlRuntime),
		f.supportOnly(code, "CodeContentType", "PLAINTEXT"),
		f.readParts(configuration, "VpcConfiguration", d, f.readVPC),
		f.readSQLParts(configuration.Inner(f.name("SqlApplicationConfiguration")), d))
}

func (f form) readSQLParts(v shape.Struct, d *app.Definition) error {
	err := cmp.Or(f.readParts(v, "Input", d, f.readInput), f.readParts(v, "Output", d, f.readOutput))
	if err != nil || !f.hasReferences() {
		return err
	}
	return f.readParts(v, "ReferenceDataSource", d, f.readReference)
}

func (f form) readParts(v shape.Struct, element string, d *app.Definition, read func(shape.Struct, *app.Definition) error) error {
	for _, part := range v.List(f.listName(element)) {
		if err := read(part, d); err != nil {
			return err
		}
	}
	return nil
}

func (f form) supportOnly(v shape.Struct, member, supported string) error {
	if got := v.Text(f.name(member)); got != "" && got != supported {
		return unsupported(fmt.Sprintf("%s %s", f.name(member), got))
	}
	return nil
}
