package mirror

import (
	"cmp"
	"iter"
	"strings"

	"github.com/runnel-io/runnel/stream"
)

// maxNumberDigits is the limit of the Kinesis API.
const maxNumberDigits = 129

// ValidNumber reports whether text is a sequence number by the rules of the Kinesis API.
func ValidNumber(text string) bool {
	return text == "0" || text != "" && text[0] != '0' && len(text) <= maxNumberDigits && strings.Trim(text, "0123456789") == ""
}

// CompareNumbers orders valid sequence numbers. The empty text is less than all of them.
func CompareNumbers(a, b string) int {
	return cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b))
}

// Records iterates over the expanded blocks of a read, as a source returns their records.
func Records(blocks []stream.ReadBlock) iter.Seq[Record] {
	return func(yield func(Record) bool) {
		for stamp, record := range (stream.ReadResult{Blocks: blocks}).Records() {
			r := Record{Record: record, ArrivedMs: stamp.ArrivedMs, Position: stamp.Sequence.Position}
			if o := stamp.Origin; o != nil {
				r.Number, r.ArrivedMs = o.Number, o.ArrivedMs
			}
			if !yield(r) {
				return
			}
		}
	}
}
