// Package orc writes rows of package hive as Apache ORC, version 1 of the format: with the
// encodings that every reader knows, and without indexes.
package orc

import (
	"bytes"
	"fmt"
	"io"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/s2"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/runnel-io/runnel/internal/lake/hive"
)

// Config is how files are written.
type Config struct {
	Columns     *hive.Type // a Struct
	Compression string     // NONE, ZLIB or SNAPPY
	StripeBytes int        // of data; a stripe is in memory until it is whole
	Old         bool       // say that it is version 0.11, for readers that refuse 0.12: the encodings are those of both
}

// compressions are their numbers in the format.
var compressions = map[string]uint64{"NONE": 0, "ZLIB": 1, "SNAPPY": 2}

// Format writes files of one schema. Any goroutine may use it.
type Format struct{ cfg Config }

// New makes a Format.
func New(cfg Config) (*Format, error) {
	if _, ok := compressions[cfg.Compression]; !ok {
		return nil, fmt.Errorf("unknown ORC compression %.50q", cfg.Compression)
	}
	return &Format{cfg}, nil
}

// Writer writes one file. One goroutine uses it.
type Writer struct {
	cfg  *Config
	w    io.Writer
	at   uint64
	root *column

	rows, total uint64 // in the stripe, in the file
	bytes       int
	stripes     []byte // what the footer says of them
	packed      bytes.Buffer
	deflater    *flate.Writer // reused, because each takes about 1 MiB
}

const magic = "ORC"

// Open begins a file.
func (f *Format) Open(w io.Writer) *Writer {
	var next uint64
	return &Writer{cfg: &f.cfg, w: w, root: newColumn(f.cfg.Columns, &next)}
}

// Write writes a row of hive.Table that came from the given number of bytes of input. The stripe
// ends when either the input or the encoded streams reach StripeBytes.
func (w *Writer) Write(row []any, bytes int) error {
	if err := w.root.add(row); err != nil {
		return err
	}
	w.rows++
	if w.bytes += bytes; max(w.bytes, w.root.buffered()) < w.cfg.StripeBytes {
		return nil
	}
	return w.flush()
}

func (w *Writer) write(b []byte) error {
	n, err := w.w.Write(b)
	w.at += uint64(n)
	return err
}

// begin writes what a file begins with.
func (w *Writer) begin() error {
	if w.at > 0 {
		return nil
	}
	return w.write([]byte(magic))
}

// flush writes the stripe.
func (w *Writer) flush() error {
	if err := w.begin(); err != nil {
		return err
	}
	start := w.at
	var footer []byte
	err := w.root.each(func(column, kind uint64, data []byte) error {
		packed, err := w.pack(data)
		if err != nil {
			return err
		}
		footer = message(footer, 1, number(number(number(nil, 1, kind), 2, column), 3, uint64(len(packed))))
		return w.write(packed)
	})
	if err != nil {
		return err
	}
	w.root.all(func(*column) { footer = message(footer, 2, number(nil, 1, 0)) }) // all are encoded directly
	footer = message(footer, 3, []byte("UTC"))
	data := w.at - start
	packed, err := w.pack(footer)
	if err != nil {
		return err
	}
	if err := w.write(packed); err != nil {
		return err
	}
	stripe := number(number(number(nil, 1, start), 2, 0), 3, data)
	w.stripes = message(w.stripes, 3, number(number(stripe, 4, uint64(len(packed))), 5, w.rows))
	w.total += w.rows
	w.rows, w.bytes = 0, 0
	return nil
}

// Close ends the file, and leaves what it is written to open.
func (w *Writer) Close() error {
	if err := w.begin(); err != nil {
		return err
	}
	if w.rows > 0 {
		if err := w.flush(); err != nil {
			return err
		}
	}
	footer := number(number(nil, 1, uint64(len(magic))), 2, w.at-uint64(len(magic)))
	footer = append(footer, w.stripes...)
	w.root.all(func(c *column) { footer = message(footer, 4, c.describe()) })
	footer = number(footer, 6, w.total)
	w.root.all(func(c *column) {
		some := uint64(0)
		if c.everNull {
			some = 1
		}
		footer = message(footer, 7, number(number(nil, 1, c.total), 10, some))
	})
	const gregorian = 2 // else readers in Java take days before 1582 for those of the Julian calendar
	packed, err := w.pack(number(number(footer, 8, 0), 11, gregorian))
	if err != nil {
		return err
	}
	last := number(number(number(nil, 1, uint64(len(packed))), 2, compressions[w.cfg.Compression]), 3, blockBytes)
	minor := byte(12)
	if w.cfg.Old {
		minor = 11
	}
	last = message(last, 4, []byte{0, minor})
	last = message(number(number(last, 5, 0), 6, 1), 8000, []byte(magic))
	return w.write(append(append(packed, last...), byte(len(last))))
}

// kinds are the types of the format.
var kinds = map[hive.Kind]uint64{
	hive.Boolean: 0, hive.TinyInt: 1, hive.SmallInt: 2, hive.Int: 3, hive.BigInt: 4, hive.Float: 5, hive.Double: 6, hive.String: 7, hive.Binary: 8,
	hive.Timestamp: 9, hive.Array: 10, hive.Map: 11, hive.Struct: 12, hive.Decimal: 14, hive.Date: 15, hive.Varchar: 16, hive.Char: 17,
}

func (c *column) describe() []byte {
	b := number(nil, 1, kinds[c.t.Kind])
	var below []byte
	for _, child := range c.children {
		below = protowire.AppendVarint(below, child.id)
	}
	if len(below) > 0 {
		b = message(b, 2, below)
	}
	for _, f := range c.t.Fields {
		b = message(b, 3, []byte(f.Name))
	}
	if c.t.Length > 0 {
		b = number(b, 4, uint64(c.t.Length))
	}
	if c.t.Kind == hive.Decimal {
		b = number(number(b, 5, uint64(c.t.Precision)), 6, uint64(c.t.Scale))
	}
	return b
}

func number(b []byte, field protowire.Number, v uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(b, field, protowire.VarintType), v)
}

func message(b []byte, field protowire.Number, v []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(b, field, protowire.BytesType), v)
}

// blockBytes is how much is compressed at once.
const blockBytes = 256 << 10

// pack compresses a stream, block by block. Each has its length before it, and in the lowest
// bit whether it was left as it is.
func (w *Writer) pack(data []byte) ([]byte, error) {
	if w.cfg.Compression == "NONE" {
		return data, nil
	}
	var out []byte
	for len(data) > 0 {
		block := data[:min(len(data), blockBytes)]
		data = data[len(block):]
		packed, err := w.compress(block)
		if err != nil {
			return nil, err
		}
		plain := 0
		if len(packed) >= len(block) {
			packed, plain = block, 1
		}
		head := len(packed)<<1 | plain
		out = append(append(out, byte(head), byte(head>>8), byte(head>>16)), packed...)
	}
	return out, nil
}

func (w *Writer) compress(block []byte) ([]byte, error) {
	if w.cfg.Compression == "SNAPPY" {
		return s2.EncodeSnappy(nil, block), nil
	}
	w.packed.Reset()
	if w.deflater == nil {
		var err error
		if w.deflater, err = flate.NewWriter(nil, flate.BestSpeed); err != nil {
			return nil, err
		}
	}
	w.deflater.Reset(&w.packed)
	if _, err := w.deflater.Write(block); err != nil {
		return nil, err
	}
	err := w.deflater.Close()
	return w.packed.Bytes(), err
}
