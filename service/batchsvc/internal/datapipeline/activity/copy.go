package activity

import (
	"context"
	"fmt"
	"io"

	"github.com/runnel-io/runnel/service/batchsvc/internal/datapipeline/definition"
)

// row is values in the order of columns, or else an item of a DynamoDB table. It is valid only while it is visited.
type row struct {
	origin  string // for errors
	columns []definition.Column
	values  []*string // nil is NULL
	item    item
	blank   bool // an empty line, which is a row only for a table of one column
}

// source visits all rows of an input.
type source func(visit func(row) error) error

func (a *attempt) copy(ctx context.Context, from, to definition.Data) error {
	read := a.readDatabase
	switch from.Type {
	case definition.BucketNode:
		read = a.readFiles
	case definition.TableNode:
		read = a.readTable
	}
	rows := func(visit func(row) error) error {
		count, blank := 0, 0
		defer func() { a.logf("read %d rows and %d blank lines", count-blank, blank) }()
		return read(ctx, from, func(r row) error {
			if count++; r.blank {
				blank++
			}
			return visit(r)
		})
	}
	switch {
	case to.Type == definition.TableNode:
		return a.writeTable(ctx, to, rows)
	case to.Type != definition.BucketNode:
		return a.writeDatabase(ctx, to, rows)
	case from.CopiesUnchanged(to):
		return a.copyObjects(ctx, from, to)
	}
	return a.writeFile(ctx, to, rows)
}

// eachInput is eachObject for a copy, which fails without objects.
func (a *attempt) eachInput(ctx context.Context, from definition.Data, visit func(name string, content io.Reader) error) error {
	found, err := a.eachObject(ctx, from, visit)
	if !found {
		return fmt.Errorf("no object has the prefix %s", from.Location)
	}
	return err
}

func (a *attempt) copyObjects(ctx context.Context, from, to definition.Data) error {
	return a.eachInput(ctx, from, func(name string, content io.Reader) error {
		at := to.Location
		if to.Folder {
			at = at.Join(name)
		}
		return a.put(ctx, at, false, func(w io.Writer) error {
			_, err := io.Copy(w, content)
			return err
		})
	})
}
