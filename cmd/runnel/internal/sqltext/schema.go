package sqltext

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/lib/textfile"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// SchemaFile is a schema in the JSON of the AWS API's SourceSchema, so that files work with both.
type SchemaFile struct {
	RecordFormat struct {
		RecordFormatType  string
		MappingParameters struct {
			JSON struct{ RecordRowPath string }                             `json:"JSONMappingParameters,omitzero"`
			CSV  struct{ RecordRowDelimiter, RecordColumnDelimiter string } `json:"CSVMappingParameters,omitzero"`
		} `json:",omitzero"`
	}
	RecordEncoding string `json:",omitempty"`
	RecordColumns  []fileColumn
}

type fileColumn struct {
	Name    string
	Type    string `json:"SqlType"`
	Mapping string `json:",omitempty"`
}

// FormatName returns "JSON" or "CSV".
func FormatName(f runnelv1.SqlFormat) string {
	if f == runnelv1.SqlFormat_SQL_FORMAT_CSV {
		return "CSV"
	}
	return "JSON"
}

// ParseFormat is the inverse of FormatName, in any case.
func ParseFormat(name string) (runnelv1.SqlFormat, error) {
	if f := runnelv1.SqlFormat_value["SQL_FORMAT_"+strings.ToUpper(name)]; f != 0 {
		return runnelv1.SqlFormat(f), nil
	}
	return 0, fmt.Errorf("invalid record format %q; use JSON or CSV", name)
}

// FileOf returns the file form of a schema, or nil for nil.
func FileOf(s *runnelv1.SqlSchema) *SchemaFile {
	if s == nil {
		return nil
	}
	f := &SchemaFile{}
	f.RecordFormat.RecordFormatType = FormatName(s.GetFormat())
	mapping := &f.RecordFormat.MappingParameters
	mapping.JSON.RecordRowPath = s.GetRowPath()
	mapping.CSV.RecordRowDelimiter, mapping.CSV.RecordColumnDelimiter = s.GetRowDelimiter(), s.GetColumnDelimiter()
	for _, c := range s.GetColumns() {
		f.RecordColumns = append(f.RecordColumns, fileColumn{c.GetName(), c.GetType(), c.GetMapping()})
	}
	return f
}

// ParseSchema reads a SchemaFile, or an object that has one as InputSchema, such as the output of
// "aws kinesisanalytics discover-input-schema".
func ParseSchema(text string) (*runnelv1.SqlSchema, error) {
	if err := textfile.CheckJSON([]byte(text)); err != nil {
		return nil, err
	}
	var outer struct{ InputSchema json.RawMessage }
	if json.Unmarshal([]byte(text), &outer) != nil {
		return nil, errors.New("a schema must be a JSON object")
	}
	if outer.InputSchema != nil {
		text = string(outer.InputSchema)
	}
	var f SchemaFile
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&f); err != nil {
		if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
			err = fmt.Errorf("member %q cannot be a JSON %s", wrong.Field, wrong.Value)
		}
		return nil, err
	}
	if f.RecordEncoding != "" && f.RecordEncoding != "UTF-8" {
		return nil, fmt.Errorf("record encoding %q is not supported; use UTF-8", f.RecordEncoding)
	}
	format, err := ParseFormat(f.RecordFormat.RecordFormatType)
	if err != nil {
		return nil, err
	}
	mapping := f.RecordFormat.MappingParameters
	s := &runnelv1.SqlSchema{
		Format: format, RowPath: mapping.JSON.RecordRowPath,
		RowDelimiter: mapping.CSV.RecordRowDelimiter, ColumnDelimiter: mapping.CSV.RecordColumnDelimiter,
	}
	for _, c := range f.RecordColumns {
		s.Columns = append(s.Columns, &runnelv1.SqlColumn{Name: c.Name, Type: c.Type, Mapping: c.Mapping})
	}
	return s, nil
}

var columnSyntax = regexp.MustCompile(`^(?:"([^"]+)"|([^\s"]+))\s+([^\s$][^$]*?)\s*(\$.*)?$`)

// ParseColumn reads "NAME TYPE [PATH]". The name keeps its case and may be quoted.
func ParseColumn(text string) (*runnelv1.SqlColumn, error) {
	m := columnSyntax.FindStringSubmatch(strings.TrimSpace(text))
	if m == nil {
		return nil, fmt.Errorf("invalid column %q; write a name, a type and optionally a JSON path, as in 'price DECIMAL(10,2) $.item.price'", text)
	}
	return &runnelv1.SqlColumn{Name: m[1] + m[2], Type: m[3], Mapping: m[4]}, nil
}

// SetColumns changes the schema's columns that have the same names, and appends the others.
func SetColumns(s *runnelv1.SqlSchema, columns []*runnelv1.SqlColumn) {
	for _, c := range columns {
		named := func(old *runnelv1.SqlColumn) bool { return old.GetName() == c.GetName() }
		i := slices.IndexFunc(s.Columns, named)
		if i < 0 {
			added := &runnelv1.SqlColumn{Name: c.GetName()}
			if j := slices.IndexFunc(s.OptionalColumns, named); j >= 0 {
				added = s.OptionalColumns[j]
				s.OptionalColumns = slices.Delete(s.OptionalColumns, j, j+1)
			}
			i, s.Columns = len(s.Columns), append(s.Columns, added)
		}
		s.Columns[i].Type, s.Columns[i].Inferred = c.GetType(), false
		if c.GetMapping() != "" {
			s.Columns[i].Mapping = c.GetMapping()
		}
	}
}
