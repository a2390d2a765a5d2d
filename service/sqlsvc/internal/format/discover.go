package format

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/runnel-io/runnel/internal/textfile"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// Limits of discovery.
const (
	maxSampleBytes  = 4 << 20 // the record that passes it is the last one read
	maxPreviewRows  = 1000
	maxPreviewBytes = 2 << 20
	maxNameLength   = 100
)

var errTooManyColumns = fmt.Errorf("the samples have more than %d columns; write a schema with the columns that you need", MaxColumns)

// Discovery is a schema inferred from samples.
type Discovery struct {
	Schema Schema
	Rows   [][]*string // the first sample rows as text; nil where a value is NULL or does not convert
}

// Discover infers a schema from sample records. Its error says why no format was recognized.
// A minority of records in another format is ignored.
func Discover(records [][]byte) (*Discovery, error) { return discover(records, false) }

// DiscoverObject is Discover for a file, or its first bytes if truncated is true. It accepts the
// same encodings as DecodeTable.
func DiscoverObject(object []byte, truncated bool) (*Discovery, error) {
	text, err := io.ReadAll(io.LimitReader(textfile.NewReader(bytes.NewReader(object)), maxSampleBytes))
	if err != nil && (!truncated || len(text) == 0) {
		return nil, fmt.Errorf("cannot read the object: %w", err)
	}
	if truncated || len(text) == maxSampleBytes {
		// Drop the incomplete last line or document, which may end inside a character.
		last := byte('\n')
		if looksLikeJSON(string(text)) {
			last = '}'
		}
		if end := bytes.LastIndexByte(text, last); end > 0 {
			text = text[:end+1]
		}
	}
	d, err := discover([][]byte{text}, true)
	if err == nil && d.Schema.Format == CSV && bytes.Contains(object, []byte("\r\n")) {
		d.Schema.RowDelimiter = "\r\n"
	}
	return d, err
}

func discover(records [][]byte, isFile bool) (*Discovery, error) {
	var documents, lines, binary []string
	size := 0
	for _, record := range records {
		switch text := string(record); {
		case strings.TrimSpace(strings.TrimPrefix(text, byteOrderMark)) == "":
		case !utf8.ValidString(text) || strings.ContainsFunc(text, isBinaryRune):
			binary = append(binary, text)
		case looksLikeJSON(text):
			documents = append(documents, text)
		default:
			lines = append(lines, text)
		}
		if size += len(record); size >= maxSampleBytes {
			break
		}
	}
	switch {
	case len(binary) > len(documents)+len(lines):
		return nil, errors.New("the samples are not JSON or CSV in UTF-8" +
			cmp.Or(encodingHint(binary[0]), "; they contain control characters or use another encoding"))
	case len(lines) > len(documents):
		return discoverCSV(lines, isFile)
	case len(documents) > 0:
		return discoverJSON(documents)
	}
	return nil, errors.New("there are no records to sample")
}

func isBinaryRune(r rune) bool { return r < '\t' }

// newDiscovery converts the first samples with the schema. Decoding them as text first keeps a
// row in which some values do not convert, such as a CSV header.
func newDiscovery(s Schema, samples []string) (*Discovery, error) {
	s.Encoding = "UTF-8"
	nameColumns(s.Columns)
	d, err := NewDecoder(s, nil)
	if err != nil {
		return nil, err
	}
	typed := slices.Clone(d.columns)
	for i := range d.columns {
		d.columns[i].kind, d.columns[i].typ = value.VarChar, value.Type{Kind: value.VarChar, Length: value.MaxLength}
	}
	var values []value.Value
	d.rowsLeft, d.bytesLeft = maxPreviewRows, maxPreviewBytes
	for _, sample := range samples {
		if values, _ = d.decode(values, sample, d.rowsLeft, d.bytesLeft); d.exhausted() {
			values = values[:max(0, len(values)-d.width)] // the last row may be incomplete
			break
		}
	}
	result := &Discovery{Schema: s}
	for row := range slices.Chunk(values, d.width) {
		texts := make([]*string, len(row))
		for i, source := range row {
			c := &typed[i]
			if source.IsNull() || !c.kind.IsText() && isNullField(source.Text()) {
				continue
			}
			if v, ok := c.coerce(tokenString, source.Text()); ok {
				texts[i] = new(Text(v, c.typ))
			}
		}
		result.Rows = append(result.Rows, texts)
	}
	return result, nil
}

func isNameRune(r rune) bool { return r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r) }

// nameColumns replaces keys and headings with distinct column names, by the rules of AWS.
func nameColumns(columns []Column) {
	wanted := map[string]bool{}
	for i := range columns {
		columns[i].Name = columnName(columns[i].Name, i)
		wanted[columns[i].Name] = true
	}
	taken := map[string]bool{}
	for i, c := range columns {
		name := c.Name
		for n := 0; taken[name] || name != c.Name && wanted[name]; n++ {
			name = c.Name + strconv.Itoa(n)
		}
		columns[i].Name, taken[name] = name, true
	}
}

func columnName(key string, position int) string {
	const prefix = "COL_"
	var kept []rune
	for _, r := range key {
		if isNameRune(r) && len(kept) < maxNameLength {
			kept = append(kept, r)
		}
	}
	switch {
	case len(kept) == 0:
		return prefix + strconv.Itoa(position)
	case string(kept) != key, unicode.IsDigit(kept[0]), syntax.Reserved(strings.ToUpper(key)):
		return prefix + string(kept[:min(len(kept), maxNameLength-len(prefix))])
	}
	return key
}

// inference is the narrowest type that holds all samples of a column.
type inference struct {
	kind   value.Kind
	length int
}

func (f *inference) add(kind value.Kind, text string) {
	f.length = max(f.length, utf8.RuneCountInString(text))
	switch {
	case kind == value.Null, kind == f.kind:
	case f.kind == value.Null, kind.IsNumeric() && f.kind.IsNumeric():
		f.kind = max(f.kind, kind)
	default:
		f.kind = value.VarChar
	}
}

func (f inference) isText() bool { return f.kind == value.Null || f.kind == value.VarChar }

func (f inference) sqlType() string {
	if !f.isText() {
		return f.kind.String()
	}
	length := 4
	for length < f.length {
		length *= 2
	}
	return value.Type{Kind: value.VarChar, Length: min(length, value.MaxLength)}.String()
}

// numberKind classifies a JSON number. An integer beyond BIGINT is an identifier whose digits matter.
func numberKind(text string) value.Kind {
	if strings.ContainsAny(text, ".eE") {
		if _, err := cast.ParseFloat(text, value.Double); err == nil {
			return value.Double
		}
	} else if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		if cast.FitsInteger(n, value.Integer) {
			return value.Integer
		}
		return value.BigInt
	}
	return value.VarChar
}

// stringKind classifies a string. As on AWS, a time with more than milliseconds stays text.
func stringKind(text string) value.Kind {
	_, fraction, _ := strings.Cut(text, ".")
	_, digits := readDigits(fraction, 0, 0)
	if _, ok := cast.ParseTimestamp(text); ok && digits <= 3 && len(text) >= len("2024-03-05") {
		return value.Timestamp
	}
	return value.VarChar
}
