package glue

import (
	"context"
	"fmt"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/auth/deny"
	"github.com/runnel-io/runnel/catalog"
)

func (s service) registerVersion() awsapi.Operation {
	return awsapi.Operation{
		Name: "RegisterSchemaVersion", Doc: "Adds a version to a schema, or returns the existing version that has the same definition.",
		Input:  shapes.Structure("RegisterSchemaVersionInput", shapes.Required("SchemaId", schemaID, "the schema"), shapes.Required("SchemaDefinition", definition, "the version")),
		Errors: []string{codeEntityNotFound, codeNumberLimitExceeded, codeConcurrentModification}, Resource: schemaARN,
		Handle: onSchema(func(ctx context.Context, r *awsapi.Request, registry, name string) (shape.Reply, error) {
			made, err := s.catalog.RegisterSchema(ctx, r.Caller.Realm, registry, name, r.Text("SchemaDefinition"))
			if err != nil {
				return nil, err
			}
			return reply(map[string]any{"SchemaVersionId": made.ID, "VersionNumber": made.Number, "Status": available})
		}),
		Notes: []string{"An incompatible definition is rejected with InvalidInputException, which gives the reason. No version ever has the status FAILURE."},
	}
}

func describeVersion(r *awsapi.Request, d *catalog.Definition) map[string]any {
	return map[string]any{
		"SchemaVersionId": d.ID, "SchemaArn": catalog.SchemaARN(r.Caller.Realm, d.Registry, d.Schema), "Status": available, "CreatedTime": timeOf(d.CreateTime),
		"DataFormat": d.Format,
	}
}

// version finds the version that a request asks for, by its id or by its number.
func (s service) version(ctx context.Context, r *awsapi.Request) (catalog.Definition, error) {
	if r.Has("SchemaVersionId") == r.Has("SchemaId") {
		return catalog.Definition{}, invalidInput("Either SchemaVersionId must be provided, or SchemaId and SchemaVersionNumber.")
	}
	if r.Has("SchemaVersionId") {
		return s.catalog.Definition(ctx, r.Caller.Realm, r.Text("SchemaVersionId"))
	}
	registry, name, err := schemaOf(r)
	if err != nil {
		return catalog.Definition{}, err
	}
	number, err := numberOf(r)
	if err != nil {
		return catalog.Definition{}, err
	}
	return s.catalog.DefinitionOf(ctx, r.Caller.Realm, registry, name, number)
}

// numberOf returns the version that a request's SchemaVersionNumber names.
func numberOf(r *awsapi.Request) (int, error) {
	which := r.Inner("SchemaVersionNumber")
	if which.Has("VersionNumber") == which.Bool("LatestVersion") {
		return 0, invalidInput("SchemaVersionNumber must have either VersionNumber or LatestVersion.")
	}
	return int(which.Int("VersionNumber", catalog.LatestVersion)), nil
}

func (s service) getVersion() awsapi.Operation {
	return awsapi.Operation{
		Name: "GetSchemaVersion", Doc: "Returns a schema version with its definition.",
		Input: shapes.Structure("GetSchemaVersionInput",
			shapes.Optional("SchemaId", schemaID, "the schema"), shapes.Optional("SchemaVersionNumber", versionNumber, "the version, required with SchemaId"),
			shapes.Optional("SchemaVersionId", versionID, "the version ID that records carry, instead of SchemaId")),
		Errors: []string{codeEntityNotFound},
		Resource: func(r *awsapi.Request) (string, error) {
			if !r.Has("SchemaId") {
				return "*", nil
			}
			return schemaARN(r)
		},
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			found, err := s.version(ctx, r)
			if err == nil { // a request with only an ID was authorized without its schema
				err = deny.Check(r.Authorize, catalog.SchemaARN(r.Caller.Realm, found.Registry, found.Schema), "glue:GetSchemaVersion")
			}
			if err != nil {
				return nil, err
			}
			answer := describeVersion(r, &found)
			answer["SchemaDefinition"], answer["VersionNumber"] = found.Text, found.Number
			return reply(answer)
		},
		Notes: []string{"A request with only SchemaVersionId needs a policy that allows the action on `*`, as on AWS."},
	}
}

func (s service) getByDefinition() awsapi.Operation {
	return awsapi.Operation{
		Name: "GetSchemaByDefinition", Doc: "Returns the schema version that has the given definition.",
		Input:  shapes.Structure("GetSchemaByDefinitionInput", shapes.Required("SchemaId", schemaID, "the schema"), shapes.Required("SchemaDefinition", definition, "the definition; white space is ignored")),
		Errors: []string{codeEntityNotFound}, Resource: schemaARN,
		Handle: onSchema(func(ctx context.Context, r *awsapi.Request, registry, name string) (shape.Reply, error) {
			found, err := s.catalog.FindDefinition(ctx, r.Caller.Realm, registry, name, r.Text("SchemaDefinition"))
			if err != nil {
				return nil, err
			}
			return reply(describeVersion(r, &found))
		}),
	}
}

func (s service) listVersions() awsapi.Operation {
	const most = 100
	type numbered struct {
		number int
		catalog.SchemaVersion
	}
	return awsapi.Operation{
		Name: "ListSchemaVersions", Doc: "Lists the versions of a schema, oldest first.",
		Input:  shapes.Structure("ListSchemaVersionsInput", append([]shape.Member{shapes.Required("SchemaId", schemaID, "the schema")}, paging(most)...)...),
		Errors: []string{codeEntityNotFound}, Resource: schemaARN,
		Handle: onSchema(func(ctx context.Context, r *awsapi.Request, registry, name string) (shape.Reply, error) {
			found, err := s.catalog.Schema(ctx, r.Caller.Realm, registry, name)
			if err != nil {
				return nil, err
			}
			all := make([]numbered, len(found.Versions))
			for i, v := range found.Versions {
				all[i] = numbered{i + 1, v}
			}
			return listed(r, "Schemas", all, most, func(v *numbered) string { return fmt.Sprintf("%06d", v.number) }, func(r *awsapi.Request, v *numbered) map[string]any {
				return map[string]any{
					"SchemaArn": catalog.SchemaARN(r.Caller.Realm, registry, name), "SchemaVersionId": v.ID, "VersionNumber": v.number, "Status": available,
					"CreatedTime": timeOf(v.CreateTime),
				}
			})
		}),
	}
}
