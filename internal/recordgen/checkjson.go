package recordgen

import (
	"encoding/json"
	"errors"
	"sort"
	"time"
)

const (
	// checkedRecords is how many records tryJSON generates, unless they could exceed checkedBytes.
	checkedRecords = 1000
	checkedBytes   = 16 << 20
)

// ParseJSON is like Parse for the kind JSON, but takes the keys of its trial records from key.
// Whether the output is JSON can depend on them, as in {"id": {{key}}}.
func ParseJSON(text string, limit int, key func(*State) string) (*Template, error) {
	return parse(text, JSON, limit, key)
}

// wordKey is the key of a trial record if the caller has none.
func wordKey(s *State) string { return "key-" + vocabulary[s.Number%uint64(len(vocabulary))] }

// tryJSON generates some records, and reports the piece at which one stops being JSON. It finds
// the usual mistakes, such as missing quotes, but can miss one in an alternative that is very rare.
func (p *parser) tryJSON(pieces []piece, size span, key func(*State) string) error {
	s := NewState(1)
	s.Time = time.Unix(1_800_000_000, 0)
	var out []byte
	ends := make([]int, len(pieces)) // of each piece's output
	for s.Number = 0; s.Number < uint64(min(checkedRecords, 1+checkedBytes/(size.most+len(pieces)))); s.Number++ {
		out, s.Key = out[:0], key(s)
		for i, piece := range pieces {
			if out = append(out, piece.text...); piece.emit != nil {
				out = piece.emit(out, s)
			}
			ends[i] = len(out)
		}
		var syntax *json.SyntaxError
		if json.Valid(out) || !errors.As(json.Unmarshal(out, new(json.RawMessage)), &syntax) {
			continue
		}
		at := max(int(syntax.Offset)-1, 0)
		i := min(sort.SearchInts(ends, at+1), len(pieces)-1)
		offset := pieces[i].offset
		if pieces[i].emit == nil {
			offset += max(at-(ends[i]-len(pieces[i].text)), 0)
		}
		return p.errorAt(offset, "the output is not JSON: %v, at the end of %q", syntax, out[max(at-40, 0):min(at+1, len(out))])
	}
	return nil
}
