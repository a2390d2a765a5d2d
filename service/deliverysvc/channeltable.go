package deliverysvc

import (
	"context"
	"errors"

	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/catalog/schema"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/iceberg"
	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/stream"
)

// registrySchemas gives processors the schemas in the catalog's schema registry.
type registrySchemas struct{ all *catalog.Catalog }

// Versions implements processing.Schemas.
func (r registrySchemas) Versions(ctx context.Context, arn string) ([]string, error) {
	of, registry, name, err := catalog.ParseSchemaARN(arn)
	if err != nil {
		return nil, err
	}
	s, err := r.all.Schema(ctx, of, registry, name)
	ids := make([]string, len(s.Versions))
	for i := range s.Versions {
		ids[i] = s.Versions[i].ID
	}
	return ids, err
}

// Version implements processing.Schemas.
func (r registrySchemas) Version(ctx context.Context, arn, id string) (processing.Version, error) {
	of, registry, name, err := catalog.ParseSchemaARN(arn)
	if err != nil {
		return processing.Version{}, err
	}
	var d catalog.Definition
	if id == "" {
		d, err = r.all.DefinitionOf(ctx, of, registry, name, catalog.LatestVersion)
	} else {
		d, err = r.all.Definition(ctx, of, id)
	}
	if err == nil && (d.Registry != registry || d.Schema != name) {
		err = stream.Errorf(stream.CodeNotFound, "version %s belongs to schema %s in registry %s", id, d.Schema, d.Registry)
	}
	return processing.Version{ID: d.ID, Format: d.Format, Definition: d.Text}, err
}

func invalidTable(format string, args ...any) error {
	return stream.Errorf(stream.CodeInvalidArgument, format, args...)
}

// tableOwner is the table property that holds the full name of the table's channel.
const tableOwner = "runnel.channel"

// CreateChannelTable creates the Iceberg table of the named channel, with the columns of its schema.
func (s *Service) CreateChannelTable(ctx context.Context, name string, c *definition.Channel) error {
	if err := s.AwaitSharedBuckets(ctx); err != nil { // the table's first file may go into a bucket
		return err
	}
	t := c.Table
	of, _, _, err := catalog.ParseSchemaARN(t.Schema)
	if err != nil {
		return err
	}
	if channel, _ := s.env.Home.Split(name); of.Channels() != channel {
		return invalidTable("GSRSchemaARN: the schema must be in the same account and region as the channel.")
	}
	version, err := registrySchemas{s.catalog}.Version(ctx, t.Schema, "")
	switch {
	case stream.CodeOf(err) == stream.CodeNotFound && err != nil:
		return invalidTable("GSRSchemaARN: %v", err)
	case err != nil:
		return err
	case version.Format != schema.JSON && c.Format == processing.JSON:
		return invalidTable("RecordFormatType JSON needs a schema whose DataFormat is JSON, not %s.", version.Format)
	}
	parsed, err := schema.Parse(version.Format, version.Definition)
	if err != nil {
		return err
	}
	columns, err := parsed.Columns()
	if err != nil {
		return invalidTable("Schema %s cannot be converted to a table: %v", t.Schema, err)
	}
	compression := t.Compression
	if compression == "NONE" {
		compression = "UNCOMPRESSED"
	}
	err = s.createTable(ctx, t, &iceberg.NewTable{
		Warehouse: t.Warehouse(), At: tableOf(t), Columns: columns, Compression: compression, Hours: t.Hours, Properties: map[string]string{tableOwner: name},
	})
	if errors.Is(err, iceberg.ErrExists) {
		return invalidTable("Table %s.%s already exists. A channel creates its own table; choose another name.", t.Namespace, t.Name)
	}
	if err != nil {
		return invalidTable("Cannot create table %s.%s: %v", t.Namespace, t.Name, err)
	}
	return nil
}

// createTable creates a table, and replaces an abandoned one of the same name.
func (s *Service) createTable(ctx context.Context, t *definition.ChannelTable, asked *iceberg.NewTable) error {
	err := s.cfg.Iceberg.Create(ctx, asked)
	if !errors.Is(err, iceberg.ErrExists) {
		return err
	}
	dropped, failed := s.dropAbandoned(ctx, t)
	switch {
	case failed != nil:
		return failed
	case !dropped:
		return err
	}
	return s.cfg.Iceberg.Create(ctx, asked)
}

// DropChannelTable undoes CreateChannelTable, unless a channel has come to use the table.
func (s *Service) DropChannelTable(ctx context.Context, c *definition.Channel) error {
	_, err := s.dropAbandoned(ctx, c.Table)
	return err
}

// dropAbandoned drops a table that has never had rows and whose channel does not exist, as after a lost
// response from the catalog or from this node. It reports whether it dropped the table.
func (s *Service) dropAbandoned(ctx context.Context, t *definition.ChannelTable) (bool, error) {
	properties, err := s.cfg.Iceberg.Empty(ctx, t.Warehouse(), tableOf(t))
	owner := properties[tableOwner]
	if err != nil || owner == "" {
		return false, err
	}
	there, err := s.deliversTo(ctx, owner, t)
	if err != nil || there {
		return false, err
	}
	return true, s.cfg.Iceberg.Drop(ctx, t.Warehouse(), tableOf(t))
}

// deliversTo reports whether the named channel exists and delivers to t.
func (s *Service) deliversTo(ctx context.Context, name string, t *definition.ChannelTable) (bool, error) {
	found, err := s.broker.LatestDelivery(ctx, name)
	if err != nil {
		if stream.CodeOf(err) == stream.CodeNotFound {
			err = nil
		}
		return false, err
	}
	d, err := definition.Decode(found.Definition)
	if err != nil || d.Channel == nil || d.Channel.Table == nil {
		return false, err
	}
	to := d.Channel.Table
	return to.Warehouse() == t.Warehouse() && tableOf(to) == tableOf(t), nil
}

func tableOf(t *definition.ChannelTable) destination.Table {
	return destination.Table{Database: t.Namespace, Name: t.Name}
}
