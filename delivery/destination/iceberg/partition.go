package iceberg

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"regexp"
	"strconv"
	"time"

	"github.com/twmb/murmur3"

	"github.com/runnel-io/runnel/internal/lake/hive"
)

// partitioning says which partition of a table a row is in. The zero value has one for all.
type partitioning struct {
	fields []partitionField
	schema any // of a partition, in Avro
}

// partitionField is a value that the rows of a partition have in common.
type partitionField struct {
	id   int
	path []int // to its column: which field of each struct
	// of transforms a value that is not null. It returns errTruncated if the result does not fit typ.
	of  func(v any) any
	typ *hive.Type // of the result
}

// partitioningOf reads a partition spec.
func partitioningOf(spec []json.RawMessage, columns *hive.Type) (partitioning, error) {
	var p partitioning
	schema, names := []any{}, map[string]bool{}
	for i, text := range spec {
		var said struct {
			Source    int    `json:"source-id"`
			ID        int    `json:"field-id"`
			Name      string `json:"name"`
			Transform string `json:"transform"`
		}
		if err := json.Unmarshal(text, &said); err != nil {
			return p, fmt.Errorf("read the table's partition spec: %w", err)
		}
		path, column := find(columns, said.Source)
		if column == nil && said.Transform == "void" { // a removed partition field whose column was dropped
			column = &hive.Type{Kind: hive.Int}
		}
		if column == nil {
			return p, fmt.Errorf("the table is partitioned by column %d, which is not in its schema", said.Source)
		}
		of, typ, err := transform(said.Transform, column)
		if err != nil {
			return p, fmt.Errorf("the table is partitioned by the transform %.50s, which %w", said.Transform, err)
		}
		p.fields = append(p.fields, partitionField{said.ID, path, of, typ})
		if !avroName.MatchString(said.Name) { // who reads the file goes by the id
			said.Name = "p" + strconv.Itoa(i)
		}
		for names[said.Name] {
			said.Name += "_"
		}
		names[said.Name] = true
		schema = append(schema, map[string]any{"name": said.Name, "type": []any{"null", avroOf(typ, said.ID)}, "default": nil, "field-id": float64(said.ID)})
	}
	p.schema = map[string]any{"type": "record", "name": "r102", "fields": schema}
	return p, nil
}

// find finds a column by its id. Those in lists and maps have no partitions.
func find(in *hive.Type, id int) ([]int, *hive.Type) {
	for i, f := range in.Fields {
		if f.ID == id {
			return []int{i}, f.Type
		}
		if f.Type.Kind == hive.Struct {
			if path, found := find(f.Type, id); found != nil {
				return append([]int{i}, path...), found
			}
		}
	}
	return nil, nil
}

// values are those of the partition of a row, and key tells it from others.
func (p *partitioning) values(row []any) (values record, key string, err error) {
	values = record{}
	for _, f := range p.fields {
		v := valueAt(row, f.path)
		if v != nil {
			v = f.of(v)
		}
		if err, failed := v.(error); failed {
			return nil, "", err
		}
		values[f.id] = v
	}
	b, err := appendValue(nil, p.schema, values)
	return values, string(b), err
}

// summaryWidth is the width to which strings and binary values are truncated in partition summaries.
// Every commit copies the manifest list, so a long value must not end up in it.
const summaryWidth = 256

// summaries returns the field_summary records of a manifest with the given data files. It returns
// nil if a field has no upper bound, because readers take a missing bound to mean "only nulls".
func (p *partitioning) summaries(data []file) any {
	all := []any{}
	for _, f := range p.fields {
		var r valueRange
		for i := range data {
			r.add(data[i].partition[f.id])
		}
		lower, upper := r.bounds(f.typ, summaryWidth)
		if lower != nil && upper == nil {
			return nil
		}
		all = append(all, record{509: r.nulls > 0, 518: r.nans > 0, 510: lower, 511: upper})
	}
	return all
}

var (
	errTruncated = errors.New("the truncated value is below the range of the column's type")
	errTransform = errors.New("is not supported")
	errColumn    = errors.New("does not apply to the column's type")
	avroName     = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)
	withNumber   = regexp.MustCompile(`^(bucket|truncate)\[([0-9]{1,10})\]$`)
)

// transform is what makes the value of a partition of that of a column, and its type.
func transform(name string, column *hive.Type) (of func(v any) any, result *hive.Type, err error) {
	if column.Kind >= hive.Array {
		return nil, nil, errColumn
	}
	switch name {
	case "identity":
		return func(v any) any { return v }, column, nil
	case "void":
		return func(any) any { return nil }, column, nil
	case "year", "month", "day", "hour":
		of, err := period(name, column)
		if name == "day" {
			return of, &hive.Type{Kind: hive.Date}, err
		}
		return of, &hive.Type{Kind: hive.Int}, err
	}
	parts := withNumber.FindStringSubmatch(name)
	if parts == nil {
		return nil, nil, errTransform
	}
	n, err := strconv.ParseInt(parts[2], 10, 32)
	if err != nil || n == 0 {
		return nil, nil, errTransform
	}
	if parts[1] == "bucket" {
		of, err := bucket(n, column)
		return of, &hive.Type{Kind: hive.Int}, err
	}
	of, err = truncate(n, column)
	return of, column, err
}

// avroOf returns the Avro type of a partition field. A schema may define a name only once, and not
// every reader resolves references, so the name of a decimal type includes the field's ID.
func avroOf(t *hive.Type, field int) any {
	switch t.Kind {
	case hive.Boolean:
		return "boolean"
	case hive.BigInt:
		return "long"
	case hive.Float:
		return "float"
	case hive.Double:
		return "double"
	case hive.Binary:
		return "bytes"
	case hive.Date:
		return map[string]any{"type": "int", "logicalType": "date"}
	case hive.Timestamp:
		return map[string]any{"type": "long", "logicalType": "timestamp-micros", "adjust-to-utc": !t.Zoneless}
	case hive.Decimal:
		return map[string]any{
			"type": "fixed", "name": fmt.Sprintf("decimal_%d_%d_%d", t.Precision, t.Scale, field), "size": float64(decimalBytes(t)),
			"logicalType": "decimal", "precision": t.Precision, "scale": t.Scale,
		}
	case hive.String:
		return "string"
	}
	return "int"
}

// decimalLimit returns the smallest unscaled value that is too large for a decimal type.
func decimalLimit(t *hive.Type) *big.Int {
	return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(t.Precision)), nil)
}

// decimalBytes is how many bytes any decimal of a type fits in.
func decimalBytes(t *hive.Type) int { return minimalBytes(decimalLimit(t)) }

// period counts years, months, days or hours since 1970.
func period(name string, column *hive.Type) (func(v any) any, error) {
	var at func(v int64) time.Time
	switch {
	case column.Kind == hive.Timestamp:
		at = time.UnixMicro
	case column.Kind == hive.Date && name != "hour":
		at = func(days int64) time.Time { return time.Unix(days*secondsOfDay, 0) }
	default:
		return nil, errColumn
	}
	return func(v any) any {
		t := at(v.(int64)).UTC()
		switch name {
		case "hour":
			return floor(t.Unix(), secondsOfHour)
		case "day":
			return floor(t.Unix(), secondsOfDay)
		case "month":
			return 12*int64(t.Year()-1970) + int64(t.Month()) - 1
		}
		return int64(t.Year() - 1970)
	}, nil
}

const secondsOfHour, secondsOfDay = 3600, 24 * 3600

func floor(v, by int64) int64 { return (v - (v%by+by)%by) / by }

// bucket spreads values over n buckets, by the hash that Iceberg prescribes.
func bucket(n int64, column *hive.Type) (func(v any) any, error) {
	switch column.Kind {
	case hive.Boolean, hive.Float, hive.Double:
		return nil, errColumn
	}
	return func(v any) any {
		var b []byte
		switch v := v.(type) {
		case int64:
			b = binary.LittleEndian.AppendUint64(nil, uint64(v))
		case *big.Int:
			b = twosComplement(v, minimalBytes(v))
		case string:
			b = []byte(v)
		}
		return int64(murmur3.Sum32(b)&0x7fffffff) % n
	}, nil
}

// truncate cuts texts after n characters and binary values after n bytes, and has numbers be
// multiples of n.
func truncate(n int64, column *hive.Type) (func(v any) any, error) {
	switch column.Kind {
	case hive.Int, hive.BigInt:
		least := int64(math.MinInt64)
		if column.Kind == hive.Int {
			least = math.MinInt32
		}
		return func(v any) any {
			rest := (v.(int64)%n + n) % n
			if v.(int64) < least+rest {
				return errTruncated
			}
			return v.(int64) - rest
		}, nil
	case hive.Decimal:
		limit := decimalLimit(column)
		return func(v any) any {
			result := new(big.Int).Mod(v.(*big.Int), big.NewInt(n))
			if result.Sub(v.(*big.Int), result).CmpAbs(limit) >= 0 {
				return errTruncated
			}
			return result
		}, nil
	case hive.String, hive.Binary:
		return func(v any) any { return prefix(column, v.(string), int(n)) }, nil
	}
	return nil, errColumn
}
