package filter

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/runnel-io/runnel/internal/lib/packed"
	"github.com/runnel-io/runnel/stream"
)

const (
	// MaxPatternBytes limits the pattern of a subscription, a registered consumer or a consumer group.
	MaxPatternBytes = 4096
	// MaxRecordCost limits what Examine spends on one stored record.
	MaxRecordCost = 32 << 20

	// workPerCost is how much work a scanned byte pays for: about one pass over a typical record and its members.
	workPerCost = 4
	// recordCost is the fixed cost of a record, also of one in an aggregate.
	recordCost = 32
	// fieldCost is the cost of a protobuf field in an aggregate, which may have only two bytes.
	fieldCost = 12
	// zstdBlockCost pays for the tables that each block of compressed data can define in a few bytes.
	zstdBlockCost = 1024
)

// Pattern is a reader's filter, on the partition key and the data. It is safe for concurrent use.
type Pattern struct {
	root *pattern
	text string
}

// Parse compiles a reader's pattern. Errors have CodeValidation.
func Parse(text string) (*Pattern, error) {
	p, err := parsePattern(text)
	if err != nil {
		return nil, stream.Errorf(stream.CodeValidation, "invalid filter: %v", err)
	}
	return p, nil
}

// Canonical returns the String of a pattern, or "" for "".
func Canonical(text string) (string, error) {
	if text == "" {
		return "", nil
	}
	p, err := Parse(text)
	if err != nil {
		return "", err
	}
	return p.text, nil
}

func parsePattern(text string) (*Pattern, error) {
	if len(text) > MaxPatternBytes {
		return nil, errTooLong(text)
	}
	tree, ok := parse(text)
	if !ok || !utf8.ValidString(text) {
		return nil, errors.New(`the pattern is not valid JSON; write it like {"data": {"status": ["failed"]}}`)
	}
	root, err := compile(tree, []string{keyField})
	if err != nil {
		return nil, err
	}
	if name, found := repeatedName([]byte(text)); found {
		return nil, fmt.Errorf(`%q appears twice in one object; merge the two, or use "$or"`, name)
	}
	var out strings.Builder
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(tree); err != nil {
		return nil, err
	}
	if text = strings.TrimSpace(out.String()); len(text) > MaxPatternBytes { // a few characters get escaped
		return nil, errTooLong(text)
	}
	return &Pattern{root, text}, nil
}

func errTooLong(text string) error {
	return fmt.Errorf("the pattern has %d bytes; the limit is %d", len(text), MaxPatternBytes)
}

// repeatedName finds a name that an object has twice. Decoding would drop the first of the two conditions.
func repeatedName(value []byte) (_ string, found bool) {
	for element := range elements(value) {
		if element[0] != '{' {
			continue
		}
		seen := map[string]bool{}
		for quoted, v := range members(element) {
			name := string(unquote(quoted))
			if seen[name] {
				return name, true
			}
			seen[name] = true
			if inner, found := repeatedName(v); found {
				return inner, true
			}
		}
	}
	return "", false
}

// String returns the pattern without white space and with sorted names, so that two spellings compare equal.
func (p *Pattern) String() string { return p.text }

// Verdict is the result of examining a record.
type Verdict uint8

// A reader gets the records that are Matched or Unexamined.
const (
	Matched    Verdict = iota
	Unmatched          // a condition does not hold
	NotJSON            // it is unmatched, and a condition was on data that is not JSON
	Unexamined         // it would cost more than MaxRecordCost
)

// Verdicts is the number of verdicts.
const Verdicts = int(Unexamined) + 1

// Selected reports whether the reader gets the record.
func (v Verdict) Selected() bool { return v == Matched || v == Unexamined }

// Examine matches a stored record against all the patterns. It decompresses what Runnel's producer has
// compressed, and an aggregate matches if one of its records does.
//
// cost is the record's size after decompression, or more if the record or the patterns need more work than is usual.
func Examine(r stream.Record, patterns ...*Pattern) (_ Verdict, cost int) {
	e := examination{patterns: patterns, cost: r.Size(), verdict: Unmatched}
	a, ok := packed.ParseAggregate(r.Data)
	e.cost += min(fieldCost*a.Fields(), MaxRecordCost)
	if !ok {
		e.add(r.PartitionKey, r.Data)
		return e.verdict, e.cost
	}
	e.examineAll(a)
	return e.verdict, e.cost
}

// examination is the state of Examine.
type examination struct {
	patterns []*Pattern
	verdict  Verdict
	cost     int
}

func (e *examination) examineAll(a packed.Aggregate) {
	for key, data := range a.All() {
		if e.add(key, data); e.verdict.Selected() {
			return
		}
	}
}

// add examines an unaggregated record, whose stored size is in the cost already.
func (e *examination) add(key string, data []byte) {
	if e.cost += recordCost; e.cost > MaxRecordCost {
		e.verdict = Unexamined
		return
	}
	m := matcher{data: data, maxWork: (MaxRecordCost - e.cost) * workPerCost}
	tooCostly := false
	matches := func(f *field) bool {
		if f.name == keyField {
			return m.matchScalar(f.rules, scalar{text: key, isString: true})
		}
		if !m.checked && packed.Compressed(data) {
			m.data, tooCostly = e.decompress(data)
		}
		return m.matchData(f.nested)
	}
	matched := true
	for _, p := range e.patterns {
		matched = matched && p.root.holds(matches)
	}
	e.cost += max(0, m.work/workPerCost-len(m.data))
	switch {
	case m.exhausted() || tooCostly:
		e.verdict = Unexamined
	case matched:
		e.verdict = Matched
	case m.checked && !m.valid:
		e.verdict = NotJSON
	}
}

// decompress returns nil for corrupt data.
func (e *examination) decompress(data []byte) (plain []byte, tooCostly bool) {
	if e.cost += zstdBlockCost * packed.Blocks(data); e.cost > MaxRecordCost {
		e.cost = MaxRecordCost
		return nil, true
	}
	plain, err := packed.Decompress(data)
	if err != nil {
		e.cost += packed.MaxDataBytes // it may have failed only at the limit
		return nil, false
	}
	e.cost += len(plain)
	return plain, false
}
