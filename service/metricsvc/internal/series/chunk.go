package series

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"math/bits"

	"github.com/runnel-io/runnel/internal/lib/varint"
)

// Times are counted in whole minutes or hours since 1970.
const (
	MinuteMs    = 60_000
	HourMinutes = 60
	HourMs      = HourMinutes * MinuteMs
)

// Stats summarizes samples. The zero value has none.
type Stats struct{ Count, Sum, Min, Max float64 }

// Sample returns the statistics of one value.
func Sample(v float64) Stats { return Stats{1, v, v, v} }

// Add adds the samples of other to s.
func (s *Stats) Add(other Stats) {
	switch {
	case s.Count == 0:
		*s = other
	case other.Count != 0:
		*s = Stats{s.Count + other.Count, s.Sum + other.Sum, min(s.Min, other.Min), max(s.Max, other.Max)}
	}
}

// Datum is samples of a metric in one minute.
type Datum struct {
	Stats

	ID     ID
	Unit   string
	Minute int64
}

// Chunk is what one node has collected for a metric, a unit and an hour. Every sample belongs to exactly
// one chunk, and a chunk only grows. A reader that finds it both in memory and in the key-value store
// therefore counts each sample once by taking either copy.
type Chunk struct {
	Tag  uint64 `json:"tag"` // random; distinguishes the chunks of a metric
	Hour int64  `json:"hour"`
	Data []byte `json:"data"` // an encoded Minutes, which is replaced and never modified
}

// Minutes is the content of a chunk. docs/internals/formats/cloudwatch.md describes its encoding.
type Minutes struct {
	Unit  string
	Stats [HourMinutes]Stats
}

const formatVersion = 1

var errChunk = errors.New("a chunk of metric data is malformed or has an unknown version")

// Encode returns the Data of a chunk.
func (m *Minutes) Encode() []byte {
	b := append(make([]byte, 0, 4<<10), formatVersion)
	b = varint.AppendSized(b, m.Unit)
	for minute, s := range &m.Stats {
		if s.Count == 0 {
			continue
		}
		b = append(b, byte(minute))
		for _, f := range [...]float64{s.Count, s.Sum, s.Min, s.Max} {
			// Whole numbers end in zero bytes, so reversing them makes the varint short.
			b = binary.AppendUvarint(b, bits.ReverseBytes64(math.Float64bits(f)))
		}
	}
	return bytes.Clone(b)
}

// Decode is the inverse of Encode.
func (m *Minutes) Decode(data []byte) error {
	r := varint.NewReader(data)
	r.Require(r.Byte() == formatVersion)
	*m = Minutes{Unit: r.Text()}
	float := func() float64 {
		f := math.Float64frombits(bits.ReverseBytes64(r.Uint64()))
		r.Require(!math.IsNaN(f) && !math.IsInf(f, 0))
		return f
	}
	for last := -1; r.Len() > 0 && !r.Failed(); {
		minute, s := int(r.Byte()), Stats{float(), float(), float(), float()}
		if r.Require(last < minute && minute < HourMinutes && s.Count > 0) {
			m.Stats[minute], last = s, minute
		}
	}
	if r.Failed() {
		return errChunk
	}
	return nil
}
