package firehose

import (
	"slices"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/delivery/definition"
)

var (
	icebergName  = &shape.Shape{Kind: shape.String, Name: "StringWithLettersDigitsUnderscoresDots", Bounds: shape.Between(1, 255), Pattern: shape.Regexp(`[a-zA-Z0-9\.\_]+`, "events", "a b")}
	icebergTable = input("DestinationTableConfiguration",
		required("DestinationTableName", icebergName, "the table"),
		required("DestinationDatabaseName", icebergName, "the table's namespace, with levels separated by dots"),
		optional("UniqueKeys", &shape.Shape{Kind: shape.List, Name: "ListOfNonEmptyStringsWithoutWhitespace", Bounds: shape.Between(0, 100), Element: text("NonEmptyStringWithoutWhitespace", 1, 1024)}, "stored and returned; rows are only appended"),
		missing("PartitionSpec"), refused("S3ErrorOutputPrefix", text("ErrorOutputPrefix", 0, 1024)),
	)
)

func isIceberg(d *definition.Definition) bool { return d.Iceberg != nil }

func icebergMembers(update bool) []shape.Member {
	common := commonMembers(update, 128, 900, failedData, allData)
	if update { // other destinations have S3Update there
		at := slices.IndexFunc(common, func(m shape.Member) bool { return m.Name == "S3Update" })
		common[at] = optional("S3Configuration", input("S3DestinationConfiguration", s3Members(false)...), common[at].Doc)
	}
	return append([]shape.Member{
		optional("CatalogConfiguration", input("CatalogConfiguration",
			optional("CatalogARN", text("GlueDataCatalogARN", 1, 512), "stored and returned; the nodes' --iceberg-catalog is used"),
			optional("WarehouseLocation", text("WarehouseLocation", 1, 2048), "the warehouse to request from the catalog"),
		), "the catalog"),
		optional("DestinationTableConfigurationList", &shape.Shape{Kind: shape.List, Name: "DestinationTableConfigurationList", Element: icebergTable},
			"destination tables; if there is only one, it receives all records that name no table"),
		optional("AppendOnly", boolean, "stored and returned; rows are only appended"),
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
	if r.Has("AppendOnly") {
		to.AppendOnly = r.Bool("AppendOnly")
	}
	if r.Has("DestinationTableConfigurationList") {
		to.Tables = nil
		for _, t := range r.List("DestinationTableConfigurationList") {
			one := definition.IcebergTable{Database: t.Text("DestinationDatabaseName"), Name: t.Text("DestinationTableName")}
			for _, key := range t.Get("UniqueKeys").Items {
				one.Keys = append(one.Keys, string(key.Bytes))
			}
			to.Tables = append(to.Tables, one)
		}
	}
	return applyCommon(d, &to.Common, r, allData)
}

func describeIceberg(o shape.Out, d *definition.Definition) {
	to := d.Iceberg
	o.Struct("CatalogConfiguration", func(o shape.Out) { describeTexts(o, "CatalogARN", to.Catalog, "WarehouseLocation", to.Warehouse) })
	o.List("DestinationTableConfigurationList", func(o shape.Out) {
		for _, t := range to.Tables {
			o.Item(func(o shape.Out) {
				o.Text("DestinationTableName", t.Name)
				o.Text("DestinationDatabaseName", t.Database)
				if len(t.Keys) > 0 {
					o.Texts("UniqueKeys", t.Keys...)
				}
			})
		}
	})
	o.Bool("AppendOnly", to.AppendOnly)
	describeCommon(o, d, &to.Common, failedData, allData)
}
