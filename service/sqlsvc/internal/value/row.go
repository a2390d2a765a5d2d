package value

import "fmt"

// Row is one row of a stream. A function that receives a row may use the Values slice only until
// it returns, because the caller reuses it.
type Row struct {
	Time   int64 // ROWTIME, in milliseconds since 1970
	Values []Value
}

// MaxRowBytes limits SizeOf the values of a row.
const MaxRowBytes = 512 << 10

// SourceColumns follow the schema's columns in each row of an input stream. SELECT * omits them.
var SourceColumns = []Column{
	{Name: "APPROXIMATE_ARRIVAL_TIME", Type: Type{Kind: Timestamp}},
	{Name: "PARTITION_KEY", Type: Type{Kind: VarChar, Length: 512}},
	{Name: "SHARD_ID", Type: Type{Kind: VarChar, Length: 512}},
	{Name: "SEQUENCE_NUMBER", Type: Type{Kind: VarChar, Length: 512}},
}

// ErrorName is the ERROR_NAME of a row in error_stream.
type ErrorName string

// The causes of row errors.
const (
	CoercionError    ErrorName = "Coercion error"
	ParseError       ErrorName = "Parse error"
	DivisionByZero   ErrorName = "Division by zero"
	NumericOverflow  ErrorName = "Numeric overflow"
	InvalidArgument  ErrorName = "Invalid argument"
	NullValue        ErrorName = "Null value"
	OutOfOrderRow    ErrorName = "Out of order row"
	RowTooLarge      ErrorName = "Row too large"
	ProcessingFailed ErrorName = "Processing failed"
)

// RowError rejects one row: the row goes to error_stream, and the application continues.
type RowError struct {
	Name    ErrorName
	Message string
}

// Errorf returns a *RowError.
func (n ErrorName) Errorf(format string, args ...any) error {
	return &RowError{Name: n, Message: fmt.Sprintf(format, args...)}
}

func (e *RowError) Error() string { return string(e.Name) + ": " + e.Message }
