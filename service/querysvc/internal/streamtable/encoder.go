package streamtable

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/runnel-io/runnel/catalog/infer"
	"github.com/runnel-io/runnel/service/internal/shardscan"
	"github.com/runnel-io/runnel/service/internal/textprep"
	"github.com/runnel-io/runnel/service/internal/unpack"
	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb"
	"github.com/runnel-io/runnel/service/querysvc/internal/scan"
	"github.com/runnel-io/runnel/stream"
)

const (
	dataColumn = "$data"
	maxShapes  = 1 << 14
	// maxSchemaBytes bounds the memory of inference, in which nested keys can multiply.
	maxSchemaBytes = 1 << 20
)

// pseudoColumn is a column that exists only if the query mentions it.
type pseudoColumn struct {
	name, kind string
	value      func(*shardscan.Record) string
}

var pseudoColumns = []pseudoColumn{
	{"$arrival_time", "TIMESTAMP", func(r *shardscan.Record) string {
		return time.UnixMilli(r.ArrivedMs).UTC().Format("2006-01-02 15:04:05.000")
	}},
	{"$partition_key", "VARCHAR", func(r *shardscan.Record) string { return string(r.PartitionKey) }},
	{"$shard_id", "VARCHAR", func(r *shardscan.Record) string { return stream.ShardName(r.Sequence.Shard) }},
	{"$sequence_number", "VARCHAR", func(r *shardscan.Record) string { return r.Sequence.String() }},
}

// encoder writes a line such as {"$shard_id":"…","r":{…}} for each row. The record is nested so that
// it cannot forge a pseudo column.
type encoder struct {
	out      io.Writer
	pseudo   []pseudoColumn
	wantData bool // the query mentions $data
	sawText  bool // some record is not a JSON object, so only $data can show it
	count    int
	longest  int

	schema infer.Schema
	// shapes has the hashes of the shapes that schema has seen. Most records repeat a shape, and
	// inference is much slower than hashing.
	shapes      map[uint64]bool
	seed        maphash.Seed
	unchecked   int // bytes of shapes since the size of schema was checked
	line, shape []byte

	twins   textprep.Twins    // keys that an object had in several letter cases
	renamed map[string]string // the names of the twins that an earlier pass over the records found
}

func newEncoder(out io.Writer, mentioned []string) *encoder {
	return &encoder{
		out: out, wantData: slices.Contains(mentioned, dataColumn), shapes: map[uint64]bool{}, seed: maphash.MakeSeed(),
		pseudo: slices.DeleteFunc(slices.Clone(pseudoColumns), func(c pseudoColumn) bool { return !slices.Contains(mentioned, c.name) }),
	}
}

// add writes the rows of a stored record.
func (e *encoder) add(ctx context.Context, stored *shardscan.Record) error {
	parts, _ := unpack.Parts(stored.Record)
	r := *stored
	for _, r.Record = range parts {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		if err := e.split(&r, unpack.Decompress(r.Data).Data); err != nil {
			return err
		}
	}
	return nil
}

// nonFinite replaces the numbers that Python writes and JSON lacks with text of the same length, which is valid
// only as a value or inside a string.
var nonFinite = strings.NewReplacer("NaN", "[ ]", "-Infinity", "[       ]", "Infinity", "[      ]")

// split writes a row for each JSON object at the start of data, and one for any other text after them.
func (e *encoder) split(r *shardscan.Record, data []byte) error {
	if !utf8.Valid(data) {
		data = bytes.ToValidUTF8(data, []byte("\uFFFD"))
	}
	if isObject := bytes.HasPrefix(bytes.TrimSpace(data), []byte("{")); !isObject || json.Valid(data) {
		return e.row(r, data, isObject)
	}
	for d := json.NewDecoder(strings.NewReader(nonFinite.Replace(string(data)))); ; {
		var object json.RawMessage
		switch rest := bytes.TrimLeft(data[d.InputOffset():], " \t\r\n"); {
		case len(rest) == 0:
			return nil
		case rest[0] != '{' || d.Decode(&object) != nil:
			return e.row(r, rest, false)
		}
		if err := e.row(r, data[int(d.InputOffset())-len(object):d.InputOffset()], true); err != nil {
			return err
		}
	}
}

func (e *encoder) row(r *shardscan.Record, data []byte, isObject bool) error {
	e.line = append(e.line[:0], '{')
	for _, c := range e.pseudo {
		e.member(c.name, c.value(r))
	}
	if e.wantData || !isObject {
		e.member(dataColumn, string(data))
	}
	if e.line = append(e.line, `"r":`...); isObject {
		if e.renamed != nil {
			data = textprep.RenameKeys(data, textprep.AnyDepth, e.renamed)
		}
		if err := e.object(data); err != nil {
			return stream.Errorf(stream.CodeInvalidArgument, "cannot infer columns at sequence number %s: %v", r.Sequence, err)
		}
	} else {
		e.line, e.sawText = append(e.line, "null"...), true
	}
	e.line = append(e.line, "}\n"...)
	e.count, e.longest = e.count+1, max(e.longest, len(e.line))
	_, err := e.out.Write(e.line)
	return err
}

func (e *encoder) member(name, value string) {
	e.line = fmt.Appendf(e.line, `"%s":%s,`, name, quote(value))
}

// object appends a JSON object to the line.
func (e *encoder) object(data []byte) error {
	start := len(e.line)
	e.line, e.shape = normalize(e.line, e.shape[:0], data)
	sum := maphash.Bytes(e.seed, e.shape)
	if e.shapes[sum] {
		return nil
	}
	// DuckDB would take the first value of a repeated key, but tables take the last.
	if kept := textprep.DropRepeatedKeys(data); len(kept) < len(data) {
		e.line = e.line[:start]
		return e.object(kept)
	}
	if len(e.shapes) < maxShapes {
		e.shapes[sum] = true
	}
	return e.learn()
}

// learn adds the current shape to the schema.
func (e *encoder) learn() error {
	if err := e.twins.Find(e.shape, textprep.AnyDepth); err != nil {
		return err
	}
	if _, err := e.schema.Read(bytes.NewReader(e.shape)); err != nil {
		return cmp.Or(errors.Unwrap(err), err) // without the record number, which is always 1
	}
	if e.unchecked += len(e.shape); e.unchecked < maxSchemaBytes {
		return nil
	}
	size := 0
	for _, c := range e.schema.Columns() {
		size += len(c.Name) + len(c.Type)
	}
	if e.unchecked = 0; size > maxSchemaBytes {
		return errors.New("the records have too many distinct keys; choose a shorter time range")
	}
	return nil
}

// twinNames returns a name of its own for each key that differs from another only in letter case.
func (e *encoder) twinNames() map[string]string {
	taken := map[string]bool{}
	for _, c := range e.schema.Columns() {
		taken[c.Name] = true
	}
	return textprep.TwinNames(e.twins.Keys(), taken)
}

// query returns the SELECT that reads the written lines from a file.
func (e *encoder) query(path string) string {
	var items, fields, members []string
	for _, c := range e.schema.Columns() {
		reserved := c.Name == dataColumn || slices.ContainsFunc(pseudoColumns, func(p pseudoColumn) bool { return p.name == c.Name })
		if reserved || c.Name == "" || strings.Contains(c.Name, "\x00") {
			continue
		}
		kind, err := scan.DuckDBType(c.Type)
		if err != nil { // a nested key is not a valid field name
			kind = "JSON"
		}
		name := duckdb.Identifier(c.Name)
		items, fields = append(items, "records.r."+name+" AS "+name), append(fields, name+" "+kind)
	}
	if fields != nil {
		members = append(members, "r: "+duckdb.Literal("STRUCT("+strings.Join(fields, ", ")+")"))
	}
	pseudo := e.pseudo
	if e.wantData || e.sawText || fields == nil {
		pseudo = append(slices.Clip(pseudo), pseudoColumn{name: dataColumn, kind: "VARCHAR"})
	}
	for _, c := range pseudo {
		items, members = append(items, duckdb.Identifier(c.name)), append(members, duckdb.Literal(c.name)+": "+duckdb.Literal(c.kind))
	}
	// Every line is valid and fits the types, so ignore_errors only permits repeated keys.
	return fmt.Sprintf("SELECT %s FROM read_json(%s, format = 'newline_delimited', columns = {%s}, maximum_object_size = %d, ignore_errors = true, hive_partitioning = false) AS records",
		strings.Join(items, ", "), duckdb.Literal(path), strings.Join(members, ", "), max(e.longest, 16<<20))
}
