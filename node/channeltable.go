package node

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

// registered are the schemas of records that the catalogue has.
type registered struct{ all *catalog.Catalog }

// Versions implements processing.Schemas.
func (r registered) Versions(ctx context.Context, arn string) ([]string, error) {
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
func (r registered) Version(ctx context.Context, arn, id string) (processing.Version, error) {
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

func refuseTable(format string, args ...any) error {
	return stream.Errorf(stream.CodeInvalidArgument, format, args...)
}

// tableOwner is the property of a table that has the full name of the channel that it is made for.
const tableOwner = "runnel.channel"

// makeTable makes the table of a channel, whose columns its schema says.
func (n *Node) makeTable(ctx context.Context, name string, c *definition.Channel) error {
	t := c.Table
	of, _, _, err := catalog.ParseSchemaARN(t.Schema)
	if err != nil {
		return err
	}
	if channel, _ := n.home().Split(name); of.Channels() != channel {
		return refuseTable("GSRSchemaARN: the schema must be in the same account and region as the channel.")
	}
	version, err := registered{n.schemas()}.Version(ctx, t.Schema, "")
	switch {
	case stream.CodeOf(err) == stream.CodeNotFound && err != nil:
		return refuseTable("GSRSchemaARN: %v", err)
	case err != nil:
		return err
	case version.Format != schema.JSON && c.Format == processing.JSON:
		return refuseTable("RecordFormatType JSON needs a schema whose DataFormat is JSON, not %s.", version.Format)
	}
	said, err := schema.Parse(version.Format, version.Definition)
	if err != nil {
		return err
	}
	columns, err := said.Columns()
	if err != nil {
		return refuseTable("Schema %s cannot be converted to a table: %v", t.Schema, err)
	}
	compression := t.Compression
	if compression == "NONE" {
		compression = "UNCOMPRESSED"
	}
	err = n.createTable(ctx, t, &iceberg.NewTable{
		Warehouse: t.Warehouse(), At: placeOf(t), Columns: columns, Compression: compression, Hours: t.Hours, Properties: map[string]string{tableOwner: name},
	})
	if errors.Is(err, iceberg.ErrExists) {
		return refuseTable("Table %s.%s already exists. A channel creates its own table; choose another name.", t.Namespace, t.Name)
	}
	if err != nil {
		return refuseTable("Cannot create table %s.%s: %v", t.Namespace, t.Name, err)
	}
	return nil
}

// createTable makes a table, in place of one that is abandoned if need be.
func (n *Node) createTable(ctx context.Context, t *definition.ChannelTable, asked *iceberg.NewTable) error {
	err := n.cfg.Iceberg.Create(ctx, asked)
	if !errors.Is(err, iceberg.ErrExists) {
		return err
	}
	dropped, failed := n.dropAbandoned(ctx, t)
	switch {
	case failed != nil:
		return failed
	case !dropped:
		return err
	}
	return n.cfg.Iceberg.Create(ctx, asked)
}

// dropTable removes a table that makeTable has made, unless a channel has it by now.
func (n *Node) dropTable(ctx context.Context, c *definition.Channel) error {
	_, err := n.dropAbandoned(ctx, c.Table)
	return err
}

// dropAbandoned removes a table whose channel is not there, as after a lost answer of the catalog or of
// this node, if it has never had rows. It tells whether it has.
func (n *Node) dropAbandoned(ctx context.Context, t *definition.ChannelTable) (bool, error) {
	properties, err := n.cfg.Iceberg.Empty(ctx, t.Warehouse(), placeOf(t))
	owner := properties[tableOwner]
	if err != nil || owner == "" {
		return false, err
	}
	there, err := n.leadsTo(ctx, owner, t)
	if err != nil || there {
		return false, err
	}
	return true, n.cfg.Iceberg.Drop(ctx, t.Warehouse(), placeOf(t))
}

// leadsTo tells whether there is a channel of that full name that delivers to a table.
func (n *Node) leadsTo(ctx context.Context, name string, t *definition.ChannelTable) (bool, error) {
	found, err := n.broker.LatestDelivery(ctx, name)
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
	return to.Warehouse() == t.Warehouse() && placeOf(to) == placeOf(t), nil
}

func placeOf(t *definition.ChannelTable) destination.Table {
	return destination.Table{Database: t.Namespace, Name: t.Name}
}
