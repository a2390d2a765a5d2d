package logparse

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

const commonFormat = `%h %l %u %t "%r" %>s %b`

var namedFormats = map[string]string{
	"COMMON":            commonFormat,
	"COMMON WITH VHOST": "%v " + commonFormat,
	"NCSA EXTENDED":     commonFormat + ` "%[Referer]i" "%[User-agent]i"`,
	"REFERER":           "%[Referer]i -> %U",
	"AGENT":             "%[User-agent]i",
}

// AccessLog is a compiled log format of the Apache HTTP server.
type AccessLog struct {
	Columns
	prefix     string
	directives []directive
}

type directive struct {
	letter    byte
	parameter string // such as a header's name or a time format
	after     string // the literal text that follows
}

var directiveSyntax = regexp.MustCompile(`^%[<>!\d,]*(\[[^\]]*\]|\{[^}]*\})?[<>]?([aAbBcCDefhHiIklLmnoOpPqrRsStTuUvVX])`)

// CompileAccessLog compiles a string of directives, or the name of a predefined one.
func CompileAccessLog(format string) (log *AccessLog, err error) {
	format = cmp.Or(namedFormats[strings.ToUpper(format)], format)
	if !strings.Contains(format, "%") {
		return nil, fmt.Errorf("log format %s is not supported; use Apache directives or one of %s",
			cast.Quote(format), strings.Join(slices.Sorted(maps.Keys(namedFormats)), ", "))
	}
	log = new(AccessLog)
	log.prefix, format = cutLiteral(format)
	for format != "" {
		match := directiveSyntax.FindStringSubmatch(format)
		if match == nil {
			return nil, fmt.Errorf("invalid log directive at %s", cast.Quote(format))
		}
		d := directive{letter: match[2][0], parameter: match[1]}
		d.after, format = cutLiteral(format[len(match[0]):])
		log.directives = append(log.directives, d)
	}
	log.Columns, err = Numbered(int64(len(log.directives)))
	return log, err
}

var unescapeLiteral = strings.NewReplacer("%%", "%", `\"`, `"`, `\t`, "\t", `\\`, `\`)

// cutLiteral removes the text before the next directive.
func cutLiteral(format string) (literal, rest string) {
	i := 0
	for ; i < len(format); i++ {
		if strings.HasPrefix(format[i:], "%%") {
			i++
		} else if format[i] == '%' {
			break
		}
	}
	return unescapeLiteral.Replace(format[:i]), format[i:]
}

// Match reports whether line starts with an entry in the format.
func (log *AccessLog) Match(fields []value.Value, line string) bool {
	line, ok := strings.CutPrefix(strings.TrimRight(line, "\r\n"), log.prefix)
	for i := 0; ok && i < len(log.directives); i++ {
		var field string
		field, line, ok = log.directives[i].cut(line, i == len(log.directives)-1)
		fields[i] = value.OfText(field)
	}
	return ok
}

// cut removes the directive's field and the literal text after it.
func (d *directive) cut(line string, last bool) (field, rest string, ok bool) {
	end := d.shortest(line)
	if d.after == "" {
		stops := " ?" // in %U%q, the query starts at its question mark
		if last {
			stops = " "
		}
		if i := strings.IndexAny(line[end:], stops); i >= 0 && (!last || strings.IndexByte("Ceinor", d.letter) < 0) {
			return line[:end+i], line[end+i:], true
		}
		return line, "", true // a header or request at the end may contain spaces
	}
	for ; end < len(line); end++ {
		switch {
		case line[end] == d.after[0] && strings.HasPrefix(line[end:], d.after):
			return line[:end], line[end+len(d.after):], true
		case line[end] == '\\' && d.after[0] == '"':
			end++ // Apache escapes quotes within quotes
		}
	}
	if d.after == " -> " {
		return strings.Cut(line, " ---> ")
	} // Apache writes the first arrow, and AWS documents the second
	return "", "", false
}

// shortest returns how much of line belongs to the field in any case: the spaces in a time do not end it.
func (d *directive) shortest(line string) (n int) {
	if d.letter != 't' {
		return 0
	}
	if strings.HasPrefix(line, "[") {
		return strings.IndexByte(line, ']') + 1
	}
	for range strings.Count(d.parameter, " ") {
		i := strings.IndexByte(line[n:], ' ')
		if i < 0 {
			break
		}
		n += i + 1
	}
	return n
}
