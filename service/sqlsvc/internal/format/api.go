package format

import (
	"errors"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

func parseType(string) (value.Type, error) { return value.Type{}, errors.ErrUnsupported }

// Decoder converts records to rows. It is not safe for concurrent use.
type Decoder struct{}

// NewDecoder returns a Decoder whose rows have len(used) values: the schema's columns, then NULLs
// for the caller to replace with value.SourceColumns. Columns that are not used are left NULL. A
// nil used selects exactly the schema's columns.
func NewDecoder(s Schema, used []bool) (*Decoder, error) { return nil, errors.ErrUnsupported }

// Width returns the number of values in a row.
func (d *Decoder) Width() int { return 0 }

// Decode appends the rows of record to dst, Width values for each, and returns the errors of the
// rows that it rejected. Text values alias record, which must not change while they are in use.
func (d *Decoder) Decode(dst []value.Value, record []byte) ([]value.Value, []*value.RowError) {
	return dst, nil
}

// DecodeTable returns the rows of a reference object, which do not alias it. It calls reject for
// rows that do not convert, at most MaxErrors times. It fails if the rows exceed maxBytes.
func DecodeTable(s Schema, object []byte, maxBytes int64, reject func(cause *value.RowError, source []byte)) ([][]value.Value, error) {
	return nil, errors.ErrUnsupported
}

// Encoder converts rows to output records. It is safe for concurrent use.
type Encoder struct{}

// NewEncoder returns an Encoder for rows with the given columns.
func NewEncoder(kind Kind, columns []value.Column) *Encoder { return &Encoder{} }

// Append appends one record to b: a JSON object without a newline, or a CSV line with one.
func (e *Encoder) Append(b []byte, row []value.Value) []byte { return b }

// Text returns v as it appears in output records, without quotes or escapes.
func Text(v value.Value, t value.Type) string { return "" }

// Discovery is a schema inferred from samples.
type Discovery struct {
	Schema Schema
	Rows   [][]*string // the first sample rows as text; nil where a value is NULL or does not convert
}

// Discover infers a schema from sample records. Its error says why no format was recognized.
func Discover(records [][]byte) (*Discovery, error) { return nil, errors.ErrUnsupported }

// DiscoverObject is Discover for a file, or its first bytes if truncated is true.
func DiscoverObject(object []byte, truncated bool) (*Discovery, error) {
	return nil, errors.ErrUnsupported
}
