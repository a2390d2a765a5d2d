package client

import (
	"context"
	"time"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// Column is a table column. Type is a Hive type, such as bigint, array<string> or struct<a:int>.
type Column struct{ Name, Type, Comment string }

// Schema describes a table that delivery streams use to convert records.
type Schema struct {
	Database, Table string
	Columns         []Column
	PartitionKeys   []Column // columns whose values appear in file paths
	Location        string   // location of the table's files, such as s3://bucket/prefix/
	Version         string
	Updated         time.Time
}

func (c *Client) schemas(kind callKind) runnelv1.SchemaServiceClient {
	return runnelv1.NewSchemaServiceClient(unaryConn{c, kind})
}

// PutSchema creates or updates a table, creating its database if necessary, and returns the
// resulting schema. It always replaces the columns. It replaces the partition keys and location
// only if they are set.
func (c *Client) PutSchema(ctx context.Context, s Schema) (Schema, error) {
	resp, err := c.schemas(mutating).PutSchema(ctx, &runnelv1.PutSchemaRequest{
		Database: s.Database, Table: s.Table, Columns: convertAll(s.Columns, columnMessage), PartitionKeys: convertAll(s.PartitionKeys, columnMessage), Location: s.Location,
	})
	return schemaOf(resp.GetSchema()), err
}

// Schema returns a version of a table's schema. An empty version means the latest.
func (c *Client) Schema(ctx context.Context, database, table, version string) (Schema, error) {
	resp, err := c.schemas(idempotent).GetSchema(ctx, &runnelv1.GetSchemaRequest{Database: database, Table: table, Version: version})
	return schemaOf(resp.GetSchema()), err
}

// Schemas returns the tables of a database, or of all databases if database is "", sorted by name.
func (c *Client) Schemas(ctx context.Context, database string) ([]Schema, error) {
	resp, err := c.schemas(idempotent).ListSchemas(ctx, &runnelv1.ListSchemasRequest{Database: database})
	return convertAll(resp.GetSchemas(), schemaOf), err
}

// DeleteSchema deletes a table definition. It does not delete the table's files.
func (c *Client) DeleteSchema(ctx context.Context, database, table string) error {
	_, err := c.schemas(mutating).DeleteSchema(ctx, &runnelv1.DeleteSchemaRequest{Database: database, Table: table})
	return err
}

func schemaOf(m *runnelv1.Schema) Schema {
	return Schema{
		Database: m.GetDatabase(), Table: m.GetTable(), Columns: convertAll(m.GetColumns(), columnOf), PartitionKeys: convertAll(m.GetPartitionKeys(), columnOf),
		Location: m.GetLocation(), Version: m.GetVersion(), Updated: timeOf(m.GetUpdatedMs()),
	}
}

func columnOf(m *runnelv1.Column) Column { return Column{m.GetName(), m.GetType(), m.GetComment()} }

func columnMessage(c Column) *runnelv1.Column {
	return &runnelv1.Column{Name: c.Name, Type: c.Type, Comment: c.Comment}
}
