package executor

import (
	"context"
	"strings"

	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/querysvc/internal/ddl"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/compile"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/sqltype"
	"github.com/runnel-io/runnel/service/querysvc/internal/scan"
	"github.com/runnel-io/runnel/service/querysvc/internal/serde"
	"github.com/runnel-io/runnel/stream"
)

// icebergColumns is tableColumns for an Iceberg table, whose timestamps keep their microseconds.
func (b *binder) icebergColumns(ctx context.Context, t *catalog.Table) ([]compile.Column, error) {
	fields, err := scan.IcebergColumns(ctx, b.store.Lake, t)
	return append(lists.Map(fields, func(f hive.Field) compile.Column {
		return compile.Column{Name: strings.ToLower(f.Name), Type: icebergType(f.Type)}
	}), hiddenColumns...), err
}

func icebergType(t *hive.Type) *sqltype.Type {
	switch t.Kind {
	case hive.Timestamp:
		if t.Zoneless {
			return &sqltype.Type{Kind: sqltype.Timestamp, Precision: 6}
		}
		return &sqltype.Type{Kind: sqltype.TimestampTZ, Precision: 6, Zone: "UTC"}
	case hive.Array:
		return sqltype.ArrayOf(icebergType(t.Element))
	case hive.Map:
		return sqltype.MapOf(icebergType(t.Key), icebergType(t.Element))
	}
	converted := typeOf(t)
	for i, f := range t.Fields {
		converted.Names[i], converted.Elements[i] = f.Name, icebergType(f.Type)
	}
	return converted
}

// findTable is Store.Table with a better error for Iceberg's metadata tables, such as "orders$snapshots".
func (b *binder) findTable(ctx context.Context, name ddl.Name) (*catalog.Table, error) {
	t, err := b.store.Table(ctx, name)
	if base, _, found := strings.Cut(name.Table, "$"); found && stream.CodeOf(err) == stream.CodeNotFound {
		if t, err := b.store.Table(ctx, ddl.Name{Database: name.Database, Table: base}); err == nil && t.TableFormat() == catalog.Iceberg {
			return nil, invalid("the metadata table %.520s is not supported; %s", name, serde.UseTrino)
		}
	}
	return t, err
}
