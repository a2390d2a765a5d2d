package preview

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/engine"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
)

// maxOptionalColumns limits the optional columns that code can name, because each costs a compilation.
const maxOptionalColumns = 100

// addition is an optional column that was moved into its schema.
type addition struct {
	schema *format.Schema
	column format.Column
	name   syntax.Name // in the code
}

// compileWithOptional compiles d, and adds an optional column each time that the compiler misses one.
// Asking the compiler ensures that an alias or another table's column of the same name adds nothing.
func compileWithOptional(ctx context.Context, d *app.Definition, compile Compiler, reserve engine.Reserve) (*Code, error) {
	var added []addition
	for ctx.Err() == nil {
		code, err := compile(d, reserve)
		if err == nil {
			return finishOptional(d, added, code, func() (*Code, error) { return compile(d, reserve) })
		}
		fault, ok := errors.AsType[*syntax.Error](err)
		if !ok {
			return nil, err
		}
		next, found := takeOptional(d, fault.Unknown)
		if !found {
			return nil, err
		}
		if len(added) == maxOptionalColumns || len(next.schema.Columns) == format.MaxColumns {
			return nil, syntax.Errorf(next.name, "the code names too many nested members; declare a schema with the columns that it needs")
		}
		next.schema.Columns, added = append(slices.Clip(next.schema.Columns), next.column), append(added, next)
	}
	return nil, context.Cause(ctx)
}

// DropUnneededArrays removes the inferred members of arrays from each schema of d without which the code
// compiles. Earlier code named them, and they would still multiply the rows. It is for definitions that
// are being edited, because a stored one must compile as it runs.
func (p *Pool) DropUnneededArrays(ctx context.Context, d *app.Definition, compile Compiler) {
	for i, s := range d.Schemas() {
		rest := slices.DeleteFunc(slices.Clone(s.Columns), func(c format.Column) bool { return c.Inferred && c.ExpandedArray() != "" })
		if len(rest) == len(s.Columns) || len(rest) == 0 {
			continue
		}
		trial := *d // with its own schemas, which Compile changes
		if d.Input != nil {
			trial.Input = new(*d.Input)
		}
		if d.Reference != nil {
			trial.Reference = new(*d.Reference)
		}
		trial.Schemas()[i].Columns = rest
		if code, err := p.Compile(ctx, &trial, compile); err == nil {
			code.Release()
			s.Columns = rest
		}
	}
}

// takeOptional removes the optional column that a name most likely means.
func takeOptional(d *app.Definition, name syntax.Name) (addition, bool) {
	spelled := func(c format.Column) bool { return c.Name == name.Text || !name.Quoted && c.Name == name.Spelling }
	similar := func(c format.Column) bool { return !name.Quoted && strings.EqualFold(c.Name, name.Text) }
	for _, matches := range []func(format.Column) bool{spelled, similar} {
		for _, s := range d.Schemas() {
			if i := slices.IndexFunc(s.Optional, matches); i >= 0 && name.Text != "" {
				return addition{s, s.TakeOptional(s.Optional[i].Name), name}, true
			}
		}
	}
	return addition{}, false
}

// finishOptional removes the additions that the code does not need, and describes the others.
func finishOptional(d *app.Definition, added []addition, code *Code, compile func() (*Code, error)) (*Code, error) {
	var notes []string
	expanded := map[*format.Schema]string{}
	for _, a := range added {
		if d.Reference != nil { // a name that both schemas offer may have been added to the wrong one first
			with := a.schema.Columns
			a.schema.Columns = slices.DeleteFunc(slices.Clone(with), func(c format.Column) bool { return c == a.column })
			if without, err := compile(); err == nil {
				code = without
				continue
			}
			a.schema.Columns = with
		}
		switch array, other := a.column.ExpandedArray(), expanded[a.schema]; {
		case array == "", array == other:
		case other != "":
			return nil, syntax.Errorf(a.name, "column %s is in the array %s, but the code also names a member of %s; only one array can be expanded into rows",
				syntax.Quote(a.column.Name), array, other)
		default:
			expanded[a.schema] = array
			notes = append(notes, fmt.Sprintf("the code names %s, so each element of %s gives a row, in which the other columns repeat", syntax.Quote(a.column.Name), array))
		}
	}
	code.Notes = notes
	return code, nil
}
