// Package format converts JSON and CSV records to rows and back, and discovers their schemas.
package format

import (
	"errors"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// Kind is a record format.
type Kind string

// The record formats.
const (
	JSON Kind = "JSON"
	CSV  Kind = "CSV"
)

// Limits of schemas and records.
const (
	MaxColumns = 1000
	MaxDepth   = 128 // nested JSON objects and arrays, and steps of a path

	// One record expands to at most MaxRows rows, which occupy at most MaxExpandedBytes.
	MaxRows          = 100_000
	MaxExpandedBytes = 32 << 20

	// MaxErrors limits the errors reported for one record, because each repeats the record in
	// error_stream. The last one counts those that were left out.
	MaxErrors = 100
)

// Schema maps records to rows. It keeps every text as the user gave it, so that the API can echo it.
type Schema struct {
	Format          Kind     `json:"format"`
	Encoding        string   `json:"encoding,omitempty"`        // "UTF-8" or empty
	RowPath         string   `json:"rowPath,omitempty"`         // of JSON; empty means "$"
	RowDelimiter    string   `json:"rowDelimiter,omitempty"`    // of CSV; empty means "\n"
	ColumnDelimiter string   `json:"columnDelimiter,omitempty"` // of CSV; empty means ","
	Columns         []Column `json:"columns"`

	// Only plain discovery sets the remaining fields.

	// Header holds the fields of a CSV row that is skipped wherever it occurs.
	Header []string `json:"header,omitempty"`
	// A CSV row with fewer than MinFields fields is rejected. If MaxFields is not 0, so is a row
	// with more fields than both MaxFields and Columns.
	MinFields int `json:"minFields,omitempty"`
	MaxFields int `json:"maxFields,omitempty"`
	// Optional holds the columns that are moved to Columns only if the code names them.
	Optional []Column `json:"-"`
}

// IsInferred reports whether any field that only plain discovery sets is in use, apart from Optional.
func (s Schema) IsInferred() bool {
	return len(s.Header) > 0 || s.MinFields > 0 || s.MaxFields > 0 || slices.ContainsFunc(s.Columns, func(c Column) bool { return c.Inferred })
}

// TakeOptional removes the optional column of that name and returns it. If there is none, the result
// has only the name.
func (s *Schema) TakeOptional(name string) Column {
	i := slices.IndexFunc(s.Optional, func(c Column) bool { return c.Name == name })
	if i < 0 {
		return Column{Name: name}
	}
	c := s.Optional[i]
	s.Optional = slices.Concat(s.Optional[:i], s.Optional[i+1:])
	return c
}

// Declared returns the schema as the AWS API can express it.
func (s Schema) Declared() Schema {
	s.Header, s.MinFields, s.MaxFields, s.Optional, s.Columns = nil, 0, 0, nil, slices.Clone(s.Columns)
	for i := range s.Columns {
		s.Columns[i].Inferred = false
	}
	return s
}

// Column is a column of a Schema.
type Column struct {
	Name    string `json:"name"`
	Mapping string `json:"mapping,omitempty"` // a JSON path; empty means the member Name of RowPath
	Type    string `json:"type"`              // as written in SQL
	// Inferred means that the type is a guess, so a value that the type would change is rejected.
	Inferred bool `json:"inferred,omitempty"`
}

// Resolve validates the schema and returns its typed columns. JSON paths are left to NewDecoder,
// because AWS stores and starts applications whose paths are malformed.
func (s Schema) Resolve() ([]value.Column, error) {
	switch {
	case s.Format != JSON && s.Format != CSV:
		return nil, fmt.Errorf("record format %q is not supported; use JSON or CSV", s.Format)
	case s.Encoding != "" && s.Encoding != "UTF-8":
		return nil, fmt.Errorf("record encoding %q is not supported; use UTF-8", s.Encoding)
	case len(s.Columns) == 0 || len(s.Columns) > MaxColumns:
		return nil, fmt.Errorf("the schema has %d columns; it needs 1 to %d", len(s.Columns), MaxColumns)
	}
	columns := make([]value.Column, len(s.Columns))
	seen := make(map[string]bool, len(s.Columns))
	for i, c := range s.Columns {
		if c.Name == "" {
			return nil, fmt.Errorf("column %d of the schema has no name", i+1)
		}
		if seen[c.Name] {
			return nil, fmt.Errorf("the schema has two columns named %q", c.Name)
		}
		seen[c.Name] = true
		t, err := syntax.ParseType(c.Type)
		if err == nil && (t.Kind < value.Boolean || t.Kind > value.Timestamp) {
			err = errors.New("a column cannot have this type")
		}
		if err != nil {
			return nil, fmt.Errorf("column %q has invalid type %q: %w", c.Name, c.Type, err)
		}
		columns[i] = value.Column{Name: c.Name, Type: t}
	}
	return columns, nil
}
