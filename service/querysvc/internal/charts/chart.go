// Package charts stores the charts of the console's dashboard. See docs/internals/formats/charts.md.
package charts

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/stream"
)

const (
	maxNameCharacters  = 128
	maxSQLBytes        = 16 << 10
	maxIdentifierBytes = 255
	maxValueColumns    = 12
	maxReadColumns     = 32
)

// Type is how a result is drawn.
type Type string

// The types of charts.
const (
	Table   Type = "table"
	Line    Type = "line"
	Bar     Type = "bar"
	Scatter Type = "scatter"
	Map     Type = "map"
)

// Chart is a query and a way to draw its result. proto/runnel/v1/query.proto explains the fields.
type Chart struct {
	Name          string   `json:"name"`
	Type          Type     `json:"type"`
	SQL           string   `json:"sql"`
	Database      string   `json:"database,omitempty"`
	WorkGroup     string   `json:"workGroup,omitempty"`
	X             string   `json:"x,omitempty"`
	Y             []string `json:"y,omitempty"`
	Series        string   `json:"series,omitempty"`
	Stream        string   `json:"stream,omitempty"`
	StreamSeconds uint32   `json:"streamSeconds,omitempty"`
	Warehouse     string   `json:"warehouse,omitempty"`
	NumberColumns []string `json:"numberColumns,omitempty"`
	TimeColumns   []string `json:"timeColumns,omitempty"`
}

// needsVersion6 reports whether an older node would show another chart than c.
func (c *Chart) needsVersion6() bool {
	return c.Type == Map || c.Warehouse != "" || len(c.NumberColumns)+len(c.TimeColumns) > 0
}

// ARN returns the resource by which policies name a chart.
func ARN(realm stream.Realm, name string) string {
	return awsarn.New("runnel", realm, "chart/"+name)
}

// CheckName returns an error unless name is a valid name of a chart.
func CheckName(name string) error {
	if name == "" || name != strings.TrimSpace(name) || utf8.RuneCountInString(name) > maxNameCharacters || strings.ContainsFunc(name, unicode.IsControl) {
		return invalid("invalid chart name %.200q: use 1 to %d characters, without control characters or spaces at either end", name, maxNameCharacters)
	}
	return nil
}

// Check returns an error if c cannot be stored. It does not parse the SQL.
func (c *Chart) Check() error {
	switch {
	case !slices.Contains([]Type{Table, Line, Bar, Scatter, Map}, c.Type):
		return invalid("a chart's type must be table, line, bar, scatter or map")
	case c.SQL == "" || len(c.SQL) > maxSQLBytes:
		return invalid("a chart's SQL must have 1 to %d bytes, not %d; put a longer query into a view", maxSQLBytes, len(c.SQL))
	case len(c.Y) > maxValueColumns || slices.Contains(c.Y, ""):
		return invalid("a chart can have at most %d y columns, and each needs a name", maxValueColumns)
	case c.Stream == "" && c.StreamSeconds != 0:
		return invalid("a chart with a time range needs a stream")
	case c.Type == Map && len(c.Y) > 1:
		return invalid("a map has one y column, the latitude")
	case c.Warehouse != "" && c.Database+c.WorkGroup+c.Stream != "":
		return invalid("a chart of a warehouse cannot have a database, workgroup or stream")
	case max(len(c.NumberColumns), len(c.TimeColumns)) > maxReadColumns:
		return invalid("a chart can read at most %d columns as numbers, and as many as times", maxReadColumns)
	case slices.ContainsFunc(c.NumberColumns, func(name string) bool { return slices.Contains(c.TimeColumns, name) }):
		return invalid("a chart cannot read a column both as a number and as a time")
	}
	for _, name := range slices.Concat([]string{c.Database, c.WorkGroup, c.Warehouse, c.Stream, c.X, c.Series}, c.Y, c.NumberColumns, c.TimeColumns) {
		if len(name) > maxIdentifierBytes {
			return invalid("the name that begins with %.40q exceeds %d bytes", name, maxIdentifierBytes)
		}
	}
	return CheckName(c.Name)
}

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeValidation, format, args...)
}
