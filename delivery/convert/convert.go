// Package convert makes rows of records and files of rows: the format conversion of Amazon
// Data Firehose. Records are JSON objects, a table of the catalogue says what columns there are,
// and an object is a file of Apache Parquet or ORC.
//
// Records become rows on their way, as a destination.Stage, so that one which does not fit the
// table is set aside before the object that lacks it appears.
package convert

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/runnel-io/runnel/delivery/convert/orc"
	"github.com/runnel-io/runnel/delivery/convert/parquet"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/objects"
	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/stream"
)

// Column is a column of a table, with a type of Hive.
type Column struct{ Name, Type string }

// Tables know the columns of tables.
type Tables interface {
	// Columns are those of a version of a table, "" being the latest, and which version that is.
	// stream.CodeNotFound says that there is none.
	Columns(ctx context.Context, database, table, version string) (columns []Column, is string, err error)
	// Landed is called for each file of a table that has appeared as an object in a bucket, possibly
	// more than once. It reports whether the table now knows the file. Delivery continues either way.
	Landed(ctx context.Context, database, table, bucket, name string) (known bool)
}

// Converter makes files of records. Any goroutine may use it.
type Converter struct {
	cfg    Config
	tables Tables

	mu   sync.Mutex
	last *form
}

// form is a version of the table, as it is read and written.
type form struct {
	version string
	source  []Column // a table that is deleted and created again reuses its version numbers
	columns *hive.Type
	leaves  int
	file    fileFormat
}

// fileFormat writes files of rows.
type fileFormat interface {
	Open(w io.Writer) rowWriter
}

type rowWriter interface {
	// Write writes a row that came from so many bytes.
	Write(row []any, bytes int) error
	Close() error
}

// New makes a Converter of a configuration that Check has passed.
func New(cfg Config, tables Tables) *Converter { return &Converter{cfg: cfg, tables: tables} }

// form finds the version of the table that is to be used now.
func (c *Converter) form(ctx context.Context) (*form, error) {
	columns, version, err := c.tables.Columns(ctx, c.cfg.Database, c.cfg.Table, c.cfg.version())
	if err != nil {
		return nil, fmt.Errorf("get the schema from table %s of database %s: %w", c.cfg.Table, c.cfg.Database, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last != nil && c.last.version == version && slices.Equal(c.last.source, columns) {
		return c.last, nil
	}
	f := &form{version: version, source: columns, columns: &hive.Type{Kind: hive.Struct}}
	for _, column := range columns {
		t, err := hive.Parse(column.Type)
		if err != nil {
			return nil, fmt.Errorf("column %s of table %s: %w", column.Name, c.cfg.Table, err)
		}
		f.columns.Fields = append(f.columns.Fields, hive.Field{Name: column.Name, Type: t})
	}
	if len(columns) == 0 {
		return nil, fmt.Errorf("table %s of database %s has no columns", c.cfg.Table, c.cfg.Database)
	}
	if f.file, err = c.cfg.format(f.columns); err != nil {
		return nil, fmt.Errorf("table %s of database %s: %w", c.cfg.Table, c.cfg.Database, err)
	}
	f.leaves = hive.Leaves(f.columns)
	c.last = f
	return f, nil
}

// Store returns a Store for such files in a bucket. It reports every file to the tables, because a
// table can be replaced or lose a partition between two files of one directory.
func (c *Converter) Store(bucket string, s destination.Store) destination.Store {
	return &landing{Store: s, converter: c, bucket: bucket}
}

type landing struct {
	destination.Store

	converter *Converter
	bucket    string
}

// Put implements destination.Store.
func (l *landing) Put(ctx context.Context, o destination.Object) error {
	if err := l.Store.Put(ctx, o); err != nil {
		return err
	}
	if !l.converter.tables.Landed(ctx, l.converter.cfg.Database, l.converter.cfg.Table, l.bucket, o.Name) {
		return ctx.Err() // an interrupted call may have recorded nothing, so the put must be repeated
	}
	return nil
}

// rows are what a record has become.
type rows struct {
	form *form
	all  [][]any
}

// Bytes estimates the memory that the rows take. Dynamic partitioning holds rows until their sum
// reaches a limit, so nested values must count too. The estimate decides where objects end, so it must
// not change: a node of another release that takes over a batch would deliver records twice.
func (r *rows) Bytes() (n int) {
	for _, row := range r.all {
		n += valueBytes(row)
	}
	return n
}

func valueBytes(values []any) int {
	const value = 48 // an interface and, as a rule, what it points to
	n := value * len(values)
	for _, v := range values {
		switch v := v.(type) {
		case []any:
			n += valueBytes(v)
		case string:
			n += len(v)
		}
	}
	return n
}

// Stage gives records their rows. Those that are none of the table fail.
func (c *Converter) Stage(ctx context.Context, in destination.Records, fail func(destination.Failure)) destination.Records {
	return func(yield func(destination.Record, error) bool) {
		f, err := c.form(ctx)
		var table *hive.Table
		if err == nil {
			table, err = hive.NewTable(f.columns, c.cfg.reading())
		}
		if err != nil {
			yield(destination.Record{}, err)
			return
		}
		details := c.details(f)
		for r, err := range f.convertAhead(in, c.cfg.reading()) {
			if err == nil && r.Row == nil {
				made := &rows{form: f}
				if made.all, err = table.Rows(r.Data); err != nil {
					fail(failure(r.ID, details, err))
					continue
				}
				r.Row = made
			}
			if !yield(r, err) {
				return
			}
		}
	}
}

// details returns the Details that all failures of a batch share.
func (c *Converter) details(f *form) map[string]any {
	return map[string]any{"dataCatalogTable": map[string]string{
		"catalogId": c.cfg.CatalogID, "databaseName": c.cfg.Database, "tableName": c.cfg.Table, "region": c.cfg.Region, "versionId": cmp.Or(c.cfg.Version, f.version),
	}}
}

func failure(id destination.ID, details map[string]any, err error) destination.Failure {
	code := "DataFormatConversion.MalformedData"
	if errors.Is(err, hive.ErrSyntax) {
		code = "DataFormatConversion.ParseError"
	}
	return destination.Failure{Record: id, Kind: destination.KindConversion, Code: code, Message: err.Error(), Details: details}
}

// Content writes records that Stage has given their rows. It is an objects.Content.
func (c *Converter) Content(w io.Writer, _ string) (objects.Writer, error) {
	return &content{w: w}, nil
}

// content is a file, which begins with its first row. All are of one version: a batch begins
// with one and keeps it.
type content struct {
	w    io.Writer
	file rowWriter
}

func (c *content) Write(r *destination.Record) error {
	made, ok := r.Row.(*rows)
	if !ok {
		return stream.Errorf(stream.CodeInternal, "cannot write a record that was not converted to rows")
	}
	if c.file == nil {
		c.file = made.form.file.Open(c.w)
	}
	for _, row := range made.all {
		if err := c.file.Write(row, len(r.Data)/len(made.all)); err != nil {
			return err
		}
	}
	return nil
}

func (c *content) Close() error {
	if c.file == nil {
		return errors.New("cannot close a converted file that has no rows")
	}
	return c.file.Close()
}

type orcFormat struct{ *orc.Format }

func (f orcFormat) Open(w io.Writer) rowWriter { return f.Format.Open(w) }

type parquetFormat struct{ *parquet.Format }

func (f parquetFormat) Open(w io.Writer) rowWriter { return f.Format.Open(w) }
