package parquet

import (
	"errors"
	"fmt"
	"io"
	"math/big"
	"unsafe"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"

	"github.com/runnel-io/runnel/internal/lake/hive"
)

// Config is how files are written.
type Config struct {
	Columns     *hive.Type // a Struct
	Compression string     // UNCOMPRESSED, GZIP or SNAPPY, and ZSTD
	PageBytes   int
	// GroupBytes is how much data a row group has. It is in memory until it is whole.
	GroupBytes int
	V2         bool // pages of version 2
}

var codecs = map[string]compress.Codec{
	"UNCOMPRESSED": &parquet.Uncompressed, "GZIP": &parquet.Gzip, "SNAPPY": &parquet.Snappy, "ZSTD": &parquet.Zstd,
}

// Format writes files of one schema. Any goroutine may use it.
type Format struct {
	cfg    Config
	schema *parquet.Schema
}

// New makes a Format.
func New(cfg Config) (*Format, error) {
	root, err := structNode(cfg.Columns)
	if err != nil {
		return nil, err
	}
	if codecs[cfg.Compression] == nil {
		return nil, fmt.Errorf("unknown Parquet compression %.50q", cfg.Compression)
	}
	return &Format{cfg, parquet.NewSchema("runnel", root)}, nil
}

// Writer writes one file. It is not safe for concurrent use.
//
// It holds one row group in memory: the finished pages, which GroupBytes limits, and an open page
// for each leaf column, which together stay within GroupBytes too.
type Writer struct {
	format  *Format
	file    *parquet.GenericWriter[any]
	columns []column
	// pendingBytes is the memory of the rows in columns.
	pendingBytes int

	// The library keeps each column's buffers at their largest size, so every row group gets new ones.
	group *parquet.ConcurrentRowGroupWriter
	bytes int // estimated size of the group
}

const (
	// maxPendingBytes is how much the writer collects before it calls the library, where a call costs
	// several times as much as a value.
	maxPendingBytes = 64 << 10
	valueBytes      = 24 // of a parquet.Value
)

// column holds the pending values of a leaf.
type column struct {
	values   []parquet.Value
	complete int // how many of them precede the current row
	present  int // values of the current row, without nulls
	longest  int // the most that present was in this row group

	// null is the latest null, which was at nullAt. Copying it is faster than setting levels.
	null   parquet.Value
	nullAt place
}

// pageBuffers hold finished pages. Each leaf column takes at least one chunk, so chunks are small.
var pageBuffers = parquet.NewChunkBufferPool(4 << 10)

// Open begins a file.
func (f *Format) Open(w io.Writer) *Writer {
	version := 1
	if f.cfg.V2 {
		version = 2
	}
	n := hive.Leaves(f.cfg.Columns)
	pageBytes := min(f.cfg.PageBytes, max(f.cfg.GroupBytes/max(n, 1), 1<<10))
	columns := make([]column, n)
	for i := range columns {
		columns[i].null = parquet.NullValue().Level(0, 0, i)
	}
	return &Writer{format: f, columns: columns, file: parquet.NewGenericWriter[any](w, f.schema,
		parquet.Compression(codecs[f.cfg.Compression]), parquet.PageBufferSize(pageBytes), parquet.DataPageVersion(version),
		parquet.ColumnPageBuffers(pageBuffers),
		parquet.DataPageStatistics(false), // whole values, however long; the index of a column has their beginnings
		// The library's default for strings is DELTA_LENGTH_BYTE_ARRAY, which Iceberg's vectorized
		// reader for Spark rejects. Every reader supports PLAIN.
		parquet.DefaultEncoding(&parquet.Plain),
		parquet.CreatedBy("runnel", "1", ""),
	)}
}

// Write writes a row of hive.Table that came from the given number of bytes of input. The row
// counts toward its row group with that size, or with what it expands to if that is more.
func (w *Writer) Write(row []any, bytes int) error {
	s := shredder{columns: w.columns}
	s.group(w.format.cfg.Columns, row, place{})
	if s.err != nil {
		for i := range w.columns {
			c := &w.columns[i]
			c.values, c.present = c.values[:c.complete], 0
		}
		return s.err
	}
	if w.group == nil {
		w.group = w.file.BeginRowGroup()
	}
	values, scratch := w.completeRow()
	w.pendingBytes += s.bytes + values*valueBytes
	w.bytes += max(bytes, s.bytes+scratch+values/8) // levels are run-length encoded
	switch {
	case w.bytes >= w.format.cfg.GroupBytes:
		return w.flush()
	case w.pendingBytes >= min(maxPendingBytes, w.format.cfg.PageBytes):
		return w.writePending()
	}
	return nil
}

// completeRow accepts the row that was just shredded. It returns the number of its values, and by how many
// bytes it grows a buffer that the library keeps per column.
func (w *Writer) completeRow() (values, scratch int) {
	const scratchBytes = 32 // for each value of a row
	for i := range w.columns {
		c := &w.columns[i]
		if c.present > c.longest {
			scratch += scratchBytes * (c.present - c.longest)
			c.longest = c.present
		}
		values += len(c.values) - c.complete
		c.complete, c.present = len(c.values), 0
	}
	return values, scratch
}

// writePending hands the pending rows to the library, and frees their buffers after a large row.
func (w *Writer) writePending() error {
	if w.pendingBytes == 0 {
		return nil
	}
	kept := 0
	for i, to := range w.group.ColumnWriters() {
		c := &w.columns[i]
		if _, err := to.WriteRowValues(c.values); err != nil {
			return err
		}
		clear(c.values) // they point to strings
		c.values, c.complete = c.values[:0], 0
		kept += cap(c.values)
	}
	if kept > 1<<16+len(w.columns) {
		for i := range w.columns {
			w.columns[i].values = nil
		}
	}
	w.pendingBytes = 0
	return nil
}

func (w *Writer) flush() error {
	if w.group == nil {
		return nil
	}
	if err := w.writePending(); err != nil {
		return err
	}
	_, err := w.group.Commit()
	w.group, w.bytes = nil, 0
	for i := range w.columns {
		w.columns[i].longest = 0
	}
	return err
}

// Close ends the file. It does not close the underlying writer.
func (w *Writer) Close() error {
	if err := w.flush(); err != nil {
		return err
	}
	return w.file.Close()
}

// shredder takes a row apart into the values of its leaves, each with the levels that say
// where in the row it was: how many optional and repeated nodes above it are there, and at
// which of the repeated ones it begins anew (the format's "record shredding").
type shredder struct {
	columns []column
	bytes   int // about what the values take in pages
	column  int // the next leaf
	err     error
}

// place is where in a row a value is.
type place struct {
	repetition, definition int
	lists                  int // and maps that it is in
}

func (s *shredder) group(t *hive.Type, fields []any, at place) {
	for i, f := range t.Fields {
		s.value(f.Type, fields[i], at, f.Required)
	}
}

// value writes an optional value, or one that must be there.
func (s *shredder) value(t *hive.Type, v any, at place, required bool) {
	switch {
	case v == nil && required:
		s.err = errors.New("a required value is null")
		return
	case v == nil:
		s.nothing(t, at)
		return
	case !required:
		at.definition++
	}
	switch t.Kind {
	case hive.Struct:
		s.group(t, v.([]any), at)
	case hive.Array:
		s.repeated(t, v.([]any), 1, at)
	case hive.Map:
		s.repeated(t, v.([]any), 2, at)
	default:
		s.put(t, v, at)
	}
}

func (s *shredder) put(t *hive.Type, v any, at place) {
	c := &s.columns[s.column]
	if text, ok := v.(string); ok {
		s.bytes += 4 + len(text)
		data := unsafe.Slice(unsafe.StringData(text), len(text)) // the library only reads it
		c.values = append(c.values, parquet.ByteArrayValue(data).Level(at.repetition, at.definition, s.column))
	} else {
		if t.Kind == hive.Decimal {
			s.bytes += 4 + decimalBytes(t.Precision)
		} else {
			s.bytes += 8
		}
		c.values = append(c.values, leaf(t, v).Level(at.repetition, at.definition, s.column))
	}
	c.present++
	s.column++
}

// repeated writes the elements of a list, or with step 2 the keys and values of a map.
func (s *shredder) repeated(t *hive.Type, all []any, step int, at place) {
	if len(all) == 0 {
		s.nothing(t, at)
		return
	}
	first := s.column
	at.lists++
	at.definition++
	for i := 0; i < len(all); i += step {
		s.column = first
		if step == 2 {
			s.value(t.Key, all[i], at, true)
		}
		s.value(t.Element, all[i+step-1], at, t.ElementRequired)
		at.repetition = at.lists
	}
}

// nothing writes a null into every leaf of a type.
func (s *shredder) nothing(t *hive.Type, at place) {
	for range hive.Leaves(t) {
		c := &s.columns[s.column]
		if c.nullAt != at {
			c.null, c.nullAt = c.null.Level(at.repetition, at.definition, s.column), at
		}
		c.values = append(c.values, c.null)
		s.column++
	}
}

// leaf converts a value that is not a string.
func leaf(t *hive.Type, v any) parquet.Value {
	switch t.Kind {
	case hive.Boolean:
		return parquet.BooleanValue(v.(bool))
	case hive.TinyInt, hive.SmallInt, hive.Int, hive.Date:
		return parquet.Int32Value(int32(v.(int64)))
	case hive.BigInt, hive.Timestamp:
		return parquet.Int64Value(v.(int64))
	case hive.Float:
		return parquet.FloatValue(float32(v.(float64)))
	case hive.Double:
		return parquet.DoubleValue(v.(float64))
	}
	return parquet.FixedLenByteArrayValue(twosComplement(v.(*big.Int), decimalBytes(t.Precision)))
}

// twosComplement is a number in so many bytes, the highest first.
func twosComplement(n *big.Int, size int) []byte {
	b := make([]byte, size)
	if n.Sign() >= 0 {
		return n.FillBytes(b)
	}
	return new(big.Int).Add(n, new(big.Int).Lsh(big.NewInt(1), uint(8*size))).FillBytes(b)
}
