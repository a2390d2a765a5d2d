// Package schema has what the schemas of a registry say, those of JSON Schema and of Apache Avro:
// whether they are sound, whether one may follow another, which columns a table of their records
// has, and how a record reads.
package schema

import (
	"fmt"

	"github.com/runnel-io/runnel/internal/lake/hive"
)

// Format is what the records are, in the words of the Glue Schema Registry.
type Format string

// The formats.
const (
	JSON Format = "JSON"
	Avro Format = "AVRO"
)

// Schema is what a definition says. Any goroutine may use it.
type Schema interface {
	// Reads tells why records of an older schema of the same format do not all fit this one; nil if they do.
	Reads(older Schema) error
	// Columns are those of a table of such records: a Struct whose fields may all be null, so that
	// records of later schemas fit, too.
	Columns() (*hive.Type, error)
	// Row makes a JSON object of a record, as a hive.Table of the columns reads it. An error says
	// why the record is none of the schema.
	Row(record []byte) ([]byte, error)
}

// Parse reads a definition. An error says what is wrong with it.
func Parse(f Format, definition string) (Schema, error) {
	switch f {
	case JSON:
		return parseJSON(definition)
	case Avro:
		return parseAvro(definition)
	}
	return nil, fmt.Errorf("data format %.20s is not supported; use JSON or AVRO", f)
}

// maxDepth is how deep the types of columns may be.
const maxDepth = 32

var errDeep = fmt.Errorf("the schema is recursive or nested more than %d levels deep", maxDepth)
