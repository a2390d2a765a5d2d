package processing

import (
	"context"

	"github.com/runnel-io/runnel/delivery/destination"
)

// Sizer predicts what the built-in processors expand records to, so that a batch can be closed
// before it is processed. It is safe for concurrent use.
type Sizer struct {
	split     *splitter
	delimiter int
	function  bool
}

// NewSizer returns the Sizer of some processors, or nil if they are invalid or there are none.
func NewSizer(all []Config) *Sizer {
	configs, err := byType(all)
	if err != nil || len(configs) == 0 {
		return nil
	}
	s := &Sizer{function: configs[lambda] != nil}
	if s.split, err = newSplitter(configs); err != nil {
		return nil
	}
	if c := configs[delimiting]; c != nil {
		stage, err := appendDelimiter(c, nil)
		if err != nil {
			return nil
		}
		empty := func(yield func(destination.Record, error) bool) { yield(destination.Record{}, nil) }
		for r := range stage(context.Background(), empty, nil) {
			s.delimiter = len(r.Data)
		}
	}
	return s
}

// CallsFunction reports whether a function changes the records. Size cannot predict its output.
func (s *Sizer) CallsFunction() bool { return s.function }

// Size returns the most bytes that r has at any step, and the number of records that it becomes.
// A record that fails counts as one, with what was decompressed until it failed.
func (s *Sizer) Size(r *destination.Record) (bytes int64, records int) {
	if !s.split.decompress && !s.split.splits() {
		return int64(len(r.Data) + s.delimiter), 1
	}
	var g growth
	parts, _ := s.split.split(r, &g)
	for _, p := range parts {
		bytes += int64(len(p.data) + s.delimiter)
	}
	return max(bytes, g.bytes, int64(len(r.Data))), max(len(parts), 1)
}
