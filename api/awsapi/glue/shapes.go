package glue

import (
	"bytes"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
)

// The shapes that operations share, with the constraints of the service's model.
var (
	line = &shape.Pattern{
		Text: `[\u0020-\uD7FF\uE000-\uFFFD\uD800\uDC00-\uDBFF\uDFFF\t]*`, Match: func(b []byte) bool { return bytes.IndexFunc(b, isControl) < 0 },
		Good: "example", Bad: "two\nlines",
	}
	name      = &shape.Shape{Kind: shape.String, Name: "NameString", Bounds: shape.Between(1, 255), Pattern: line}
	comment   = &shape.Shape{Kind: shape.String, Name: "CommentString", Bounds: shape.Between(0, 255), Pattern: line}
	hiveType  = &shape.Shape{Kind: shape.String, Name: "ColumnTypeString", Bounds: shape.Between(0, 131_072), Pattern: line}
	catalogID = &shape.Shape{Kind: shape.String, Name: "CatalogIdString", Bounds: shape.Between(0, 255), Pattern: line} // Terraform sends "" if it knows no account
	format    = &shape.Shape{Kind: shape.String, Name: "FormatString", Bounds: shape.Between(0, 255), Pattern: line}
	tableType = &shape.Shape{Kind: shape.String, Name: "TableTypeString", Bounds: shape.Between(0, 255), Pattern: line}
	text      = &shape.Shape{Kind: shape.String, Name: "DescriptionString", Bounds: shape.Between(0, 2048)}
	location  = &shape.Shape{Kind: shape.String, Name: "LocationString", Bounds: shape.Between(0, 2056), Pattern: line}
	viewText  = &shape.Shape{Kind: shape.String, Name: "ViewTextString", Bounds: shape.Between(0, 409_600)}
	version   = &shape.Shape{Kind: shape.String, Name: "VersionString", Bounds: shape.Between(1, 255), Pattern: line}
	token     = &shape.Shape{Kind: shape.String, Name: "Token"}
	filter    = &shape.Shape{Kind: shape.String, Name: "PredicateString", Bounds: shape.Between(0, 2048)}
	boolean   = &shape.Shape{Kind: shape.Boolean, Name: "Boolean"}
	integer   = &shape.Shape{Kind: shape.Integer, Name: "Integer"}
	timestamp = &shape.Shape{Kind: shape.Timestamp, Name: "Timestamp"}

	parameters = &shape.Shape{
		Kind: shape.Map, Name: "ParametersMap", Bounds: shape.Between(0, 999), Key: &shape.Shape{Kind: shape.String, Name: "KeyString", Bounds: shape.Between(1, 255), Pattern: line},
		Element: &shape.Shape{Kind: shape.String, Name: "ParametersMapValue"},
	}
	column = input("Column",
		required("Name", name, "of the column"),
		optional("Type", hiveType, "as in Hive: `bigint`, `array<string>`, `struct<a:int,b:double>`"),
		optional("Comment", comment, "for people"),
		missing("Parameters", shape.Map),
	)
	columns = list("ColumnList", column, 999)

	descriptor = input("StorageDescriptor",
		optional("Columns", columns, "without the partition keys"),
		optional("Location", location, "where the files are"),
		optional("AdditionalLocations", list("LocationStringList", location, 999), "where others are"),
		optional("InputFormat", format, "a class of Hadoop"),
		optional("OutputFormat", format, "a class of Hadoop"),
		optional("Compressed", boolean, "kept and told"),
		optional("NumberOfBuckets", integer, "kept and told"),
		optional("SerdeInfo", input("SerDeInfo",
			optional("Name", name, "kept and told"),
			optional("SerializationLibrary", name, "a class of Hive"),
			optional("Parameters", parameters, "its settings"),
		), "how files are read"),
		optional("BucketColumns", list("NameStringList", name, 999), "kept and told"),
		optional("SortColumns", list("OrderList", input("Order", required("Column", name, "its name"), required("SortOrder", &shape.Shape{
			Kind: shape.Integer, Name: "IntegerFlag", Bounds: shape.Between(0, 1),
		}, "1 is ascending")), 999), "kept and told"),
		optional("Parameters", parameters, "kept and told"),
		optional("SkewedInfo", input("SkewedInfo",
			optional("SkewedColumnNames", list("NameStringList", name, 999), "kept and told"),
			optional("SkewedColumnValues", list("ColumnValueStringList", token, 999), "kept and told"),
			optional("SkewedColumnValueLocationMaps", parameters, "kept and told"),
		), "kept and told"),
		optional("StoredAsSubDirectories", boolean, "kept and told"),
		missing("SchemaReference", shape.Structure),
	)

	tableInput = input("TableInput",
		required("Name", name, "of the table"),
		optional("Description", text, "for people"),
		optional("Owner", name, "kept and told"),
		optional("LastAccessTime", timestamp, "kept and told"),
		optional("LastAnalyzedTime", timestamp, "kept and told"),
		optional("Retention", &shape.Shape{Kind: shape.Integer, Name: "NonNegativeInteger", Bounds: shape.AtLeast(0)}, "kept and told"),
		optional("StorageDescriptor", descriptor, "what its files are like"),
		optional("PartitionKeys", columns, "columns whose values are in the names of files"),
		optional("ViewOriginalText", viewText, "kept and told"),
		optional("ViewExpandedText", viewText, "kept and told"),
		optional("TableType", tableType, "such as EXTERNAL_TABLE"),
		optional("Parameters", parameters, "kept and told"),
		missing("TargetTable", shape.Structure), missing("ViewDefinition", shape.Structure),
	)

	values         = list("ValueStringList", &shape.Shape{Kind: shape.String, Name: "ValueString", Bounds: shape.Between(1, 1024)}, 100)
	partitionInput = input("PartitionInput",
		required("Values", values, "of the partition keys, in their order"),
		optional("LastAccessTime", timestamp, "kept and told"),
		optional("LastAnalyzedTime", timestamp, "kept and told"),
		optional("StorageDescriptor", descriptor, "what its files are like, if not as the table says"),
		optional("Parameters", parameters, "kept and told"),
	)
)

func isControl(r rune) bool { return r < ' ' && r != '\t' }

func input(name string, members ...shape.Member) *shape.Shape {
	return &shape.Shape{Kind: shape.Structure, Name: name, Members: members}
}

func list(name string, element *shape.Shape, most int64) *shape.Shape {
	return &shape.Shape{Kind: shape.List, Name: name, Bounds: shape.Between(0, most), Element: element}
}

func required(name string, s *shape.Shape, doc string) shape.Member {
	return shape.Member{Name: name, Shape: s, Required: true, Doc: doc}
}

func optional(name string, s *shape.Shape, doc string) shape.Member {
	return shape.Member{Name: name, Shape: s, Doc: doc}
}

// missing is a member that asks for something that is not there. A request that has it is
// refused, unless it is an empty map.
func missing(name string, kind shape.Kind) shape.Member {
	s := &shape.Shape{Kind: kind, Name: unavailable}
	if kind == shape.Map {
		s.Key, s.Element, s.Bounds = token, token, shape.Between(0, 50)
	}
	return optional(name, s, "not available: a request with it is refused")
}

const unavailable = "Unavailable"

// refused tells which member of a structure is missing here and was asked for.
func refused(s shape.Struct) error {
	for i, m := range s.Shape.Members {
		if v := s.At(i); v.Set && m.Shape.Name == unavailable && (m.Shape.Kind == shape.Structure || v.Num > 0) {
			return &awsapi.Error{Code: codeInvalidInput, Message: s.Shape.Name + "." + m.Name + " is not available."}
		}
	}
	return nil
}
