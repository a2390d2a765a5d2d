package preview

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/engine"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
	"github.com/runnel-io/runnel/stream"
)

// conventionalOutput is the name that AWS's templates give to an application's result.
const conventionalOutput = "DESTINATION_SQL_STREAM"

// Code is a compiled query or application.
type Code struct {
	*engine.Program
	Inputs []string
	// Main is the stream to show by default.
	Main string
	// Rewritten is the code that CompileAsApplication made of a query.
	Rewritten string
	// Notes say how an inferred schema affects the result of this code.
	Notes []string
	// Release gives back the memory that Pool.Compile has reserved.
	Release func()
}

// Compiler compiles a valid definition. An error in its code is a *syntax.Error.
type Compiler func(*app.Definition, engine.Reserve) (*Code, error)

// Compile calls compile when few other compilations run, which bounds their CPU. The caller must
// release the code. Compile adds the optional columns that the code names to the schemas of d.
func (p *Pool) Compile(ctx context.Context, d *app.Definition, compile Compiler) (*Code, error) {
	if err := p.compilers.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer p.compilers.Release(1)
	reserved := p.memory.Reserve()
	code, err := compileWithOptional(ctx, d, compile, reserved.GrowTo)
	if err != nil {
		reserved.Release()
		return nil, err
	}
	code.Release, code.Notes = reserved.Release, append(code.Notes, truncationNotes(d, code)...)
	return code, nil
}

// truncationNotes warns if a quotient may lose its fraction only because a sample had whole numbers.
func truncationNotes(d *app.Definition, code *Code) []string {
	if d.Input == nil || !code.Truncates() {
		return nil
	}
	var guessed []string
	used := code.UsedColumns()
	for i, c := range d.Input.Schema.Columns {
		if used[i] && c.Inferred && c.Type == value.BigInt.String() {
			guessed = append(guessed, syntax.Quote(c.Name))
		}
	}
	if len(guessed) == 0 {
		return nil
	}
	return []string{"AVG and / drop the fraction of integers, and the sample made integers of " + strings.Join(guessed, ", ") +
		"; to keep the fraction, use CAST or declare the column as DOUBLE"}
}

// CompileApplication is the Compiler for CREATE statements.
func CompileApplication(d *app.Definition, reserve engine.Reserve) (*Code, error) {
	catalog, err := d.Catalog()
	if err != nil {
		return nil, err
	}
	program, err := engine.Compile(d.Code, engine.Metered(catalog, reserve))
	if err != nil {
		return nil, err
	}
	code := &Code{Program: program, Inputs: catalog.Inputs}
	code.Main = mainStream(code.names(), d.Outputs)
	return code, nil
}

func mainStream(names []string, outputs []app.Output) string {
	names = slices.DeleteFunc(names, func(name string) bool { return name == engine.ErrorStream })
	for _, o := range outputs {
		if slices.Contains(names, o.Stream) {
			return o.Stream
		}
	}
	switch {
	case slices.Contains(names, conventionalOutput):
		return conventionalOutput
	case len(names) == 0:
		return engine.ErrorStream
	}
	return names[len(names)-1]
}

// CompileAny is the Compiler for either a query or CREATE statements.
func CompileAny(d *app.Definition, reserve engine.Reserve) (*Code, error) {
	if !syntax.IsQuery(d.Code) {
		return CompileApplication(d, reserve)
	}
	catalog, err := queryCatalog(d)
	if err != nil {
		return nil, err
	}
	program, err := engine.CompileQuery(d.Code, engine.Metered(catalog, reserve))
	if err != nil {
		return nil, err
	}
	return &Code{Program: program, Inputs: catalog.Inputs, Main: program.Result().Name}, nil
}

// queryCatalog lets a query call its input by the name of the source, instead of PREFIX_001.
func queryCatalog(d *app.Definition) (engine.Catalog, error) {
	catalog, err := d.Catalog()
	if err != nil || d.Input == nil {
		return catalog, err
	}
	name, err := SourceName(d)
	if err != nil || slices.ContainsFunc(catalog.Inputs, func(input string) bool { return matches(name, input) }) {
		return catalog, err
	}
	if len(catalog.Inputs) > 1 {
		return catalog, syntax.Errorf(name, "with a parallelism above 1, a query must read %s, %s and so on", catalog.Inputs[0], catalog.Inputs[1])
	}
	_, catalog.Inputs[0] = d.Input.Source.Split()
	return catalog, nil
}

func matches(name syntax.Name, actual string) bool {
	return name.Text == actual || !name.Quoted && strings.EqualFold(name.Text, actual)
}

// SourceName checks the syntax of the code, and returns the first name in FROM that is not the
// reference table's. The name is empty unless the code is a query. d must have an input.
func SourceName(d *app.Definition) (syntax.Name, error) {
	if !syntax.IsQuery(d.Code) {
		_, err := syntax.ParseScript(d.Code)
		if e, ok := errors.AsType[*syntax.Error](err); ok && e.From == (syntax.Pos{Line: 1, Column: 1}) {
			e.Message = strings.Replace(e.Message, "expected CREATE", "expected SELECT or CREATE", 1)
		}
		return syntax.Name{}, err
	}
	names, err := syntax.QuerySources(d.Code)
	names = slices.DeleteFunc(names, func(name syntax.Name) bool { return d.Reference != nil && matches(name, d.Reference.Table) })
	if len(names) == 0 {
		return syntax.Name{}, err
	}
	for _, name := range names {
		if d.Input.Parallelism == 1 && !strings.EqualFold(name.Text, names[0].Text) {
			return name, syntax.Errorf(name, "a query reads only one stream, which it can join with itself or with a reference table; %s is neither", syntax.Quote(name.Text))
		}
	}
	return names[0], nil
}

func (c *Code) names() []string {
	return lists.Map(c.Streams(), func(s engine.Stream) string { return s.Name })
}

// Find returns the named streams in order, each once. It ignores case if no name matches exactly.
func (c *Code) Find(names ...string) (found []engine.Stream, err error) {
	streams, known, seen := c.Streams(), c.names(), map[int]bool{}
	for _, name := range names {
		i := slices.Index(known, name)
		if i < 0 {
			i = slices.IndexFunc(known, func(other string) bool { return strings.EqualFold(name, other) })
		}
		if i < 0 {
			return nil, stream.Errorf(stream.CodeInvalidArgument, "the code has no stream %.200q; its streams are %.1000s", name, strings.Join(known, ", "))
		}
		if !seen[i] {
			seen[i], found = true, append(found, streams[i])
		}
	}
	return found, nil
}
