package hive

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

// Reading holds the options for reading JSON. The names follow the Firehose API.
type Reading struct {
	CaseSensitive  bool
	DotsInKeys     bool              // a dot in a key matches an underscore in a name
	Keys           map[string]string // JSON keys by column or field name
	TimeFormats    []string          // Joda patterns or "millis", tried before the usual forms
	LooseStringify bool              // a string column stores a list or object as JSON
	Base64         bool              // binary values are in base64
	ORC            bool              // reject the times that ORC cannot represent

	// OpenX applies the coercions of the OpenX SerDe: a single value fills a list, a list fills a
	// struct by position, "" is NULL for lists, maps and structs, and map keys are lower-cased
	// unless CaseSensitive is set.
	OpenX bool
}

// Table converts JSON records to rows. It is not safe for concurrent use.
type Table struct {
	reading Reading
	root    *node
	times   []timeFormat

	limit, used int // values of the current record

	texts   *strings.Builder // see stringOf
	aliases bool             // strings of the current record alias its data

	strings  slab[string]
	integers slab[int64]
	floats   slab[float64]
	structs  slab[any]
}

// node is a type, prepared for reading.
type node struct {
	*Type

	leaves       int // the values that Parquet stores for one NULL of this type
	key, element *node
	fields       []*node
	matcher      *matcher // of a struct
}

// NewTable returns a Table for a Struct whose fields are the columns.
func NewTable(columns *Type, how Reading) (*Table, error) {
	times, err := timeFormats(how.TimeFormats)
	if err != nil {
		return nil, err
	}
	t := &Table{reading: how, times: times, texts: new(strings.Builder)}
	t.root = t.prepare(columns, true)
	return t, nil
}

func (t *Table) prepare(of *Type, top bool) *node {
	n := &node{Type: of}
	switch of.Kind {
	case Struct:
		n.matcher = newMatcher(of.Fields, &t.reading, top)
		for i, f := range of.Fields {
			n.fields = append(n.fields, t.prepare(f.Type, false))
			n.leaves += n.fields[i].leaves
			n.matcher.nested[i] = n.fields[i].matcher
		}
	case Map:
		n.key, n.element = t.prepare(of.Key, false), t.prepare(of.Element, false)
		n.leaves = 1 + n.element.leaves
	case Array:
		n.element = t.prepare(of.Element, false)
		n.leaves = n.element.leaves
	default:
		n.leaves = 1
	}
	return n
}

// Limits on what a record expands to. The two bytes {} are a NULL in every field of a struct.
// maxValues bounds the memory for one record, and valuesPerByte the work for a file of many.
const (
	maxRows       = 10_000
	maxValues     = 1_000_000
	valuesPerByte = 100
	bytesPerValue = 64 // text counts too, because several columns can read one key
)

// spend counts values against the record's limit. Callers spend before they allocate.
func (t *Table) spend(values int) error {
	if t.used += values; t.used > t.limit {
		return fmt.Errorf("the record expands to more than %d values, counting a NULL for every absent field; send smaller records or use narrower structs", t.limit)
	}
	return nil
}

// ErrSyntax is wrapped by the error for a record that is not JSON.
var ErrSyntax = errors.New("the record is not valid JSON")

// Rows converts each JSON object of a record to a row. A row has a value for every column, which
// is nil if the object lacks it.
func (t *Table) Rows(data []byte) (rows [][]any, err error) {
	t.aliases = false
	return t.rows(data, maxValues)
}

// RowsWithin is t.Rows with a lower limit on the values that the record may expand to. It also returns
// how many it counted. The strings of the rows alias data, which must not change while they are in use.
func RowsWithin(t *Table, data []byte, limit int) (rows [][]any, values int, err error) {
	t.aliases = true
	rows, err = t.rows(data, min(limit, maxValues))
	return rows, t.used, err
}

func (t *Table) rows(data []byte, limit int) (rows [][]any, err error) {
	t.used, t.limit = 0, min(limit, t.root.leaves+valuesPerByte*len(data))
	if !utf8.Valid(data) {
		return nil, fmt.Errorf("%w: it is not UTF-8", ErrSyntax)
	}
	defer clear(t.root.matcher.picks)
	for data = skipSpace(bytes.TrimPrefix(data, []byte("\uFEFF"))); len(data) > 0; data = skipSpace(data) {
		var v raw
		switch v, data, err = t.root.matcher.cutAndMatch(data); {
		case err != nil:
			return nil, fmt.Errorf("%w: %w", ErrSyntax, err)
		case !v.isObject():
			return nil, unlike(v, "a JSON object")
		case len(rows) == maxRows:
			return nil, fmt.Errorf("the record has more than %d JSON objects", maxRows)
		}
		if err := t.spend(t.root.leaves); err != nil {
			return nil, err
		}
		row, err := t.picked(t.root)
		if err != nil {
			return nil, err
		}
		rows = append(rows, row)
	}
	if len(rows) == 0 {
		return nil, errors.New("the record is empty")
	}
	return rows, nil
}
