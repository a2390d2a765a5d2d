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

func (c *Client) schemas() runnelv1.SchemaServiceClient {
	return runnelv1.NewSchemaServiceClient(c.routing.next().conn)
}

// PutSchema creates or updates a table, creating its database if necessary, and returns the
// resulting schema. It always replaces the columns. It replaces the partition keys and location
// only if they are set.
func (c *Client) PutSchema(ctx context.Context, s Schema) (Schema, error) {
	var now Schema
	err := c.change(ctx, func(ctx context.Context) error {
		resp, err := c.schemas().PutSchema(ctx, &runnelv1.PutSchemaRequest{
			Database: s.Database, Table: s.Table, Columns: columnMessages(s.Columns), PartitionKeys: columnMessages(s.PartitionKeys), Location: s.Location,
		})
		now = schemaOf(resp.GetSchema())
		return err
	})
	return now, err
}

// Schema returns a version of a table's schema. An empty version means the latest.
func (c *Client) Schema(ctx context.Context, database, table, version string) (Schema, error) {
	var s Schema
	err := c.look(ctx, func(ctx context.Context) error {
		resp, err := c.schemas().GetSchema(ctx, &runnelv1.GetSchemaRequest{Database: database, Table: table, Version: version})
		s = schemaOf(resp.GetSchema())
		return err
	})
	return s, err
}

// Schemas returns the tables of a database, or of all databases if database is "", sorted by name.
func (c *Client) Schemas(ctx context.Context, database string) ([]Schema, error) {
	var all []Schema
	err := c.look(ctx, func(ctx context.Context) error {
		resp, err := c.schemas().ListSchemas(ctx, &runnelv1.ListSchemasRequest{Database: database})
		all = nil
		for _, m := range resp.GetSchemas() {
			all = append(all, schemaOf(m))
		}
		return err
	})
	return all, err
}

// DeleteSchema deletes a table definition. It does not delete the table's files.
func (c *Client) DeleteSchema(ctx context.Context, database, table string) error {
	return c.change(ctx, func(ctx context.Context) error {
		_, err := c.schemas().DeleteSchema(ctx, &runnelv1.DeleteSchemaRequest{Database: database, Table: table})
		return err
	})
}

func schemaOf(m *runnelv1.Schema) Schema {
	return Schema{
		Database: m.GetDatabase(), Table: m.GetTable(), Columns: columnsOf(m.GetColumns()), PartitionKeys: columnsOf(m.GetPartitionKeys()),
		Location: m.GetLocation(), Version: m.GetVersion(), Updated: timeOf(m.GetUpdatedMs()),
	}
}

func columnsOf(messages []*runnelv1.Column) []Column {
	var columns []Column
	for _, m := range messages {
		columns = append(columns, Column{m.GetName(), m.GetType(), m.GetComment()})
	}
	return columns
}

func columnMessages(columns []Column) []*runnelv1.Column {
	var messages []*runnelv1.Column
	for _, c := range columns {
		messages = append(messages, &runnelv1.Column{Name: c.Name, Type: c.Type, Comment: c.Comment})
	}
	return messages
}
