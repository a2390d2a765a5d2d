package glue

import (
	"bytes"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

// The shapes that operations share, with the constraints of the service's model.
var (
	line = &shape.Pattern{
		Text: `[\u0020-\uD7FF\uE000-\uFFFD\uD800\uDC00-\uDBFF\uDFFF\t]*`, Match: func(b []byte) bool { return bytes.IndexFunc(b, isControl) < 0 },
		Good: "example", Bad: "two\nlines",
	}
	name      = shapes.Matching(1, 255, line)
	comment   = shapes.Matching(0, 255, line)
	hiveType  = shapes.Matching(0, 131_072, line)
	catalogID = shapes.Matching(0, 255, line) // Terraform sends "" if it knows no account
	format    = shapes.Matching(0, 255, line)
	tableType = shapes.Matching(0, 255, line)
	text      = shapes.Text(0, 2048)
	location  = shapes.Matching(0, 2056, line)
	viewText  = shapes.Text(0, 409_600)
	version   = shapes.Matching(1, 255, line)
	token     = &shape.Shape{Kind: shape.String, Name: "Token"}
	filter    = shapes.Text(0, 2048)
	boolean   = &shape.Shape{Kind: shape.Boolean, Name: "Boolean"}
	integer   = &shape.Shape{Kind: shape.Integer, Name: "Integer"}
	timestamp = &shape.Shape{Kind: shape.Timestamp, Name: "Timestamp"}

	parameters = &shape.Shape{
		Kind: shape.Map, Name: "ParametersMap", Bounds: shape.Between(0, 999), Key: shapes.Matching(1, 255, line),
		Element: &shape.Shape{Kind: shape.String, Name: "ParametersMapValue"},
	}
	column = shapes.Structure("Column",
		shapes.Required("Name", name, "the column's name"),
		shapes.Optional("Type", hiveType, "a Hive type: `bigint`, `array<string>`, `struct<a:int,b:double>`"),
		shapes.Optional("Comment", comment, "free text"),
		shapes.Optional("Parameters", parameters, "stored and returned"),
	)
	columns = shapes.List(column, 0, 999)

	descriptor = shapes.Structure("StorageDescriptor",
		shapes.Optional("Columns", columns, "the columns, excluding partition keys"),
		shapes.Optional("Location", location, "the location of the data files"),
		shapes.Optional("AdditionalLocations", shapes.List(location, 0, 999), "further locations of data files"),
		shapes.Optional("InputFormat", format, "a Hadoop class name"),
		shapes.Optional("OutputFormat", format, "a Hadoop class name"),
		shapes.Optional("Compressed", boolean, "stored and returned, but not used"),
		shapes.Optional("NumberOfBuckets", integer, "stored and returned, but not used"),
		shapes.Optional("SerdeInfo", shapes.Structure("SerDeInfo",
			shapes.Optional("Name", name, "stored and returned, but not used"),
			shapes.Optional("SerializationLibrary", name, "a Hive class name"),
			shapes.Optional("Parameters", parameters, "the processor's parameters"),
		), "the serializer and deserializer of the files"),
		shapes.Optional("BucketColumns", shapes.List(name, 0, 999), "stored and returned, but not used"),
		shapes.Optional("SortColumns", shapes.List(shapes.Structure("Order", shapes.Required("Column", name, "its name"), shapes.Required("SortOrder", shapes.Integer(0, 1), "1 is ascending")), 0, 999), "stored and returned, but not used"),
		shapes.Optional("Parameters", parameters, "stored and returned, but not used"),
		shapes.Optional("SkewedInfo", shapes.Structure("SkewedInfo",
			shapes.Optional("SkewedColumnNames", shapes.List(name, 0, 999), "stored and returned, but not used"),
			shapes.Optional("SkewedColumnValues", shapes.List(token, 0, 999), "stored and returned, but not used"),
			shapes.Optional("SkewedColumnValueLocationMaps", parameters, "stored and returned, but not used"),
		), "stored and returned, but not used"),
		shapes.Optional("StoredAsSubDirectories", boolean, "stored and returned, but not used"),
		missing("SchemaReference", shape.Structure),
	)

	tableInput = shapes.Structure("TableInput",
		shapes.Required("Name", name, "the table's name"),
		shapes.Optional("Description", text, "free text"),
		shapes.Optional("Owner", name, "stored and returned, but not used"),
		shapes.Optional("LastAccessTime", timestamp, "stored and returned, but not used"),
		shapes.Optional("LastAnalyzedTime", timestamp, "stored and returned, but not used"),
		shapes.Optional("Retention", &shape.Shape{Kind: shape.Integer, Name: "NonNegativeInteger", Bounds: shape.AtLeast(0)}, "stored and returned, but not used"),
		shapes.Optional("StorageDescriptor", descriptor, "the columns, location and format of the data files"),
		shapes.Optional("PartitionKeys", columns, "columns whose values are encoded in file paths"),
		shapes.Optional("ViewOriginalText", viewText, "stored and returned, but not used"),
		shapes.Optional("ViewExpandedText", viewText, "stored and returned, but not used"),
		shapes.Optional("TableType", tableType, "such as EXTERNAL_TABLE"),
		shapes.Optional("Parameters", parameters, "stored and returned, but not used"),
		missing("TargetTable", shape.Structure), missing("ViewDefinition", shape.Structure),
	)

	values         = shapes.List(shapes.Text(1, 1024), 0, 100)
	partitionInput = shapes.Structure("PartitionInput",
		shapes.Required("Values", values, "the values of the partition keys, in order"),
		shapes.Optional("LastAccessTime", timestamp, "stored and returned, but not used"),
		shapes.Optional("LastAnalyzedTime", timestamp, "stored and returned, but not used"),
		shapes.Optional("StorageDescriptor", descriptor, "the columns, location and format of the data files, if they differ from the table's"),
		shapes.Optional("Parameters", parameters, "stored and returned, but not used"),
	)
)

func isControl(r rune) bool { return r < ' ' && r != '\t' }

// missing is a member that asks for something that is not there. A request that has it is
// refused, unless it is an empty map, list or string, or false.
func missing(name string, kind shape.Kind) shape.Member {
	s := &shape.Shape{Kind: kind}
	switch kind {
	case shape.List:
		s.Element, s.Bounds = shapes.Structure("Unsupported"), shape.Between(0, 50)
	case shape.Map:
		s.Key, s.Element, s.Bounds = token, token, shape.Between(0, 50)
	}
	return shapes.Unsupported(name, s)
}

// refused tells which member of a structure is missing here and was asked for.
func refused(s shape.Struct) error {
	for i, m := range s.Shape.Members {
		if v := s.At(i); v.Set && m.Missing && (m.Shape.Kind == shape.Structure || v.Num > 0 || len(v.Bytes) > 0) {
			return &awsapi.Error{Code: codeInvalidInput, Message: s.Shape.Name + "." + m.Name + " is not available."}
		}
	}
	return nil
}
