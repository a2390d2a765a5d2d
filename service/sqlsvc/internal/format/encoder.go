package format

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// Encoder converts rows to output records. It is safe for concurrent use.
type Encoder struct {
	csv     bool
	columns []outputColumn
}

type outputColumn struct {
	lead   string // the comma and key before the value
	typ    value.Type
	fields *Encoder // of a record, which is written as a JSON object in both formats
}

// NewEncoder returns an Encoder for rows with the given columns.
func NewEncoder(kind Kind, columns []value.Column) *Encoder {
	e := &Encoder{csv: kind == CSV, columns: make([]outputColumn, len(columns))}
	for i, c := range columns {
		var lead []byte
		if i > 0 {
			lead = append(lead, ',')
		}
		if !e.csv {
			lead = append(appendJSONString(lead, c.Name), ':')
		}
		e.columns[i] = outputColumn{lead: string(lead), typ: c.Type}
		if c.Type.Kind == value.Record {
			e.columns[i].fields = NewEncoder(JSON, c.Type.Fields)
		}
	}
	return e
}

// Append appends one record to b: a JSON object without a newline, or a CSV line with one.
// Values beyond the Encoder's columns are ignored.
func (e *Encoder) Append(b []byte, row []value.Value) []byte {
	if e.csv {
		return e.appendCSV(b, row)
	}
	b = append(b, '{')
	for i := range e.columns {
		c, v := &e.columns[i], row[i]
		b = append(b, c.lead...)
		switch kind := c.typ.Kind; {
		case v.IsNull():
			b = append(b, "null"...)
		case kind.IsText():
			b = appendJSONString(b, v.Text())
		case kind.IsInteger():
			b = strconv.AppendInt(b, v.Int(), 10)
		case kind.IsNumeric(), kind == value.Boolean:
			b = cast.AppendText(b, v, c.typ)
		case kind == value.Record:
			b = c.fields.Append(b, v.Fields())
		default: // datetimes, intervals and base64 need no escapes
			b = append(cast.AppendText(append(b, '"'), v, c.typ), '"')
		}
	}
	return append(b, '}')
}

func (e *Encoder) appendCSV(b []byte, row []value.Value) []byte {
	start := len(b)
	for i := range e.columns {
		c, v := &e.columns[i], row[i]
		b = append(b, c.lead...)
		switch {
		case v.IsNull():
			b = append(b, "null"...)
		case c.typ.Kind.IsText():
			b = appendCSVField(b, v.Text())
		case c.typ.Kind == value.Record:
			b = appendCSVField(b, string(c.fields.Append(nil, v.Fields())))
		default:
			b = cast.AppendText(b, v, c.typ)
		}
	}
	if len(bytes.TrimLeft(b[start:], " ")) == 0 { // readers skip blank lines
		b = append(slices.Insert(b, start, '"'), '"')
	}
	return append(b, '\n')
}

// Text returns v as it appears in output records, without quotes or escapes.
func Text(v value.Value, t value.Type) string {
	if t.Kind == value.Record && !v.IsNull() {
		return string(NewEncoder(JSON, t.Fields).Append(nil, v.Fields()))
	}
	return string(cast.AppendText(nil, v, t))
}

func appendCSVField(b []byte, s string) []byte {
	if !strings.ContainsAny(s, ",\"\r\n") && !strings.HasPrefix(s, byteOrderMark) {
		return append(b, s...)
	}
	return append(append(append(b, '"'), strings.ReplaceAll(s, `"`, `""`)...), '"')
}

// appendJSONString requires valid UTF-8, which every SQL text is.
func appendJSONString(b []byte, s string) []byte {
	const hexDigits = "0123456789ABCDEF"
	b = append(b, '"')
	start := 0
	for i := range len(s) {
		c := s[i]
		if c >= ' ' && c != '"' && c != '\\' {
			continue
		}
		b, start = append(b, s[start:i]...), i+1
		if short := strings.IndexByte("\"\\\b\f\n\r\t", c); short >= 0 {
			b = append(b, '\\', `"\bfnrt`[short])
		} else {
			b = append(b, '\\', 'u', '0', '0', hexDigits[c>>4], hexDigits[c&0xf])
		}
	}
	return append(append(b, s[start:]...), '"')
}
