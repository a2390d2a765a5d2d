package glue

import (
	"cmp"
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/domain/deny"
)

var databaseInput = input("DatabaseInput",
	required("Name", name, "the database name, stored in lower case"),
	optional("Description", text, "free text"),
	optional("LocationUri", &shape.Shape{Kind: shape.String, Name: "URI", Bounds: shape.Between(1, 1024)}, "stored and returned, but not used"),
	optional("Parameters", parameters, "stored and returned, but not used"),
	optional("CreateTableDefaultPermissions", list("PrincipalPermissionsList", input("PrincipalPermissions",
		optional("Principal", input("DataLakePrincipal", optional("DataLakePrincipalIdentifier", name, "its name or ARN")), "a principal"),
		optional("Permissions", list("PermissionList", name, 100), "its permissions"),
	), 100), "stored and returned; only policies decide access"),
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
		Input: input("CreateDatabaseRequest",
			required("DatabaseInput", databaseInput, "the database"), optional("Tags", tagMap, "tags of the database"),
		),
		Errors: []string{codeAlreadyExists, codeNumberLimitExceeded},
		Resource: func(r *awsapi.Request) (string, error) {
			return catalog.ARN(r.Caller.Realm, r.Inner("DatabaseInput").Text("Name"), ""), nil
		},
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			var in catalog.DatabaseInput
			if err := take(r, "DatabaseInput", &in); err != nil {
				return nil, err
			}
			var tags map[string]string
			if err := takeTags(r, &tags); err != nil {
				return nil, err
			}
			return nothing(s.catalog.CreateTaggedDatabase(ctx, r.Caller.Realm, in, tags))
		},
	}
}

func (s service) updateDatabase() awsapi.Operation {
	return awsapi.Operation{
		Name: "UpdateDatabase", Doc: "Replaces the settings of a database. Its tags and tables are kept.",
		Input:  input("UpdateDatabaseRequest", required("Name", name, "the database"), required("DatabaseInput", databaseInput, "the complete new settings; the name cannot change")),
		Errors: []string{codeEntityNotFound, codeNumberLimitExceeded}, Resource: databaseARN("Name"),
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			var in catalog.DatabaseInput
			if err := take(r, "DatabaseInput", &in); err != nil {
				return nil, err
			}
			return nothing(s.catalog.UpdateDatabase(ctx, r.Caller.Realm, r.Text("Name"), in))
		},
	}
}

func (s service) getDatabase() awsapi.Operation {
	return awsapi.Operation{
		Name: "GetDatabase", Doc: "Returns a database.",
		Input:  input("GetDatabaseRequest", required("Name", name, "the database")),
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
		Input:    input("GetDatabasesRequest", paging(most)...),
		Resource: func(r *awsapi.Request) (string, error) { return catalog.ARN(r.Caller.Realm, "", ""), nil },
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
		Input:  input("DeleteDatabaseRequest", required("Name", name, "the database")),
		Errors: []string{codeEntityNotFound, codeConcurrentModification}, Resource: databaseARN("Name"),
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			tables, err := s.catalog.Tables(ctx, r.Caller.Realm, r.Text("Name"))
			for _, t := range tables {
				err = cmp.Or(err, deny.Check(r.Authorize, catalog.ARN(r.Caller.Realm, t.DatabaseName, t.Name), "glue:DeleteDatabase", "glue:DeleteTable"))
			}
			if err != nil {
				return nil, err
			}
			return nothing(s.catalog.DeleteDatabase(ctx, r.Caller.Realm, r.Text("Name")))
		},
	}
}
