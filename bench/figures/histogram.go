package figures

import (
	"errors"
	"fmt"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Histogram counts times from a microsecond to an hour; what is longer counts as an hour. The zero
// value is not ready for use: see newHistogram.
type Histogram struct{ h *hdrhistogram.Histogram }

const (
	longest = time.Hour
	exact   = 3 // digits, of the times of a whole flow
	rough   = 2 // of those of a part of it
)

func newHistogram(digits int) Histogram {
	return Histogram{hdrhistogram.New(1, longest.Microseconds(), digits)}
}

func (h Histogram) add(d time.Duration, n int64) {
	_ = h.h.RecordValues(min(max(d, 0), longest).Microseconds(), n) // within the range it never fails
}

// merge adds the counts of another, of the same digits.
func (h Histogram) merge(o Histogram) { h.h.Merge(o.h) }

// merged adds o to h and returns h, which it creates if necessary. Both may be nil.
func merged(h, o *Histogram) *Histogram {
	if o != nil {
		h = orNew(h, int(o.h.SignificantFigures()))
		h.merge(*o)
	}
	return h
}

func orNew(h *Histogram, digits int) *Histogram {
	if h == nil {
		return new(newHistogram(digits))
	}
	return h
}

// Count is how many times there are.
func (h Histogram) Count() int64 { return h.h.TotalCount() }

// At is the time that a share of all, between 0 and 1, did not exceed.
func (h Histogram) At(share float64) time.Duration {
	return time.Duration(h.h.ValueAtPercentile(100*share)) * time.Microsecond
}

// MarshalText writes the form of HdrHistogram V2 that other tools read too, in microseconds.
func (h Histogram) MarshalText() ([]byte, error) {
	return h.h.Encode(hdrhistogram.V2CompressedEncodingCookieBase)
}

// UnmarshalText reads it.
func (h *Histogram) UnmarshalText(text []byte) error {
	decoded, err := hdrhistogram.Decode(text)
	if err != nil {
		return fmt.Errorf("histogram: %w", err)
	}
	digits := int(decoded.SignificantFigures())
	if digits != exact && digits != rough {
		return errors.New("histogram: not in the format written by runnel bench")
	}
	*h = newHistogram(digits)
	if h.h.Merge(decoded) > 0 {
		return errors.New("histogram: contains latencies above the one-hour maximum")
	}
	return nil
}
