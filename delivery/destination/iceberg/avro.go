package iceberg

import (
	"compress/flate"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/big"
	"slices"

	"github.com/twmb/avro/ocf"

	"github.com/runnel-io/runnel/internal/lake/icebergmeta"
)

// record has the values of an Avro record by the ids that Iceberg gives to fields, so that
// it can be written by the schema of whoever began a file. Values are int64, string (of bytes,
// too), *big.Int (of a decimal), float64, bool, []any, record and nil.
type record map[int]any

// appendValue writes a value by a schema, as it is in JSON.
func appendValue(b []byte, schema, v any) ([]byte, error) {
	switch s := schema.(type) {
	case string:
		return appendPrimitive(b, s, v)
	case []any:
		i := slices.IndexFunc(s, func(one any) bool { return (one == "null") == (v == nil) })
		if i < 0 {
			return nil, errors.New("it must have a value")
		}
		return appendValue(binary.AppendVarint(b, int64(i)), s[i], v)
	case map[string]any:
		switch s["type"] {
		case "record":
			return appendRecord(b, s, v)
		case "array":
			return appendArray(b, s, v)
		case "fixed":
			n, ok := v.(*big.Int)
			size, _ := s["size"].(float64)
			if !ok || minimalBytes(n) > int(size) {
				return nil, fmt.Errorf("a %T is not a decimal of %v bytes", v, size)
			}
			return append(b, twosComplement(n, int(size))...), nil
		}
		return appendValue(b, s["type"], v)
	}
	return nil, fmt.Errorf("%v is not an Avro type", schema)
}

func appendPrimitive(b []byte, kind string, v any) ([]byte, error) {
	switch v := v.(type) {
	case nil:
		if kind == "null" {
			return b, nil
		}
	case bool:
		if kind == "boolean" {
			return append(b, bit(v)), nil
		}
	case float64:
		switch kind {
		case "float":
			return binary.LittleEndian.AppendUint32(b, math.Float32bits(float32(v))), nil
		case "double":
			return binary.LittleEndian.AppendUint64(b, math.Float64bits(v)), nil
		}
	case int64:
		if kind == "int" && int64(int32(v)) == v || kind == "long" {
			return binary.AppendVarint(b, v), nil
		}
	case string:
		if kind == "string" || kind == "bytes" {
			return append(binary.AppendVarint(b, int64(len(v))), v...), nil
		}
	}
	return nil, fmt.Errorf("a %T is not of type %.50s", v, kind)
}

func appendRecord(b []byte, schema map[string]any, v any) (_ []byte, err error) {
	values, ok := v.(record)
	fields, isList := schema["fields"].([]any)
	if !ok || !isList {
		return nil, fmt.Errorf("a %T is not an Avro record", v)
	}
	for _, f := range fields {
		field, _ := f.(map[string]any)
		id, ok := field["field-id"].(float64)
		if !ok {
			return nil, errors.New("a field has no ID")
		}
		if b, err = appendValue(b, field["type"], values[int(id)]); err != nil {
			return nil, fmt.Errorf("field %v: %w", field["name"], err)
		}
	}
	return b, nil
}

func appendArray(b []byte, schema map[string]any, v any) (_ []byte, err error) {
	all, ok := v.([]any)
	if !ok {
		return nil, fmt.Errorf("a %T is not an array", v)
	}
	if len(all) > 0 {
		b = binary.AppendVarint(b, int64(len(all)))
	}
	for _, one := range all {
		if b, err = appendValue(b, schema["items"], one); err != nil {
			return nil, err
		}
	}
	return append(b, 0), nil
}

// container is an Avro file: what its header says, and its blocks as they are.
type container struct {
	meta   map[string]string
	sync   [16]byte
	blocks []byte
	schema any // parsed from meta by the first add
}

// parseContainer takes a file apart, without a look into its blocks.
func parseContainer(file []byte) (c *container, err error) {
	c = &container{}
	c.meta, c.sync, c.blocks, err = icebergmeta.SplitAvro(file)
	return c, err
}

// add adds a record, as a block of its own, by the schema of the file.
func (c *container) add(r record) error {
	if c.schema == nil {
		if err := json.Unmarshal([]byte(c.meta["avro.schema"]), &c.schema); err != nil {
			return fmt.Errorf("read the schema of an Avro file: %w", err)
		}
	}
	data, err := appendValue(nil, c.schema, r)
	if err != nil {
		return err
	}
	return c.addEncoded(data)
}

// addEncoded adds a record that is already encoded by the schema of the file.
func (c *container) addEncoded(data []byte) error {
	data, err := compressed(c.meta["avro.codec"], data)
	if err != nil {
		return err
	}
	c.blocks = binary.AppendVarint(c.blocks, 1)
	c.blocks = binary.AppendVarint(c.blocks, int64(len(data)))
	c.blocks = append(append(c.blocks, data...), c.sync[:]...)
	return nil
}

func compressed(name string, data []byte) (_ []byte, err error) {
	var codec ocf.Codec
	switch name {
	case "", "null":
		return data, nil
	case "deflate":
		codec = ocf.DeflateCodec(flate.DefaultCompression)
	case "snappy":
		codec = ocf.SnappyCodec()
	case "zstandard":
		if codec, err = ocf.ZstdCodec(nil, nil); err != nil {
			return nil, err
		}
	default:
		return nil, fmt.Errorf("the Avro codec %.50q is not supported: use null, deflate, snappy or zstandard", name)
	}
	data, err = codec.Compress(data)
	return data, errors.Join(err, codec.Close())
}

// bytes is the file.
func (c *container) bytes() []byte {
	b := binary.AppendVarint([]byte(icebergmeta.AvroMagic), int64(len(c.meta)))
	for _, name := range slices.Sorted(maps.Keys(c.meta)) {
		for _, text := range []string{name, c.meta[name]} {
			b = append(binary.AppendVarint(b, int64(len(text))), text...)
		}
	}
	b = append(append(b, 0), c.sync[:]...)
	return append(b, c.blocks...)
}
