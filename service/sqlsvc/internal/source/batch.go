package source

import (
	"encoding/binary"
	"errors"

	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/engine"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// maxRejectedBytes is how much of a record the DATA_ROW column of error_stream can show.
const maxRejectedBytes = 49152 / 2

// Batch is one step of input for an engine: rows and rejected records, followed by a bound.
type Batch struct {
	// Bound is the least ROWTIME of any later batch.
	Bound int64
	// Records and Bytes count the source records, before pre-processing.
	Records, Bytes int
	// BehindMs is the age of the last record if more were waiting, and otherwise 0.
	BehindMs int64
	// Expired is set if retention has overtaken the reader. The batch also reports it to error_stream.
	Expired *value.RowError
	// AllColumns means that Feed.DecodeAll applied to the rows.
	AllColumns bool
	// Losses is what decoding left out of the rows. Append omits it.
	Losses value.Losses

	rows []value.Row
	runs []run
}

// run is either consecutive rows for one input stream, or a rejected record.
type run struct {
	input, rows int

	cause  *value.RowError
	time   int64
	record []byte
}

// Rows returns the number of rows.
func (b *Batch) Rows() int { return len(b.rows) }

func (b *Batch) add(input int, row value.Row) {
	if n := len(b.runs); n == 0 || b.runs[n-1].input != input || b.runs[n-1].cause != nil {
		b.runs = append(b.runs, run{input: input})
	}
	b.runs[len(b.runs)-1].rows++
	b.rows = append(b.rows, row)
}

// Reject adds an input error.
func (b *Batch) Reject(time int64, cause *value.RowError, record []byte) {
	b.runs = append(b.runs, run{cause: cause, time: time, record: record[:min(len(record), maxRejectedBytes)]})
}

// Apply passes the batch to an instance, and returns the instance's error.
func (b *Batch) Apply(to *engine.Instance) error {
	rows := b.rows
	for _, r := range b.runs {
		if r.cause != nil {
			to.Reject(r.time, r.cause, r.record)
			continue
		}
		if err := to.Push(r.input, rows[:r.rows]); err != nil {
			return err
		}
		rows = rows[r.rows:]
	}
	return to.Advance(b.Bound)
}

// Append appends what Apply needs to dst; see docs/internals/formats/sql-checkpoints.md.
func (b *Batch) Append(dst []byte) []byte {
	number := func(n int64) { dst = binary.AppendUvarint(dst, uint64(n)) }
	text := func(s string) { number(int64(len(s))); dst = append(dst, s...) }
	number(b.Bound)
	rows := b.rows
	for _, r := range b.runs {
		if number(int64(r.rows)); r.cause != nil {
			number(b.Bound - r.time)
			text(string(r.cause.Name))
			text(r.cause.Message)
			text(string(r.record))
			continue
		}
		number(int64(r.input))
		number(int64(len(rows[0].Values)))
		for _, row := range rows[:r.rows] {
			number(b.Bound - row.Time)
			for _, v := range row.Values {
				dst = value.Append(dst, v)
			}
		}
		rows = rows[r.rows:]
	}
	return dst
}

var errMalformedBatch = errors.New("malformed batch of input rows")

// ParseBatch is the inverse of Batch.Append.
func ParseBatch(data []byte) (*Batch, error) {
	r := varint.NewReader(data)
	b := &Batch{Bound: r.Int64()}
	for r.Len() > 0 && !r.Failed() {
		rows := r.Count(1)
		if rows == 0 {
			b.Reject(b.Bound-r.Int64(), &value.RowError{Name: value.ErrorName(r.Text()), Message: r.Text()}, r.Bytes())
			continue
		}
		input, width := int(r.Uint32()), r.Count(rows)
		for range rows {
			row := value.Row{Time: b.Bound - r.Int64(), Values: make([]value.Value, width)}
			if r.Failed() {
				return nil, errMalformedBatch
			}
			rest := r.Rest()
			for i := range row.Values {
				var err error
				if row.Values[i], rest, err = value.Decode(rest); err != nil {
					return nil, errMalformedBatch
				}
			}
			r = varint.NewReader(rest)
			b.add(input, row)
		}
	}
	if r.Failed() {
		return nil, errMalformedBatch
	}
	return b, nil
}
