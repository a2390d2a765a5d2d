package glue

import (
	"cmp"
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/auth/deny"
	"github.com/runnel-io/runnel/catalog"
)

var databaseInput = shapes.Structure("DatabaseInput",
	shapes.Required("Name", name, "the database name, stored in lower case"),
	shapes.Optional("Description", text, "free text"),
	shapes.Optional("LocationUri", shapes.Text(1, 1024), "stored and returned, but not used"),
	shapes.Optional("Parameters", parameters, "stored and returned, but not used"),
	shapes.Optional("CreateTableDefaultPermissions", shapes.List(shapes.Structure("PrincipalPermissions",
		shapes.Optional("Principal", shapes.Structure("DataLakePrincipal", shapes.Optional("DataLakePrincipalIdentifier", name, "its name or ARN")), "a principal"),
		shapes.Optional("Permissions", shapes.List(name, 0, 100), "its permissions"),
	), 0, 100), "stored and returned; only policies decide access"),
	missing("TargetDatabase", shape.Structure), missing("FederatedDatabase", shape.Structure),
)

// describeDatabase returns a database as responses have it: with its catalog and without its tags.
func describeDatabase(r *awsapi.Request, d *catalog.Database) any {
	return struct {
		catalog.DatabaseInput
		CreateTime int64
		CatalogID  string `json:"CatalogId"`
	}{d.DatabaseInput, d.CreateTime, r.Caller.Account}
}

func (s service) createDatabase() awsapi.Operation {
	return awsapi.Operation{
		Name: "CreateDatabase", Doc: "Creates a database, which holds tables.",
		Input: shapes.Structure("CreateDatabaseRequest",
			shapes.Required("DatabaseInput", databaseInput, "the database"), shapes.Optional("Tags", tagMap, "tags of the database"),
		),
		Errors: []string{codeAlreadyExists, codeNumberLimitExceeded},
		Resource: func(r *awsapi.Request) (string, error) {
			return catalog.ARN(r.Caller.Realm, r.Inner("DatabaseInput").Text("Name"), ""), nil
		},
		Handle: shapes.On(taken[catalog.DatabaseInput]("DatabaseInput"), func(ctx context.Context, r *awsapi.Request, in catalog.DatabaseInput) (shape.Reply, error) {
			var tags map[string]string
			if err := takeTags(r, &tags); err != nil {
				return nil, err
			}
			return shapes.Empty(s.catalog.CreateTaggedDatabase(ctx, r.Caller.Realm, in, tags))
		}),
	}
}

func (s service) updateDatabase() awsapi.Operation {
	return awsapi.Operation{
		Name: "UpdateDatabase", Doc: "Replaces the settings of a database. Its tags and tables are kept.",
		Input:  shapes.Structure("UpdateDatabaseRequest", shapes.Required("Name", name, "the database"), shapes.Required("DatabaseInput", databaseInput, "the complete new settings; the name cannot change")),
		Errors: []string{codeEntityNotFound, codeNumberLimitExceeded}, Resource: databaseARN("Name"),
		Handle: shapes.On(taken[catalog.DatabaseInput]("DatabaseInput"), func(ctx context.Context, r *awsapi.Request, in catalog.DatabaseInput) (shape.Reply, error) {
			return shapes.Empty(s.catalog.UpdateDatabase(ctx, r.Caller.Realm, r.Text("Name"), in))
		}),
	}
}

func (s service) getDatabase() awsapi.Operation {
	return awsapi.Operation{
		Name: "GetDatabase", Doc: "Returns a database.",
		Input:  shapes.Structure("GetDatabaseRequest", shapes.Required("Name", name, "the database")),
		Errors: []string{codeEntityNotFound}, Resource: databaseARN("Name"),
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			d, err := s.catalog.Database(ctx, r.Caller.Realm, r.Text("Name"))
			if err != nil {
				return nil, err
			}
			return reply(map[string]any{"Database": describeDatabase(r, &d)})
		},
	}
}

func (s service) getDatabases() awsapi.Operation {
	const most = 100
	return awsapi.Operation{
		Name: "GetDatabases", Doc: "Lists databases, sorted by name.",
		Input:    shapes.Structure("GetDatabasesRequest", paging(most)...),
		Resource: wholeCatalog,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			all, err := s.catalog.Databases(ctx, r.Caller.Realm)
			if err != nil {
				return nil, err
			}
			if all, err = deny.Filter(r.Authorize, all, func(d *catalog.Database) string { return catalog.ARN(r.Caller.Realm, d.Name, "") }, deny.SeeDatabase...); err != nil {
				return nil, err
			}
			return listed(r, "DatabaseList", all, most, func(d *catalog.Database) string { return d.Name }, describeDatabase)
		},
	}
}

func (s service) deleteDatabase() awsapi.Operation {
	return awsapi.Operation{
		Name: "DeleteDatabase", Doc: "Deletes a database and its tables. Data files are not deleted.",
		Input:  shapes.Structure("DeleteDatabaseRequest", shapes.Required("Name", name, "the database")),
		Errors: []string{codeEntityNotFound, codeConcurrentModification}, Resource: databaseARN("Name"),
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			tables, err := s.catalog.Tables(ctx, r.Caller.Realm, r.Text("Name"))
			for _, t := range tables {
				err = cmp.Or(err, deny.Check(r.Authorize, catalog.ARN(r.Caller.Realm, t.DatabaseName, t.Name), "glue:DeleteDatabase", "glue:DeleteTable"))
			}
			if err != nil {
				return nil, err
			}
			return shapes.Empty(s.catalog.DeleteDatabase(ctx, r.Caller.Realm, r.Text("Name")))
		},
	}
}
