package firehose

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/api/internal/rights"
	"github.com/runnel-io/runnel/delivery/convert"
	"github.com/runnel-io/runnel/delivery/definition"
)

const (
	defaultConvertedMiB = 128
	oldORC              = "V0_11"
)

var (
	double  = &shape.Shape{Kind: shape.Double}
	anyText = shapes.Text(1, 1024)
)

var conversion = shapes.Structure("DataFormatConversionConfiguration",
	shapes.Optional("Enabled", boolean, "true by default"),
	shapes.Optional("SchemaConfiguration", shapes.Structure("SchemaConfiguration",
		shapes.Optional("RoleARN", anyText, roleDoc),
		shapes.Optional("CatalogId", anyText, "stored and returned, but not used"),
		shapes.Optional("DatabaseName", anyText, "the database that contains the table"),
		shapes.Optional("TableName", anyText, "the table that defines the columns"),
		shapes.Optional("Region", anyText, "stored and returned, but not used"),
		shapes.Optional("VersionId", anyText, "the table version; LATEST by default"),
	), "the catalog table that provides the schema"),
	shapes.Optional("InputFormatConfiguration", shapes.Structure("InputFormatConfiguration",
		shapes.Optional("Deserializer", shapes.Structure("Deserializer",
			shapes.Optional("OpenXJsonSerDe", shapes.Structure("OpenXJsonSerDe",
				shapes.Optional("ConvertDotsInJsonKeysToUnderscores", boolean, "maps the key a.b to the column a_b"),
				shapes.Optional("CaseInsensitive", boolean, "true by default"),
				shapes.Optional("ColumnToJsonKeyMappings", &shape.Shape{
					Kind: shape.Map, Name: "ColumnToJsonKeyMappings", Bounds: shape.Between(0, 1000), Key: anyText, Element: anyText,
				}, "maps column names to JSON keys that differ from them"),
			), "the OpenX JSON deserializer, which accepts the most input"),
			shapes.Optional("HiveJsonSerDe", shapes.Structure("HiveJsonSerDe",
				shapes.Optional("TimestampFormats", shapes.List(anyText, 0, 100), "Joda-Time patterns, or millis"),
			), "the Hive JSON deserializer"),
		), "set exactly one of its members"),
	), "JSON"),
	shapes.Optional("OutputFormatConfiguration", shapes.Structure("OutputFormatConfiguration",
		shapes.Optional("Serializer", shapes.Structure("Serializer",
			shapes.Optional("ParquetSerDe", shapes.Structure("ParquetSerDe",
				shapes.Optional("BlockSizeBytes", shapes.Integer(64<<20, 1<<30), "maximum row group size; the memory limit may reduce it"),
				shapes.Optional("PageSizeBytes", shapes.Integer(64<<10, 1<<30), "1 MiB by default"),
				shapes.Optional("Compression", shapes.Enum("UNCOMPRESSED", "GZIP", "SNAPPY"), "SNAPPY by default"),
				shapes.Optional("EnableDictionaryCompression", boolean, "stored and returned, but not used"),
				shapes.Optional("MaxPaddingBytes", shapes.Integer(0, 1<<30), "stored and returned, but not used"),
				shapes.Optional("WriterVersion", shapes.Enum("V1", "V2"), "V1 by default"),
			), "Apache Parquet"),
			shapes.Optional("OrcSerDe", shapes.Structure("OrcSerDe",
				shapes.Optional("StripeSizeBytes", shapes.Integer(8<<20, 1<<30), "maximum stripe size; the memory limit may reduce it"),
				shapes.Optional("BlockSizeBytes", shapes.Integer(64<<20, 1<<30), "stored and returned, but not used"),
				shapes.Optional("RowIndexStride", shapes.Integer(1000, 1<<30), "stored and returned; no indexes are written"),
				shapes.Optional("Compression", shapes.Enum("NONE", "ZLIB", "SNAPPY"), "SNAPPY by default"),
				shapes.Optional("EnablePadding", boolean, "stored and returned, but not used"),
				shapes.Optional("PaddingTolerance", double, "stored and returned, but not used"),
				shapes.Optional("DictionaryKeyThreshold", double, "stored and returned; no dictionaries are written"),
				shapes.Optional("FormatVersion", shapes.Enum("V0_11", "V0_12"), "V0_12 by default"),
				shapes.Unsupported("BloomFilterColumns", shapes.List(anyText, 0, 100)),
				shapes.Optional("BloomFilterFalsePositiveProbability", double, "stored and returned; no Bloom filters are written"),
			), "Apache ORC"),
		), "set exactly one of its members"),
	), "the output file format"),
)

// schemaRights are what a caller needs who has records made rows of a table: he could find out its
// columns by what arrives.
func schemaRights(r *awsapi.Request, end string) []awsapi.Right {
	said := r.Inner("ExtendedS3" + end).Inner("DataFormatConversionConfiguration")
	table := said.Inner("SchemaConfiguration")
	if table.Text("TableName") == "" || said.Has("Enabled") && !said.Bool("Enabled") {
		return nil
	}
	action, resource := rights.Table(r.Caller.Realm, table.Text("DatabaseName"), table.Text("TableName"), table.Text("VersionId"))
	return []awsapi.Right{{Action: action, Resource: resource}}
}

// applyConversion changes how records are converted.
func applyConversion(to *definition.S3, r shape.Struct) error {
	if !r.Has("DataFormatConversionConfiguration") {
		return nil
	}
	said := r.Inner("DataFormatConversionConfiguration")
	c := cmp.Or(to.Conversion, to.Disabled.Conversion, &convert.Config{})
	if said.Has("Enabled") && !said.Bool("Enabled") {
		// Enabled alone removes the settings: that is what Terraform sends when their block is removed.
		to.Conversion, to.Disabled.Conversion = nil, nil
		if !said.Has("SchemaConfiguration") && !said.Has("InputFormatConfiguration") && !said.Has("OutputFormatConfiguration") {
			return nil
		}
		to.Disabled.Conversion = c
		return applyFormats(c, said)
	}
	if !r.Inner("BufferingHints").Has("SizeInMBs") && to.Conversion == nil {
		to.BufferMiB = defaultConvertedMiB
	}
	to.Conversion, to.Disabled.Conversion = c, nil
	if err := applyFormats(c, said); err != nil {
		return err
	}
	if c.Output.Format == "" {
		return awsapi.InvalidArgument("OutputFormatConfiguration must be provided when data format conversion is enabled.")
	}
	return nil
}

// applyFormats changes the table and the formats of a conversion.
func applyFormats(c *convert.Config, said shape.Struct) error {
	if s := said.Inner("SchemaConfiguration"); said.Has("SchemaConfiguration") {
		c.Database, c.Table, c.Version = s.Text("DatabaseName"), s.Text("TableName"), s.Text("VersionId")
		c.Region, c.CatalogID, c.Role = s.Text("Region"), s.Text("CatalogId"), s.Text("RoleARN")
	}
	if err := applyInput(&c.Input, said.Inner("InputFormatConfiguration")); err != nil {
		return err
	}
	return applyOutput(&c.Output, said.Inner("OutputFormatConfiguration"))
}

func applyInput(to *convert.Input, r shape.Struct) error {
	if !r.Has("Deserializer") {
		return nil
	}
	d := r.Inner("Deserializer")
	if d.Has("OpenXJsonSerDe") == d.Has("HiveJsonSerDe") {
		return awsapi.InvalidArgument("Exactly one of OpenXJsonSerDe and HiveJsonSerDe must be provided.")
	}
	*to = convert.Input{Hive: d.Has("HiveJsonSerDe")}
	if to.Hive {
		to.TimeFormats = append(to.TimeFormats, shapes.Texts(d.Inner("HiveJsonSerDe").Get("TimestampFormats"))...)
		return nil
	}
	x := d.Inner("OpenXJsonSerDe")
	to.Dots, to.CaseSensitive = x.Bool("ConvertDotsInJsonKeysToUnderscores"), x.Has("CaseInsensitive") && !x.Bool("CaseInsensitive")
	if keys := shapes.TextMap(x.Get("ColumnToJsonKeyMappings")); len(keys) > 0 {
		to.Keys = keys
	}
	return nil
}

func applyOutput(to *convert.Output, r shape.Struct) error {
	if !r.Has("Serializer") {
		return nil
	}
	s := r.Inner("Serializer")
	if s.Has("OrcSerDe") == s.Has("ParquetSerDe") {
		return awsapi.InvalidArgument("Exactly one of ParquetSerDe and OrcSerDe must be provided.")
	}
	if s.Has("OrcSerDe") {
		applyORC(to, s.Inner("OrcSerDe"))
		return nil
	}
	p := s.Inner("ParquetSerDe")
	*to = convert.Output{
		Format: convert.Parquet, Compression: "SNAPPY", V2: p.Text("WriterVersion") == "V2",
		BlockBytes: int(p.Int("BlockSizeBytes", 256<<20)), PageBytes: int(p.Int("PageSizeBytes", 1<<20)),
	}
	shapes.ReadText(p, "Compression", &to.Compression)
	keep(to, p, "EnableDictionaryCompression", "MaxPaddingBytes")
	return nil
}

func applyORC(to *convert.Output, r shape.Struct) {
	*to = convert.Output{Format: convert.ORC, Compression: "SNAPPY", BlockBytes: int(r.Int("StripeSizeBytes", 64<<20))}
	shapes.ReadText(r, "Compression", &to.Compression)
	to.Old = r.Text("FormatVersion") == oldORC
	keep(to, r, "BlockSizeBytes", "RowIndexStride", "EnablePadding", "PaddingTolerance", "DictionaryKeyThreshold", "FormatVersion", "BloomFilterFalsePositiveProbability")
}

// keep keeps members that are told and not used.
func keep(to *convert.Output, r shape.Struct, names ...string) {
	to.Options = map[string]string{}
	for _, name := range names {
		if !r.Has(name) {
			continue
		}
		switch r.Shape.Members[r.Shape.Index([]byte(name))].Shape.Kind {
		case shape.Boolean:
			to.Options[name] = strconv.FormatBool(r.Bool(name))
		case shape.Integer:
			to.Options[name] = strconv.FormatInt(r.Int(name, 0), 10)
		case shape.Double:
			to.Options[name] = strconv.FormatFloat(r.Float(name), 'g', -1, 64)
		default:
			to.Options[name] = r.Text(name)
		}
	}
}

// describeKept writes such members.
func describeKept(o shape.Out, options map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(options)) {
		value := options[name]
		if n, err := strconv.ParseInt(value, 10, 64); err == nil {
			o.Int(name, n)
			continue
		}
		if b, err := strconv.ParseBool(value); err == nil {
			o.Bool(name, b)
			continue
		}
		if f, err := strconv.ParseFloat(value, 64); err == nil {
			o.Float(name, f)
			continue
		}
		o.Text(name, value)
	}
}

func describeConversion(o shape.Out, b *definition.S3) {
	c := cmp.Or(b.Conversion, b.Disabled.Conversion)
	if c == nil {
		return
	}
	o.Struct("DataFormatConversionConfiguration", func(o shape.Out) {
		o.Bool("Enabled", b.Conversion != nil)
		o.Struct("SchemaConfiguration", func(o shape.Out) {
			describeTexts(o, "RoleARN", c.Role, "CatalogId", c.CatalogID, "DatabaseName", c.Database, "TableName", c.Table, "Region", c.Region, "VersionId", c.Version)
		})
		o.Struct("InputFormatConfiguration", func(o shape.Out) { o.Struct("Deserializer", func(o shape.Out) { describeInput(o, &c.Input) }) })
		if c.Output.Format != "" {
			o.Struct("OutputFormatConfiguration", func(o shape.Out) { o.Struct("Serializer", func(o shape.Out) { describeOutput(o, &c.Output) }) })
		}
	})
}

func describeInput(o shape.Out, in *convert.Input) {
	if in.Hive {
		o.Struct("HiveJsonSerDe", func(o shape.Out) { o.Texts("TimestampFormats", in.TimeFormats...) })
		return
	}
	o.Struct("OpenXJsonSerDe", func(o shape.Out) {
		o.Bool("ConvertDotsInJsonKeysToUnderscores", in.Dots)
		o.Bool("CaseInsensitive", !in.CaseSensitive)
		if len(in.Keys) > 0 {
			o.Struct("ColumnToJsonKeyMappings", func(o shape.Out) {
				for _, column := range slices.Sorted(maps.Keys(in.Keys)) {
					o.Key(column)
					o.Encoder.Text(in.Keys[column])
				}
			})
		}
	})
}

func describeOutput(o shape.Out, out *convert.Output) {
	if out.Format == convert.ORC {
		o.Struct("OrcSerDe", func(o shape.Out) {
			o.Int("StripeSizeBytes", int64(out.BlockBytes))
			o.Text("Compression", out.Compression)
			describeKept(o, out.Options)
		})
		return
	}
	o.Struct("ParquetSerDe", func(o shape.Out) {
		o.Int("BlockSizeBytes", int64(out.BlockBytes))
		o.Int("PageSizeBytes", int64(out.PageBytes))
		o.Text("Compression", out.Compression)
		version := "V1"
		if out.V2 {
			version = "V2"
		}
		o.Text("WriterVersion", version)
		describeKept(o, out.Options)
	})
}
