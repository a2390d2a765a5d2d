package firehose

import (
	"slices"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/delivery/definition"
)

var (
	icebergName  = shapes.Matching(1, 255, shape.Regexp(`[a-zA-Z0-9\.\_]+`, "events", "a b"))
	icebergTable = shapes.Structure("DestinationTableConfiguration",
		shapes.Required("DestinationTableName", icebergName, "the table"),
		shapes.Required("DestinationDatabaseName", icebergName, "the table's namespace, with levels separated by dots"),
		shapes.Optional("UniqueKeys", shapes.List(shapes.Text(1, 1024), 0, 100), "stored and returned; rows are only appended"),
		missing("PartitionSpec"), shapes.Unsupported("S3ErrorOutputPrefix", shapes.Text(0, 1024)),
	)
)

func isIceberg(d *definition.Definition) bool { return d.Iceberg != nil }

func icebergMembers(update bool) []shape.Member {
	common := commonMembers(update, 128, 900, failedData, allData)
	if update { // other destinations have S3Update there
		at := slices.IndexFunc(common, func(m shape.Member) bool { return m.Name == "S3Update" })
		common[at] = shapes.Optional("S3Configuration", shapes.Structure("S3DestinationConfiguration", s3Members(false)...), common[at].Doc)
	}
	return append([]shape.Member{
		shapes.Optional("CatalogConfiguration", shapes.Structure("CatalogConfiguration",
			shapes.Optional("CatalogARN", shapes.Text(1, 512), "stored and returned; the catalog of the delivery stream's account and region is used, or the nodes' --iceberg-catalog if that is set"),
			shapes.Optional("WarehouseLocation", shapes.Text(1, 2048), "the warehouse to request from the catalog"),
		), "the catalog"),
		shapes.Optional("DestinationTableConfigurationList", &shape.Shape{Kind: shape.List, Name: "DestinationTableConfigurationList", Element: icebergTable},
			"destination tables; if there is only one, it receives all records that name no table"),
		shapes.Optional("AppendOnly", boolean, "stored and returned; rows are only appended"),
		missing("SchemaEvolutionConfiguration"), missing("TableCreationConfiguration"),
	}, common...)
}

func applyIceberg(d *definition.Definition, r shape.Struct) error {
	if d.Iceberg == nil {
		d.Iceberg = &definition.Iceberg{Common: definition.Common{BufferMiB: 5, BufferSec: 300, RetrySec: 300}}
	}
	to := d.Iceberg
	if c := r.Inner("CatalogConfiguration"); r.Has("CatalogConfiguration") {
		to.Catalog, to.Warehouse = c.Text("CatalogARN"), c.Text("WarehouseLocation")
	}
	shapes.ReadBool(r, "AppendOnly", &to.AppendOnly)
	if r.Has("DestinationTableConfigurationList") {
		to.Tables = nil
		for _, t := range r.List("DestinationTableConfigurationList") {
			to.Tables = append(to.Tables, definition.IcebergTable{
				Database: t.Text("DestinationDatabaseName"), Name: t.Text("DestinationTableName"), Keys: shapes.Texts(t.Get("UniqueKeys")),
			})
		}
	}
	return applyCommon(d, &to.Common, r, allData)
}

func describeIceberg(o shape.Out, d *definition.Definition) {
	to := d.Iceberg
	o.Struct("CatalogConfiguration", func(o shape.Out) { describeTexts(o, "CatalogARN", to.Catalog, "WarehouseLocation", to.Warehouse) })
	shapes.WriteList(o, "DestinationTableConfigurationList", to.Tables, func(o shape.Out, t definition.IcebergTable) {
		o.Text("DestinationTableName", t.Name)
		o.Text("DestinationDatabaseName", t.Database)
		if len(t.Keys) > 0 {
			o.Texts("UniqueKeys", t.Keys...)
		}
	})
	o.Bool("AppendOnly", to.AppendOnly)
	describeCommon(o, d, &to.Common, failedData, allData)
}
