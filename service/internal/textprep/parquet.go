package textprep

import (
	"encoding/binary"
	"errors"
	"io"
	"strings"

	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/internal/lib/lists"
)

const (
	maxElements     = 20_000
	maxElementBytes = 1 << 10 // which also bounds the recursion of the Thrift decoder
	maxDepth        = 60
	maxSchemaBytes  = 1 << 20
)

var errFooter = errors.New("its Parquet footer is missing, corrupt, encrypted or too large")

// ParquetFields returns the columns of a Parquet file, with names in lower case. A column of only NULLs has no type.
func ParquetFields(file *io.SectionReader) ([]hive.Field, error) { return parquetFields(file, false) }

// ParquetFieldsWithIDs is ParquetFields with the IDs of fields, and their names as they are stored.
func ParquetFieldsWithIDs(file *io.SectionReader) ([]hive.Field, error) {
	return parquetFields(file, true)
}

func parquetFields(file *io.SectionReader, withIDs bool) ([]hive.Field, error) {
	var tail [8]byte
	if n, _ := file.ReadAt(tail[:], file.Size()-8); n < 8 || string(tail[4:]) != "PAR1" {
		return nil, errFooter
	}
	length := int64(binary.LittleEndian.Uint32(tail[:]))
	footer := make([]byte, min(length, maxSchemaBytes))
	if _, err := file.ReadAt(footer, file.Size()-8-length); err != nil {
		return nil, errFooter
	}
	// Only the schema is decoded, one element at a time. It follows the version, and precedes the row
	// groups, which can take any amount of memory.
	r := new(thrift.CompactProtocol).NewReaderFromBytes(footer)
	version, err1 := r.ReadField()
	_, err2 := r.ReadInt32()
	schema, err3 := r.ReadField()
	list, err4 := r.ReadList()
	if errors.Join(err1, err2, err3, err4) != nil || version.Type != thrift.I32 || schema.Type != thrift.LIST || list.Size > maxElements {
		return nil, errFooter
	}
	p := &footerParser{rest: footer[r.BytesRead():], left: int(list.Size), withIDs: withIDs}
	root := p.node(0)
	if p.err != nil {
		return nil, p.err
	}
	return root.fields(), nil
}

// footerParser rebuilds the tree of a schema from its elements, which are in depth-first order.
type footerParser struct {
	rest    []byte
	left    int
	withIDs bool
	err     error
}

type node struct {
	format.SchemaElement
	children []*node
	withIDs  bool
}

func (p *footerParser) node(depth int) *node {
	n := &node{withIDs: p.withIDs}
	r := new(thrift.CompactProtocol).NewReaderFromBytes(p.rest[:min(len(p.rest), maxElementBytes)])
	if p.left--; p.left < 0 || depth > maxDepth || thrift.NewDecoder(r).Decode(&n.SchemaElement) != nil {
		p.err = errFooter
		return n
	}
	p.rest, n.Name = p.rest[r.BytesRead():], strings.ToValidUTF8(strings.Clone(n.Name), "?") // a name must not keep the footer alive
	for i := int32(0); i < n.NumChildren.V && p.err == nil; i++ {
		n.children = append(n.children, p.node(depth+1))
	}
	return n
}

func (n *node) fields() []hive.Field {
	return lists.Map(n.children, func(c *node) hive.Field {
		if c.withIDs {
			return hive.Field{Name: c.Name, Type: c.fieldType(), ID: int(c.FieldID)}
		}
		return hive.Field{Name: strings.ToLower(c.Name), Type: c.fieldType()}
	})
}

func (n *node) fieldType() *hive.Type {
	if n.RepetitionType.V == format.Repeated {
		return &hive.Type{Kind: hive.Array, Element: n.valueType()}
	}
	return n.valueType()
}

func (n *node) is(c deprecated.ConvertedType) bool {
	return n.ConvertedType.Valid && n.ConvertedType.V == c
}

// valueType follows the format's rules for lists and maps, including those for older writers.
func (n *node) valueType() *hive.Type {
	if len(n.children) == 0 {
		return n.scalarType()
	}
	_, isList := n.LogicalType.Value.(*format.ListType)
	_, isMap := n.LogicalType.Value.(*format.MapType)
	switch inner := n.children[0]; {
	case isList || n.is(deprecated.List):
		if len(inner.children) == 1 && inner.Name != "array" && inner.Name != n.Name+"_tuple" {
			return &hive.Type{Kind: hive.Array, Element: inner.children[0].fieldType()}
		}
		return &hive.Type{Kind: hive.Array, Element: inner.valueType()}
	case (isMap || n.is(deprecated.Map) || n.is(deprecated.MapKeyValue)) && len(inner.children) == 2:
		return &hive.Type{Kind: hive.Map, Key: inner.children[0].fieldType(), Element: inner.children[1].fieldType()}
	}
	return &hive.Type{Kind: hive.Struct, Fields: n.fields()}
}

var (
	convertedKinds = map[deprecated.ConvertedType]hive.Kind{
		deprecated.UTF8: hive.String, deprecated.Enum: hive.String, deprecated.Json: hive.String, deprecated.Interval: hive.String,
		deprecated.TimeMillis: hive.String, deprecated.TimeMicros: hive.String,
		deprecated.Date: hive.Date, deprecated.TimestampMillis: hive.Timestamp, deprecated.TimestampMicros: hive.Timestamp,
		deprecated.Int8: hive.TinyInt, deprecated.Int16: hive.SmallInt, deprecated.Uint8: hive.SmallInt, deprecated.Uint32: hive.BigInt,
	}
	physicalKinds = map[format.Type]hive.Kind{
		format.Boolean: hive.Boolean, format.Int32: hive.Int, format.Int64: hive.BigInt, format.Int96: hive.Timestamp, format.Float: hive.Float, format.Double: hive.Double,
	}
)

func (n *node) scalarType() *hive.Type {
	switch t := n.LogicalType.Value.(type) {
	case *format.NullType:
		return nil
	case *format.StringType, *format.UUIDType, *format.TimeType:
		return scalar(hive.String)
	case *format.DateType:
		return scalar(hive.Date)
	case *format.TimestampType:
		return scalar(hive.Timestamp)
	case *format.Float16Type:
		return scalar(hive.Float)
	case *format.DecimalType:
		return DecimalType(int(t.Precision), int(t.Scale))
	}
	switch {
	case n.is(deprecated.Decimal):
		return DecimalType(int(n.Precision.V), int(n.Scale.V))
	case n.is(deprecated.Uint64):
		return DecimalType(20, 0)
	case n.ConvertedType.Valid && convertedKinds[n.ConvertedType.V] != 0:
		return scalar(convertedKinds[n.ConvertedType.V])
	case physicalKinds[n.Type.V] != 0:
		return scalar(physicalKinds[n.Type.V])
	}
	return scalar(hive.Binary)
}

func scalar(k hive.Kind) *hive.Type { return &hive.Type{Kind: k} }

// DecimalType returns that decimal type, or double if Hive has none.
func DecimalType(precision, scale int) *hive.Type {
	if precision < 1 || precision > 38 || scale < 0 || scale > precision {
		return scalar(hive.Double)
	}
	return &hive.Type{Kind: hive.Decimal, Precision: precision, Scale: scale}
}
