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
		required("Name", name, "the column's name"),
		optional("Type", hiveType, "a Hive type: `bigint`, `array<string>`, `struct<a:int,b:double>`"),
		optional("Comment", comment, "free text"),
		missing("Parameters", shape.Map),
	)
	columns = list("ColumnList", column, 999)

	descriptor = input("StorageDescriptor",
		optional("Columns", columns, "the columns, excluding partition keys"),
		optional("Location", location, "the location of the data files"),
		optional("AdditionalLocations", list("LocationStringList", location, 999), "further locations of data files"),
		optional("InputFormat", format, "a Hadoop class name"),
		optional("OutputFormat", format, "a Hadoop class name"),
		optional("Compressed", boolean, "stored and returned, but not used"),
		optional("NumberOfBuckets", integer, "stored and returned, but not used"),
		optional("SerdeInfo", input("SerDeInfo",
			optional("Name", name, "stored and returned, but not used"),
			optional("SerializationLibrary", name, "a Hive class name"),
			optional("Parameters", parameters, "the processor's parameters"),
		), "the serializer and deserializer of the files"),
		optional("BucketColumns", list("NameStringList", name, 999), "stored and returned, but not used"),
		optional("SortColumns", list("OrderList", input("Order", required("Column", name, "its name"), required("SortOrder", &shape.Shape{
			Kind: shape.Integer, Name: "IntegerFlag", Bounds: shape.Between(0, 1),
		}, "1 is ascending")), 999), "stored and returned, but not used"),
		optional("Parameters", parameters, "stored and returned, but not used"),
		optional("SkewedInfo", input("SkewedInfo",
			optional("SkewedColumnNames", list("NameStringList", name, 999), "stored and returned, but not used"),
			optional("SkewedColumnValues", list("ColumnValueStringList", token, 999), "stored and returned, but not used"),
			optional("SkewedColumnValueLocationMaps", parameters, "stored and returned, but not used"),
		), "stored and returned, but not used"),
		optional("StoredAsSubDirectories", boolean, "stored and returned, but not used"),
		missing("SchemaReference", shape.Structure),
	)

	tableInput = input("TableInput",
		required("Name", name, "the table's name"),
		optional("Description", text, "free text"),
		optional("Owner", name, "stored and returned, but not used"),
		optional("LastAccessTime", timestamp, "stored and returned, but not used"),
		optional("LastAnalyzedTime", timestamp, "stored and returned, but not used"),
		optional("Retention", &shape.Shape{Kind: shape.Integer, Name: "NonNegativeInteger", Bounds: shape.AtLeast(0)}, "stored and returned, but not used"),
		optional("StorageDescriptor", descriptor, "the columns, location and format of the data files"),
		optional("PartitionKeys", columns, "columns whose values are encoded in file paths"),
		optional("ViewOriginalText", viewText, "stored and returned, but not used"),
		optional("ViewExpandedText", viewText, "stored and returned, but not used"),
		optional("TableType", tableType, "such as EXTERNAL_TABLE"),
		optional("Parameters", parameters, "stored and returned, but not used"),
		missing("TargetTable", shape.Structure), missing("ViewDefinition", shape.Structure),
	)

	values         = list("ValueStringList", &shape.Shape{Kind: shape.String, Name: "ValueString", Bounds: shape.Between(1, 1024)}, 100)
	partitionInput = input("PartitionInput",
		required("Values", values, "the values of the partition keys, in order"),
		optional("LastAccessTime", timestamp, "stored and returned, but not used"),
		optional("LastAnalyzedTime", timestamp, "stored and returned, but not used"),
		optional("StorageDescriptor", descriptor, "the columns, location and format of the data files, if they differ from the table's"),
		optional("Parameters", parameters, "stored and returned, but not used"),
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
// refused, unless it is an empty map, list or string, or false.
func missing(name string, kind shape.Kind) shape.Member {
	s := &shape.Shape{Kind: kind, Name: unavailable}
	switch kind {
	case shape.List:
		s.Element, s.Bounds = input("Unsupported"), shape.Between(0, 50)
	case shape.Map:
		s.Key, s.Element, s.Bounds = token, token, shape.Between(0, 50)
	}
	return optional(name, s, "not supported: a request that sets it is rejected")
}

const unavailable = "Unavailable"

// refused tells which member of a structure is missing here and was asked for.
func refused(s shape.Struct) error {
	for i, m := range s.Shape.Members {
		if v := s.At(i); v.Set && m.Shape.Name == unavailable && (m.Shape.Kind == shape.Structure || v.Num > 0 || len(v.Bytes) > 0) {
			return &awsapi.Error{Code: codeInvalidInput, Message: s.Shape.Name + "." + m.Name + " is not available."}
		}
	}
	return nil
}
