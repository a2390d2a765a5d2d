// Package value defines the types, values and rows of streaming SQL, and their binary encoding.
package value

import (
	"fmt"
	"slices"
)

// Kind is a SQL type without its parameters.
type Kind uint8

// The comments say how a Value holds each kind.
const (
	Null      Kind = iota // the type of the literal NULL
	Boolean               // Bool
	TinyInt               // Int
	SmallInt              // Int
	Integer               // Int
	BigInt                // Int
	Decimal               // Int, multiplied by 10^Scale
	Real                  // Float, rounded to 32 bits
	Double                // Float; never NaN or infinite
	Char                  // Text, valid UTF-8, padded with spaces
	VarChar               // Text, valid UTF-8
	Binary                // Text
	VarBinary             // Text
	Date                  // Int, milliseconds from 1970 to the day's start in UTC
	Time                  // Int, milliseconds since midnight
	Timestamp             // Int, milliseconds since 1970 in UTC
	Interval              // Int, months if the qualifier has YEAR or MONTH, otherwise milliseconds
	Record                // Fields
)

var kindNames = [...]string{
	"NULL", "BOOLEAN", "TINYINT", "SMALLINT", "INTEGER", "BIGINT", "DECIMAL", "REAL", "DOUBLE",
	"CHAR", "VARCHAR", "BINARY", "VARBINARY", "DATE", "TIME", "TIMESTAMP", "INTERVAL", "RECORD",
}

func (k Kind) String() string { return kindNames[k] }

// IsInteger reports whether k is one of the four integer kinds.
func (k Kind) IsInteger() bool { return k >= TinyInt && k <= BigInt }

// IsExact reports whether k is an integer or DECIMAL.
func (k Kind) IsExact() bool { return k >= TinyInt && k <= Decimal }

// IsFloat reports whether k is REAL or DOUBLE.
func (k Kind) IsFloat() bool { return k == Real || k == Double }

// IsNumeric reports whether k is an integer, DECIMAL, REAL or DOUBLE.
func (k Kind) IsNumeric() bool { return k >= TinyInt && k <= Double }

// IsText reports whether k is CHAR or VARCHAR.
func (k Kind) IsText() bool { return k == Char || k == VarChar }

// IsBinary reports whether k is BINARY or VARBINARY.
func (k Kind) IsBinary() bool { return k == Binary || k == VarBinary }

// IsDatetime reports whether k is DATE, TIME or TIMESTAMP.
func (k Kind) IsDatetime() bool { return k >= Date && k <= Timestamp }

// Unit is a field of a datetime or an interval.
type Unit uint8

// The units, from the largest to the smallest.
const (
	Year Unit = iota + 1
	Month
	Day
	Hour
	Minute
	Second
)

func (u Unit) String() string {
	return [...]string{"", "YEAR", "MONTH", "DAY", "HOUR", "MINUTE", "SECOND"}[u]
}

// Size returns the length of YEAR and MONTH in months, and of the other units in milliseconds.
func (u Unit) Size() int64 { return unitSizes[u] }

var unitSizes = [...]int64{Year: 12, Month: 1, Day: 86_400_000, Hour: 3_600_000, Minute: 60_000, Second: 1000}

// Limits of a type's parameters.
const (
	MaxPrecision = 19
	MaxLength    = 65_534
)

// Type is a SQL type. Only the parameters of its kind are set.
type Type struct {
	Kind             Kind
	Length           int      // of text in code points, of binary values in bytes
	Precision, Scale int      // of a DECIMAL
	From, To         Unit     // the qualifier of an INTERVAL; equal if it has one unit
	Fields           []Column // of a RECORD
}

// IsMonths reports whether t is a year-month interval.
func (t Type) IsMonths() bool { return t.Kind == Interval && t.From <= Month }

// Equal reports whether t and u have the same kind and parameters.
func (t Type) Equal(u Type) bool {
	return t.Kind == u.Kind && t.Length == u.Length && t.Precision == u.Precision && t.Scale == u.Scale &&
		t.From == u.From && t.To == u.To && slices.EqualFunc(t.Fields, u.Fields, func(a, b Column) bool {
		return a.Name == b.Name && a.NotNull == b.NotNull && a.Type.Equal(b.Type)
	})
}

// String returns the type as it is written in SQL.
func (t Type) String() string {
	switch {
	case t.Kind == Decimal:
		return fmt.Sprintf("DECIMAL(%d,%d)", t.Precision, t.Scale)
	case t.Kind.IsText(), t.Kind.IsBinary():
		return fmt.Sprintf("%s(%d)", t.Kind, t.Length)
	case t.Kind == Interval && t.From == t.To:
		return fmt.Sprintf("INTERVAL %s", t.From)
	case t.Kind == Interval:
		return fmt.Sprintf("INTERVAL %s TO %s", t.From, t.To)
	}
	return t.Kind.String()
}

// Column is a column of a stream or table, or a field of a record. Its name is case-sensitive.
type Column struct {
	Name    string
	Type    Type
	NotNull bool
}
