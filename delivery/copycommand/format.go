package copycommand

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// Format describes how records are turned into rows for PostgreSQL.
type Format struct {
	JSON bool
	// IgnoreCase is set by json 'auto ignorecase'. It affects only a FileFormat: otherwise a key matches
	// a column in any case whenever no key matches exactly.
	IgnoreCase bool
	// PathsBucket and PathsKey name the JSONPaths file. They are empty if there is none.
	PathsBucket, PathsKey string

	// These fields apply to delimited text.

	Delimiter byte
	Quote     byte   // 0 for none
	Escape    bool   // a backslash makes the next character literal
	Null      string // an unquoted field that is loaded as NULL, as an empty one is

	noShred          bool // each JSON document is one value
	removeQuotes     bool
	fillRecord       bool
	ignoreBlankLines bool
	headerLines      int
	encoding         string // in lower case; "" is UTF-8

	emptyAsNull     bool
	blanksAsNull    bool
	trimBlanks      bool
	truncateColumns bool
	acceptAnyDate   bool
	roundDecimals   bool
	replacement     byte // for bytes that are not UTF-8; 0 rejects them
	dates, times    timeFormat

	// These fields are set by FileFormat.
	file         bool
	fileEncoding string // a form of UTF-16, which is decoded before the file is split into rows
}

// Format parses the options for PostgreSQL, which supports a subset of Redshift's.
func (c *Command) Format() (Format, error) {
	p := optionParser{rest: c.options, Format: Format{Null: `\N`}}
	for len(p.rest) > 0 && p.err == nil {
		p.option()
	}
	if p.JSON && p.headerLines > 0 {
		p.fail(errors.New("IGNOREHEADER would drop JSON records; remove it"))
	}
	if p.csv && p.Quote == 0 {
		p.Quote = '"'
	}
	if p.Delimiter == 0 {
		if p.Delimiter = '|'; p.csv {
			p.Delimiter = ','
		}
	}
	if p.err != nil {
		return p.Format, fmt.Errorf("CopyOptions: %w", p.err)
	}
	return p.Format, nil
}

// optionParser consumes tokens and keeps the first error.
type optionParser struct {
	Format

	csv  bool
	rest []token
	err  error
}

func (p *optionParser) fail(err error) {
	if p.err == nil {
		p.err = err
	}
}

// option consumes one option with its argument.
func (p *optionParser) option() {
	first := p.rest[0]
	p.rest = p.rest[1:]
	name := strings.ToUpper(first.text)
	if first.quoted {
		p.fail(fmt.Errorf("expected an option before %.100s", Literal(first.text)))
		return
	}
	if flag := p.flag(name); flag != nil {
		*flag = true
		return
	}
	switch name {
	case "JSON":
		p.json(p.optionalText("auto"))
	case "DELIMITER":
		p.Delimiter = p.character(name, p.text(name))
	case "QUOTE":
		p.Quote = p.character(name, p.text(name))
	case "NULL":
		p.Null = p.text(name)
	case "IGNOREHEADER":
		p.headerLines = p.number(name)
	case "ACCEPTINVCHARS":
		if p.replacement = p.character(name, p.optionalText("?")); p.replacement < ' ' || p.replacement == '"' {
			p.fail(errors.New("ACCEPTINVCHARS needs a printable character other than a double quote"))
		}
	case "ENCODING":
		p.setEncoding()
	case "DATEFORMAT":
		p.dates = p.timeFormat(name)
	case "TIMEFORMAT":
		p.times = p.timeFormat(name)

	// The remaining options control how Redshift reads objects or maintains tables, or ask for what
	// PostgreSQL does anyway. MAXERROR is not needed, because each bad record fails by itself.
	case "REGION":
		p.text(name)
	case "MAXERROR", "COMPROWS":
		p.number(name)
	case "FORMAT", "AS", "GZIP", "BZIP2", "LZOP", "ZSTD", "MANIFEST", "EXPLICIT_IDS",
		"COMPUPDATE", "STATUPDATE", "ON", "OFF", "TRUE", "FALSE", "PRESET":
	default:
		p.fail(fmt.Errorf("the option %.100q is not supported for PostgreSQL; docs/services/delivery/postgresql.md lists those that are", first.text))
	}
}

// flag returns the field that an option without an argument sets, or nil.
func (p *optionParser) flag(name string) *bool {
	return map[string]*bool{
		"CSV": &p.csv, "ESCAPE": &p.Escape, "REMOVEQUOTES": &p.removeQuotes, "FILLRECORD": &p.fillRecord, "IGNOREBLANKLINES": &p.ignoreBlankLines,
		"EMPTYASNULL": &p.emptyAsNull, "BLANKSASNULL": &p.blanksAsNull, "TRIMBLANKS": &p.trimBlanks, "TRUNCATECOLUMNS": &p.truncateColumns,
		"ACCEPTANYDATE": &p.acceptAnyDate, "ROUNDEC": &p.roundDecimals,
	}[name]
}

// argument consumes an optional AS, and then the next token unless only a quoted one is wanted
// and it is not.
func (p *optionParser) argument(onlyQuoted bool) (text string, ok bool) {
	if len(p.rest) > 0 && p.rest[0].is("as") {
		p.rest = p.rest[1:]
	}
	if len(p.rest) == 0 || onlyQuoted && !p.rest[0].quoted {
		return "", false
	}
	text, p.rest = p.rest[0].text, p.rest[1:]
	return text, true
}

func (p *optionParser) text(option string) string {
	text, ok := p.argument(true)
	if !ok {
		p.fail(fmt.Errorf("%s needs a text in single quotes", option))
	}
	return text
}

func (p *optionParser) optionalText(otherwise string) string {
	if text, ok := p.argument(true); ok {
		return text
	}
	return otherwise
}

func (p *optionParser) number(option string) int {
	text, _ := p.argument(false)
	n, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		p.fail(fmt.Errorf("%s needs a number, not %.100q", option, text))
	}
	return int(n)
}

// character parses one ASCII character, which may be written as \t or in octal as \ddd.
func (p *optionParser) character(option, text string) byte {
	c := text
	if escape := strings.TrimLeft(text, `\`); escape != text { // templates often double the backslash
		if n, err := strconv.ParseUint(escape, 8, 7); err == nil {
			c = string(rune(n))
		} else if escape == "t" {
			c = "\t"
		}
	}
	if len(c) != 1 || strings.Contains("\x00\n\r\\", c) {
		p.fail(fmt.Errorf("%s needs one ASCII character, not %.100q", option, text))
		return 0
	}
	return c[0]
}

func (p *optionParser) json(mapping string) {
	p.JSON = true
	switch strings.ToLower(mapping) {
	case "auto":
	case "auto ignorecase":
		p.IgnoreCase = true
	case "noshred":
		p.noShred = true
	default:
		location, ok := strings.CutPrefix(mapping, "s3://")
		p.PathsBucket, p.PathsKey, _ = strings.Cut(location, "/")
		if !ok || !bucketName.MatchString(p.PathsBucket) || p.PathsKey == "" {
			p.fail(fmt.Errorf("JSON needs 'auto', 'auto ignorecase', 'noshred' or 's3://BUCKET/KEY' of a JSONPaths file, not %.100q", mapping))
		}
	}
}

func (p *optionParser) setEncoding() {
	text, _ := p.argument(false)
	switch p.encoding = strings.ToLower(text); p.encoding {
	case "utf8", "utf16", "utf16le", "utf16be", "iso88591":
	default:
		p.fail(fmt.Errorf("ENCODING needs UTF8, UTF16, UTF16LE, UTF16BE or ISO88591, not %.100q", text))
	}
}

func (p *optionParser) timeFormat(option string) timeFormat {
	text := p.text(option)
	f, err := parseTimeFormat(text)
	if err != nil {
		p.fail(fmt.Errorf("%s %.100q: %w", option, text, err))
	}
	return f
}
