package athena

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/auth/deny"
	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/lib/namepattern"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/querysvc/internal/ddl"
)

func checkCatalog(name string) error {
	if !strings.EqualFold(name, catalogName) {
		return invalid("DataCatalog %s was not found. Runnel has only %s.", name, catalogName)
	}
	return nil
}

func catalogARN(r *awsapi.Request) (string, error) {
	return awsarn.New("athena", r.Caller.Realm, "datacatalog/"+catalogName), nil
}

// authorizeGlue checks a request's catalog, and the right that the same call needs in the Glue API.
func authorizeGlue(r *awsapi.Request, action, database, table string) error {
	err := cmp.Or(checkCatalog(r.Text("CatalogName")), r.Authorize(action, catalog.ARN(r.Caller.Realm, database, table)))
	if err != nil || database == "" {
		return err
	}
	// Athena looks a database up before it uses its tables.
	return deny.Check(r.Authorize, catalog.ARN(r.Caller.Realm, database, ""), "glue:GetDatabase")
}

func (a *api) metadataOperations() []awsapi.Operation {
	const databases = "GET /data-catalogs/{CatalogName}/databases"
	source := shapes.Required("CatalogName", shapes.Text(1, 256), "must be `AwsDataCatalog`")
	database := shapes.Required("DatabaseName", shapes.Text(1, 255), "the database")
	notFound := []string{codeMetadata}
	return []awsapi.Operation{{
		Name: "ListDataCatalogs", Route: "GET /data-catalogs", Doc: "Lists the only catalog, `AwsDataCatalog`.",
		Input: input(), Resource: awsapi.WholeAccount,
		Handle: func(context.Context, *awsapi.Request) (shape.Reply, error) {
			return func(o shape.Out) {
				o.List("DataCatalogsSummary", func(o shape.Out) { o.Item(describeCatalog("CatalogName")) })
			}, nil
		},
	}, {
		Name: "GetDataCatalog", Route: "GET /data-catalogs/{Name}", Doc: "Returns the catalog.",
		Input: input(shapes.Required("Name", source.Shape, source.Doc)), Resource: catalogARN,
		Handle: func(_ context.Context, r *awsapi.Request) (shape.Reply, error) {
			return func(o shape.Out) { o.Struct("DataCatalog", describeCatalog("Name")) }, checkCatalog(r.Text("Name"))
		},
	}, {
		Name: "ListDatabases", Route: databases, Doc: "Lists the databases. It also needs `glue:GetDatabases`.",
		Input: input(source, nextToken, maxResults(1, maxListItems)), Resource: catalogARN, Handle: paged(a.listDatabases),
	}, {
		Name: "GetDatabase", Route: databases + "/{DatabaseName}", Doc: "Returns a database. It also needs `glue:GetDatabase`.",
		Input: input(source, database), Errors: notFound, Resource: catalogARN, Handle: a.getDatabase,
	}, {
		Name: "ListTableMetadata", Route: databases + "/{DatabaseName}/tables", Doc: "Lists the tables of a database. It also needs `glue:GetTables`.",
		Input:  input(source, database, shapes.Optional("Expression", shapes.Text(0, 256), "a regular expression for whole table names; `*` alone stands for `.*`"), nextToken, maxResults(1, maxListItems)),
		Errors: notFound, Resource: catalogARN, Handle: paged(a.listTables),
	}, {
		Name: "GetTableMetadata", Route: databases + "/{DatabaseName}/tables/{TableName}", Doc: "Returns a table. It also needs `glue:GetTable`.",
		Input: input(source, database, shapes.Required("TableName", shapes.Text(1, 255), "the table")), Errors: notFound, Resource: catalogARN, Handle: a.getTable,
	}}
}

func (a *api) listDatabases(ctx context.Context, r *awsapi.Request, page kvdoc.Page) (shape.Reply, string, error) {
	if err := authorizeGlue(r, "glue:GetDatabases", "", ""); err != nil {
		return nil, "", err
	}
	databases, err := a.catalog.Databases(ctx, r.Caller.Realm)
	if err == nil {
		databases, err = deny.Filter(r.Authorize, databases, func(d *catalog.Database) string { return catalog.ARN(r.Caller.Realm, d.Name, "") }, deny.SeeDatabase...)
	}
	databases, next := cutPage(databases, page, func(d catalog.Database) string { return d.Name })
	return func(o shape.Out) { shapes.WriteList(o, "DatabaseList", databases, writeDatabase) }, next, err
}

func (a *api) getDatabase(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	name := r.Text("DatabaseName")
	if err := authorizeGlue(r, "glue:GetDatabase", name, ""); err != nil {
		return nil, err
	}
	d, err := a.catalog.Database(ctx, r.Caller.Realm, name)
	return func(o shape.Out) { o.Struct("Database", func(o shape.Out) { writeDatabase(o, d) }) }, err
}

func (a *api) listTables(ctx context.Context, r *awsapi.Request, page kvdoc.Page) (shape.Reply, string, error) {
	database, expression := r.Text("DatabaseName"), cmp.Or(r.Text("Expression"), "*")
	if err := authorizeGlue(r, "glue:GetTables", database, ""); err != nil {
		return nil, "", err
	}
	pattern, err := namepattern.CompileFolded(expression)
	if err != nil {
		return nil, "", invalid("Expression %q is not a valid regular expression: %v.", expression, err)
	}
	tables, err := a.catalog.Tables(ctx, r.Caller.Realm, database)
	if err == nil {
		tables, err = deny.Filter(r.Authorize, tables, func(t *catalog.Table) string { return catalog.ARN(r.Caller.Realm, t.DatabaseName, t.Name) }, deny.SeeTable...)
	}
	tables = slices.DeleteFunc(tables, func(t catalog.Table) bool { return !pattern.MatchString(t.Name) })
	tables, next := cutPage(tables, page, func(t catalog.Table) string { return t.Name })
	return func(o shape.Out) { shapes.WriteList(o, "TableMetadataList", tables, writeTable) }, next, err
}

func (a *api) getTable(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	database, name := r.Text("DatabaseName"), r.Text("TableName")
	if err := authorizeGlue(r, "glue:GetTable", database, name); err != nil {
		return nil, err
	}
	t, err := a.catalog.Table(ctx, r.Caller.Realm, database, name, "")
	return func(o shape.Out) { o.Struct("TableMetadata", func(o shape.Out) { writeTable(o, t) }) }, err
}

// cutPage returns a page of items in the order of their names, and the position of the next page.
func cutPage[T any](items []T, page kvdoc.Page, name func(T) string) ([]T, string) {
	items = slices.DeleteFunc(items, func(item T) bool { return name(item) <= page.After })
	sorting.Sort(items, func(a, b T) int { return strings.Compare(name(a), name(b)) })
	if len(items) <= page.Limit {
		return items, ""
	}
	return items[:page.Limit], name(items[page.Limit-1])
}

func describeCatalog(nameMember string) shape.Reply {
	return func(o shape.Out) {
		o.Text(nameMember, catalogName)
		o.Text("Type", "GLUE")
		o.Text("Status", "CREATE_COMPLETE")
	}
}

func writeDatabase(o shape.Out, d catalog.Database) {
	o.Text("Name", d.Name)
	shapes.WriteText(o, "Description", d.Description)
	shapes.WriteMap(o, "Parameters", d.Parameters)
}

// writeTable writes a table as Athena does, with its storage descriptor flattened into Parameters.
func writeTable(o shape.Out, t catalog.Table) {
	storage := cmp.Or(t.StorageDescriptor, &catalog.StorageDescriptor{})
	serde := cmp.Or(storage.SerdeInfo, &catalog.SerDeInfo{})
	flattened := map[string]string{
		"comment": t.Description, "location": storage.Location, "inputformat": storage.InputFormat, "outputformat": storage.OutputFormat,
		"serde.serialization.lib": serde.SerializationLibrary,
	}
	maps.DeleteFunc(flattened, func(_, value string) bool { return value == "" })
	for key, value := range serde.Parameters {
		flattened["serde.param."+key] = value
	}

	o.Text("Name", t.Name)
	o.Time("CreateTime", t.CreateTime)
	writeTimeIfSet(o, "LastAccessTime", t.LastAccessTime)
	o.Text("TableType", cmp.Or(t.TableType, "EXTERNAL_TABLE"))
	shapes.WriteList(o, "Columns", storage.Columns, writeColumn)
	shapes.WriteList(o, "PartitionKeys", t.PartitionKeys, writeColumn)
	shapes.WriteMap(o, "Parameters", ddl.Merge(t.Parameters, flattened))
}

func writeColumn(o shape.Out, c catalog.Column) {
	o.Text("Name", c.Name)
	o.Text("Type", c.Type)
	shapes.WriteText(o, "Comment", c.Comment)
}
