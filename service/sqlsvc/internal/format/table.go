package format

import (
	"bytes"
	"fmt"
	"math"
	"slices"

	"github.com/runnel-io/runnel/internal/lib/textfile"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// DecodeTable returns the rows of a reference object, which do not alias it. It calls reject for
// rows that do not convert, at most MaxErrors times, and adds what the other rows lose to losses.
// It fails if the rows exceed maxBytes.
//
// Unlike a record, the object may be compressed with gzip or encoded in UTF-16.
func DecodeTable(s Schema, object []byte, maxBytes int64, reject func(cause *value.RowError, source []byte), losses *value.Losses) ([][]value.Value, error) {
	d, err := NewDecoder(s, nil)
	if err != nil {
		return nil, err
	}
	d.origin = "reference"
	// Package textfile rewrites line ends, which would damage a delimiter that contains one.
	if d.csv == nil || !d.csv.needsCarriageReturns() {
		limit := max(len(object), int(min(maxBytes, math.MaxInt32-1)))
		if object, err = textfile.ReadAll(bytes.NewReader(object), limit); err != nil {
			return nil, fmt.Errorf("cannot read the reference object: %w", err)
		}
	}
	values, rejections := d.decode(nil, value.OfBytes(object).Text(), maxBytes/valueBytes, maxBytes)
	if d.exhausted() {
		return nil, fmt.Errorf("the reference table exceeds the limit of %d bytes", maxBytes)
	}
	losses.Add(d.losses)
	for _, r := range rejections {
		reject(r.cause, object[r.start:r.end])
	}
	for i, v := range values {
		values[i] = v.Clone()
	}
	return slices.Collect(slices.Chunk(values, d.width)), nil
}
