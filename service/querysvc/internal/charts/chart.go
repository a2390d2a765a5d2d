// Package charts stores the charts of the console's dashboard. See docs/format/charts.md.
package charts

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/runnel-io/runnel/internal/domain/awsarn"
	"github.com/runnel-io/runnel/stream"
)

const (
	maxNameCharacters  = 128
	maxSQLBytes        = 16 << 10
	maxIdentifierBytes = 255
	maxValueColumns    = 12
)

// Type is how a result is drawn.
type Type string

// The types of charts.
const (
	Table   Type = "table"
	Line    Type = "line"
	Bar     Type = "bar"
	Scatter Type = "scatter"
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
	case !slices.Contains([]Type{Table, Line, Bar, Scatter}, c.Type):
		return invalid("a chart's type must be table, line, bar or scatter")
	case c.SQL == "" || len(c.SQL) > maxSQLBytes:
		return invalid("a chart's SQL must have 1 to %d bytes, not %d; put a longer query into a view", maxSQLBytes, len(c.SQL))
	case len(c.Y) > maxValueColumns || slices.Contains(c.Y, ""):
		return invalid("a chart can have at most %d y columns, and each needs a name", maxValueColumns)
	case c.Stream == "" && c.StreamSeconds != 0:
		return invalid("a chart with a time range needs a stream")
	}
	for _, name := range append([]string{c.Database, c.WorkGroup, c.Stream, c.X, c.Series}, c.Y...) {
		if len(name) > maxIdentifierBytes {
			return invalid("the name that begins with %.40q exceeds %d bytes", name, maxIdentifierBytes)
		}
	}
	return CheckName(c.Name)
}

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeValidation, format, args...)
}
