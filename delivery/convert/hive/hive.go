// Package hive exports the Hive column types that the catalog and format conversion share. They are
// defined in internal/lake/hive, below both.
package hive

import "github.com/runnel-io/runnel/internal/lake/hive"

type (
	Kind    = hive.Kind    // what sort of type a Type is
	Type    = hive.Type    // the type of a column
	Field   = hive.Field   // a field of a struct type
	Reading = hive.Reading // how JSON records are read
	Table   = hive.Table   // converts JSON records to typed rows
)

// The kinds of types.
const (
	Boolean   = hive.Boolean
	TinyInt   = hive.TinyInt
	SmallInt  = hive.SmallInt
	Int       = hive.Int
	BigInt    = hive.BigInt
	Float     = hive.Float
	Double    = hive.Double
	Decimal   = hive.Decimal
	String    = hive.String
	Char      = hive.Char
	Varchar   = hive.Varchar
	Binary    = hive.Binary
	Date      = hive.Date
	Timestamp = hive.Timestamp
	Array     = hive.Array
	Map       = hive.Map
	Struct    = hive.Struct
)

// ErrSyntax is the error for a record that is not JSON.
var ErrSyntax = hive.ErrSyntax

// Parse parses a type in Hive's syntax, such as array<struct<id:bigint>>.
func Parse(text string) (*Type, error) { return hive.Parse(text) }

// NewTable returns a Table for the fields of the struct type columns.
func NewTable(columns *Type, how Reading) (*Table, error) { return hive.NewTable(columns, how) }
