package arrow

import (
	"fmt"
	"regexp"
	"strings"
)

// typeID is a member of the union Type in Schema.fbs.
type typeID byte

const (
	typeInt       typeID = 2
	typeFloat     typeID = 3
	typeBinary    typeID = 4
	typeText      typeID = 5
	typeBool      typeID = 6
	typeDecimal   typeID = 7
	typeDate      typeID = 8
	typeTime      typeID = 9
	typeTimestamp typeID = 10
	typeList      typeID = 12
	typeStruct    typeID = 13
	typeMap       typeID = 17
)

const (
	microseconds = 2
	nanoseconds  = 3

	maxDepth = 24 // readers limit the nesting of a schema
)

type dataType struct {
	id               typeID
	width            int // bytes of a value, if that is fixed
	unsigned         bool
	precision, scale int
	unit             int16
	zone, extension  string
}

var (
	textType      = dataType{id: typeText}
	timestampType = dataType{id: typeTimestamp, width: 8, unit: microseconds}

	scalarTypes = map[string]dataType{
		"BOOLEAN":   {id: typeBool},
		"TINYINT":   {id: typeInt, width: 1},
		"SMALLINT":  {id: typeInt, width: 2},
		"INTEGER":   {id: typeInt, width: 4},
		`"NULL"`:    {id: typeInt, width: 4},
		"BIGINT":    {id: typeInt, width: 8},
		"HUGEINT":   {id: typeInt, width: 8}, // the type of sums, which Athena has as bigint
		"UTINYINT":  {id: typeInt, width: 1, unsigned: true},
		"USMALLINT": {id: typeInt, width: 2, unsigned: true},
		"UINTEGER":  {id: typeInt, width: 4, unsigned: true},
		"UBIGINT":   {id: typeInt, width: 8, unsigned: true},
		"FLOAT":     {id: typeFloat, width: 4},
		"DOUBLE":    {id: typeFloat, width: 8},
		"BLOB":      {id: typeBinary},
		"DATE":      {id: typeDate, width: 4},
		"TIME":      {id: typeTime, width: 8, unit: microseconds},

		"VARCHAR": textType, "UUID": textType, "INTERVAL": textType,

		"TIMESTAMP": timestampType, "TIMESTAMP_S": timestampType, "TIMESTAMP_MS": timestampType,

		"TIMESTAMP_NS":             {id: typeTimestamp, width: 8, unit: nanoseconds},
		"TIMESTAMP WITH TIME ZONE": {id: typeTimestamp, width: 8, unit: microseconds, zone: "UTC"},
	}

	listSuffix = regexp.MustCompile(`^\[\d*\]`)
	fieldName  = regexp.MustCompile(`^(?:"((?:[^"]|"")*)"|([^ ",()]+)) `)
)

// newVector returns an empty vector for a DuckDB type. Types without an Arrow form here become text.
// The vector adds the bytes that it buffers to *size.
func newVector(name, duckType string, size *int) *vector {
	s := scanner{[]byte(duckType)}
	v := s.dataType(0)
	if v == nil || len(s.rest) > 0 {
		v = &vector{dataType: textType}
	}
	if v.name = name; duckType == "JSON" {
		v.extension = "arrow.json"
	}
	walk([]*vector{v}, func(v *vector) {
		v.size = size
		v.reset()
	})
	return v
}

// dataType parses a type, and returns nil if it is not known.
func (s *scanner) dataType(depth int) (v *vector) {
	switch {
	case depth > maxDepth:
	case s.take("STRUCT("):
		v = s.structType(depth + 1)
	case s.take("MAP("):
		v = s.mapType(depth + 1)
	case s.take("DECIMAL("):
		t := dataType{id: typeDecimal, width: 16}
		if _, err := fmt.Sscanf(string(s.until(")")), "%d,%d", &t.precision, &t.scale); err == nil && s.take(")") {
			v = &vector{dataType: t}
		}
	default:
		if t, ok := scalarTypes[string(s.until(",)["))]; ok {
			v = &vector{dataType: t}
		}
	}
	for ; v != nil && depth <= maxDepth && s.match(listSuffix) != nil; depth++ {
		v.name = "item"
		v = nested(typeList, v)
	}
	return v
}

func nested(id typeID, children ...*vector) *vector {
	return &vector{dataType: dataType{id: id}, children: children}
}

func (s *scanner) structType(depth int) *vector {
	var fields []*vector
	for {
		name, field := s.match(fieldName), s.dataType(depth)
		if name == nil || field == nil {
			return nil
		}
		field.name = strings.ReplaceAll(string(name[1]), `""`, `"`) + string(name[2])
		if fields = append(fields, field); s.take(")") {
			return nested(typeStruct, fields...)
		} else if !s.take(", ") {
			return nil
		}
	}
}

func (s *scanner) mapType(depth int) *vector {
	key := s.dataType(depth)
	if key == nil || !s.take(", ") {
		return nil
	}
	value := s.dataType(depth)
	if value == nil || !s.take(")") {
		return nil
	}
	entries := nested(typeStruct, key, value)
	entries.name, key.name, value.name = "entries", "key", "value"
	entries.required, key.required = true, true
	return nested(typeMap, entries)
}
