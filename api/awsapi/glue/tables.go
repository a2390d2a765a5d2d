package glue

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/auth/deny"
	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/lib/namepattern"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/stream"
)

var database = shapes.Required("DatabaseName", name, "the database")

// about is a table of a request, for policies.
func about(r *awsapi.Request, table string) (string, error) {
	return catalog.ARN(r.Caller.Realm, r.Text("DatabaseName"), table), nil
}

func inputARN(r *awsapi.Request) (string, error) { return about(r, r.Inner("TableInput").Text("Name")) }

func tableARN(member string) func(*awsapi.Request) (string, error) {
	return func(r *awsapi.Request) (string, error) { return about(r, r.Text(member)) }
}

// tableARNIn returns a function that gives the ARN of a realm's table.
func tableARNIn(of stream.Realm) func(*catalog.Table) string {
	return func(t *catalog.Table) string { return catalog.ARN(of, t.DatabaseName, t.Name) }
}

// describeTable returns a table as responses have it: with its catalog.
func describeTable(r *awsapi.Request, t *catalog.Table) any {
	return struct {
		*catalog.Table
		CatalogID string `json:"CatalogId"`
	}{t, r.Caller.Account}
}

var openTableFormat = shapes.Optional("OpenTableFormatInput", shapes.Structure("OpenTableFormatInput",
	shapes.Optional("IcebergInput", shapes.Structure("IcebergInput",
		shapes.Required("MetadataOperation", name, "`CREATE`"), shapes.Optional("Version", version, "`2`"),
		missing("CreateIcebergTableInput", shape.Structure),
	), "needs `s3:ListBucket` and `s3:PutObject` on the table's location"),
), "creates an unpartitioned Iceberg table with the columns and location of `TableInput`")

func (s service) checkOpenTableFormat(r *awsapi.Request) error {
	var in struct {
		IcebergInput struct{ MetadataOperation, Version string }
	}
	switch err := take(r, "OpenTableFormatInput", &in); {
	case err != nil:
		return err
	case s.createIceberg == nil:
		return &awsapi.Error{Code: codeInvalidInput, Message: "CreateTableRequest.OpenTableFormatInput is not available."}
	case in.IcebergInput.MetadataOperation != "CREATE" || cmp.Or(in.IcebergInput.Version, "2") != "2":
		return &awsapi.Error{Code: codeInvalidInput, Message: "OpenTableFormatInput.IcebergInput must have MetadataOperation CREATE and Version 2."}
	}
	return nil
}

func (s service) createTable() awsapi.Operation {
	return awsapi.Operation{
		Name: "CreateTable", Doc: "Creates a table.",
		Input: shapes.Structure("CreateTableRequest", database, shapes.Required("TableInput", tableInput, "the table; its name is stored in lower case"),
			shapes.Optional("PartitionIndexes", partitionIndexes, "stored and returned by GetPartitionIndexes"), openTableFormat),
		Errors: []string{codeEntityNotFound, codeAlreadyExists, codeNumberLimitExceeded}, Resource: inputARN,
		Handle: shapes.On(taken[catalog.TableInput]("TableInput"), func(ctx context.Context, r *awsapi.Request, in catalog.TableInput) (shape.Reply, error) {
			var indexes []catalog.PartitionIndex
			if err := take(r, "PartitionIndexes", &indexes); err != nil {
				return nil, err
			}
			publish := func() error {
				return s.catalog.CreateIndexedTable(ctx, r.Caller.Realm, r.Text("DatabaseName"), in, indexes)
			}
			if !r.Has("OpenTableFormatInput") {
				return shapes.Empty(publish())
			}
			if err := s.checkOpenTableFormat(r); err != nil {
				return nil, err
			}
			if _, err := s.catalog.Table(ctx, r.Caller.Realm, r.Text("DatabaseName"), in.Name, ""); err == nil {
				return nil, stream.Errorf(stream.CodeInUse, "Table already exists.")
			}
			return shapes.Empty(s.createIceberg(ctx, &r.Caller, &in, publish))
		}),
		Notes: []string{"A table can have up to 999 columns. Together with its earlier versions it can take about 300 KiB."},
	}
}

func (s service) updateTable() awsapi.Operation {
	return awsapi.Operation{
		Name: "UpdateTable", Doc: "Replaces the definition of a table.",
		Input: shapes.Structure("UpdateTableRequest", database, shapes.Required("TableInput", tableInput, "the complete new definition; its name selects the table"),
			shapes.Optional("SkipArchive", boolean, "do not keep the replaced version"),
			shapes.Optional("VersionId", version, "the expected current version; the update is rejected if it differs"),
			missing("UpdateOpenTableFormatInput", shape.Structure),
		),
		Errors: []string{codeEntityNotFound, codeConcurrentModification, codeNumberLimitExceeded}, Resource: inputARN,
		Handle: shapes.On(taken[catalog.TableInput]("TableInput"), func(ctx context.Context, r *awsapi.Request, in catalog.TableInput) (shape.Reply, error) {
			how := catalog.Update{Version: r.Text("VersionId"), Forget: r.Bool("SkipArchive")}
			return shapes.Empty(s.catalog.UpdateTable(ctx, r.Caller.Realm, r.Text("DatabaseName"), in, how))
		}),
		Notes: []string{"Partition keys cannot change while the table has partitions. The last 100 versions of a table are kept, or fewer if they are large. An Iceberg table keeps 8 KiB of versions."},
	}
}

func (s service) getTable() awsapi.Operation {
	return awsapi.Operation{
		Name: "GetTable", Doc: "Returns a table.",
		Input:  shapes.Structure("GetTableRequest", database, shapes.Required("Name", name, "the table")),
		Errors: []string{codeEntityNotFound}, Resource: tableARN("Name"),
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			t, err := s.catalog.Table(ctx, r.Caller.Realm, r.Text("DatabaseName"), r.Text("Name"), "")
			if err != nil {
				return nil, err
			}
			return reply(map[string]any{"Table": describeTable(r, &t)})
		},
	}
}

func (s service) getTables() awsapi.Operation {
	const most = 100
	return awsapi.Operation{
		Name: "GetTables", Doc: "Lists the tables of a database, sorted by name.",
		Input: shapes.Structure("GetTablesRequest", append([]shape.Member{
			database, shapes.Optional("Expression", filter, "a regular expression that matches the whole name, or text with `*` as a wildcard: `web_*`"),
		}, paging(most)...)...),
		Errors: []string{codeEntityNotFound}, Resource: databaseARN("DatabaseName"),
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			all, err := s.catalog.Tables(ctx, r.Caller.Realm, r.Text("DatabaseName"))
			if err != nil {
				return nil, err
			}
			if r.Text("Expression") != "" {
				fits, err := namepattern.Compile(r.Text("Expression"))
				if err != nil {
					return nil, &awsapi.Error{Code: codeInvalidInput, Message: "Expression: " + err.Error()}
				}
				all = slices.DeleteFunc(all, func(t catalog.Table) bool { return !fits.MatchString(t.Name) })
			}
			if all, err = deny.Filter(r.Authorize, all, tableARNIn(r.Caller.Realm), deny.SeeTable...); err != nil {
				return nil, err
			}
			return listed(r, "TableList", all, most, func(t *catalog.Table) string { return t.Name }, describeTable)
		},
	}
}

func (s service) getTableVersions() awsapi.Operation {
	const most = 100
	older := func(key, last string) bool {
		a, _ := strconv.Atoi(key) // ours
		b, err := strconv.Atoi(last)
		return err == nil && a < b
	}
	return awsapi.Operation{
		Name: "GetTableVersions", Doc: "Lists the retained versions of a table, newest first.",
		Input:  shapes.Structure("GetTableVersionsRequest", append([]shape.Member{database, shapes.Required("TableName", name, "the table")}, paging(most)...)...),
		Errors: []string{codeEntityNotFound}, Resource: tableARN("TableName"),
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			all, err := s.catalog.Versions(ctx, r.Caller.Realm, r.Text("DatabaseName"), r.Text("TableName"))
			if err != nil {
				return nil, err
			}
			page, next, err := paged(r, all, most, func(t *catalog.Table) string { return t.VersionId }, older)
			if err != nil {
				return nil, err
			}
			versions := make([]any, len(page))
			for i := range page {
				versions[i] = map[string]any{"Table": describeTable(r, &page[i]), "VersionId": page[i].VersionId}
			}
			return answerPage("TableVersions", versions, next)
		},
	}
}

func (s service) deleteTable() awsapi.Operation {
	return awsapi.Operation{
		Name: "DeleteTable", Doc: "Deletes a table with its versions and partitions. Data files are not deleted.",
		Input:  shapes.Structure("DeleteTableRequest", database, shapes.Required("Name", name, "the table")),
		Errors: []string{codeEntityNotFound, codeConcurrentModification}, Resource: tableARN("Name"),
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			return shapes.Empty(s.catalog.DeleteTable(ctx, r.Caller.Realm, r.Text("DatabaseName"), r.Text("Name")))
		},
	}
}

func (s service) batchDeleteTable() awsapi.Operation {
	return awsapi.Operation{
		Name: "BatchDeleteTable", Doc: "Deletes tables. Each succeeds or fails individually.",
		Input:  shapes.Structure("BatchDeleteTableRequest", database, shapes.Required("TablesToDelete", shapes.List(name, 0, 100), "the tables")),
		Errors: []string{codeEntityNotFound}, Resource: databaseARN("DatabaseName"),
		Also: func(r *awsapi.Request) (rights []awsapi.Right) {
			for _, t := range texts(r.Struct, "TablesToDelete") {
				rights = append(rights, awsapi.Right{Action: "glue:BatchDeleteTable", Resource: catalog.ARN(r.Caller.Realm, r.Text("DatabaseName"), t)})
			}
			return rights
		},
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			if _, err := s.catalog.Database(ctx, r.Caller.Realm, r.Text("DatabaseName")); err != nil {
				return nil, err
			}
			failed := []any{}
			for _, t := range texts(r.Struct, "TablesToDelete") {
				if err := s.catalog.DeleteTable(ctx, r.Caller.Realm, r.Text("DatabaseName"), t); err != nil {
					failed = append(failed, map[string]any{"TableName": t, "ErrorDetail": errorDetail(err)})
				}
			}
			return reply(map[string]any{"Errors": failed})
		},
	}
}

func (s service) getTableVersion() awsapi.Operation {
	return awsapi.Operation{
		Name: "GetTableVersion", Doc: "Returns a version of a table.",
		Input:  shapes.Structure("GetTableVersionRequest", database, table, shapes.Optional("VersionId", version, "the version; the latest by default")),
		Errors: []string{codeEntityNotFound}, Resource: tableARN("TableName"),
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			t, err := s.catalog.Table(ctx, r.Caller.Realm, r.Text("DatabaseName"), r.Text("TableName"), r.Text("VersionId"))
			if err != nil {
				return nil, err
			}
			return reply(map[string]any{"TableVersion": map[string]any{"Table": describeTable(r, &t), "VersionId": t.VersionId}})
		},
	}
}

func (s service) deleteTableVersion() awsapi.Operation {
	return awsapi.Operation{
		Name: "DeleteTableVersion", Doc: "Deletes a version of a table other than the current one.",
		Input:  shapes.Structure("DeleteTableVersionRequest", database, table, shapes.Required("VersionId", version, "the version")),
		Errors: []string{codeEntityNotFound}, Resource: tableARN("TableName"),
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			return shapes.Empty(s.catalog.DeleteTableVersion(ctx, r.Caller.Realm, r.Text("DatabaseName"), r.Text("TableName"), r.Text("VersionId")))
		},
	}
}

func (s service) batchDeleteTableVersion() awsapi.Operation {
	return awsapi.Operation{
		Name: "BatchDeleteTableVersion", Doc: "Deletes versions of a table. Each succeeds or fails individually.",
		Input:  shapes.Structure("BatchDeleteTableVersionRequest", database, table, shapes.Required("VersionIds", shapes.List(version, 0, 100), "the versions")),
		Errors: []string{codeEntityNotFound}, Resource: tableARN("TableName"),
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			t, err := s.catalog.Table(ctx, r.Caller.Realm, r.Text("DatabaseName"), r.Text("TableName"), "")
			if err != nil {
				return nil, err
			}
			failed := []any{}
			for _, id := range texts(r.Struct, "VersionIds") {
				if err := s.catalog.DeleteTableVersion(ctx, r.Caller.Realm, t.DatabaseName, t.Name, id); err != nil {
					failed = append(failed, map[string]any{"TableName": t.Name, "VersionId": id, "ErrorDetail": errorDetail(err)})
				}
			}
			return reply(map[string]any{"Errors": failed})
		},
	}
}

func (s service) searchTables() awsapi.Operation {
	return awsapi.Operation{
		Name: "SearchTables", Doc: "Finds tables in all databases by their names, descriptions, locations, parameters and columns.",
		Input: shapes.Structure("SearchTablesRequest", append([]shape.Member{
			shapes.Optional("SearchText", filter, "a part of one of those, in any letter case, or the whole in double quotes"),
			missing("Filters", shape.List), missing("SortCriteria", shape.List),
		}, paging(1000)...)...),
		Resource: wholeCatalog,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			databases, err := s.catalog.Databases(ctx, r.Caller.Realm)
			if err == nil {
				databases, err = deny.Filter(r.Authorize, databases, func(d *catalog.Database) string { return catalog.ARN(r.Caller.Realm, d.Name, "") }, "glue:GetDatabase")
			}
			if err != nil {
				return nil, err
			}
			var found []catalog.Table
			for _, d := range databases {
				all, err := s.catalog.Tables(ctx, r.Caller.Realm, d.Name)
				if err != nil && stream.CodeOf(err) != stream.CodeNotFound {
					return nil, err
				}
				found = append(found, slices.DeleteFunc(all, func(t catalog.Table) bool {
					return !mentions(&t, r.Text("SearchText")) || r.Authorize("glue:GetTable", catalog.ARN(r.Caller.Realm, d.Name, t.Name)) != nil
				})...)
			}
			if found, err = deny.Filter(r.Authorize, found, tableARNIn(r.Caller.Realm), "glue:SearchTables", "glue:GetTables"); err != nil {
				return nil, err
			}
			key := func(t *catalog.Table) string { return t.DatabaseName + "\x00" + t.Name }
			sorting.Sort(found, func(a, b catalog.Table) int { return strings.Compare(key(&a), key(&b)) })
			return listed(r, "TableList", found, 100, key, describeTable)
		},
		Notes: []string{"Only tables on which the caller has `glue:GetTable` are returned, at most 100 on a page."},
	}
}

func mentions(t *catalog.Table, search string) bool {
	fields := []string{t.Name, t.DatabaseName, t.Description}
	if t.StorageDescriptor != nil {
		fields = append(fields, t.StorageDescriptor.Location)
	}
	for key, value := range t.Parameters {
		fields = append(fields, key, value)
	}
	for _, c := range slices.Concat(t.Columns(), t.PartitionKeys) {
		fields = append(fields, c.Name, c.Comment)
	}
	search = strings.ToLower(search)
	return slices.ContainsFunc(fields, func(field string) bool {
		field = strings.ToLower(field)
		return strings.Contains(field, search) || `"`+field+`"` == search
	})
}
