package icebergmeta

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
)

// AvroMagic begins an Avro file.
const AvroMagic = "Obj\x01"

const (
	maxHeaderEntries = 1000
	maxRecordValues  = 200_000
	maxValuesPerByte = 16 // because nulls and empty records take no bytes
)

var errAvro = errors.New("a manifest or manifest list is not an Avro file, is corrupted, or is too large")

// SplitAvro returns the header, the sync marker and the undecoded blocks of an Avro file.
func SplitAvro(file []byte) (meta map[string]string, marker [16]byte, blocks []byte, err error) {
	rest, ok := bytes.CutPrefix(file, []byte(AvroMagic))
	d := &decoder{rest: rest, failed: !ok}
	meta = map[string]string{}
	d.items(func() {
		name := string(d.bytes())
		meta[name] = string(d.bytes())
		d.failed = d.failed || len(meta) > maxHeaderEntries
	})
	copy(marker[:], d.take(int64(len(marker))))
	if d.failed || len(meta["avro.schema"]) > maxSchemaBytes || len(d.rest) > 0 && !bytes.HasSuffix(d.rest, marker[:]) {
		return nil, marker, nil, errAvro
	}
	return meta, marker, d.rest, nil
}

// record has the fields of an Avro record with their Iceberg IDs. A value is an int64, []byte, []any, record or nil.
// The Avro library is of no use here: it goes by names, and does not limit what a record expands to.
type record []field

type field struct {
	id    int
	value any
}

func (r record) get(id int) any {
	for _, f := range r {
		if f.id == id {
			return f.value
		}
	}
	return nil
}

func (r record) number(id int) int64 {
	n, _ := r.get(id).(int64)
	return n
}

func (r record) bytes(id int) []byte {
	b, _ := r.get(id).([]byte)
	return b
}

func eachRecord(file []byte, visit func(record) error) error {
	meta, marker, rest, err := SplitAvro(file)
	var schema any
	if err != nil || json.Unmarshal([]byte(meta["avro.schema"]), &schema) != nil {
		return errAvro
	}
	d := &decoder{sizes: map[string]int64{"boolean": 1, "float": 4, "double": 8}}
	d.findFixed(schema)
	for blocks := (&decoder{rest: rest}); len(blocks.rest) > 0; {
		count, block := blocks.number(), blocks.bytes()
		if !bytes.Equal(blocks.take(int64(len(marker))), marker[:]) {
			return errAvro
		}
		if d.rest, err = decompress(meta["avro.codec"], block); err != nil {
			return err
		}
		for range count {
			before := len(d.rest)
			d.values = 0
			r, ok := d.value(schema, 0).(record)
			if !ok || d.failed || d.values > maxValuesPerByte*(before-len(d.rest)) {
				return errAvro
			}
			if err := visit(r); err != nil {
				return err
			}
		}
		if len(d.rest) > 0 {
			return errAvro
		}
	}
	return nil
}

func decompress(codec string, block []byte) (data []byte, err error) {
	const limit, checksumBytes = 16 << 20, 4
	switch codec {
	case "", "null":
		return block, nil
	case "deflate":
		data, err = io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(block)), limit+1))
	case "snappy":
		block = block[:max(0, len(block)-checksumBytes)]
		if size, err := s2.DecodedLen(block); err != nil || size > limit {
			return nil, errAvro
		}
		data, err = s2.Decode(nil, block)
	case "zstandard":
		var r *zstd.Decoder
		if r, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(limit)); err == nil {
			defer r.Close()
			data, err = r.DecodeAll(block, nil)
		}
	default:
		return nil, fmt.Errorf("the Avro codec %.50q is not supported", codec)
	}
	if err != nil || len(data) > limit {
		return nil, errAvro
	}
	return data, nil
}

// decoder reads Avro's binary encoding. After a failure it returns zero values.
type decoder struct {
	rest   []byte
	failed bool
	values int              // of the current record
	sizes  map[string]int64 // of the types with a fixed size, by name
}

// findFixed notes the fixed types, the only ones to which Iceberg's schemas refer by name.
func (d *decoder) findFixed(schema any) {
	switch s := schema.(type) {
	case []any:
		for _, inner := range s {
			d.findFixed(inner)
		}
	case map[string]any:
		name, _ := s["name"].(string)
		if size, ok := s["size"].(float64); ok {
			d.sizes[name] = int64(size)
		}
		d.findFixed([]any{s["type"], s["fields"], s["items"]})
	}
}

func (d *decoder) take(n int64) (b []byte) {
	if d.failed = d.failed || n < 0 || n > int64(len(d.rest)); !d.failed {
		b, d.rest = d.rest[:n], d.rest[n:]
	}
	return b
}

func (d *decoder) number() int64 {
	v, n := binary.Varint(d.rest)
	if d.failed = d.failed || n <= 0; d.failed {
		return 0
	}
	d.rest = d.rest[n:]
	return v
}

func (d *decoder) bytes() []byte { return d.take(d.number()) }

// items calls read for each item of an array or map.
func (d *decoder) items(read func()) {
	for n := d.number(); n != 0; n = d.number() {
		if n < 0 { // the size in bytes follows
			n = -n
			d.number()
		}
		for ; n > 0 && !d.failed; n-- {
			read()
		}
	}
}

func (d *decoder) value(schema any, depth int) any {
	if d.values++; d.values > maxRecordValues || depth > maxDepth || d.failed {
		d.failed = true
		return nil
	}
	switch s := schema.(type) {
	case string:
		return d.primitive(s)
	case map[string]any:
		return d.compound(s, depth+1)
	case []any:
		if i := d.number(); i >= 0 && i < int64(len(s)) {
			return d.value(s[i], depth+1)
		}
	}
	d.failed = true
	return nil
}

func (d *decoder) primitive(name string) any {
	switch name {
	case "null":
		return nil
	case "int", "long":
		return d.number()
	case "string", "bytes":
		return d.bytes()
	}
	return d.take(cmp.Or(d.sizes[name], -1))
}

func (d *decoder) compound(schema map[string]any, depth int) any {
	switch schema["type"] {
	case "record":
		fields, _ := schema["fields"].([]any)
		r := make(record, 0, len(fields))
		for _, f := range fields {
			definition, _ := f.(map[string]any)
			value := d.value(definition["type"], depth)
			if id, ok := definition["field-id"].(float64); ok {
				r = append(r, field{int(id), value})
			}
		}
		return r
	case "array":
		var all []any
		d.items(func() { all = append(all, d.value(schema["items"], depth)) })
		return all
	case "fixed":
		return d.value(schema["name"], depth)
	}
	return d.value(schema["type"], depth)
}
