package preview

import (
	"errors"
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/check"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/engine"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// CompileAsApplication is CompileApplication, but it first turns a query into a stream and a pump.
func CompileAsApplication(d *app.Definition, reserve engine.Reserve) (*Code, error) {
	if !syntax.IsQuery(d.Code) || d.Input == nil {
		return CompileApplication(d, reserve)
	}
	query, err := CompileAny(d, reserve)
	if err != nil {
		return nil, err
	}
	body, err := strictQuery(d)
	if err != nil {
		return nil, err
	}
	var columns []string
	for _, c := range query.Result().Columns {
		if c.Type.Kind < value.Boolean || c.Type.Kind > value.Timestamp {
			return nil, &syntax.Error{Message: fmt.Sprintf("an application cannot write column %s of type %s; use CAST, or select a field", syntax.Quote(c.Name), c.Type)}
		}
		if c.Name == "ROWTIME" { // every stream has that column, but outputs omit it
			c.Name = "ROW_TIME"
		}
		columns = append(columns, "    "+syntax.Quote(c.Name)+" "+c.Type.String())
	}
	rewritten := *d
	rewritten.Code = fmt.Sprintf("CREATE OR REPLACE STREAM %s (\n%s\n);\n\nCREATE OR REPLACE PUMP STREAM_PUMP AS INSERT INTO %[1]s\n%[3]s\n",
		conventionalOutput, strings.Join(columns, ",\n"), strings.TrimSpace(body))
	code, err := CompileApplication(&rewritten, reserve)
	if inCode, ok := errors.AsType[*syntax.Error](err); ok { // its position is in code that the user has not seen
		err = &syntax.Error{Message: "cannot turn this query into an application; write CREATE STREAM and CREATE PUMP instead: " + inCode.Message}
	}
	if err != nil {
		return nil, err
	}
	code.Rewritten = rewritten.Code
	return code, nil
}

// strictQuery returns a valid query with the names that it needs inside an application, where
// case matters and the input is not called like its source.
func strictQuery(d *app.Definition) (string, error) {
	catalog, err := queryCatalog(d)
	if err != nil {
		return "", err
	}
	script, err := check.Query(d.Code, catalog)
	if err != nil {
		return "", err
	}
	sources, err := syntax.QuerySources(d.Code)
	if err != nil {
		return "", err
	}
	type edit struct {
		end  int
		name string
	}
	text, edits := []rune(d.Code), map[int]edit{}
	offset, source, input := offsets(text), catalog.Inputs[0], d.Input.Streams()[0]
	for span, name := range script.Folded {
		end := offset(span.To) + 1
		if name == source && end < len(text) && text[end] == '.' {
			name = input
		}
		edits[offset(span.From)] = edit{end, name}
	}
	for _, name := range sources {
		if matches(name, source) {
			edits[offset(name.From)] = edit{offset(name.To) + 1, input}
		}
	}
	var out strings.Builder
	for i := 0; i < len(text); {
		if e, ok := edits[i]; ok {
			out.WriteString(syntax.Quote(e.name))
			i = e.end
		} else {
			out.WriteRune(text[i])
			i++
		}
	}
	return out.String(), nil
}

// offsets returns a function from positions to indexes of text. It ends lines as the lexer does.
func offsets(text []rune) func(syntax.Pos) int {
	starts := []int{0}
	for i, r := range text {
		if r == '\n' || r == '\r' && (i+1 == len(text) || text[i+1] != '\n') {
			starts = append(starts, i+1)
		}
	}
	return func(p syntax.Pos) int { return starts[p.Line-1] + p.Column - 1 }
}
