package logparse

import (
	"cmp"
	"strings"
	"unicode/utf8"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// Delimiters says how the fields of a line are separated and quoted.
type Delimiters struct{ separator, escape, open, close string }

// NewDelimiters checks the arguments of VARIABLE_COLUMN_LOG_PARSE. escape and quotes may be empty.
func NewDelimiters(separator, escape, quotes string) (Delimiters, error) {
	if separator == "" {
		return Delimiters{}, value.InvalidArgument.Errorf("the delimiter is empty")
	}
	if utf8.RuneCountInString(quotes) > 2 {
		return Delimiters{}, value.InvalidArgument.Errorf("the quote %s must have one or two characters", cast.Quote(quotes))
	}
	open := cast.Prefix(quotes, 1)
	return Delimiters{separator, escape, open, cmp.Or(quotes[len(open):], open)}, nil
}

// Split takes the fields in order, and ignores surplus ones.
func (columns Columns) Split(fields []value.Value, line string, d *Delimiters) (err error) {
	for i, present := 0, true; i < len(columns) && err == nil; i++ {
		field, rest, more := d.cut(line)
		fields[i], err = columns.Convert(i, field, present)
		line, present = rest, more
	}
	return err
}

// cut removes the first field, without its quotes and escapes. A quote that is never closed runs to the
// end of the line. Only a field that is not one piece of the line is copied.
func (d *Delimiters) cut(line string) (field, rest string, more bool) {
	if d.escape == "" && d.open == "" {
		return strings.Cut(line, d.separator)
	}
	var text joiner
	from, quoted := 0, false
	for i := 0; i < len(line); {
		at := func(token string) bool {
			return token != "" && line[i] == token[0] && strings.HasPrefix(line[i:], token)
		}
		var drop, keep int
		switch {
		case !quoted && at(d.separator):
			return text.add(line[from:i]), line[i+len(d.separator):], true
		case quoted && at(d.close) && strings.HasPrefix(line[i+len(d.close):], d.close) && d.open == d.close:
			drop, keep = len(d.close), len(d.close) // a doubled quote stands for one, as in CSV
		case quoted && at(d.close):
			drop, quoted = len(d.close), false
		case !quoted && at(d.open):
			drop, quoted = len(d.open), true
		case at(d.escape) && i+len(d.escape) < len(line):
			if drop, keep = len(d.escape), 1; strings.HasPrefix(line[i+drop:], d.separator) {
				keep = len(d.separator)
			}
		default:
			i++
			continue
		}
		text.add(line[from:i])
		from, i = i+drop, i+drop+keep
	}
	return text.add(line[from:]), "", false
}

// joiner concatenates strings, and allocates only if several are not empty.
type joiner struct {
	text   string
	copied strings.Builder
}

func (j *joiner) add(s string) string {
	switch {
	case j.text == "":
		j.text = s
	case s != "":
		j.copied.WriteString(j.text[j.copied.Len():])
		j.copied.WriteString(s)
		j.text = j.copied.String()
	}
	return j.text
}
