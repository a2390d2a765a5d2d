// Package classify finds the format and the columns of a data file from a sample, and combines the results
// for several files. It recognizes what queries can read: JSON, delimited text and Parquet.
package classify

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/runnel-io/runnel/catalog/infer"
	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/internal/lib/textfile"
	"github.com/runnel-io/runnel/service/internal/textprep"
)

// SampleBytes is how much of a file's text is read, unless its first JSON record is longer.
const SampleBytes = 1 << 20

const maxRecordBytes = 4 << 20

// File returns the schema of a file, or nil if it has no records. It returns both a schema and an error
// for a file that begins well and is malformed later.
func File(file *io.SectionReader, name string) (*Schema, error) {
	container, err := textprep.Detect(file, name)
	if err != nil {
		return nil, err
	}
	var s *Schema
	if container == textprep.Parquet {
		s, err = readParquet(file)
	} else if s, err = readText(file, container, SampleBytes); errors.Is(err, errLongRecord) {
		s, err = readText(file, container, maxRecordBytes)
	}
	if s == nil || len(s.fields) == 0 {
		return nil, err
	}
	if err := s.finish(); err != nil {
		return nil, err
	}
	return s, err
}

func readParquet(file *io.SectionReader) (*Schema, error) {
	fields, err := textprep.ParquetFields(file)
	if err != nil {
		return nil, err
	}
	for _, f := range fields {
		if _, err := hive.Parse(typeName(f.Type, "string")); err != nil {
			return nil, fmt.Errorf("the column %.50q has no Hive type: %w", f.Name, err)
		}
	}
	return &Schema{Format: Parquet, fields: fields}, nil
}

var errLongRecord = fmt.Errorf("its first record is longer than %d MiB", maxRecordBytes>>20)

func readText(file *io.SectionReader, container textprep.Container, limit int) (s *Schema, err error) {
	r, err := textprep.Open(file, container)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	// The inner limit bounds input that decodes to nothing, such as byte-order marks.
	text, err := io.ReadAll(io.LimitReader(textfile.NewReader(io.LimitReader(r, 8*int64(limit))), int64(limit)))
	switch start := bytes.TrimSpace(text); {
	case err != nil || len(start) == 0:
		return nil, err
	case start[0] == '[':
		s, err = readJSON(elements(start), len(text) == limit)
	case start[0] == '{':
		s, err = readJSON(text, len(text) == limit)
	default:
		s, err = readCSV(text, len(text) == limit)
	}
	if s != nil && container != textprep.Plain {
		s.compression = strings.ToLower(string(container))
	}
	return s, err
}

// elements returns the elements of JSON arrays one after another, followed by any text that it cannot parse.
func elements(text []byte) (all []byte) {
	d := json.NewDecoder(bytes.NewReader(text))
	for offset := int64(0); ; offset = d.InputOffset() {
		if token, _ := d.Token(); token != json.Delim('[') {
			return append(all, text[offset:]...)
		}
		for d.More() {
			var element json.RawMessage
			if offset = d.InputOffset(); d.Decode(&element) != nil {
				return append(all, bytes.TrimPrefix(text[offset:], []byte(","))...)
			}
			all = append(append(all, element...), '\n')
		}
		_, _ = d.Token() // a sample may end before the closing bracket
	}
}

func readJSON(text []byte, truncated bool) (*Schema, error) {
	var twins textprep.Twins
	if err := twins.Find(text, 1); err != nil {
		return nil, err
	}
	// Package infer ignores letter case, so twins pass through it under aliases.
	aliases, keys := map[string]string{}, map[string]string{}
	for i, key := range twins.Keys() {
		alias := fmt.Sprint("\x00twin", i)
		aliases[key], keys[alias] = alias, key
	}
	if len(aliases) > 0 {
		text = textprep.RenameKeys(text, 1, aliases)
	}
	var schema infer.Schema
	records, err := schema.Read(bytes.NewReader(text))
	if truncated && errors.Is(err, io.ErrUnexpectedEOF) {
		if records == 0 {
			return nil, errLongRecord
		}
		err = nil
	}
	if err != nil {
		err = fmt.Errorf("invalid JSON: %w", err)
	}
	if records == 0 {
		return nil, err
	}
	var fields []hive.Field
	for _, f := range schema.Fields() {
		f.Name = cmp.Or(keys[f.Name], f.Name)
		fields = append(fields, f)
	}
	s := &Schema{Format: JSON, fields: widener{JSON}.fields(nil, fields)}
	names := s.twinNames()
	for _, key := range twins.Keys() {
		if name := names[key]; name != "" && name != key {
			s.Notes = append(s.Notes, Note{"twin " + key, fmt.Sprintf("the key %.50q is column %s, because another key differs from it only in letter case", key, name)})
		}
	}
	return s, err
}
