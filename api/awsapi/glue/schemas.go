package glue

import (
	"cmp"
	"context"
	"fmt"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/auth/deny"
	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/catalog/schema"
)

func schemaARN(r *awsapi.Request) (string, error) {
	registry, name, err := schemaOf(r)
	return catalog.SchemaARN(r.Caller.Realm, registry, name), err
}

// newSchema is what a request to create a schema says of it.
func newSchema(r *awsapi.Request) (s catalog.Schema, err error) {
	s = catalog.Schema{
		Name: r.Text("SchemaName"), Format: schema.Format(r.Text("DataFormat")), Description: r.Text("Description"),
		Compatibility: cmp.Or(catalog.Compatibility(r.Text("Compatibility")), catalog.Backward),
	}
	if r.Has("RegistryId") {
		if s.Registry, err = registryOf(r); err != nil {
			return s, err
		}
	}
	return s, takeTags(r, &s.Tags)
}

func (s service) createSchema() awsapi.Operation {
	return awsapi.Operation{
		Name: "CreateSchema", Doc: "Creates a record schema, and its first version if a definition is given.",
		Input: shapes.Structure("CreateSchemaInput",
			shapes.Optional("RegistryId", registryID, "the registry; default-registry by default, which is created if needed"),
			shapes.Required("SchemaName", registryName, "the schema's name"),
			shapes.Required("DataFormat", dataFormat, "the schema format; PROTOBUF is not supported"),
			shapes.Optional("Compatibility", mode, "the compatibility mode for new versions; BACKWARD by default"),
			shapes.Optional("Description", text, "free text"), shapes.Optional("Tags", tagMap, "stored and returned, but not used"),
			shapes.Optional("SchemaDefinition", definition, "the definition of the first version"),
		),
		Errors: []string{codeEntityNotFound, codeAlreadyExists, codeNumberLimitExceeded, codeConcurrentModification},
		Resource: func(r *awsapi.Request) (string, error) {
			made, err := newSchema(r)
			return catalog.SchemaARN(r.Caller.Realm, cmp.Or(made.Registry, catalog.DefaultRegistry), made.Name), err
		},
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			made, err := newSchema(r)
			if err != nil {
				return nil, err
			}
			if made, err = s.catalog.CreateSchema(ctx, r.Caller.Realm, made, r.Text("SchemaDefinition")); err != nil {
				return nil, err
			}
			answer := describeSchema(r, &made)
			answer["Tags"] = made.Tags
			if len(made.Versions) > 0 {
				answer["SchemaVersionId"], answer["SchemaVersionStatus"] = made.Versions[0].ID, available
			}
			return reply(answer)
		},
		Notes: []string{
			"JSON means JSON Schema, draft 7 unless the definition names another. " +
				"A definition must be self-contained: external references are rejected. Compatibility is checked keyword by keyword: any change that might accept fewer values counts as incompatible, except for adding properties.",
			"A schema can have up to 1000 versions.",
		},
	}
}

func describeSchema(r *awsapi.Request, one *catalog.Schema) map[string]any {
	answer := summary(r, one)
	answer["RegistryArn"] = catalog.RegistryARN(r.Caller.Realm, one.Registry)
	answer["DataFormat"], answer["Compatibility"] = one.Format, one.Compatibility
	answer["SchemaCheckpoint"], answer["NextSchemaVersion"] = max(one.Checkpoint, 1), len(one.Versions)+1
	if len(one.Versions) > 0 {
		answer["LatestSchemaVersion"] = len(one.Versions)
	}
	return answer
}

func summary(r *awsapi.Request, one *catalog.Schema) map[string]any {
	return map[string]any{
		"RegistryName": one.Registry, "SchemaName": one.Name, "SchemaArn": catalog.SchemaARN(r.Caller.Realm, one.Registry, one.Name),
		"Description": unlessEmpty(one.Description), "SchemaStatus": available, "CreatedTime": timeOf(one.CreateTime), "UpdatedTime": timeOf(one.UpdateTime),
	}
}

func (s service) getSchema() awsapi.Operation {
	return awsapi.Operation{
		Name: "GetSchema", Doc: "Returns a schema, without its definitions.",
		Input:  shapes.Structure("GetSchemaInput", shapes.Required("SchemaId", schemaID, "the schema")),
		Errors: []string{codeEntityNotFound}, Resource: schemaARN,
		Handle: onSchema(func(ctx context.Context, r *awsapi.Request, registry, name string) (shape.Reply, error) {
			found, err := s.catalog.Schema(ctx, r.Caller.Realm, registry, name)
			if err != nil {
				return nil, err
			}
			return reply(describeSchema(r, &found))
		}),
	}
}

func (s service) updateSchema() awsapi.Operation {
	return awsapi.Operation{
		Name: "UpdateSchema", Doc: "Changes the description, the compatibility or the checkpoint of a schema.",
		Input: shapes.Structure("UpdateSchemaInput", shapes.Required("SchemaId", schemaID, "the schema"),
			shapes.Optional("SchemaVersionNumber", versionNumber, "the new checkpoint: the oldest version that the _ALL modes compare a new version with"),
			shapes.Optional("Compatibility", mode, "for later versions; existing versions are not checked"),
			shapes.Optional("Description", text, "the new description"),
		),
		Errors: []string{codeEntityNotFound, codeConcurrentModification}, Resource: schemaARN,
		Handle: onSchema(func(ctx context.Context, r *awsapi.Request, registry, name string) (shape.Reply, error) {
			u := catalog.SchemaUpdate{Compatibility: catalog.Compatibility(r.Text("Compatibility"))}
			if description := r.Text("Description"); r.Has("Description") {
				u.Description = &description
			}
			if r.Has("SchemaVersionNumber") {
				number, err := numberOf(r)
				if err != nil {
					return nil, err
				}
				u.Checkpoint = &number
			}
			if err := s.catalog.UpdateSchema(ctx, r.Caller.Realm, registry, name, u); err != nil {
				return nil, err
			}
			return reply(map[string]any{"RegistryName": registry, "SchemaName": name, "SchemaArn": catalog.SchemaARN(r.Caller.Realm, registry, name)})
		}),
	}
}

func (s service) listSchemas() awsapi.Operation {
	const most = 100
	return awsapi.Operation{
		Name: "ListSchemas", Doc: "Lists the schemas of one registry or of all registries.",
		Input:  shapes.Structure("ListSchemasInput", append([]shape.Member{shapes.Optional("RegistryId", registryID, "the registry; all registries by default")}, paging(most)...)...),
		Errors: []string{codeEntityNotFound},
		Resource: func(r *awsapi.Request) (string, error) {
			if !r.Has("RegistryId") {
				return wholeCatalog(r)
			}
			return registryARN(r)
		},
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			var registry string
			if r.Has("RegistryId") {
				var err error
				if registry, err = registryOf(r); err != nil {
					return nil, err
				}
			}
			all, err := s.catalog.Schemas(ctx, r.Caller.Realm, registry)
			if err == nil {
				arn := func(one *catalog.Schema) string { return catalog.SchemaARN(r.Caller.Realm, one.Registry, one.Name) }
				all, err = deny.Filter(r.Authorize, all, arn, "glue:ListSchemas", "glue:GetSchema")
			}
			if err != nil {
				return nil, err
			}
			return listed(r, "Schemas", all, most, func(one *catalog.Schema) string { return one.Registry + "/" + one.Name }, summary)
		},
	}
}

func (s service) deleteSchema() awsapi.Operation {
	return awsapi.Operation{
		Name: "DeleteSchema", Doc: "Deletes a schema and its versions.",
		Input:  shapes.Structure("DeleteSchemaInput", shapes.Required("SchemaId", schemaID, "the schema")),
		Errors: []string{codeEntityNotFound, codeConcurrentModification}, Resource: schemaARN,
		Handle: onSchema(func(ctx context.Context, r *awsapi.Request, registry, name string) (shape.Reply, error) {
			if err := s.catalog.DeleteSchema(ctx, r.Caller.Realm, registry, name); err != nil {
				return nil, err
			}
			return reply(map[string]any{"SchemaName": name, "SchemaArn": catalog.SchemaARN(r.Caller.Realm, registry, name), "Status": deleting})
		}),
	}
}

func (s service) checkSchema() awsapi.Operation {
	return awsapi.Operation{
		Name: "CheckSchemaVersionValidity", Doc: "Checks whether a definition is valid.",
		Input:    shapes.Structure("CheckSchemaVersionValidityInput", shapes.Required("DataFormat", dataFormat, "the schema format; PROTOBUF is not supported"), shapes.Required("SchemaDefinition", definition, "the definition")),
		Resource: wholeCatalog,
		Handle: func(_ context.Context, r *awsapi.Request) (shape.Reply, error) {
			format := schema.Format(r.Text("DataFormat"))
			if format != schema.JSON && format != schema.Avro {
				return nil, invalidInput("DataFormat " + string(format) + " is not supported. Use AVRO or JSON.")
			}
			if _, err := schema.Parse(format, r.Text("SchemaDefinition")); err != nil {
				return reply(map[string]any{"Valid": false, "Error": fmt.Sprintf("%.4000v", err)})
			}
			return reply(map[string]any{"Valid": true})
		},
	}
}
