package grpcapi

import (
	"cmp"
	"context"
	"strings"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/auth/deny"
	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/lib/lists"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// RegisterSchemas serves the schemas of tables on s. home is the realm of plain names.
func RegisterSchemas(s grpc.ServiceRegistrar, c *catalog.Catalog, home stream.Realm) {
	runnelv1.RegisterSchemaServiceServer(s, &schemaService{catalog: c, home: home})
}

// SchemaRules returns the access rules of SchemaService. home is the realm of plain names.
func SchemaRules(home stream.Realm) Rules {
	type tableRequest interface {
		GetDatabase() string
		GetTable() string
	}
	table := func(_ context.Context, r tableRequest) (string, error) {
		if err := checkTable(r.GetDatabase(), r.GetTable()); err != nil {
			return "", err
		}
		of, database := home.Split(r.GetDatabase())
		return catalog.ARN(of, database, r.GetTable()), nil
	}
	database := func(_ context.Context, r *runnelv1.ListSchemasRequest) (string, error) {
		if r.GetDatabase() == "" {
			return "*", nil
		}
		if err := checkDatabase(r.GetDatabase()); err != nil {
			return "", err
		}
		of, database := home.Split(r.GetDatabase())
		return catalog.ARN(of, database, ""), nil
	}
	return Rules{
		runnelv1.SchemaService_PutSchema_FullMethodName:    Allow(table, "glue:CreateDatabase", "glue:CreateTable", "glue:UpdateTable"),
		runnelv1.SchemaService_GetSchema_FullMethodName:    Allow(table, "glue:GetTable"),
		runnelv1.SchemaService_ListSchemas_FullMethodName:  Allow(database, "glue:GetTables"),
		runnelv1.SchemaService_DeleteSchema_FullMethodName: Allow(table, "glue:DeleteTable"),
	}
}

// schemaService is runnel.v1.SchemaService.
type schemaService struct {
	runnelv1.UnimplementedSchemaServiceServer
	catalog *catalog.Catalog
	home    stream.Realm
}

// checkDatabase tells whether a name is one of a database, which may be in full.
func checkDatabase(full string) error {
	parts := strings.Split(full, "/")
	if len(parts) == 3 && parts[2] != "" {
		return stream.CheckFullName(parts[0] + "/" + parts[1] + "/name")
	}
	if len(parts) != 1 || full == "" {
		return stream.Errorf(stream.CodeValidation, "invalid database name %.300q: use name or account/region/name", full)
	}
	return nil
}

const maxCatalogName = 255

func checkTable(database, table string) error {
	return cmp.Or(checkDatabase(database), checkText("database name", database, 2*maxCatalogName), checkText("table name", table, maxCatalogName))
}

func columnOf(m *runnelv1.Column) catalog.Column {
	return catalog.Column{Name: m.GetName(), Type: m.GetType(), Comment: m.GetComment()}
}

func columnMessage(c catalog.Column) *runnelv1.Column {
	return &runnelv1.Column{Name: c.Name, Type: c.Type, Comment: c.Comment}
}

func (s *schemaService) message(of stream.Realm, t *catalog.Table) *runnelv1.Schema {
	m := &runnelv1.Schema{
		Database: s.home.Full(of, t.DatabaseName), Table: t.Name, Columns: lists.Map(t.Columns(), columnMessage), PartitionKeys: lists.Map(t.PartitionKeys, columnMessage),
		Version: t.VersionId, UpdatedMs: t.UpdateTime,
	}
	if t.StorageDescriptor != nil {
		m.Location = t.StorageDescriptor.Location
	}
	return m
}

// PutSchema keeps what this API has no words for.
func (s *schemaService) PutSchema(ctx context.Context, req *runnelv1.PutSchemaRequest) (*runnelv1.PutSchemaResponse, error) {
	if err := cmp.Or(checkTable(req.GetDatabase(), req.GetTable()), checkGiven("a column", len(req.GetColumns()) > 0)); err != nil {
		return nil, wire.Status(err)
	}
	of, database := s.home.Split(req.GetDatabase())
	old, err := s.catalog.Table(ctx, of, database, req.GetTable(), "")
	if err == nil {
		err = s.catalog.UpdateTable(ctx, of, database, apply(old.TableInput, req), catalog.Update{Version: old.VersionId})
	} else if stream.CodeOf(err) == stream.CodeNotFound {
		err = s.create(ctx, of, database, apply(catalog.TableInput{Name: req.GetTable(), TableType: "EXTERNAL_TABLE"}, req))
	}
	if err != nil {
		return nil, wire.Status(err)
	}
	now, err := s.catalog.Table(ctx, of, database, req.GetTable(), "")
	return &runnelv1.PutSchemaResponse{Schema: s.message(of, &now)}, wire.Status(err)
}

func (s *schemaService) create(ctx context.Context, of stream.Realm, database string, in catalog.TableInput) error {
	err := s.catalog.CreateDatabase(ctx, of, catalog.DatabaseInput{Name: database})
	if err != nil && stream.CodeOf(err) != stream.CodeInUse {
		return err
	}
	return s.catalog.CreateTable(ctx, of, database, in)
}

func apply(t catalog.TableInput, req *runnelv1.PutSchemaRequest) catalog.TableInput {
	var d catalog.StorageDescriptor
	if t.StorageDescriptor != nil {
		d = *t.StorageDescriptor
	}
	d.Columns, d.Location = lists.Map(req.GetColumns(), columnOf), cmp.Or(req.GetLocation(), d.Location)
	t.StorageDescriptor = &d
	if keys := lists.Map(req.GetPartitionKeys(), columnOf); keys != nil {
		t.PartitionKeys = keys
	}
	return t
}

func (s *schemaService) GetSchema(ctx context.Context, req *runnelv1.GetSchemaRequest) (*runnelv1.GetSchemaResponse, error) {
	if err := checkTable(req.GetDatabase(), req.GetTable()); err != nil {
		return nil, wire.Status(err)
	}
	of, database := s.home.Split(req.GetDatabase())
	t, err := s.catalog.Table(ctx, of, database, req.GetTable(), req.GetVersion())
	return &runnelv1.GetSchemaResponse{Schema: s.message(of, &t)}, wire.Status(err)
}

func (s *schemaService) ListSchemas(ctx context.Context, req *runnelv1.ListSchemasRequest) (*runnelv1.ListSchemasResponse, error) {
	of, names := cmp.Or(realmOf(ctx), s.home), []string(nil)
	authorize := func(action, resource string) error { return Authorize(ctx, action, resource) }
	if req.GetDatabase() != "" {
		if err := checkDatabase(req.GetDatabase()); err != nil {
			return nil, wire.Status(err)
		}
		var name string
		of, name = s.home.Split(req.GetDatabase())
		names = []string{name}
	} else {
		all, err := s.catalog.Databases(ctx, of)
		if err == nil {
			all, err = deny.Filter(authorize, all, func(d *catalog.Database) string { return catalog.ARN(of, d.Name, "") }, deny.SeeDatabase...)
		}
		if err != nil {
			return nil, wire.Status(err)
		}
		names = lists.Map(all, func(d catalog.Database) string { return d.Name })
	}
	resp := &runnelv1.ListSchemasResponse{}
	for _, name := range names {
		all, err := s.catalog.Tables(ctx, of, name)
		if err == nil {
			all, err = deny.Filter(authorize, all, func(t *catalog.Table) string { return catalog.ARN(of, name, t.Name) }, deny.SeeTable...)
		}
		if err != nil {
			return nil, wire.Status(err)
		}
		for i := range all {
			resp.Schemas = append(resp.Schemas, s.message(of, &all[i]))
		}
	}
	return resp, nil
}

func (s *schemaService) DeleteSchema(ctx context.Context, req *runnelv1.DeleteSchemaRequest) (*runnelv1.DeleteSchemaResponse, error) {
	if err := checkTable(req.GetDatabase(), req.GetTable()); err != nil {
		return nil, wire.Status(err)
	}
	of, database := s.home.Split(req.GetDatabase())
	return &runnelv1.DeleteSchemaResponse{}, wire.Status(s.catalog.DeleteTable(ctx, of, database, req.GetTable()))
}
