package iceberg

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/twmb/avro/ocf"
)

// The schemas of Iceberg's format 2, without the optional fields that are never written.
const (
	// with the type of partitions
	manifestSchema = `{"type":"record","name":"manifest_entry","fields":[
{"name":"status","type":"int","field-id":0},
{"name":"snapshot_id","type":["null","long"],"default":null,"field-id":1},
{"name":"sequence_number","type":["null","long"],"default":null,"field-id":3},
{"name":"file_sequence_number","type":["null","long"],"default":null,"field-id":4},
{"name":"data_file","field-id":2,"type":{"type":"record","name":"r2","fields":[
{"name":"content","type":"int","field-id":134},
{"name":"file_path","type":"string","field-id":100},
{"name":"file_format","type":"string","field-id":101},
{"name":"partition","type":%s,"field-id":102},
{"name":"record_count","type":"long","field-id":103},
{"name":"file_size_in_bytes","type":"long","field-id":104},
{"name":"value_counts","default":null,"field-id":109,"type":["null",{"type":"array","logicalType":"map","items":{"type":"record","name":"k119_v120","fields":[
{"name":"key","type":"int","field-id":119},{"name":"value","type":"long","field-id":120}]}}]},
{"name":"null_value_counts","default":null,"field-id":110,"type":["null",{"type":"array","logicalType":"map","items":{"type":"record","name":"k121_v122","fields":[
{"name":"key","type":"int","field-id":121},{"name":"value","type":"long","field-id":122}]}}]},
{"name":"nan_value_counts","default":null,"field-id":137,"type":["null",{"type":"array","logicalType":"map","items":{"type":"record","name":"k138_v139","fields":[
{"name":"key","type":"int","field-id":138},{"name":"value","type":"long","field-id":139}]}}]},
{"name":"lower_bounds","default":null,"field-id":125,"type":["null",{"type":"array","logicalType":"map","items":{"type":"record","name":"k126_v127","fields":[
{"name":"key","type":"int","field-id":126},{"name":"value","type":"bytes","field-id":127}]}}]},
{"name":"upper_bounds","default":null,"field-id":128,"type":["null",{"type":"array","logicalType":"map","items":{"type":"record","name":"k129_v130","fields":[
{"name":"key","type":"int","field-id":129},{"name":"value","type":"bytes","field-id":130}]}}]}]}}]}`

	listSchema = `{"type":"record","name":"manifest_file","fields":[
{"name":"manifest_path","type":"string","field-id":500},
{"name":"manifest_length","type":"long","field-id":501},
{"name":"partition_spec_id","type":"int","field-id":502},
{"name":"content","type":"int","field-id":517},
{"name":"sequence_number","type":"long","field-id":515},
{"name":"min_sequence_number","type":"long","field-id":516},
{"name":"added_snapshot_id","type":"long","field-id":503},
{"name":"added_files_count","type":"int","field-id":504},
{"name":"existing_files_count","type":"int","field-id":505},
{"name":"deleted_files_count","type":"int","field-id":506},
{"name":"added_rows_count","type":"long","field-id":512},
{"name":"existing_rows_count","type":"long","field-id":513},
{"name":"deleted_rows_count","type":"long","field-id":514},
{"name":"partitions","default":null,"field-id":507,"type":["null",{"type":"array","element-id":508,"items":{"type":"record","name":"r508","fields":[
{"name":"contains_null","type":"boolean","field-id":509},
{"name":"contains_nan","type":["null","boolean"],"default":null,"field-id":518},
{"name":"lower_bound","type":["null","bytes"],"default":null,"field-id":510},
{"name":"upper_bound","type":["null","bytes"],"default":null,"field-id":511}]}}]},
{"name":"key_metadata","type":["null","bytes"],"default":null,"field-id":519}]}`
)

// file is one that a table has: where, and how large it is.
type file struct {
	location  string
	bytes     int64
	rows      int64  // of a manifest
	partition record // of a data file
	entry     []byte // of a data file: its encoded manifest entry
}

// newContainer is an Avro file without records. Its marker follows from what tells it from others.
func newContainer(schema, unlike string, meta map[string]string) *container {
	sum := sha256.Sum256([]byte(unlike))
	c := &container{meta: meta, sync: [16]byte(sum[:16])}
	c.meta["avro.schema"], c.meta["avro.codec"] = schema, "null"
	return c
}

// entryOf encodes the manifest entry of a new data file.
func (t *table) entryOf(f file, metrics *fileMetrics) ([]byte, error) {
	const added = 1
	dataFile := record{134: int64(0), 100: f.location, 101: "PARQUET", 102: f.partition, 104: f.bytes}
	metrics.describe(dataFile)
	return appendValue(nil, t.entrySchema, record{0: int64(added), 2: dataFile})
}

// manifestOf is the manifest of new data files. Which snapshot it is of is said by the
// list, so that it stays the same when a commit is tried again.
func manifestOf(t *table, data []file) ([]byte, error) {
	spec, err := json.Marshal(t.spec)
	if err != nil {
		return nil, err
	}
	c := newContainer(t.entryText, data[0].location, map[string]string{
		"schema": string(t.schema), "schema-id": strconv.Itoa(t.meta.SchemaID), "partition-spec": string(spec), "partition-spec-id": strconv.Itoa(t.meta.SpecID),
		"format-version": "2", "content": "data",
	})
	for _, f := range data {
		if err := c.addEncoded(f.entry); err != nil {
			return nil, err
		}
	}
	return c.bytes(), nil
}

var errOldList = errors.New("the table's last snapshot has format version 1; write a new snapshot with another Iceberg writer")

// listOf is the list of manifests of a new snapshot: those of the list before, which is nil for
// an empty table, and the new manifest of the given data files.
func listOf(before []byte, s *snapshot, t *table, manifest file, data []file) ([]byte, error) {
	id, sequence := strconv.FormatInt(s.ID, 10), strconv.FormatInt(s.Sequence, 10)
	c := newContainer(listSchema, id, map[string]string{"format-version": "2"})
	if before != nil {
		old, err := parseContainer(before)
		if err != nil {
			return nil, err
		}
		switch ids := fieldIDs(old.meta["avro.schema"]); {
		case ids[515] == "":
			return nil, errOldList
		case ids[507] != "":
			c = old
		default: // its schema has no place for partition summaries
			if err := copyEntries(c, before, ids); err != nil {
				return nil, err
			}
		}
	}
	c.meta["snapshot-id"], c.meta["sequence-number"], c.meta["parent-snapshot-id"] = id, sequence, "null"
	if s.Parent != nil {
		c.meta["parent-snapshot-id"] = strconv.FormatInt(*s.Parent, 10)
	}
	err := c.add(record{
		500: manifest.location, 501: manifest.bytes, 502: int64(t.meta.SpecID), 517: int64(0), 515: s.Sequence, 516: s.Sequence, 503: s.ID,
		504: int64(len(data)), 505: int64(0), 506: int64(0), 512: manifest.rows, 513: int64(0), 514: int64(0), 507: t.partitioning.summaries(data),
	})
	return c.bytes(), err
}

// copyEntries adds the entries of a manifest list whose fields are all primitive to a list with
// another schema. The names are those of the fields in the source, by ID.
func copyEntries(to *container, list []byte, names map[int]string) error {
	from, err := ocf.NewReader(bytes.NewReader(list))
	if err != nil {
		return err
	}
	defer from.Close()
	for len(to.blocks) <= maxListBytes {
		var byName map[string]any
		if err := from.Decode(&byName); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		entry := record{}
		for id, name := range names {
			switch v := byName[name].(type) {
			case int32:
				entry[id] = int64(v)
			case []byte:
				entry[id] = string(v)
			default:
				entry[id] = v
			}
		}
		if err := to.add(entry); err != nil {
			return err
		}
	}
	return fmt.Errorf("the manifest list is larger than %d MiB: rewrite the table's manifests", maxListBytes>>20)
}

// fieldIDs returns the names of the fields of an Avro record schema, by their Iceberg IDs.
func fieldIDs(schema string) map[int]string {
	var s struct {
		Fields []struct {
			ID   int    `json:"field-id"`
			Name string `json:"name"`
		} `json:"fields"`
	}
	if json.Unmarshal([]byte(schema), &s) != nil {
		return nil
	}
	names := map[int]string{}
	for _, f := range s.Fields {
		names[f.ID] = f.Name
	}
	return names
}
