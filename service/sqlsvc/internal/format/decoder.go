package format

import (
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

const (
	byteOrderMark = "\ufeff"
	valueBytes    = 16 // the size of a value.Value without its text
)

// Decoder converts records to rows. It is not safe for concurrent use.
type Decoder struct {
	columns []column
	width   int
	json    *jsonMapping // nil for CSV
	csv     *csvReader
	origin  string // of the records, for value.Losses
	losses  value.Losses

	// These fields are those of Schema, except that maxFields covers all columns.
	header               []string
	minFields, maxFields int

	// The remaining fields belong to the record being decoded.
	text       string
	values     []value.Value
	rowBytes   int // of the last row in values
	rejections []rejection
	unreported int

	// Rejected rows and text that is cut off count too, so these bound time as well as memory.
	rowsLeft, bytesLeft int64
}

// rejection is an error and the span of the text that caused it.
type rejection struct {
	cause      *value.RowError
	start, end int
}

// NewDecoder returns a Decoder whose rows have len(used) values: the schema's columns, then NULLs
// for the caller to replace with value.SourceColumns. A nil used selects exactly the schema's columns.
//
// Columns that are not used are left NULL. They are still checked, so that a coercion error does
// not depend on which columns the code reads.
func NewDecoder(s Schema, used []bool) (*Decoder, error) {
	columns, err := s.Resolve()
	if err != nil {
		return nil, err
	}
	d := &Decoder{columns: make([]column, len(columns)), width: max(len(columns), len(used)), origin: "input"}
	for i, c := range columns {
		d.columns[i] = column{name: c.Name, index: i, typ: c.Type, kind: c.Type.Kind, used: i >= len(used) || used[i]}
		// A client that does not know Inferred leaves it set when it changes the type.
		d.columns[i].inferred = s.Columns[i].Inferred && isWideKind(c.Type.Kind)
	}
	if s.Format == CSV {
		d.csv = newCSVReader(s.RowDelimiter, s.ColumnDelimiter)
		if d.header, d.minFields = s.Header, s.MinFields; s.MaxFields > 0 {
			d.maxFields = max(s.MaxFields, len(columns))
		}
		return d, nil
	}
	if d.json, err = newJSONMapping(s, d.columns); err != nil {
		return nil, err
	}
	if s.IsInferred() {
		d.watchMembers()
	}
	return d, nil
}

// TakeLosses returns what the records since the last call have lost in the columns that are used.
func (d *Decoder) TakeLosses() value.Losses { return d.losses.Take() }

// Width returns the number of values in a row.
func (d *Decoder) Width() int { return d.width }

// Decode appends the rows of record to dst, Width values for each, and returns the errors of the
// rows that it rejected. Text values alias record, which must not change while they are in use.
// A record that exceeds MaxRows or MaxExpandedBytes gives one error and no rows.
func (d *Decoder) Decode(dst []value.Value, record []byte) ([]value.Value, []*value.RowError) {
	values, rejections := d.decode(dst, value.OfBytes(record).Text(), MaxRows, MaxExpandedBytes)
	if d.exhausted() {
		return dst, []*value.RowError{{
			Name:    value.RowTooLarge,
			Message: fmt.Sprintf("the record expands to more than %d rows or %d MiB; split it into smaller records", MaxRows, MaxExpandedBytes>>20),
		}}
	}
	var errs []*value.RowError
	for _, r := range rejections {
		errs = append(errs, r.cause)
	}
	return values, errs
}

func (d *Decoder) decode(dst []value.Value, text string, maxRows, maxBytes int64) ([]value.Value, []rejection) {
	d.text, d.values, d.rowsLeft, d.bytesLeft = text, dst, maxRows, maxBytes
	if d.json != nil {
		d.decodeJSON()
	} else {
		d.decodeCSV()
	}
	values, rejections := d.values, d.rejections
	if d.unreported > 0 {
		rejections[MaxErrors-1].cause.Message += fmt.Sprintf(" (and %d more rejected rows)", d.unreported)
	}
	d.text, d.values, d.rejections, d.unreported = "", nil, nil, 0
	return values, rejections
}

func (d *Decoder) exhausted() bool { return d.rowsLeft < 0 || d.bytesLeft < 0 }

// addRow appends a row of NULLs and returns it.
func (d *Decoder) addRow() []value.Value {
	start := len(d.values)
	d.values = slices.Grow(d.values, d.width)[:start+d.width]
	d.rowBytes = d.width * valueBytes
	d.rowsLeft--
	d.bytesLeft -= int64(d.rowBytes)
	row := d.values[start:]
	clear(row)
	return row
}

// set converts text and stores it in the last row.
func (d *Decoder) set(row []value.Value, c *column, kind tokenKind, text string) *value.RowError {
	v, ok := c.coerce(kind, text)
	if ok && c.used {
		v = d.fit(c, v)
	}
	size := len(v.Text())
	d.bytesLeft -= int64(max(len(text), size))
	if !ok {
		return c.coercionError(kind, text)
	}
	if !c.used {
		return nil
	}
	if d.rowBytes += size; d.rowBytes > value.MaxRowBytes {
		return &value.RowError{Name: value.RowTooLarge, Message: fmt.Sprintf("the row exceeds %d KiB at column %s", value.MaxRowBytes>>10, quote(c.name))}
	}
	row[c.index] = v
	return nil
}

// fit gives a text or binary value the column's length, and counts a cut.
func (d *Decoder) fit(c *column, v value.Value) value.Value {
	if !c.kind.IsText() && !c.kind.IsBinary() {
		return v
	}
	text := v.Text()
	if cast.Cuts(text, c.typ) {
		if c.place == "" {
			c.place = fmt.Sprintf("%s column %s %s", d.origin, quote(c.name), c.typ)
		}
		d.losses.Cut(c.place)
	}
	return value.OfText(cast.Fit(text, c.typ))
}

// rejectRow removes the last row.
func (d *Decoder) rejectRow(cause *value.RowError, start, end int) {
	d.values = d.values[:len(d.values)-d.width]
	d.reject(cause, start, end)
}

func (d *Decoder) reject(cause *value.RowError, start, end int) {
	if len(d.rejections) == MaxErrors {
		d.unreported++
		return
	}
	if line := 1 + strings.Count(d.text[:start], "\n"); line > 1 {
		cause.Message = fmt.Sprintf("line %d: %s", line, cause.Message)
	}
	d.rejections = append(d.rejections, rejection{cause, start, end})
}
